namespace Milena.Client.Hosting;

/// <summary>What a hosted consumer reads, and through which client.</summary>
internal sealed record ConsumerSetup(
    MilenaClient Client, string Group, IReadOnlySet<string> Topics, HostedConsumerOptions Options);

/// <summary>Looks for risks in each hosted consumer that starts. The consumer reads meanwhile.</summary>
internal interface IConsumerCheck
{
    /// <exception cref="ClientException">The cluster refuses, or does not respond.</exception>
    IAsyncEnumerable<string> FindWarningsAsync(ConsumerSetup consumer, CancellationToken cancellation);
}
