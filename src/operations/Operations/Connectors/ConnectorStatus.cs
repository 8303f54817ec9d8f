using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Platform;

namespace Milena.Operations.Connectors;

/// <summary>The condition of a connector or task, ordered from worst to best.</summary>
public enum Condition
{
    Failed,

    /// <summary>Running, but not processing records because a dependency is failing.</summary>
    Retrying,

    /// <summary>Last seen running, but the cluster cannot confirm the current state.</summary>
    Unknown,

    /// <summary>No worker runs it, or the connector has no task.</summary>
    Unassigned,
    Restarting,
    Stopped,
    Paused,
    Running,
}

/// <summary>Why a running connector or task makes no progress. Apache Kafka workers do not report this.</summary>
/// <param name="HasFailed">
/// Whether the connector or task has just restarted after a failure. If so, the reason is that failure's stack trace.
/// </param>
public sealed record Retrying(DateTimeOffset Since, string Reason, bool HasFailed = false);

/// <summary>The state of a connector or of one of its tasks.</summary>
/// <param name="Name">RUNNING, PAUSED, STOPPED, FAILED, RESTARTING or UNASSIGNED.</param>
/// <param name="Worker">The worker that runs it; empty if there is none.</param>
/// <param name="Trace">The failure as the worker logged it; null if it has not failed.</param>
/// <param name="Notes">Status details reported by the plug-in.</param>
public sealed record JobState(
    string Name, string Worker, string? Trace, IReadOnlyDictionary<string, string> Notes, Retrying? Retrying = null)
{
    public const string Failed = "FAILED";

    /// <summary>The dropped records, if any. Always null for Apache Kafka workers.</summary>
    public DropReport? Dropped { get; init; }

    /// <summary>
    /// A task's read rate over the last minute; null until measured. Always null for Apache Kafka workers.
    /// </summary>
    public double? RecordsPerSecond { get; init; }

    /// <summary>
    /// Why the worker cannot confirm the state; null if it can. Always null for Apache Kafka workers.
    /// </summary>
    public string? Unconfirmed { get; init; }

    public bool IsFailed => Name == Failed;

    public Condition Condition => Name switch
    {
        Failed => Condition.Failed,
        "RUNNING" when Retrying is { HasFailed: true } => Condition.Failed,
        "RUNNING" when Retrying is not null => Condition.Retrying,
        "RUNNING" when Unconfirmed is not null => Condition.Unknown,
        "RUNNING" => Condition.Running,
        "PAUSED" => Condition.Paused,
        "STOPPED" => Condition.Stopped,
        "RESTARTING" => Condition.Restarting,
        _ => Condition.Unassigned,
    };

    /// <summary>A one-sentence reason for the failure or the retries; otherwise null.</summary>
    public string? Reason { get; } = SummarizeReason(Trace, Retrying);

    /// <summary>The trace of the failure, also if the job has just restarted after it; otherwise null.</summary>
    internal string? LastTrace => Trace ?? (Retrying is { HasFailed: true } ? Retrying.Reason : null);

    internal static JobState Of(JsonNode job) => new(
        (string)job["state"]!,
        (string?)job["worker_id"] ?? "",
        (string?)job["trace"],
        (job["notes"] as JsonObject ?? []).ToDictionary(note => note.Key, note => note.Value?.ToString() ?? ""),
        ParseRetrying(job["retrying"]))
    {
        Dropped = job[DropJson.Member]?.Deserialize(DropJson.Default.DropReport),
        RecordsPerSecond = (double?)job["recordsPerSecond"],
        Unconfirmed = (string?)job["unconfirmed"],
    };

    private static Retrying? ParseRetrying(JsonNode? retrying)
    {
        if (retrying is null)
        {
            return null;
        }

        var since = DateTimeOffset.FromUnixTimeMilliseconds((long)retrying["since"]!);
        return new Retrying(since, (string)retrying["reason"]!, (bool?)retrying["failed"] ?? false);
    }

    private static string? SummarizeReason(string? trace, Retrying? retrying)
    {
        if (trace is not null)
        {
            return FailureTrace.Summarize(trace);
        }

        if (retrying is { HasFailed: true, Reason: { } lastTrace })
        {
            return FailureTrace.Summarize(lastTrace);
        }

        return retrying?.Reason;
    }
}

