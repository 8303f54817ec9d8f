using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>A mirror of another cluster, as the brokers report it.</summary>
/// <param name="Settings">The mirror's settings. The value of a secret is null.</param>
/// <param name="Rounds">
/// The status of each periodic synchronization. Empty if the node that runs the mirror's supervisor has not responded.
/// </param>
public sealed record MirrorDescription(
    string Name,
    IReadOnlyDictionary<string, string?> Settings,
    string SourceClusterId,
    bool IsPaused,
    IReadOnlyList<MirrorTopic> Topics,
    IReadOnlyList<MirrorRound> Rounds)
{
    /// <summary>The user who last started or changed the mirror; null on a cluster without an authorizer.</summary>
    public string? Owner { get; init; }
}

/// <summary>A topic of a mirror.</summary>
/// <param name="SourceTopicId">Empty if the source has no topic ids.</param>
/// <param name="Epoch">Grows by one with each change of <paramref name="State"/>.</param>
/// <param name="Since">When the state began.</param>
/// <param name="IsForced">Whether the current or last cutover was forced, without contacting the source.</param>
/// <param name="IsPaused">Whether it or its mirror is paused.</param>
/// <param name="Note">An explanation of the state for operators, such as why the last cutover was refused.</param>
/// <param name="SwitchOffsets">The end offsets at the last cutover, by partition.</param>
/// <param name="Partitions">The partitions whose leaders have reported. Empty while the topic is writable.</param>
public sealed record MirrorTopic(
    string Name,
    Guid Id,
    Guid SourceTopicId,
    int PartitionCount,
    MirrorState State,
    int Epoch,
    DateTimeOffset Since,
    bool IsForced,
    bool IsPaused,
    string? Note,
    IReadOnlyList<long> SwitchOffsets,
    IReadOnlyList<MirrorPartition> Partitions)
{
    /// <summary>When the last cutover made the topic writable; <see cref="Since"/> if there was none.</summary>
    public DateTimeOffset SwitchedAt =>
        Progress.SwitchedAtMs < 0 ? Since : DateTimeOffset.FromUnixTimeMilliseconds(Progress.SwitchedAtMs);

    internal MirrorTopicProgress Progress { get; init; } = new();
}

/// <summary>The replication progress of a mirrored partition.</summary>
/// <param name="SourceEndOffset">The source's high watermark at its last response; null if unknown.</param>
/// <param name="EndOffset">The high watermark in this cluster.</param>
/// <param name="HeardAgo">Time since the source last responded; null if it has not responded to this leader.</param>
/// <param name="CaughtUpAgo">
/// Time since the partition was last caught up; null if it never was under this leader.
/// </param>
/// <param name="Error">Why the partition does not replicate; null if it does.</param>
/// <param name="IsSealed">Whether the partition's end offset is final, during a cutover or failback.</param>
public sealed record MirrorPartition(
    int Partition,
    long? SourceEndOffset,
    long EndOffset,
    bool HasOpenTransaction,
    TimeSpan? HeardAgo,
    TimeSpan? CaughtUpAgo,
    string? Error,
    bool IsSealed)
{
    /// <summary>The leader's latest notice, such as that the source deleted records before they were copied.</summary>
    public string? Notice { get; init; }
}

/// <summary>Something that a mirror does not copy, and why.</summary>
/// <param name="IsWarning">Whether an operator must act.</param>
public sealed record MirrorNote(string Subject, string Text, bool IsWarning = false);

/// <summary>The status of the periodic copying of one resource kind, such as topics, groups or schemas.</summary>
/// <param name="Age">Time since the last successful round; null if there was none yet.</param>
/// <param name="Error">Why the last round failed; null if it did not.</param>
/// <param name="Notes">The notes of the last successful round.</param>
public sealed record MirrorRound(string Kind, TimeSpan? Age, string? Error, IReadOnlyList<MirrorNote> Notes);
