using System.Diagnostics.CodeAnalysis;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>What a group committed for one partition.</summary>
/// <param name="Offset">The next offset that the group will read.</param>
/// <param name="LeaderEpoch">The leader epoch of the last consumed record; -1 if the client omitted it.</param>
/// <param name="CommitTimestampMs">UTC milliseconds since 1970, as is <paramref name="ExpireTimestampMs"/>.</param>
/// <param name="ExpireTimestampMs">
/// Null if the broker's retention applies. Only versions 2 to 4 can ask for a retention time.
/// </param>
/// <param name="TopicId"><see cref="Guid.Empty"/> if the topic id was unknown at the time of the commit.</param>
internal readonly record struct CommittedOffset(
    long Offset, int LeaderEpoch, string Metadata, long CommitTimestampMs, long? ExpireTimestampMs, Guid TopicId)
{
    /// <summary>
    /// For a mirrored topic, the group's offset that the mirror last read from the source cluster; -1 if there is none.
    /// A client's commit leaves this value unchanged.
    /// </summary>
    public long SourceOffset { get; init; } = -1;

    /// <summary>True if a mirror wrote the offset; false if a client committed it.</summary>
    public bool IsCopied { get; init; }
}

/// <summary>The offsets of one group, by topic and partition.</summary>
internal sealed class StoredGroupOffsets
{
    private readonly SortedDictionary<string, SortedDictionary<int, CommittedOffset>> _topics =
        new(StringComparer.Ordinal);

    public bool IsEmpty => _topics.Count == 0;

    /// <summary>Topics and partitions in ascending order.</summary>
    public IReadOnlyDictionary<string, SortedDictionary<int, CommittedOffset>> Topics => _topics;

    public bool TryGet(string topic, int partition, out CommittedOffset committed)
    {
        committed = default;
        return _topics.TryGetValue(topic, out var partitions) && partitions.TryGetValue(partition, out committed);
    }

    public bool TryGetTopic(string topic, [NotNullWhen(true)] out SortedDictionary<int, CommittedOffset>? partitions) =>
        _topics.TryGetValue(topic, out partitions);

    public void Set(string topic, int partition, in CommittedOffset committed)
    {
        if (!_topics.TryGetValue(topic, out var partitions))
        {
            partitions = [];
            _topics.Add(topic, partitions);
        }

        partitions[partition] = committed;
    }

    public void Remove(string topic, int partition)
    {
        if (!_topics.TryGetValue(topic, out var partitions))
        {
            return;
        }

        var wasRemoved = partitions.Remove(partition);
        if (wasRemoved && partitions.Count == 0)
        {
            _topics.Remove(topic);
        }
    }
}
