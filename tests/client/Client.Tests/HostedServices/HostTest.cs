using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices;

/// <summary>A host that is started by its test, with a client that looks on from outside.</summary>
public abstract class HostTest(NodeFixture node) : IClassFixture<NodeFixture>, IAsyncLifetime
{
    protected string Address => node.Address;

    protected MilenaClient Observer { get; } = MilenaClient.Connect(node.Address);

    /// <summary>Ends what would wait for ever.</summary>
    protected CancellationToken Deadline { get; } = Wait.Token();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Observer.DisposeAsync();

    protected async Task<IHost> StartAsync(Action<IServiceCollection> configure)
    {
        var builder = new HostApplicationBuilder();
        configure(builder.Services);
        var host = builder.Build();
        await host.StartAsync(Deadline);
        return host;
    }

    protected async Task<IEnumerable<long>> CommittedAsync(string group) =>
        (await Observer.Admin.ListGroupOffsetsAsync(group, Deadline)).Values.Select(offset => offset.Offset);
}
