using Milena.Compatibility.Tests.Differential;
using Milena.Support;

namespace Milena.Client.Tests;

/// <summary>A node in a process of its own: for one class, or for all classes of <see cref="Collection"/>.</summary>
public sealed class NodeFixture : IDisposable
{
    public const string Collection = "Clients of Milena";

    /// <summary>Groups form and rebalance without pauses. Sessions keep their length, unless a member asks for a shorter one.</summary>
    internal static readonly string[] Settings =
    [
        "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=4", "group.min.session.timeout.ms=100",
        "group.consumer.min.heartbeat.interval.ms=100", "group.consumer.heartbeat.interval.ms=100",
        "group.share.min.heartbeat.interval.ms=100", "group.share.heartbeat.interval.ms=100",
    ];

    public NodeProcess Node { get; } = new NodeProcess().Start([.. Settings.SelectMany(setting => new[] { "--set", setting })]);

    public int Port => Node.Port;

    public string Address => Node.Address;

    public void Dispose() => Node.Dispose();
}

/// <summary>Apache Kafka for the tests that a node passes too; none without the jars.</summary>
/// <remarks>The classes of <see cref="Collection"/> share it, so the names of their topics and groups must differ.</remarks>
public sealed class KafkaFixture : IDisposable
{
    public const string Collection = "Clients of Apache Kafka";

    private readonly KafkaProcess? _kafka = KafkaProcess.Libraries is null ? null : new KafkaProcess(
    [
        .. NodeFixture.Settings, "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
        "transaction.state.log.num.partitions=4",
    ]);

    public int Port => _kafka?.Port ?? 0;

    public void Dispose() => _kafka?.Dispose();
}

[CollectionDefinition(NodeFixture.Collection)]
public sealed class NodeClients : ICollectionFixture<NodeFixture>;

[CollectionDefinition(KafkaFixture.Collection)]
public sealed class KafkaClients : ICollectionFixture<KafkaFixture>;

/// <summary>Tests that change or measure the whole process.</summary>
[CollectionDefinition(Collection, DisableParallelization = true)]
public sealed class Alone
{
    public const string Collection = "Alone in the process";
}
