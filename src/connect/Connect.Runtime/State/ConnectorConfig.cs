using System.Collections.Immutable;

namespace Milena.Connect.Runtime;

/// <summary>What a user wants a connector to do.</summary>
public enum TargetState
{
    Started,

    /// <summary>Its tasks keep their resources open but move no records.</summary>
    Paused,

    /// <summary>It has no tasks.</summary>
    Stopped,
}

/// <summary>A connector as it is stored in the config topic.</summary>
/// <param name="Settings">The user's settings, with secret references still unresolved.</param>
/// <param name="Tasks">The settings of each task, as the connector has divided the work.</param>
internal sealed record ConnectorConfig(
    string Name, ImmutableSortedDictionary<string, string?> Settings, TargetState Target,
    ImmutableArray<ImmutableSortedDictionary<string, string?>> Tasks)
{
    /// <summary>Grows with each change of <see cref="Settings"/>.</summary>
    public long Version { get; init; }

    /// <summary>The user who last set the settings, from <see cref="ConnectorOwner.Format"/>; null for none.</summary>
    public string? Owner { get; init; }

    /// <summary>Grows with each change of <see cref="Tasks"/>.</summary>
    public long TasksVersion { get; init; }

    /// <summary>
    /// The <see cref="TasksVersion"/> whose tasks may write in transactions, because all earlier tasks are fenced. -1
    /// while there is none.
    /// </summary>
    public long FencedVersion { get; init; } = -1;

    /// <summary>
    /// How many tasks may have written in transactions since the last fencing; 0 if the connector was never fenced.
    /// </summary>
    public int FencedTasks { get; init; }

    /// <summary>The configuration with which the connector was created, or last recreated.</summary>
    public ConnectorConfig? AsCreated { get; init; }

    /// <summary>The number of tasks that the REST API shows: none for a stopped connector.</summary>
    internal int ListedTaskCount => Target == TargetState.Stopped ? 0 : Tasks.Length;
}

/// <summary>A user's request to restart a connector.</summary>
internal sealed record RestartRequest(string Connector, bool IncludeTasks, bool OnlyFailed)
{
    /// <summary>
    /// The task to restart; null for no single task. Kafka's workers ignore this field, and restart all tasks.
    /// </summary>
    public int? Task { get; init; }
}
