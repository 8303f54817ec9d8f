using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>Finds the keys of a topic that a source has not written again: see <see cref="RefreshStep"/>.</summary>
/// <remarks>Before each call, the caller must wait until all of its records are acknowledged and committed.</remarks>
internal sealed class TopicRefreshes(MilenaClient client)
{
    /// <summary>Bounds the keys in memory. A topic with more is read once for each slice of its keys.</summary>
    private const int MaxKeyBytes = 64 << 20;

    private static readonly ConsumerOptions Options =
        new() { ReadCommitted = true, MaxBytes = 4 << 20, MaxWait = TimeSpan.FromMilliseconds(20) };

    /// <summary>For each topic, the end offsets at its last begin.</summary>
    private readonly Dictionary<string, Dictionary<int, long>> _begins = [];

    public async Task BeginAsync(string topic, CancellationToken cancellation) =>
        _begins[topic] = await FetchEndOffsetsAsync(topic, cancellation);

    /// <param name="delete">Writes tombstones for some of the keys.</param>
    /// <exception cref="ConnectException">The refresh has not begun, or the topic has become shorter.</exception>
    public async Task EndAsync(
        string topic, Func<IReadOnlyCollection<PlacedKey>, Task> delete, CancellationToken cancellation)
    {
        var begin = _begins.GetValueOrDefault(topic)
            ?? throw new ConnectException($"A refresh of the topic {topic} ends, but has not begun in this task.");
        if (begin.Values.All(offset => offset == 0))
        {
            return;
        }

        var end = await FetchEndOffsetsAsync(topic, cancellation);
        if (begin.Any(partition => end.GetValueOrDefault(partition.Key) < partition.Value))
        {
            // New records would count as old ones, and their keys would be deleted.
            throw new ConnectException($"The topic {topic} has lost records during its refresh. Restart the task.");
        }

        var slices = new Stack<KeySlice>([new KeySlice(Modulus: 1, Remainder: 0)]);
        while (slices.TryPop(out var slice))
        {
            if (await FindStaleKeysAsync(topic, begin, end, slice, cancellation) is not { } keys)
            {
                slices.Push(new KeySlice(2 * slice.Modulus, slice.Remainder));
                slices.Push(new KeySlice(2 * slice.Modulus, slice.Remainder + slice.Modulus));
            }
            else if (keys.Count > 0)
            {
                await delete(keys);
            }
        }
    }

    /// <returns>No offsets if the topic does not exist.</returns>
    private async Task<Dictionary<int, long>> FetchEndOffsetsAsync(string topic, CancellationToken cancellation)
    {
        try
        {
            var found = await client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest, cancellation: cancellation);
            return found.ToDictionary(entry => entry.Key, entry => entry.Value.Offset ?? 0);
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            return [];
        }
    }

    /// <returns>Null if the slice has too many keys.</returns>
    private async Task<List<PlacedKey>?> FindStaleKeysAsync(
        string topic,
        Dictionary<int, long> begin,
        Dictionary<int, long> end,
        KeySlice slice,
        CancellationToken cancellation)
    {
        var keys = new LiveKeys();
        await foreach (var record in ReadAsync(topic, from: [], begin, cancellation))
        {
            var key = record.Key!;
            if (record.Value is null)
            {
                keys.Remove(key, record.Partition);
            }
            else if (slice.Contains(key))
            {
                keys.Add(key, record.Partition);
            }

            if (keys.Bytes > MaxKeyBytes)
            {
                return null;
            }
        }

        await foreach (var record in ReadAsync(topic, begin, end, cancellation))
        {
            if (record.Value is null)
            {
                keys.Remove(record.Key!, record.Partition);
            }
            else
            {
                // A tombstone in the key's earlier partition would be newer than this row, and would hide it.
                keys.RemoveFromAllPartitions(record.Key!);
            }
        }

        return keys.ToList();
    }

    /// <summary>Reads the records with keys between two offsets of each partition.</summary>
    /// <param name="from">A partition that it lacks is read from its start.</param>
    private async IAsyncEnumerable<ConsumedRecord<byte[], byte[]>> ReadAsync(
        string topic,
        Dictionary<int, long> from,
        Dictionary<int, long> to,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var consumer = client.CreateConsumer<byte[], byte[]>(null, Options);
        var partitions = to.Keys.Select(partition => new TopicPartition(topic, partition)).ToList();
        var logStarts = await consumer.BeginningOffsetsAsync(partitions, cancellation);
        var unread = partitions.Where(partition => GetStart(partition) < to[partition.Partition]).ToHashSet();
        consumer.Assign(unread.ToDictionary(partition => partition, GetStart));
        while (unread.Count > 0)
        {
            foreach (var record in await consumer.PollAsync(cancellation))
            {
                if (record.Key is not null && record.Offset < to[record.Partition])
                {
                    yield return record;
                }
            }

            foreach (var finished in unread.Where(IsRead).ToList())
            {
                unread.Remove(finished);
                consumer.Unassign(finished);
            }
        }

        long GetStart(TopicPartition partition) =>
            Math.Max(logStarts[partition], from.GetValueOrDefault(partition.Partition));

        bool IsRead(TopicPartition partition) => consumer.Position(partition) >= to[partition.Partition];
    }

    /// <summary>The keys whose hash leaves this remainder.</summary>
    private readonly record struct KeySlice(uint Modulus, uint Remainder)
    {
        public bool Contains(byte[] key) => (uint)LiveKeys.HashKey(key) % Modulus == Remainder;
    }
}
