using System.Buffers;
using System.Collections.Concurrent;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Groups;

/// <summary>Finds the timestamps of the groups' first unread records by reading these records.</summary>
internal static class UnreadRecords
{
    private const int MaxReaders = 4;

    /// <summary>
    /// A group may have thousands of partitions. Only this many are read, those with the greatest lag.
    /// </summary>
    private const int MaxPartitions = 256;

    /// <summary>The lower limit per group that applies when several groups are read together.</summary>
    private const int MaxPartitionsPerGroup = 8;

    /// <summary>Limits how long an unresponsive leader can delay the result.</summary>
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(3);

    /// <summary>
    /// How often to check whether the consumer has reached the end. If only transaction markers remain, no record will
    /// ever arrive.
    /// </summary>
    private static readonly TimeSpan EndCheckInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Fetches about one batch of usual size per partition. Larger batches still arrive whole, one per response.
    /// </summary>
    /// <remarks>
    /// Reads committed records only. Otherwise a group that skips aborted ones would always seem late.
    /// </remarks>
    private static readonly ConsumerOptions SmallFetchOptions = new()
    {
        MaxPartitionBytes = 32 << 10,
        MaxBytes = 1 << 20,
        MaxWaitingBytes = 4 << 20,
        MaxWait = TimeSpan.FromMilliseconds(100),
        ReadCommitted = true,
    };

    public static async Task<IReadOnlyList<GroupLag>> FindTimesAsync(
        MilenaClient client, IReadOnlyCollection<GroupLag> lags, CancellationToken cancellation)
    {
        var maxPartitions = lags.Count > 1 ? MaxPartitionsPerGroup : MaxPartitions;
        var places = lags
            .SelectMany(lag =>
                lag.Partitions.Where(partition => partition.Records > 0)
                    .OrderByDescending(partition => partition.Records)
                    .Take(maxPartitions))
            .Select(partition => new Place(partition.Partition, partition.Committed, partition.End!.Value));
        // A consumer has one position per partition, so different offsets in the same partition need separate
        // consumers.
        var readers = places.DistinctBy(place => (place.Partition, place.Offset)).GroupBy(place => place.Partition)
            .SelectMany(partitionPlaces => partitionPlaces.Select((place, reader) => (place, reader)))
            .GroupBy(entry => entry.reader, entry => entry.place);
        var times = new ConcurrentDictionary<(TopicPartition, long), DateTimeOffset>();
        await Parallel.ForEachAsync(
            readers,
            new ParallelOptions { MaxDegreeOfParallelism = MaxReaders, CancellationToken = cancellation },
            async (readerPlaces, stopping) =>
                await ReadTimestampsAsync(client, readerPlaces.ToDictionary(place => place.Partition), times, stopping)
                    .ConfigureAwait(false)).ConfigureAwait(false);
        return [.. lags.Select(lag => new GroupLag(lag.Group, [.. lag.Partitions.Select(AddTime)]))];

        PartitionLag AddTime(PartitionLag lag) =>
            times.TryGetValue((lag.Partition, lag.Committed), out var time) ? lag with { UnreadSince = time } : lag;
    }

    private static async Task ReadTimestampsAsync(
        MilenaClient client,
        Dictionary<TopicPartition, Place> pending,
        ConcurrentDictionary<(TopicPartition, long), DateTimeOffset> times,
        CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        await using var consumer = client.CreateConsumer(
            options: SmallFetchOptions, keys: Nothing.Instance, values: Nothing.Instance);
        consumer.Assign(pending.ToDictionary(pair => pair.Key, pair => pair.Value.Offset));
        try
        {
            while (pending.Count > 0)
            {
                var (partition, time) = await ReadNextTimestampAsync(consumer, pending, timeout).ConfigureAwait(false);
                if (pending.Remove(partition, out var place))
                {
                    consumer.Unassign(partition);
                    // Records without a timestamp show a time before 1970.
                    if (time > DateTimeOffset.UnixEpoch)
                    {
                        times[(partition, place.Offset)] = time.Value;
                    }
                }
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            // The times of the pending partitions stay unknown.
        }
        catch (ClientException)
        {
            // A topic was deleted, or may not be read. The lag in records is still known.
        }
    }

    private static async Task<(TopicPartition Partition, DateTimeOffset? Time)> ReadNextTimestampAsync(
        Consumer<bool, bool> consumer, Dictionary<TopicPartition, Place> pending, CancellationTokenSource timeout)
    {
        try
        {
            var next = consumer.NextAsync(timeout.Token).AsTask();
            while (!next.IsCompleted)
            {
                var completed = await Task.WhenAny(next, Task.Delay(EndCheckInterval, CancellationToken.None))
                    .ConfigureAwait(false);
                if (completed == next)
                {
                    break;
                }

                if (pending.Values.All(place => consumer.Position(place.Partition) >= place.End))
                {
                    await timeout.CancelAsync().ConfigureAwait(false);
                }
            }

            var record = await next.ConfigureAwait(false);
            return (record.TopicPartition, record.Timestamp);
        }
        catch (UnreadableRecordException e)
        {
            return (e.Partition, e.Timestamp);
        }
    }

    /// <summary>A group's committed offset in a partition, with the partition's end offset.</summary>
    private readonly record struct Place(TopicPartition Partition, long Offset, long End);

    /// <summary>Skips deserializing keys and values, which may be large.</summary>
    private sealed class Nothing : ISerde<bool>
    {
        public static readonly Nothing Instance = new();

        public void Write(bool value, IBufferWriter<byte> destination) =>
            throw new NotSupportedException("Times are read, not written.");

        public bool Read(ReadOnlySpan<byte> bytes) => false;
    }
}
