namespace Milena.Operations.Connectors;

/// <summary>The state of a connector or of one of its tasks.</summary>
/// <param name="Name">RUNNING, PAUSED, STOPPED, FAILED, RESTARTING or UNASSIGNED.</param>
/// <param name="Worker">The worker that runs it; empty if there is none.</param>
/// <param name="Trace">The failure as the worker logged it; null if it has not failed.</param>
/// <param name="Notes">What the plug-in says about its work.</param>
public sealed record JobState(string Name, string Worker, string? Trace, IReadOnlyDictionary<string, string> Notes)
{
    public const string Failed = "FAILED";

    public bool IsFailed => Name == Failed;

    /// <summary>Why it has failed, in a sentence; null where it has not.</summary>
    public string? Reason { get; } = Trace is null ? null : FailureTrace.Summarize(Trace);
}

/// <summary>A connector with its tasks.</summary>
/// <param name="Kind">source or sink; unknown where the worker lacks its class.</param>
/// <param name="Class">As the settings name it.</param>
/// <param name="Tasks">By their numbers, from 0 on.</param>
public sealed record ConnectorStatus(string Name, string Kind, string Class, JobState State, IReadOnlyList<JobState> Tasks)
{
    /// <summary>Whether it, or one of its tasks, has failed.</summary>
    public bool IsFailed => State.IsFailed || Tasks.Any(task => task.IsFailed);

    /// <summary>Why the connector or a task has failed; null if nothing has failed.</summary>
    public string? Reason => State.Reason ?? Tasks.FirstOrDefault(task => task.IsFailed)?.Reason;
}

/// <param name="Settings">As its user gave them.</param>
/// <param name="Topics">The topics that the connector has read or written.</param>
public sealed record ConnectorDetails(ConnectorStatus Status, IReadOnlyDictionary<string, string?> Settings, IReadOnlyList<string> Topics);
