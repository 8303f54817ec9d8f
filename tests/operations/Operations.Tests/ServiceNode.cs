using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Health;
using Milena.Host.Modules;
using Milena.Node;
using Milena.Operations.Modules.Consoles;
using Milena.Sql.Modules;
using Milena.Support.Nodes;

namespace Milena.Operations.Tests;

/// <summary>One node in the test's process that serves metrics, probes and the ports that a test names.</summary>
public sealed class ServiceNode : IAsyncDisposable
{
    private static readonly string[] Defaults =
    [
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=1",
        // Tests write records with old timestamps, and read them later.
        $"log.retention.check.interval.ms={int.MaxValue}",
        $"{NodeKeys.DiskReserve}=0",
        // The first statement has to wait until the SQL server and the Connect worker have started.
        "ksql.server.command.response.timeout.ms=60000",
        "ksql.connect.request.timeout.ms=60000",
    ];

    private readonly InProcessCluster _cluster;
    private readonly HealthEndpoints _health;

    private ServiceNode(InProcessCluster cluster, HealthEndpoints health)
    {
        _cluster = cluster;
        _health = health;
        health.Node = Node.Health;
        health.Metrics = Node.Metrics;
        Client = Node.CreateClient();
    }

    public MilenaNode Node => _cluster[1];

    /// <summary>An anonymous client that needs no socket.</summary>
    public MilenaClient Client { get; }

    public string Address => _cluster.BootstrapServers;

    public Uri Health => _health.Address;

    public Uri Registry => Node.AddressOf(RegistryModule.Port)!;

    public Uri Connect => Node.AddressOf(ConnectModule.Port)!;

    public Uri Sql => Node.AddressOf(SqlModule.Port)!;

    public Uri Console => Node.AddressOf(ConsoleModule.Port)!;

    /// <param name="settings">Each as <c>KEY=VALUE</c>.</param>
    public static async Task<ServiceNode> StartAsync(ServicePort[] ports, params string[] settings)
    {
        const string AnyPort = "127.0.0.1:0";
        var cluster = await InProcessCluster.StartedAsync(
            NodeModules.All,
            nodes: 1,
            [
                "--metrics-listen", AnyPort,
                .. ports.SelectMany(port => new[] { port.Option, AnyPort }),
                .. Defaults.Concat(settings).SelectMany(setting => new[] { "--set", setting }),
            ]);
        var configuration = cluster[1].Context.Configuration;
        var health = await HealthEndpoints.StartAsync(
            configuration.MetricsListen!, configuration, NullLoggerFactory.Instance);
        return new ServiceNode(cluster, health);
    }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        await _health.DisposeAsync();
        await _cluster.DisposeAsync();
    }
}
