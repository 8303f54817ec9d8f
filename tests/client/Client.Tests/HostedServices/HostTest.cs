using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices;

/// <summary>Base class for tests that start a host and inspect the cluster through a separate client.</summary>
public abstract class HostTest(NodeFixture node) : IClassFixture<NodeFixture>, IAsyncLifetime
{
    protected NodeFixture Node => node;

    protected string Address => node.Address;

    protected MilenaClient Observer { get; } = MilenaClient.Connect(node.Address);

    /// <summary>Cancelled at the test timeout, so that no wait hangs forever.</summary>
    protected CancellationToken Deadline { get; } = Wait.Token();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Observer.DisposeAsync();

    protected async Task<IHost> StartAsync(Action<IServiceCollection> configure)
    {
        // The host defaults would watch the output folder for configuration changes, and log each expected failure.
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        configure(builder.Services);
        var host = builder.Build();
        await host.StartAsync(Deadline);
        return host;
    }

    protected async Task<IEnumerable<long>> GetCommittedOffsetsAsync(string group) =>
        (await Observer.Admin.ListGroupOffsetsAsync(group, Deadline)).Values.Select(offset => offset.Offset);

    /// <summary>Waits until the committed offsets of a group add up to a number.</summary>
    protected Task WhenCommittedAsync(string group, long sum) =>
        Wait.WhenAsync(
            node.Broker.NextChangeAsync,
            async () => (await GetCommittedOffsetsAsync(group)).Sum(),
            committed => committed == sum);
}
