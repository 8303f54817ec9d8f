using System.Collections.Immutable;

namespace Milena.Connect.Runtime;

/// <summary>What a user wants a connector to do.</summary>
public enum TargetState
{
    Started,

    /// <summary>Its tasks keep what they have opened, and rest.</summary>
    Paused,

    /// <summary>It has no tasks.</summary>
    Stopped,
}

/// <summary>A connector as the topic of configurations has it.</summary>
/// <param name="Settings">As the user gave them, without secrets from configuration providers.</param>
/// <param name="Tasks">The settings of each task, as the connector has divided the work.</param>
internal sealed record ConnectorConfig(
    string Name, ImmutableSortedDictionary<string, string?> Settings, TargetState Target, ImmutableArray<ImmutableSortedDictionary<string, string?>> Tasks)
{
    /// <summary>Grows with each change of <see cref="Settings"/>.</summary>
    public long Version { get; init; }

    /// <summary>Grows with each change of <see cref="Tasks"/>.</summary>
    public long TasksVersion { get; init; }

    /// <summary>The <see cref="TasksVersion"/> whose tasks may write in transactions: all that came before them are fenced. -1 while there is none.</summary>
    public long FencedVersion { get; init; } = -1;

    /// <summary>How many tasks may have written in transactions since then; 0 where there never were any.</summary>
    public int FencedTasks { get; init; }

    /// <summary>As the first record has it since the name was free.</summary>
    public ConnectorConfig? AsCreated { get; init; }
}

/// <summary>A user's wish to have a connector begin anew.</summary>
internal sealed record RestartRequest(string Connector, bool IncludeTasks, bool OnlyFailed)
{
    /// <summary>Null for the connector and all of its tasks. Kafka's workers do not know it, and restart them all.</summary>
    public int? Task { get; init; }
}
