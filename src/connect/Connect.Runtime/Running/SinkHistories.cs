using System.Collections.Concurrent;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Knows the <see cref="PartitionHistory"/> of each partition of a sink task. Only the indexer is thread-safe.
/// </summary>
/// <remarks>
/// A fork is the point at which a partition's log diverged in a cluster failover. Every fork starts a new leader epoch,
/// so the forks are reloaded whenever the records' epoch changes.
/// </remarks>
internal sealed class SinkHistories(AdminClient admin)
{
    /// <summary>
    /// A fork's ID is a time in seconds, and its offset shift is the ID times this factor. No partition receives this
    /// many records per second, so the shifted offsets of two forks cannot overlap. Shifted offsets have 18 digits.
    /// </summary>
    private const long ShiftPerId = 100_000_000;

    private readonly ConcurrentDictionary<SinkPartition, PartitionHistory> _histories = [];

    /// <summary>The leader epoch of the last record for which the history is known to be complete.</summary>
    private readonly Dictionary<SinkPartition, int> _epochs = [];

    public PartitionHistory this[SinkPartition partition] =>
        _histories.GetValueOrDefault(partition, PartitionHistory.Unforked);

    public static PartitionHistory CreateHistory(TopicForks forks, int partition)
    {
        if (forks.All.IsEmpty)
        {
            return PartitionHistory.Unforked;
        }

        return new PartitionHistory(
            forks.All.Select(fork => new PartitionFork(fork.GetStartOffset(partition), fork.Id * ShiftPerId)));
    }

    /// <summary>
    /// Loads the histories of newly assigned partitions, so that the plug-in's first seeks can be mapped to log
    /// offsets. This works even if a partition has no leader.
    /// </summary>
    /// <exception cref="ClientException">No broker has responded.</exception>
    public async Task OpenAsync(IReadOnlyCollection<SinkPartition> partitions, CancellationToken cancellation)
    {
        var response =
            await admin.DescribeForksAsync(partitions.Select(partition => partition.Topic).Distinct(), cancellation);
        if (response.Errors.Values.Any(error => error.Code != ErrorCode.UnknownTopicOrPartition))
        {
            response.ThrowIfFailed();
        }

        foreach (var partition in partitions)
        {
            // A broker of an earlier version reports no forks.
            if (response.Values.GetValueOrDefault(partition.Topic) is { All.IsEmpty: false } forks)
            {
                _histories[partition] = CreateHistory(forks, partition.Partition);
            }

            _epochs.Remove(partition);
        }
    }

    /// <summary>Reloads the history of each partition whose records have a new leader epoch.</summary>
    /// <returns>
    /// The partitions whose records must not be delivered, each with the offset from which to read it again.
    /// </returns>
    public async Task<Dictionary<SinkPartition, long>> UpdateAsync(
        IReadOnlyList<ConsumedRecord<byte[], byte[]>> records, CancellationToken cancellation)
    {
        var rewinds = new Dictionary<SinkPartition, long>();
        var changedPartitions = records.Where(HasNewEpoch).Select(record => record.TopicPartition).ToHashSet();
        if (changedPartitions.Count == 0)
        {
            return rewinds;
        }

        var response = await admin.DescribeForksAtLeadersAsync(changedPartitions, cancellation);
        foreach (var partitionRecords in records.Where(record => changedPartitions.Contains(record.TopicPartition))
            .GroupBy(GetPartition))
        {
            var partition = partitionRecords.Key;
            var first = partitionRecords.First();
            if (!response.Values.TryGetValue(first.TopicPartition, out var forks))
            {
                if (response.Errors[first.TopicPartition] is { IsRetriable: false } error)
                {
                    throw error;
                }

                rewinds[partition] = first.Offset;
                continue;
            }

            // An older broker reports no forks. Keep the known forks in that case, or the sink would skip records.
            var history = forks.All.IsEmpty ? this[partition] : CreateHistory(forks, partition.Partition);

            // A task that ran during the cutover may hold a position from the failed cluster that lies past the start
            // of the fork. Rewind to that start, so that none of this cluster's records is missed.
            var newForks = history.Forks.Except(this[partition].Forks);
            if (newForks.Min(fork => (long?)fork.StartOffset) is { } start && start < first.Offset)
            {
                rewinds[partition] = start;
            }

            _histories[partition] = history;
            _epochs[partition] = partitionRecords.Last().LeaderEpoch;
        }

        return rewinds;
    }

    /// <summary>Where a record is in the log, for messages.</summary>
    public RecordOrigin ToLogOrigin(RecordOrigin origin) =>
        origin with { Offset = this[new SinkPartition(origin.Topic, origin.Partition)].ToLogOffset(origin.Offset) };

    /// <summary>
    /// Maps next-to-read log offsets to sink offsets. Each is mapped through the preceding record, so that a sink sees
    /// its last record's offset plus one even where a fork starts.
    /// </summary>
    public Dictionary<SinkPartition, long> ToSinkOffsets(IReadOnlyDictionary<SinkPartition, long> next) =>
        next.ToDictionary(entry => entry.Key, entry => this[entry.Key].ToSinkOffset(entry.Value - 1) + 1);

    public Dictionary<SinkPartition, long> ToLogOffsets(IReadOnlyDictionary<SinkPartition, long> offsets) =>
        offsets.ToDictionary(entry => entry.Key, entry => this[entry.Key].ToLogOffset(entry.Value));

    /// <exception cref="ConnectException">
    /// The offset comes from an unknown fork, so seeking to it would skip all records.
    /// </exception>
    public long ResolveSeekOffset(SinkPartition partition, long offset)
    {
        if (this[partition].LacksForkOf(offset))
        {
            throw new ConnectException(
                $"The sink has stored the offset {offset} for {partition.Topic}-{partition.Partition}. It is from after a forced cutover of a mirror, "
                + $"which this topic does not know. Copy the topic's setting {TopicForks.Setting} from the cluster that made the cutover, "
                + "or correct the stored offset.");
        }

        return this[partition].ToLogOffset(offset);
    }

    private bool HasNewEpoch(ConsumedRecord<byte[], byte[]> record) =>
        !_epochs.TryGetValue(GetPartition(record), out var epoch) || epoch != record.LeaderEpoch;

    private static SinkPartition GetPartition(ConsumedRecord<byte[], byte[]> record) =>
        new(record.Topic, record.Partition);
}
