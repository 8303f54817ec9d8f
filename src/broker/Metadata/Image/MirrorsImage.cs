using System.Collections.Immutable;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Metadata.Image;

/// <summary>
/// The mirrors of other clusters, and their topics. An image keeps this instance until something in it changes.
/// </summary>
/// <param name="Topics">The mirrored topics, keyed by their ids in this cluster.</param>
public sealed record MirrorsImage(
    ImmutableDictionary<string, MirrorImage> ByName, ImmutableDictionary<Guid, MirroredTopic> Topics)
{
    public static MirrorsImage Empty { get; } = new([], []);

    public bool IsEmpty => ByName.IsEmpty;

    public MirroredTopic? Find(Guid topicId) => Topics.IsEmpty ? null : Topics.GetValueOrDefault(topicId);

    /// <summary>
    /// The leader epoch that began at a topic's last cutover or failback, by topic id and partition. An entry is kept
    /// as long as the topic exists, even after the mirror is deleted, because the topic's logs still hold batches from
    /// the source's producers.
    /// </summary>
    public ImmutableDictionary<Guid, ImmutableArray<int>> FirstEpochs { get; init; } = [];

    /// <summary>The last truncation that a mirror of this cluster has ordered, by topic id and partition.</summary>
    internal ImmutableDictionary<Guid, ImmutableDictionary<int, TruncationOrder>> Truncations { get; init; } = [];

    internal TruncationOrder? FindTruncation(Guid topicId, int partition) =>
        Truncations.GetValueOrDefault(topicId)?.GetValueOrDefault(partition);

    /// <returns>0 for a partition that has had no cutover or failback.</returns>
    public int FirstEpochOf(Guid topicId, int partition) =>
        FirstEpochs.TryGetValue(topicId, out var epochs) && partition < epochs.Length ? epochs[partition] : 0;

    /// <summary>
    /// Whether a mirror would copy a topic of this name, which a topic of this cluster would prevent. A mirror whose
    /// topics are all cut over reserves nothing, because this cluster has then taken its source's place.
    /// </summary>
    public bool ReservesName(string topic) =>
        ByName.Values.Any(mirror => mirror.Settings.TakesTopic(topic) && !IsCutOver(mirror));

    /// <summary>The topics of one mirror, by name.</summary>
    public IEnumerable<MirroredTopic> TopicsOf(string mirror) =>
        Topics.Values.Where(topic => topic.Mirror == mirror).OrderBy(topic => topic.Name, StringComparer.Ordinal);

    private bool IsCutOver(MirrorImage mirror)
    {
        var topics = Topics.Values.Where(topic => topic.Mirror == mirror.Name);
        return topics.Any() && !topics.Any(topic => topic.IsReadOnly);
    }
}

public sealed record MirrorImage(string Name, MirrorSettings Settings, string SourceClusterId, bool IsPaused)
{
    /// <summary>The user who last started or changed the mirror. Only a broker with an authorizer names one.</summary>
    public string? Owner { get; init; }

    /// <summary>Why the mirror waits for an owner who may run it; null if it has one.</summary>
    public string? OwnerProblem { get; init; }

    /// <summary>Whether the mirror copies nothing, because it is paused or waits for an owner.</summary>
    public bool IsSuspended => IsPaused || OwnerProblem is not null;

    /// <summary>The mirrored topics that were deleted in this cluster. The mirror does not create them again.</summary>
    public ImmutableSortedSet<string> Deleted { get; init; } = [];

    /// <summary>The connectors that the mirror has created, by name.</summary>
    internal ImmutableDictionary<string, CopiedConnectorState> Connectors { get; init; } = [];

    /// <summary>The ACLs, quotas, users and settings that the mirror has copied.</summary>
    internal ImmutableDictionary<CopyKey, CopiedValue> Copies { get; init; } = [];
}

/// <param name="LeaderId">The broker that led the partition when the truncation was ordered.</param>
internal sealed record TruncationOrder(PartitionTruncation Truncation, int LeaderId);

/// <param name="SourceTopicId">Empty if the source has no topic ids.</param>
/// <param name="Epoch">Grows by one with each change of <paramref name="State"/>.</param>
/// <param name="IsForced">Whether the topic's cutover proceeds without contacting the source cluster.</param>
/// <param name="IsPaused">Whether the topic is paused, or its mirror is suspended.</param>
public sealed record MirroredTopic(
    Guid Id, string Mirror, Guid SourceTopicId, MirrorState State, int Epoch, bool IsForced, bool IsPaused)
{
    public string Name { get; init; } = "";

    /// <summary>When the state began.</summary>
    public DateTimeOffset Since { get; init; }

    /// <summary>A message for operators about the state, such as why the last cutover was rejected.</summary>
    public string? Note { get; init; }

    /// <summary>The end offsets at the last cutover, by partition.</summary>
    public ImmutableArray<long> SwitchOffsets { get; init; } = [];

    /// <summary>Whether the topic stays paused when its mirror runs.</summary>
    public bool IsPausedItself { get; init; }

    public MirrorTopicProgress Progress { get; init; } = new();

    public bool IsReadOnly => State is not (MirrorState.Switched or MirrorState.Returning);

    public bool IsFetching => State is MirrorState.Following or MirrorState.CatchingUp && !IsPaused;
}

/// <summary>The replication progress of the mirrored partitions that this broker leads. Thread-safe.</summary>
public interface IMirrorProgress
{
    /// <returns>Null if the partition is not led here, or nothing is known yet.</returns>
    PartitionProgress? Find(Guid topicId, int partition);
}

/// <param name="SourceEndOffset">The source's high watermark at its last response; -1 if unknown.</param>
/// <param name="EndOffset">The high watermark in this cluster.</param>
/// <param name="HeardAgo">The time since the source's last successful response; null if there was none.</param>
/// <param name="CaughtUpAgo">The time since the partition was last caught up with the source; null if never.</param>
/// <param name="Error">Why the partition is not being mirrored, in one sentence without secrets.</param>
/// <param name="SealedEpoch">
/// The <see cref="MirroredTopic.Epoch"/> in which the partition was sealed, meaning that its end offset became final
/// and committed; otherwise -1.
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
    /// This leader's latest notice for operators, for example that the source deleted records before they were copied.
    /// </summary>
    public string? Notice { get; init; }
}
