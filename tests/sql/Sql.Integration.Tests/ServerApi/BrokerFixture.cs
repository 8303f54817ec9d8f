using Milena.Client;
using Milena.Support.Nodes;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>A node without modules, on which the tests of a class start their SQL servers.</summary>
public sealed class BrokerFixture : IAsyncLifetime
{
    private InProcessCluster _cluster = null!;

    /// <summary>
    /// A new group does not wait for more members, and the coordinators have one partition each. That saves time.
    /// </summary>
    public static IReadOnlyList<string> Arguments { get; } =
    [
        "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=1", "--set",
        "transaction.state.log.num.partitions=1",
    ];

    /// <summary>Further arguments of <c>milena start</c>.</summary>
    public IReadOnlyList<string> MoreArguments { get; init; } = [];

    public MilenaClient Client { get; private set; } = null!;

    public string BootstrapServers => _cluster.BootstrapServers;

    public MilenaClient CreateClient() => _cluster[1].CreateClient();

    /// <inheritdoc cref="InProcessCluster.NextChange"/>
    public Task NextChange() => _cluster.NextChange();

    public async Task InitializeAsync()
    {
        _cluster = await InProcessCluster.StartedAsync(nodes: 1, [.. Arguments, .. MoreArguments]);
        Client = CreateClient();
    }

    public async Task DisposeAsync()
    {
        await Client.DisposeAsync();

        // Its data is deleted next, so an orderly stop would gain nothing.
        await _cluster[1].KillAsync();
        await _cluster.DisposeAsync();
    }
}
