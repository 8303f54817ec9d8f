using System.Diagnostics;
using System.Globalization;
using Confluent.Kafka;
using Milena.Faults.Checking;

namespace Milena.Faults.Kinds;

/// <summary>No fault is inflicted, so a node that is declared dead under the load alone is a false alarm.</summary>
internal static class Untouched
{
    private const int TemporaryTopicPartitions = 6;
    private const int TemporaryTopicRecords = 100_000;
    private const int RecordBytes = 10_000;

    private static readonly TimeSpan ObservationTime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(60);

    private static int _lastTopic;

    public static FaultKind Kind { get; } = new(
        "untouched",
        "nothing, for 30 s, only where it is asked for: a leader or controller that changes is a false alarm",
        null,
        Needs.Nothing,
        CheckLeadershipIsStable);

    /// <remarks>
    /// Creating or deleting a topic waits for busy disks. That wait must not block anything else in the node.
    /// </remarks>
    public static FaultKind WithTopics { get; } = new(
        "untouched-topics",
        "the same, while topics are made, get a GB of records each, and are deleted",
        null,
        Needs.Nothing,
        CheckLeadershipDuringTopicChurn);

    private static void CheckLeadershipIsStable(Scene scene)
    {
        scene.Print($"for {ObservationTime.TotalSeconds} s");
        ReportLeadershipChanges(scene, () => Scene.Hold(ObservationTime));
    }

    private static void CheckLeadershipDuringTopicChurn(Scene scene)
    {
        scene.Print($"for {ObservationTime.TotalSeconds} s, while topics come and go");
        var clock = Stopwatch.StartNew();
        ReportLeadershipChanges(scene, () =>
        {
            while (clock.Elapsed < ObservationTime)
            {
                var topic = string.Create(
                    CultureInfo.InvariantCulture, $"passing-{Interlocked.Increment(ref _lastTopic)}");
                scene.Cluster.CreateTopic(topic, TemporaryTopicPartitions);
                FillTopic(scene.Cluster.Bootstrap, topic);
                scene.Cluster.DeleteTopic(topic);
            }
        });
    }

    private static void ReportLeadershipChanges(Scene scene, Action meanwhile)
    {
        var controller = scene.Cluster.Controller();
        var before = scene.Leaders();
        meanwhile();
        foreach (var (partition, (was, now)) in before.Zip(scene.Leaders())
            .Index()
            .Where(entry => entry.Item.First != entry.Item.Second))
        {
            scene.ReportViolation(
                ViolationKind.FalseAlarm,
                partition,
                $"node {was.Id} led it in epoch {was.Epoch}, and node {now.Id} does in epoch {now.Epoch}");
        }

        var currentController = scene.Cluster.Controller();
        if (currentController != controller)
        {
            scene.ReportViolation(
                ViolationKind.FalseAlarm, -1, $"node {controller} was the controller, and node {currentController} is");
        }
    }

    private static void FillTopic(string bootstrap, string topic)
    {
        using var producer = new ProducerBuilder<Null, byte[]>(
            new ProducerConfig { BootstrapServers = bootstrap, Acks = Acks.All, LingerMs = 5 })
            .Build();
        var message = new Message<Null, byte[]> { Value = new byte[RecordBytes] };
        for (var sent = 0; sent < TemporaryTopicRecords;)
        {
            try
            {
                producer.Produce(topic, message);
                sent++;
            }
            catch (ProduceException<Null, byte[]> e) when (e.Error.Code == ErrorCode.Local_QueueFull)
            {
                producer.Poll(TimeSpan.FromMilliseconds(100));
            }
        }

        producer.Flush(FlushTimeout);
    }
}
