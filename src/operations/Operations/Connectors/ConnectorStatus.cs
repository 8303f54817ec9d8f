using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Model;
using Milena.Platform;

namespace Milena.Operations.Connectors;

/// <summary>What a connector or task is doing. The worst comes first.</summary>
public enum Condition
{
    Failed,

    /// <summary>It runs, and moves no records because something that it needs does not work.</summary>
    Retrying,

    /// <summary>It was running, and the cluster cannot confirm that it still is.</summary>
    Unknown,

    /// <summary>No worker runs it, or the connector has no task.</summary>
    Unassigned,
    Restarting,
    Stopped,
    Paused,
    Running,
}

/// <summary>What holds up a connector or task that runs. Kafka's workers do not report it.</summary>
/// <param name="HasFailed">
/// Whether it has just restarted after a failure, and may fail again. The reason is that failure's trace.
/// </param>
public sealed record Retrying(DateTimeOffset Since, string Reason, bool HasFailed = false);

/// <summary>The state of a connector or of one of its tasks.</summary>
/// <param name="Name">RUNNING, PAUSED, STOPPED, FAILED, RESTARTING or UNASSIGNED.</param>
/// <param name="Worker">The worker that runs it; empty if there is none.</param>
/// <param name="Trace">The failure as the worker logged it; null if it has not failed.</param>
/// <param name="Notes">What the plug-in says about its work.</param>
public sealed record JobState(
    string Name, string Worker, string? Trace, IReadOnlyDictionary<string, string> Notes, Retrying? Retrying = null)
{
    public const string Failed = "FAILED";

    /// <summary>The records that it has dropped; null for none, and from Kafka's workers.</summary>
    public DropReport? Dropped { get; init; }

    /// <summary>
    /// What a task has read within the last minute; null until it is measured, and from Kafka's workers.
    /// </summary>
    public double? RecordsPerSecond { get; init; }

    /// <summary>Why the worker cannot confirm the state; null if it can, and from Kafka's workers.</summary>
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

    /// <summary>Why it has failed or retries, in a sentence; null where it does neither.</summary>
    public string? Reason { get; } = SummarizeReason(Trace, Retrying);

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
/// <param name="Kind">source or sink; unknown where the worker lacks its class.</param>
/// <param name="Class">As the settings name it.</param>
/// <param name="Tasks">By their numbers, from 0 on.</param>
public sealed record ConnectorStatus(
    string Name, string Kind, string Class, JobState State, IReadOnlyList<JobState> Tasks)
{
    /// <summary>The consumer group that its tasks read in; null for a source.</summary>
    public string? Group { get; init; }

    /// <summary>Whether it, or one of its tasks, has failed.</summary>
    public bool IsFailed => Condition == Condition.Failed;

    /// <summary>
    /// The worst condition of the connector and its tasks. A connector that a user has paused or stopped needs no tasks
    /// that run.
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

    /// <summary>Since when it retries; null if it does not.</summary>
    public DateTimeOffset? RetryingSince => Condition == Condition.Retrying ? Worst.Retrying!.Since : null;

    /// <summary>How many records the connector and its tasks have dropped.</summary>
    public long DroppedRecords => Tasks.Prepend(State).Sum(job => job.Dropped?.Total ?? 0);

    /// <summary>The sum of all tasks; null unless each has reported its rate.</summary>
    public double? RecordsPerSecond =>
        Tasks.Count > 0 && Tasks.All(task => task.RecordsPerSecond is not null)
            ? Tasks.Sum(task => task.RecordsPerSecond)
            : null;

    private JobState Worst => Tasks.Prepend(State).MinBy(job => (job.Condition, job.Retrying?.Since))!;

    /// <param name="status">A worker's response to <c>GET /connectors/{name}/status</c>.</param>
    /// <param name="settings">Null leaves the class unknown, and assumes the usual group.</param>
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

/// <param name="Settings">As its user gave them.</param>
/// <param name="Topics">The topics that the connector has read or written.</param>
public sealed record ConnectorDetails(
    ConnectorStatus Status, IReadOnlyDictionary<string, string?> Settings, IReadOnlyList<string> Topics);
