using System.Runtime.CompilerServices;
using Milena.Compatibility.Tests.Differential;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests;

/// <summary>A broker of Milena or of Apache Kafka, for tests that both must pass.</summary>
public interface IServer
{
    /// <summary>The client port, or 0 if this broker is not available.</summary>
    int Port { get; }

    /// <summary>
    /// Waits for a condition on metadata, groups or committed offsets. Milena signals their changes, and Kafka is
    /// polled.
    /// </summary>
    Task WhenAsync(Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string? expected = null);
}

/// <summary>An in-process node, used as a class fixture or shared through <see cref="Collection"/>.</summary>
public sealed class NodeFixture() : MilenaFixture(new TestBrokerOptions { Settings = Settings }), IServer
{
    public const string Collection = "Clients of Milena";

    /// <summary>
    /// Makes groups form and rebalance quickly. Session timeouts keep their defaults, but members may ask for short
    /// ones.
    /// </summary>
    internal static readonly Dictionary<string, string> Settings = new()
    {
        ["group.initial.rebalance.delay.ms"] = "0",
        ["group.min.session.timeout.ms"] = "100",
        ["group.consumer.min.heartbeat.interval.ms"] = "100",
        ["group.consumer.heartbeat.interval.ms"] = "100",
        ["group.share.min.heartbeat.interval.ms"] = "100",
        ["group.share.heartbeat.interval.ms"] = "100",
        ["offsets.topic.num.partitions"] = "4",
        ["transaction.state.log.num.partitions"] = "4",
        ["share.coordinator.state.topic.num.partitions"] = "4",
    };

    public int Port => Broker.TestNodes[0].Port;

    public string Address => Broker.BootstrapServers;

    public Task WhenAsync(
        Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        Wait.WhenAsync(Broker.NextChangeAsync, condition, expected: expected);
}

/// <summary>
/// Long timeouts for tests that expect no node failure. With the defaults, a short stall moves leaders and shrinks
/// ISRs.
/// </summary>
internal static class StableCluster
{
    public static Dictionary<string, string> Settings { get; } = new()
    {
        ["broker.session.timeout.ms"] = "120000",
        ["replica.lag.time.max.ms"] = "120000",
    };

    public static IEnumerable<string> Arguments =>
    [
        .. Settings.SelectMany(setting => new[] { "--set", $"{setting.Key}={setting.Value}" }),
        "--set", "controller.quorum.fetch.timeout.ms=25000",
    ];
}

/// <summary>An Apache Kafka broker for tests that also run on Milena. Not started if the jars are missing.</summary>
/// <remarks>
/// All classes in <see cref="Collection"/> share the broker, so they must use distinct topic and group names.
/// </remarks>
public sealed class KafkaFixture : IServer, IDisposable
{
    public const string Collection = "Clients of Apache Kafka";

    private readonly KafkaProcess? _kafka = KafkaProcess.Libraries is null ? null : new KafkaProcess(
    [
        .. NodeFixture.Settings.Select(setting => $"{setting.Key}={setting.Value}"),
        "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
    ]);

    public int Port => _kafka?.Port ?? 0;

    public Task WhenAsync(Func<Task<bool>> condition, string? expected) =>
        Wait.UntilAsync(condition, expected: expected);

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
