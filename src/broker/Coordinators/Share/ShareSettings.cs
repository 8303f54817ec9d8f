using Milena.Settings;

namespace Milena.Coordinators.Share;

/// <summary>The broker settings of the share coordinator, with Kafka's defaults.</summary>
public sealed record ShareSettings
{
    /// <summary><c>share.coordinator.snapshot.update.records.per.snapshot</c></summary>
    public int UpdatesPerSnapshot { get; init; } = 500;

    /// <summary>
    /// The most that one batch of the coordinator's topic may hold, in bytes: its <c>max.message.bytes</c>.
    /// </summary>
    public int MaxBatchBytes { get; init; } = 1_048_588;

    /// <summary>How often the coordinator checks for obsolete records at the start of its log.</summary>
    public TimeSpan PruneInterval { get; init; } = TimeSpan.FromMinutes(5);

    public static ShareSettings From(StaticSettings settings) => new()
    {
        UpdatesPerSnapshot = settings.GetInt("share.coordinator.snapshot.update.records.per.snapshot"),
        MaxBatchBytes = Math.Min(
            settings.GetInt("message.max.bytes"), settings.GetInt("share.coordinator.state.topic.segment.bytes")),
    };
}
