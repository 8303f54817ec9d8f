using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace Milena.Bench;

/// <summary>
/// Writes a topic full of outdated records, then has the broker compact it while a client writes to another topic.
/// </summary>
/// <remarks>
/// Timing starts when the topic's cleanup policy is changed to compact. The log cleaner's idle time therefore counts,
/// so the broker should have a short <c>log.cleaner.backoff.ms</c>.
/// </remarks>
internal sealed class CompactionRun(BenchOptions options, Broker broker, Workload workload)
{
    private const double DefaultRate = 1000;
    private const long DefaultBytes = 2L << 30;
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(20);

    private readonly double _rate = options.Rate ?? DefaultRate;

    public Task RunAsync(Action<RunResult> report, CancellationToken stop)
    {
        var settings = new Dictionary<string, string>
        {
            ["cleanup.policy"] = "delete",
            ["segment.bytes"] = (128 << 20).ToString(CultureInfo.InvariantCulture),
            ["min.cleanable.dirty.ratio"] = "0.01",

            // The default. With a broker's shorter delay, deleting the old segments would be measured too.
            ["file.delete.delay.ms"] = "60000",
        };
        return broker.WithTopicAsync(
            partitions: 1,
            topic => broker.WithTopicAsync(partitions: 1, other => CompactAsync(topic, other, report, stop)),
            settings);
    }

    private async Task CompactAsync(string topic, string latencyTopic, Action<RunResult> report, CancellationToken stop)
    {
        var files = new CompactedFiles(options.Data, topic);
        var keys = Enumerable.Range(0, options.Keys).Select(key => Encoding.ASCII.GetBytes($"key-{key:D9}")).ToArray();
        using (var writer = new LoadProducer(options, workload, topic, rate: null, keys))
        {
            // A broker may create the partition's folder after it has acknowledged the topic, so write a record first.
            writer.Send(new Limit(1, MaxDuration), stamped: false, stop);
            if (!files.Exist)
            {
                throw new BenchException(
                    $"The broker at {options.Bootstrap} does not keep its logs in '{options.Data}'.",
                    BenchException.Unusable);
            }

            writer.Send(
                new Limit(options.Records ?? (DefaultBytes / workload.RecordBytes), MaxDuration), stamped: false, stop);
        }

        using var producer = new LoadProducer(options, workload with { Partitions = 1 }, latencyTopic, _rate);
        producer.Send(new Limit(null, options.WarmUp), stamped: false, stop);
        var before = producer.Send(new Limit(null, options.Duration), stamped: false, stop);
        report(
            new RunResult(
                "without", workload, _rate, before.Records, before.Elapsed, before.Acknowledged, before.SendLag));

        var bytes = files.SealedBytes;
        var start = Stopwatch.GetTimestamp();
        await broker.AlterAsync(topic, "cleanup.policy", "compact");
        var compacted = WhenDoneAsync(files, start, stop);
        var duringCompaction = producer.Send(
            new Limit(null, MaxDuration, () => compacted.IsCompleted), stamped: false, stop);
        var elapsed = await compacted;
        report(
            new RunResult(
                "compact", workload, _rate, bytes / workload.RecordBytes, elapsed, duringCompaction.Acknowledged,
                duringCompaction.SendLag));
    }

    private static async Task<TimeSpan> WhenDoneAsync(CompactedFiles files, long start, CancellationToken stop)
    {
        while (!files.IsDone)
        {
            if (Stopwatch.GetElapsedTime(start) > MaxDuration)
            {
                throw new BenchException(
                    $"The topic was not compacted within {MaxDuration.TotalMinutes} minutes.", BenchException.Failed);
            }

            await Task.Delay(CheckInterval, stop);
        }
        return Stopwatch.GetElapsedTime(start);
    }
}
