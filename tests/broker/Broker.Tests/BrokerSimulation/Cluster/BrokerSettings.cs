using Milena.Host.Configuration;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>The configuration of a simulated broker.</summary>
internal static class BrokerSettings
{
    public const int GroupSessionTimeoutMs = 6000;
    public const int OffsetsPartitionCount = 2;

    public static readonly string DataPath = Path.GetFullPath("/data");
    public static readonly string MetadataPath = Path.GetFullPath("/metadata");

    /// <summary>Intervals and sizes with which everything happens within a short run.</summary>
    public static readonly string[] ShortIntervals =
    [
        "replica.lag.time.max.ms=8000",
        "leader.imbalance.check.interval.seconds=15",
        "log.retention.check.interval.ms=5000",
        "log.segment.delete.delay.ms=1000",
        "log.cleaner.min.cleanable.ratio=0.1",
        "metadata.log.max.record.bytes.between.snapshots=3000",
        "metadata.max.retention.bytes=6000",
        $"offsets.topic.num.partitions={OffsetsPartitionCount}",
        "transaction.state.log.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1",
        "transaction.abort.timed.out.transaction.cleanup.interval.ms=2000",
        "group.initial.rebalance.delay.ms=100",
        $"group.consumer.min.session.timeout.ms={GroupSessionTimeoutMs}",
        $"group.consumer.session.timeout.ms={GroupSessionTimeoutMs}",
        "group.consumer.min.heartbeat.interval.ms=500",
        "group.consumer.heartbeat.interval.ms=500",
        "group.share.min.record.lock.duration.ms=4000",
        "group.share.record.lock.duration.ms=4000",
        "group.share.delivery.count.limit=10",
    ];

    public static NodeConfiguration CreateConfiguration(int nodeId, ClusterOptions options)
    {
        string[] settings =
        [
            .. options.AcceptsLoss ? ["milena.acceptable.loss.ms=4000"] : Array.Empty<string>(),
            "min.insync.replicas=2",
            "auto.create.topics.enable=false",
            .. options.Settings,

            // These two loops block their threads. SimulatedBroker runs their passes instead.
            "log.cleaner.threads=0",
            $"{DurabilitySettings.ScrubBytesPerSecond}=0",
        ];
        string[] arguments =
            ["--node-id", $"{nodeId}", "--data", DataPath, .. settings.SelectMany(pair => new[] { "--set", pair })];
        return NodeConfiguration.Load(CommandLine.Parse(modules: [], arguments), environment: []);
    }
}
