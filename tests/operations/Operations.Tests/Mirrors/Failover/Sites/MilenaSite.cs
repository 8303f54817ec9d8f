using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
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

    /// <summary>Further settings, each as <c>KEY=VALUE</c>.</summary>
    public IReadOnlyList<string> Settings { get; init; } = [];

    public ILoggerFactory Logs { get; init; } = NullLoggerFactory.Instance;

    public bool IsRunning => _cluster.BootstrapServers.Length > 0;

    public override string SqlServiceId => "default_";

    public override string Groups => "*";

    private IEnumerable<string> Arguments =>
        ArgumentsWith([.. BrokerSettings, $"{NodeKeys.DiskReserve}=0", .. Settings]);

    public override async Task StartAsync()
    {
        // An earlier program stores no owners, and does not know this setting.
        string[] owner = ["--set", $"{NodeKeys.DefaultOwner}=User:ANONYMOUS"];
        var node = await _cluster.StartAsync(1, Logs, more: ["--listen", Address, .. owner, .. Arguments]);
        await node.WhenBrokersAreAsync([1]);
    }

    /// <summary>Starts another build in place of the node, with the same data and addresses.</summary>
    public NodeProcess StartProgram(string program) =>
        new NodeProcess(_cluster.FolderOf(1), Port) { Executable = program }
            .Start(["--node-id", "1", "--cluster-listen", _cluster.Join, "--join", _cluster.Join, .. Arguments]);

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
