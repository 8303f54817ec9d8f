using System.Collections.Immutable;
using Milena.Client;
using Milena.Http;

namespace Milena.Sql.Server.Transactions;

/// <summary>Learns in which partitions the producers of a topic have placed its keys. Thread-safe.</summary>
/// <remarks>
/// A deletion needs a tombstone in every partition that has a row of its key. Otherwise an older row would return when
/// compaction removes the tombstone. So the node reads the topic once, and remembers which partitioners explain it.
/// </remarks>
internal sealed class KeyPlacements(PartitionLogs logs)
{
    private const int MaxTopics = 10_000;

    private readonly BoundedCache<string, KeyPlacement> _placements = new(MaxTopics);

    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<KeyPlacement> FindAsync(string topic, CancellationToken cancellation)
    {
        var ends = await logs.FetchEndsAsync(topic, isStable: true, cancellation);
        List<LogSpan> unread;
        if (_placements.TryGet(topic, out var placement) && HaveSamePartitions(placement.Read, ends))
        {
            unread = [.. placement.Read.GetSpansUntil(ends)];
        }
        else
        {
            placement = new KeyPlacement(ends, await logs.GetViewAsync(ends, cancellation));
            unread = await logs.FetchSpansBelowAsync(ends, cancellation);
        }

        if (ends.Offsets.Length > 1 && !placement.IsArbitrary)
        {
            await foreach (var record in logs.ReadRecordsAsync(unread, readCommitted: true, cancellation))
            {
                if (record is { Key: { } key, Value: not null })
                {
                    placement = placement.Including(key, record.Partition);
                }
            }
        }

        placement = placement with { Read = ends };
        _placements.Add(topic, placement, cost: 1);
        return placement;
    }

    private static bool HaveSamePartitions(TopicEnds left, TopicEnds right) =>
        left.Id == right.Id && left.Offsets.Length == right.Offsets.Length;
}

/// <summary>The partitioners that explain the records of a topic below some offsets.</summary>
internal sealed record KeyPlacement(TopicEnds Read, TopicView Topic)
{
    /// <summary>Whether a record lies where no known partitioner puts it, as after partitions were added.</summary>
    public bool IsArbitrary { get; private init; }

    private ImmutableArray<Partitioner> Used { get; init; } = [];

    /// <summary>The partitions that may have a row of the key.</summary>
    public IEnumerable<int> FindPartitions(byte[] key) =>
        IsArbitrary ? Enumerable.Range(0, Read.Offsets.Length) : Used.Select(partitioner => Apply(partitioner, key));

    public KeyPlacement Including(byte[] key, int partition)
    {
        if (IsArbitrary || FindPartitions(key).Contains(partition))
        {
            return this;
        }

        // The topic's own partitioner comes first: a topic with a key index takes no key in another partition.
        Partitioner[] known =
            [(_, bytes, _, _) => Topic.FindPartitionOfKey(bytes), Partitioners.Consistent, Partitioners.Fnv1a];
        if (Array.Find(known, partitioner => Apply(partitioner, key) == partition) is { } found)
        {
            return this with { Used = Used.Add(found) };
        }

        return this with { IsArbitrary = true };
    }

    private int Apply(Partitioner partitioner, byte[] key) =>
        partitioner(Read.Topic, key, hasKey: true, Read.Offsets.Length)!.Value;
}
