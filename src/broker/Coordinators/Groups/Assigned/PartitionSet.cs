using System.Collections;

namespace Milena.Coordinators.Groups.Assigned;

/// <summary>
/// One partition of a topic. It uses the topic id, because a topic that is deleted and created again is a different
/// topic.
/// </summary>
internal readonly record struct PartitionId(Guid Topic, int Partition) : IComparable<PartitionId>
{
    public int CompareTo(PartitionId other) => (Topic, Partition).CompareTo((other.Topic, other.Partition));
}

/// <summary>An immutable, sorted set of partitions, such as a member's assignment.</summary>
internal sealed class PartitionSet : IReadOnlyList<PartitionId>, IEquatable<PartitionSet>
{
    public static readonly PartitionSet Empty = new([]);

    private readonly PartitionId[] _sorted;

    private PartitionSet(PartitionId[] sorted) => _sorted = sorted;

    public int Count => _sorted.Length;

    public PartitionId this[int index] => _sorted[index];

    /// <summary>The partitions grouped by topic, as messages and records list them.</summary>
    public IEnumerable<(Guid Topic, List<int> Partitions)> ByTopic
    {
        get
        {
            for (var start = 0; start < _sorted.Length;)
            {
                var topic = _sorted[start].Topic;
                var partitions = new List<int>();
                for (; start < _sorted.Length && _sorted[start].Topic == topic; start++)
                {
                    partitions.Add(_sorted[start].Partition);
                }

                yield return (topic, partitions);
            }
        }
    }

    /// <summary>Creates a set from partitions in any order. Duplicates are removed.</summary>
    public static PartitionSet Of(IEnumerable<PartitionId> partitions)
    {
        var sorted = partitions.Distinct().ToArray();
        Array.Sort(sorted);
        return sorted.Length == 0 ? Empty : new PartitionSet(sorted);
    }

    public static PartitionSet Of<T>(
        IEnumerable<T> topics, Func<T, Guid> topicOf, Func<T, IEnumerable<int>> partitionsOf) =>
        Of(topics.SelectMany(
            topic => partitionsOf(topic).Select(partition => new PartitionId(topicOf(topic), partition))));

    public bool Contains(PartitionId partition) => Array.BinarySearch(_sorted, partition) >= 0;

    public bool Overlaps(PartitionSet other) => Array.Exists(_sorted, other.Contains);

    public bool IsSubsetOf(PartitionSet other) => Array.TrueForAll(_sorted, other.Contains);

    public PartitionSet Intersect(PartitionSet other) => Where(other.Contains);

    public PartitionSet Except(PartitionSet other) => Where(partition => !other.Contains(partition));

    public PartitionSet Union(PartitionSet other)
    {
        if (other.Count == 0)
        {
            return this;
        }

        return Count == 0 ? other : Of(_sorted.Concat(other._sorted));
    }

    /// <returns>The same instance if all partitions match, so that an unchanged set is fast to compare.</returns>
    public PartitionSet Where(Predicate<PartitionId> predicate)
    {
        var matches = Array.FindAll(_sorted, predicate);
        if (matches.Length == _sorted.Length)
        {
            return this;
        }

        return matches.Length == 0 ? Empty : new PartitionSet(matches);
    }

    public bool Equals(PartitionSet? other) =>
        other is not null && (ReferenceEquals(this, other) || _sorted.AsSpan().SequenceEqual(other._sorted));

    public override bool Equals(object? obj) => Equals(obj as PartitionSet);

    public override int GetHashCode()
    {
        var hash = new HashCode();
        foreach (var partition in _sorted)
        {
            hash.Add(partition);
        }

        return hash.ToHashCode();
    }

    public override string ToString() =>
        string.Join(' ', ByTopic.Select(topic => $"{topic.Topic}:{string.Join(',', topic.Partitions)}"));

    public IEnumerator<PartitionId> GetEnumerator() => _sorted.AsEnumerable().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
