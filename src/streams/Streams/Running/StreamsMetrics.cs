using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Milena.Streams;

/// <summary>
/// The metrics of the applications that run in this process, for OpenTelemetry: <c>AddMeter(StreamsMetrics.Name)</c>.
/// </summary>
/// <remarks>
/// Each instrument is named after a metric of Kafka Streams and its group: <c>process-total</c> of
/// <c>stream-thread-metrics</c> is <c>kafka.streams.stream-thread-metrics.process-total</c>. The threads only count;
/// the instruments read the counts when they are asked.
/// </remarks>
public static class StreamsMetrics
{
    private const string InstancePrefix = "kafka.streams.stream-metrics.";
    private const string ThreadPrefix = "kafka.streams.stream-thread-metrics.";
    private const string TaskPrefix = "kafka.streams.stream-task-metrics.";
    private const string TopicPrefix = "kafka.streams.stream-topic-metrics.";

    private static readonly ConcurrentDictionary<StreamsApplication, bool> RunningApplications = new();
    private static readonly Meter Meter = CreateMeter();

    /// <summary>The name of the meter.</summary>
    public static string Name => Meter.Name;

    internal static void Add(StreamsApplication application) => RunningApplications[application] = true;

    internal static void Remove(StreamsApplication application) => RunningApplications.TryRemove(application, out _);

    private static Meter CreateMeter()
    {
        var meter = new Meter("Milena.Streams");
        AddTotalAndRate($"{ThreadPrefix}process", "record", "Records that were processed", thread => thread.Processed);
        AddTotalAndRate($"{ThreadPrefix}commit", "commit", "Commits", thread => thread.Committed);
        AddTotalAndRate(
            $"{TopicPrefix}records-produced",
            "record",
            "Records that were written to topics other than changelogs",
            thread => thread.Produced);
        meter.CreateObservableGauge(
            $"{InstancePrefix}alive-stream-threads",
            () => RunningApplications.Keys.Select(
                application => new Measurement<int>(
                    application.Threads.Count(thread => thread.HasJoined), CreateApplicationTag(application))),
            "{thread}",
            "Threads that are members of their application's group.");
        meter.CreateObservableCounter(
            $"{InstancePrefix}failed-stream-threads",
            () => RunningApplications.Keys.Select(
                application => new Measurement<int>(application.FailedThreads, CreateApplicationTag(application))),
            "{thread}",
            "Times that a thread has ended with an error.");
        meter.CreateObservableCounter(
            $"{TaskPrefix}dropped-records-total",
            () => RunningApplications.Keys.Select(
                application =>
                    new Measurement<long>(application.Dropped.Values.Sum(), CreateApplicationTag(application))),
            "{record}",
            "Records that were dropped, such as those that were too late for their window.");
        meter.CreateObservableGauge(
            $"{InstancePrefix}warnings",
            () => RunningApplications.Keys.Select(
                application => new Measurement<int>(application.Warnings.Count, CreateApplicationTag(application))),
            "{warning}",
            "Problems that need an operator although the application runs.");
        return meter;

        void AddTotalAndRate(string name, string unit, string description, Func<StreamThread, Throughput> getThroughput)
        {
            meter.CreateObservableCounter(
                $"{name}-total",
                () => MeasureThreads(thread => getThroughput(thread).Total),
                $"{{{unit}}}",
                $"{description}.");
            meter.CreateObservableGauge(
                $"{name}-rate",
                () => MeasureThreads(thread => getThroughput(thread).GetRatePerSecond()),
                $"{{{unit}}}/s",
                $"{description}, a second.");
        }
    }

    private static IEnumerable<Measurement<double>> MeasureThreads(Func<StreamThread, double> read)
    {
        foreach (var application in RunningApplications.Keys)
        {
            foreach (var (index, thread) in application.Threads.Index())
            {
                var threadId = $"{application.ApplicationId}-StreamThread-{index + 1}";
                yield return new Measurement<double>(
                    read(thread), CreateApplicationTag(application), new("thread-id", threadId));
            }
        }
    }

    private static KeyValuePair<string, object?> CreateApplicationTag(StreamsApplication application) =>
        new("application-id", application.ApplicationId);
}
