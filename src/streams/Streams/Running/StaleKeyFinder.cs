using System.Buffers.Binary;
using System.IO.Hashing;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>A partition of a table, whose tombstones a task may have missed.</summary>
/// <param name="Committed">The offset at which the task continues.</param>
/// <param name="Purged">The offset below which compaction may have removed tombstones; 0 if it is unknown.</param>
internal sealed record SuspectPartition(TopicPartition Partition, long Committed, long Purged);

/// <summary>Finds the keys that a task has stored, and that have no value in their partition.</summary>
/// <remarks>
/// The keys of the topic spill to the disk, as the task's state does. Deleting a key too early is harmless, because the
/// task still reads all later records for that key.
/// </remarks>
internal sealed class StaleKeyFinder(ApplicationSetup setup, StreamTask task)
{
    private const int HashBytes = 16;

    private static readonly byte[] Present = [1];

    /// <param name="suspects">Partitions of the topic.</param>
    /// <returns>The keys, by partition.</returns>
    /// <exception cref="ClientException">The topic cannot be read.</exception>
    public async Task<ILookup<int, byte[]>> FindAsync(
        string topic, IReadOnlyList<SuspectPartition> suspects, CancellationToken cancellation)
    {
        await using var consumer = setup.Client.CreateConsumer<byte[], byte[]>(
            group: null, setup.ChangelogConsumerOptions with { OffsetReset = OffsetReset.Earliest });
        var ends = await FindGrownEndsAsync(consumer, suspects, cancellation);
        var liveKeys = setup.Memory.CreateMap($"live-keys-{task.Id}");
        try
        {
            await ReadLiveKeysAsync(consumer, ends, liveKeys, cancellation);
            var storedKeys = ends.Count == 0 ? [] : setup.Options.Tables![topic].SelectMany(ListKeys);

            // Adding the key keeps a second store of the topic from reporting it again.
            return storedKeys.Where(stored => ends.ContainsKey(new TopicPartition(topic, stored.Partition)))
                .Where(stored => TryAddKey(liveKeys, HashKey(stored.Partition, stored.Key)))
                .ToLookup(stored => stored.Partition, stored => stored.Key);
        }
        finally
        {
            liveKeys.Close();
        }
    }

    /// <returns>The end offsets of the partitions that the task has not read to their end.</returns>
    private static async Task<Dictionary<TopicPartition, long>> FindGrownEndsAsync(
        Consumer<byte[], byte[]> consumer, IReadOnlyList<SuspectPartition> suspects, CancellationToken cancellation)
    {
        var stableEnds = await consumer.EndOffsetsAsync([.. suspects.Select(found => found.Partition)], cancellation);
        var ends = new Dictionary<TopicPartition, long>();
        foreach (var (partition, committed, purged) in suspects)
        {
            // A new leader's last stable offset can be too low for a moment.
            var end = Math.Max(stableEnds[partition], purged);
            if (end > committed)
            {
                ends[partition] = end;
            }
        }

        return ends;
    }

    private static async Task ReadLiveKeysAsync(
        Consumer<byte[], byte[]> consumer,
        Dictionary<TopicPartition, long> ends,
        ByteMap liveKeys,
        CancellationToken cancellation)
    {
        var unread = ends.Keys.ToHashSet();
        consumer.Assign(await consumer.BeginningOffsetsAsync(unread, cancellation));
        while (true)
        {
            var finished = unread.Where(partition => consumer.Position(partition) >= ends[partition]).ToList();
            consumer.Unassign(finished);
            unread.ExceptWith(finished);
            if (unread.Count == 0)
            {
                return;
            }

            foreach (var record in await consumer.PollAsync(cancellation))
            {
                ApplyRecord(liveKeys, record);
            }
        }
    }

    private static void ApplyRecord(ByteMap liveKeys, ConsumedRecord<byte[], byte[]> record)
    {
        if (record.Key is null)
        {
            return;
        }

        var hash = HashKey(record.Partition, record.Key);
        if (record.Value is null)
        {
            liveKeys.Remove(hash);
        }
        else
        {
            liveKeys.Put(hash, Present);
        }
    }

    private static bool TryAddKey(ByteMap keys, byte[] hash)
    {
        if (keys.Get(hash) is not null)
        {
            return false;
        }

        keys.Put(hash, Present);
        return true;
    }

    private static byte[] HashKey(int partition, byte[] key)
    {
        var hash = new byte[HashBytes + sizeof(int)];
        XxHash128.Hash(key, hash);
        BinaryPrimitives.WriteInt32BigEndian(hash.AsSpan(HashBytes), partition);
        return hash;
    }

    private IEnumerable<(int Partition, byte[] Key)> ListKeys(string store) => task.Stores[store] is RelationStore rows
        ? KeyEntry.ListRecordKeys(rows)
        : ((IRawKeys)task.Stores[store]).RawKeys.Select(key => (task.Id.Partition, key));
}