/// <summary>A connector with its tasks.</summary>
/// <param name="Kind">"source" or "sink"; "unknown" if the worker does not have the connector's class.</param>
/// <param name="Class">The value of <c>connector.class</c>.</param>
/// <param name="Tasks">The task states, ordered by task id.</param>
public sealed record ConnectorStatus(
    string Name, string Kind, string Class, JobState State, IReadOnlyList<JobState> Tasks)
{
    /// <summary>The consumer group that its tasks read in; null for a source.</summary>
    public string? Group { get; init; }

    /// <summary>Whether it, or one of its tasks, has failed.</summary>
    public bool IsFailed => Condition == Condition.Failed;

    /// <summary>
    /// The worst condition of the connector and its tasks. For a paused or stopped connector, only failed tasks count.
    /// </summary>
    public Condition Condition => (State.Condition, Worst.Condition) switch
    {
        (_, Condition.Failed) => Condition.Failed,
        (Condition.Paused or Condition.Stopped, _) => State.Condition,
        (_, Condition.Running) when Tasks.Count == 0 => Condition.Unassigned,
        var (_, worst) => worst,
    };

    /// <summary>Why the connector or a task has failed, retries or is unknown; otherwise null.</summary>
    public string? Reason => Condition is Condition.Failed or Condition.Retrying ? Worst.Reason : Worst.Unconfirmed;

    /// <summary>When the retries began; null if the connector is not retrying.</summary>
    public DateTimeOffset? RetryingSince => Condition == Condition.Retrying ? Worst.Retrying!.Since : null;

    /// <summary>How many records the connector and its tasks have dropped.</summary>
    public long DroppedRecords => Tasks.Prepend(State).Sum(job => job.Dropped?.Total ?? 0);

    /// <summary>The sum of all tasks; null unless each has reported its rate.</summary>
    public double? RecordsPerSecond =>
        Tasks.Count > 0 && Tasks.All(task => task.RecordsPerSecond is not null)
            ? Tasks.Sum(task => task.RecordsPerSecond)
            : null;

    /// <summary>The trace of the connector's failure, or else of a task's; null if nothing has failed.</summary>
    internal string? LastTrace => Tasks.Prepend(State).Select(job => job.LastTrace).OfType<string>().FirstOrDefault();

    private JobState Worst => Tasks.Prepend(State).MinBy(job => (job.Condition, job.Retrying?.Since))!;

    /// <param name="status">A worker's response to <c>GET /connectors/{name}/status</c>.</param>
    /// <param name="settings">
    /// The connector's settings. If null, the class is empty and the default group is assumed.
    /// </param>
    public static ConnectorStatus Of(JsonNode status, IReadOnlyDictionary<string, string?>? settings = null)
    {
        var name = (string)status["name"]!;
        var kind = (string?)status["type"] ?? "unknown";
        return new(
            name,
            kind,
            settings?.GetValueOrDefault("connector.class") ?? "",
            JobState.Of(status["connector"]!),
            [
                .. (status["tasks"] as JsonArray ?? [])
                    .OrderBy(task => (int)task!["id"]!)
                    .Select(task => JobState.Of(task!)),
            ])
        {
            Group = kind == "source"
                ? null
                : settings?.GetValueOrDefault("consumer.override.group.id") ?? $"connect-{name}",
        };
    }
}

/// <param name="Settings">The settings as the user supplied them.</param>
/// <param name="Topics">The topics that the connector has read or written.</param>
public sealed record ConnectorDetails(
    ConnectorStatus Status, IReadOnlyDictionary<string, string?> Settings, IReadOnlyList<string> Topics);
