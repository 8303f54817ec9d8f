using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Milena.Connect.Runtime;

/// <summary>The metrics of workers, for OpenTelemetry: <c>AddMeter(ConnectMetrics.Name)</c>.</summary>
/// <remarks>
/// Each instrument is named after the equivalent Kafka metric and its metric group. For example,
/// <c>source-record-write-total</c> of <c>source-task-metrics</c> is
/// <c>kafka.connect.source-task.source-record-write-total</c>, which Prometheus shows as
/// <c>kafka_connect_source_task_source_record_write_total</c>. Histograms replace Kafka's average and maximum metrics.
/// </remarks>
public static class ConnectMetrics
{
    /// <summary>The name of the meter.</summary>
    public const string Name = "Milena.Connect";

    private const string WorkerPrefix = "kafka.connect.worker.";
    private const string TaskPrefix = "kafka.connect.connector-task.";
    private const string SourcePrefix = "kafka.connect.source-task.";
    private const string SinkPrefix = "kafka.connect.sink-task.";
    private const string ErrorPrefix = "kafka.connect.task-error.";

    private static readonly Meter Meter = new(Name);

    private static readonly UpDownCounter<int> Connectors =
        Meter.CreateUpDownCounter<int>(
            $"{WorkerPrefix}connector-count", "{connector}", "Connectors that this worker runs.");
    private static readonly UpDownCounter<int> Tasks =
        Meter.CreateUpDownCounter<int>($"{WorkerPrefix}task-count", "{task}", "Tasks that this worker runs.");
    private static readonly (Counter<long> Attempts, Counter<long> Successes, Counter<long> Failures) ConnectorStarts = CreateStartCounters("connector");
    private static readonly (Counter<long> Attempts, Counter<long> Successes, Counter<long> Failures) TaskStarts = CreateStartCounters("task");

    private static readonly Histogram<int> BatchSize =
        Meter.CreateHistogram<int>(
            $"{TaskPrefix}batch-size", "{record}", "Records that a plug-in gave or got at once.");
    private static readonly Histogram<double> CommitTime =
        Meter.CreateHistogram<double>(
            $"{TaskPrefix}offset-commit-time-ms", "ms", "The time that storing offsets took.");
    private static readonly Counter<long> FailedCommits =
        Meter.CreateCounter<long>(
            $"{TaskPrefix}offset-commit-failure-total",
            "{commit}",
            "Offsets that could not be stored, and are tried again.");

    private static readonly Counter<long> PolledRecords =
        Meter.CreateCounter<long>(
            $"{SourcePrefix}source-record-poll-total", "{record}", "Records that a source gave, before transforms.");
    private static readonly Counter<long> WrittenRecords =
        Meter.CreateCounter<long>(
            $"{SourcePrefix}source-record-write-total",
            "{record}",
            "Records of a source that were sent to their topics.");
    private static readonly Histogram<double> PollTime =
        Meter.CreateHistogram<double>(
            $"{SourcePrefix}poll-batch-time-ms", "ms", "The time that a source took for a batch.");

    private static readonly Counter<long> ReadRecords =
        Meter.CreateCounter<long>(
            $"{SinkPrefix}sink-record-read-total", "{record}", "Records that were read for a sink, before transforms.");
    private static readonly Counter<long> PutRecords = Meter.CreateCounter<long>(
        $"{SinkPrefix}sink-record-send-total", "{record}", "Records that a sink took.");
    private static readonly Histogram<double> PutTime =
        Meter.CreateHistogram<double>($"{SinkPrefix}put-batch-time-ms", "ms", "The time that a sink took for a batch.");

    private static readonly Counter<long> RecordErrors = Meter.CreateCounter<long>(
        $"{ErrorPrefix}total-record-errors",
        "{error}",
        "Errors while records were handled, those among them that a retry fixed.");
    private static readonly Counter<long> RecordFailures =
        Meter.CreateCounter<long>(
            $"{ErrorPrefix}total-record-failures", "{record}", "Records that could not be handled.");
    private static readonly Counter<long> SkippedRecords =
        Meter.CreateCounter<long>($"{ErrorPrefix}total-records-skipped", "{record}", "Records that were passed over.");
    private static readonly Counter<long> Retries = Meter.CreateCounter<long>(
        $"{ErrorPrefix}total-retries", "{try}", "Tries after the first one.");
    private static readonly Counter<long> LoggedErrors =
        Meter.CreateCounter<long>(
            $"{ErrorPrefix}total-errors-logged", "{error}", "Records that were passed over and logged.");
    private static readonly Counter<long> DeadLetters =
        Meter.CreateCounter<long>(
            $"{ErrorPrefix}deadletterqueue-produce-requests", "{record}", "Records for the topic of dead letters.");
    private static readonly Counter<long> DeadLetterFailures =
        Meter.CreateCounter<long>(
            $"{ErrorPrefix}deadletterqueue-produce-failures",
            "{flush}",
            "Failures to write to the topic of dead letters.");

