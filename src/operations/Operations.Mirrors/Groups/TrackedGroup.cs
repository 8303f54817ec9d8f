using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Positions;
using Offsets = System.Collections.Generic.IReadOnlyDictionary<Milena.Model.TopicPartition, Milena.Client.CommittedOffset>;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>What <see cref="GroupPositions"/> remembers of one group. No I/O.</summary>
internal sealed class TrackedGroup(string id, bool isShare)
{
    /// <summary>
    /// Kafka Streams' metadata for an unknown stream time. Without any metadata, an application takes an offset for an
    /// operator's reset, and accepts state that is ahead of it.
    /// </summary>
    private const string UnknownStreamTime = "Af//////////";

    private readonly RewindPoints _rewindPoints = new();

    public bool IsShare => isShare;

    public PendingPositions<Offsets> Positions { get; } = new((first, second) => first.ToHashSet().SetEquals(second));

    /// <summary>By partition, the safe offset to store while the source's newest offset waits for output.</summary>
    public Dictionary<TopicPartition, CommittedOffset> Released { get; } = [];

    /// <summary>The group's local offsets at the start of the last pass.</summary>
    public IReadOnlyDictionary<TopicPartition, MirroredOffset>? LastSeen { get; set; }

    public bool WaitsForLostRecords { get; set; }

    /// <summary>
    /// A repartition topic whose records were purged before their output was mirrored. Set only if no earlier input
    /// position is known from which the application would produce those records again.
    /// </summary>
    public string? PurgedTopic { get; private set; }

    /// <summary>Whether the inputs are not rewound in spite of <see cref="PurgedTopic"/>.</summary>
    public bool SkipsPurgedRecords { get; private set; }

    /// <inheritdoc cref="RewindPoints.SafePosition"/>
    public Offsets? SafePosition => _rewindPoints.SafePosition;

    public IEnumerable<string> RepartitionTopics =>
        Released.Keys.Select(partition => partition.Topic)
            .Distinct()
            .Where(topic => GroupOutputs.IsRepartition(id, topic));

    /// <summary>
    /// Treats stored local offsets as safe if they predate tracking or were committed by a client. Later copied
    /// offsets are ignored, because <see cref="OffsetRefresh"/> stores offsets whose output may not have arrived.
    /// </summary>
    public void AdoptStoredOffsets(
        LocalGroup here, IEnumerable<TopicPartition> partitions, IReadOnlyList<MirrorTopic> topics)
    {
        foreach (var partition in partitions)
        {
            var stored = here.Offsets.GetValueOrDefault(partition);
            if (stored is { IsCopied: false } || !Released.ContainsKey(partition))
            {
                Released[partition] = new(stored?.Offset ?? 0, stored?.Metadata ?? GetStartMetadata(topics));
            }
        }
    }

    public void Release(IReadOnlyDictionary<TopicPartition, LogEnds> arrived)
    {
        var before = Positions.Released;
        Positions.Release(arrived);
        if (Positions.Released is { } position && position != before)
        {
            foreach (var (partition, offset) in position)
            {
                Released[partition] = offset;
            }
        }
    }

    /// <summary>
    /// Rewinds the input offsets if repartition records were purged before their output was mirrored. The application
    /// purges such records in the source after it commits, and the local log start offset follows.
    /// </summary>
    /// <param name="repartitions">All partitions of its repartition topics that follow the source.</param>
    /// <param name="drained">Those that have no record after the released position.</param>
    public void RewindIfPurged(
        IReadOnlyList<MirrorTopic> topics,
        List<TopicPartition> repartitions,
        IReadOnlyDictionary<TopicPartition, long> starts,
        Dictionary<TopicPartition, LogEnds> ends,
        IReadOnlySet<TopicPartition> drained)
    {
        if (Positions.Released is { } position && repartitions.Count > 0 && repartitions.All(ends.ContainsKey))
        {
            _rewindPoints.Add(
                position, repartitions.ToDictionary(partition => partition, partition => ends[partition].End), drained);
        }

        var purged = repartitions.Where(
            partition => starts.GetValueOrDefault(partition) > Released.GetValueOrDefault(partition).Offset).ToList();
        PurgedTopic = null;
        if (purged.Count == 0)
        {
            return;
        }

        var inputs = Released.Where(input => !GroupOutputs.IsRepartition(id, input.Key.Topic)).ToList();
        var safe = SafePosition ?? FindSavedPosition(topics);
        if (safe is null)
        {
            PurgedTopic = purged[0].Topic;
            SkipsPurgedRecords = HasState(topics) && inputs.Exists(input => input.Value.Offset > 0);
            if (SkipsPurgedRecords)
            {
                // From the start of its inputs, the application would add their whole history to its state again.
                return;
            }

            safe = new Dictionary<TopicPartition, CommittedOffset>();
        }

        foreach (var (partition, offset) in inputs)
        {
            var earlier = safe.GetValueOrDefault(partition, new(0));
            Released[partition] = earlier.Offset < offset.Offset ? earlier : offset;
        }
    }

    private Dictionary<TopicPartition, CommittedOffset>? FindSavedPosition(IReadOnlyList<MirrorTopic> topics)
    {
        var metadata = GetStartMetadata(topics);
        return SavedRewindPoints.Find(this, topics)
            ?.ToDictionary(offset => offset.Key, offset => new CommittedOffset(offset.Value, metadata));
    }

    private bool HasState(IReadOnlyList<MirrorTopic> topics) =>
        topics.Any(topic => GroupOutputs.IsChangelog(id, topic.Name));

    private string GetStartMetadata(IReadOnlyList<MirrorTopic> topics)
    {
        var isQuery = id.StartsWith(GroupOutputs.SqlPrefix, StringComparison.Ordinal);
        return !isQuery && HasState(topics) ? UnknownStreamTime : "";
    }
}
