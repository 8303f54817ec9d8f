using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Node;
using Milena.Operations.Modules.Mirrors;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Operations.Tests.Mirrors.Failover.Sites;

/// <summary>A node in this process. It keeps its addresses when it restarts.</summary>
internal sealed class MilenaSite(IEnumerable<ServicePort> services) : Site(FreePorts.One(), services)
{
    /// <summary>Settings that speed the tests up. Both Kafka and Milena understand them.</summary>
    public static readonly string[] BrokerSettings =
    [
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=1",
        "transaction.state.log.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1",
        "group.share.min.heartbeat.interval.ms=200",
        "group.share.heartbeat.interval.ms=200",
        "log.cleaner.backoff.ms=200",
        "log.cleaner.dedupe.buffer.size=2097152",
    ];

    private readonly InProcessCluster _cluster = new(1) { Modules = NodeModules.All };

    public bool IsRunning => _cluster.BootstrapServers.Length > 0;

    public override string SqlServiceId => "default_";

    public override string Groups => "*";

    public override async Task StartAsync()
    {
        var node = await _cluster.StartAsync(
            1, more: ["--listen", Address, .. ArgumentsWith([.. BrokerSettings, $"{NodeKeys.DiskReserve}=0"])]);
        await node.WhenBrokersAreAsync([1]);
    }

    public override async Task KillAsync()
    {
        await _cluster[1].KillAsync();
        await StopAsync();
    }

    public Task StopAsync() => _cluster.StopAsync(1);

    /// <summary>
    /// Runs each of the mirror's periodic synchronization tasks now, and waits until all have succeeded.
    /// </summary>
    public Task RunRoundAsync(string mirror) =>
        _cluster[1].Context.Get<MirrorsService>()
            .WhenRoundCompletesAsync(mirror, kind: null, skipPause: true)
            .InTime("a round of each copier");

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        if (IsRunning)
        {
            await KillAsync();
        }

        await _cluster.DisposeAsync();
    }
}
