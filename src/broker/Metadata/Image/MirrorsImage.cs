using System.Collections.Immutable;
using Milena.Wire;

namespace Milena.Metadata.Image;

/// <summary>
/// The mirrors of other clusters, and their topics. An image keeps this instance until something in it changes.
/// </summary>
/// <param name="Topics">By their ids in this cluster.</param>
public sealed record MirrorsImage(
    ImmutableDictionary<string, MirrorImage> ByName, ImmutableDictionary<Guid, MirroredTopic> Topics)
{
    /// <summary>
    /// A broker that registers this feature keeps mirrored topics read-only, and fetches their records.
    /// </summary>
    public const string Feature = "milena.mirrors";

    public static MirrorsImage Empty { get; } = new([], []);

    public bool IsEmpty => ByName.IsEmpty;

    public MirroredTopic? Find(Guid topicId) => Topics.IsEmpty ? null : Topics.GetValueOrDefault(topicId);

    /// <summary>
    /// By topic id and partition, the leader epoch with which a topic last changed hands: at a switch, or when it was
    /// handed back. Kept as long as the topic, also without its mirror, because its logs still hold batches of the
    /// source's producers.
    /// </summary>
    public ImmutableDictionary<Guid, ImmutableArray<int>> FirstEpochs { get; init; } = [];

    /// <summary>Whether a resource holds mirrors, and no settings of a broker.</summary>
    public static bool IsStoredIn(ConfigResource resource) => MirrorRecords.IsOfMirrors(resource);

    /// <returns>0 for a partition that has never changed hands.</returns>
    public int FirstEpochOf(Guid topicId, int partition) =>
        FirstEpochs.TryGetValue(topicId, out var epochs) && partition < epochs.Length ? epochs[partition] : 0;

    /// <summary>The topics of one mirror, by name.</summary>
    public IEnumerable<MirroredTopic> TopicsOf(string mirror) =>
        Topics.Values.Where(topic => topic.Mirror == mirror).OrderBy(topic => topic.Name, StringComparer.Ordinal);
}

public sealed record MirrorImage(string Name, MirrorSettings Settings, string SourceClusterId, bool IsPaused)
{
    /// <summary>The mirrored topics that were deleted in this cluster. The mirror does not create them again.</summary>
    public ImmutableSortedSet<string> Deleted { get; init; } = [];

    /// <summary>Small facts that outlive a supervisor.</summary>
    public ImmutableDictionary<string, string> Marks { get; init; } = [];
}

/// <param name="SourceTopicId">Empty if the source has no topic ids.</param>
/// <param name="Epoch">Grows by one with each change of <paramref name="State"/>.</param>
/// <param name="IsForced">Whether its switch does not ask the source.</param>
/// <param name="IsPaused">Whether it or its mirror is paused.</param>
public sealed record MirroredTopic(
    Guid Id, string Mirror, Guid SourceTopicId, MirrorState State, int Epoch, bool IsForced, bool IsPaused)
{
    public string Name { get; init; } = "";

    /// <summary>When the state began.</summary>
    public DateTimeOffset Since { get; init; }

    /// <summary>What people should know about the state, such as why the last switch was refused.</summary>
    public string? Note { get; init; }

    /// <summary>The end offsets at the last switch, by partition.</summary>
    public ImmutableArray<long> SwitchOffsets { get; init; } = [];

    /// <summary>Small facts that outlive a supervisor.</summary>
    public ImmutableDictionary<string, string> Marks { get; init; } = [];

    public bool IsReadOnly => State is not (MirrorState.Switched or MirrorState.Returning);

    public bool IsFetching => State is MirrorState.Following or MirrorState.CatchingUp && !IsPaused;
}

/// <summary>How far the mirrored partitions are that this broker leads. Any thread may ask.</summary>
public interface IMirrorProgress
{
    /// <returns>Null if the partition is not led here, or nothing is known yet.</returns>
    PartitionProgress? Find(Guid topicId, int partition);
}

/// <param name="SourceEndOffset">The source's high watermark at its last response; -1 if unknown.</param>
/// <param name="EndOffset">The high watermark here.</param>
/// <param name="HeardAgo">Since the source last responded for the partition without an error; null for never.</param>
/// <param name="CaughtUpAgo">Since the partition last had all that the source had; null for never.</param>
/// <param name="Error">Why the partition does not follow, in one sentence without secrets.</param>
/// <param name="SealedEpoch">
/// The <see cref="MirroredTopic.Epoch"/> of the sealing in which the end became final and committed; else -1.
/// </param>
public sealed record PartitionProgress(
    long SourceEndOffset,
    long EndOffset,
    bool HasOpenTransaction,
    TimeSpan? HeardAgo,
    TimeSpan? CaughtUpAgo,
    string? Error,
    int SealedEpoch)
{
    /// <summary>
    /// The last thing that this leader has found worth knowing, such as records that the source deleted before they
    /// were copied.
    /// </summary>
    public string? Notice { get; init; }
}