    internal static void CountJob(JobId job, int change)
    {
        var counter = job.Task is null ? Connectors : Tasks;
        counter.Add(change, CreateTags(job.Connector, task: null));
    }

    internal static void CountStartAttempt(JobId job)
    {
        var starts = job.Task is null ? ConnectorStarts : TaskStarts;
        starts.Attempts.Add(1, CreateTags(job.Connector, task: null));
    }

    internal static void CountStartResult(JobId job, bool hasFailed)
    {
        var starts = job.Task is null ? ConnectorStarts : TaskStarts;
        var counter = hasFailed ? starts.Failures : starts.Successes;
        counter.Add(1, CreateTags(job.Connector, task: null));
    }

    internal static void RecordPoll(TaskSetup task, int records, TimeSpan duration)
    {
        var tags = CreateTags(task.Connector, task.Index);
        PolledRecords.Add(records, tags);
        BatchSize.Record(records, tags);
        PollTime.Record(duration.TotalMilliseconds, tags);
    }

    internal static void CountWritten(TaskSetup task) => WrittenRecords.Add(1, CreateTags(task.Connector, task.Index));

    internal static void CountRead(TaskSetup task, int records) =>
        ReadRecords.Add(records, CreateTags(task.Connector, task.Index));

    internal static void RecordPut(TaskSetup task, int records, TimeSpan duration)
    {
        var tags = CreateTags(task.Connector, task.Index);
        PutRecords.Add(records, tags);
        BatchSize.Record(records, tags);
        PutTime.Record(duration.TotalMilliseconds, tags);
    }

    internal static void RecordCommitted(TaskSetup task, TimeSpan duration) =>
        CommitTime.Record(duration.TotalMilliseconds, CreateTags(task.Connector, task.Index));

    internal static void RecordCommitFailed(TaskSetup task) =>
        FailedCommits.Add(1, CreateTags(task.Connector, task.Index));

    internal static void CountRetry(TaskSetup task)
    {
        var tags = CreateTags(task.Connector, task.Index);
        RecordErrors.Add(1, tags);
        Retries.Add(1, tags);
    }

    internal static void RecordFailed(TaskSetup task, bool isSkipped)
    {
        var tags = CreateTags(task.Connector, task.Index);
        RecordErrors.Add(1, tags);
        RecordFailures.Add(1, tags);
        SkippedRecords.Add(isSkipped ? 1 : 0, tags);
    }

    internal static void CountLogged(TaskSetup task) => LoggedErrors.Add(1, CreateTags(task.Connector, task.Index));

    internal static void CountDeadLetter(TaskSetup task) => DeadLetters.Add(1, CreateTags(task.Connector, task.Index));

    internal static void CountDeadLetterFailure(TaskSetup task) =>
        DeadLetterFailures.Add(1, CreateTags(task.Connector, task.Index));

    private static (Counter<long> Attempts, Counter<long> Successes, Counter<long> Failures) CreateStartCounters(
        string jobKind) => (
        Meter.CreateCounter<long>(
            $"{WorkerPrefix}{jobKind}-startup-attempts-total", "{start}", $"Starts of a {jobKind}."),
        Meter.CreateCounter<long>(
            $"{WorkerPrefix}{jobKind}-startup-success-total", "{start}", $"Starts of a {jobKind} that succeeded."),
        Meter.CreateCounter<long>(
            $"{WorkerPrefix}{jobKind}-startup-failure-total", "{start}", $"Starts of a {jobKind} that failed."));

    private static TagList CreateTags(string connector, int? task)
    {
        var tags = new TagList { { "connector", connector } };
        if (task is { } index)
        {
            tags.Add("task", index);
        }

        return tags;
    }
}
