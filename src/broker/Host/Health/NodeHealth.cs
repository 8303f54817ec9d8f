using System.Collections.Immutable;
using Milena.Host.Modules;
using Milena.Host.Services;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Model;

namespace Milena.Host.Health;

/// <summary>The health of a node, for the tools that start it, stop it and route to it.</summary>
/// <param name="Problems">Returns a message for each service problem. Client-visible problems come first.</param>
/// <param name="Broker">Null on a node without the broker role.</param>
public sealed record NodeHealth(
    Func<IEnumerable<string>> Problems, IReadOnlyList<IHealthCheck> Checks, BrokerHealth? Broker)
{
    internal MetricsGuard Guard { get; init; } = new(needsLogin: false, security: null);

    /// <summary>The first reason why the node is not ready for clients; empty if it is ready.</summary>
    public ImmutableArray<string> NotReady() => [.. Problems().Take(1)];

    /// <summary>A node without a broker is always safe to restart: it has no replicas and is not a voter.</summary>
    public RestartSafety SafeToRestart() => Broker?.SafeToRestart() ?? new RestartSafety(Reasons: [], Interrupted: 0);
}

/// <param name="MinInSync">Returns the minimum ISR size of a partition.</param>
/// <param name="Drain">
/// Moves the broker's leaderships away and takes it out of the ISRs; false if the controller did not respond.
/// </param>
/// <param name="Return">Undoes the drain.</param>
public sealed record BrokerHealth(
    int BrokerId,
    Func<MetadataImage> Image,
    Func<QuorumStatus> Quorum,
    Func<TopicPartition, int> MinInSync,
    Func<Task<bool>> Drain,
    Func<Task<bool>> Return)
{
    public bool IsDrained => Image().Brokers.GetValueOrDefault(BrokerId) is { InControlledShutdown: true };

    public RestartSafety SafeToRestart()
    {
        var quorum = Quorum();
        var safety = RestartSafety.Of(
            Image(), BrokerId, MinInSync, [.. quorum.Voters.All.Select(voter => voter.Key.Id)], quorum.Replaced);
        if (!quorum.HasLeaderContact)
        {
            return safety with { Reasons = safety.Reasons.Add(MetadataService.NoLeaderContactMessage) };
        }

        return safety;
    }
}
