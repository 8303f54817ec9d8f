using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>The bounds and histories of an application's topics at one time. Missing topics are left out.</summary>
internal sealed record ApplicationLogs(
    ApplicationSetup Setup,
    IReadOnlyDictionary<string, LogHistory> Histories,
    IReadOnlyDictionary<TopicPartition, long> Starts,
    IReadOnlyDictionary<TopicPartition, long> Ends)
{
    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(100);

    public static async Task<ApplicationLogs> ReadAsync(
        ApplicationSetup setup, IEnumerable<string> topics, CancellationToken cancellation)
    {
        var histories = await ReadHistoriesAsync(setup, topics, cancellation);
        var ends = await TopicEnds.FindAsync(setup, histories.Keys, isAwaited: _ => true, cancellation);
        var earliest = await setup.Client.Admin.ListOffsetsAsync(
            ends.ToDictionary(end => end.Key, _ => OffsetSpec.Earliest), cancellation: cancellation);
        var starts = ends.ToDictionary(end => end.Key, end => earliest[end.Key].Offset ?? 0);
        return new ApplicationLogs(setup, histories, starts, ends);
    }

    public static async Task<IReadOnlyDictionary<string, LogHistory>> ReadHistoriesAsync(
        ApplicationSetup setup, IEnumerable<string> topics, CancellationToken cancellation)
    {
        var found = await setup.Client.Admin.DescribeLogHistoriesAsync([.. topics.Distinct()], cancellation);
        if (found.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition) is { } failure)
        {
            throw failure;
        }

        return found.Values;
    }

    public List<TopicPartition> GetPartitions(IEnumerable<string> topics)
    {
        var names = topics.ToHashSet();
        return [.. Ends.Keys.Where(partition => names.Contains(partition.Topic))];
    }

    /// <summary>Reads the first committed record of each range, since markers and gaps also occupy offsets.</summary>
    /// <returns>The timestamps of these records; no entry for a range without one.</returns>
    public async Task<Dictionary<TopicPartition, DateTimeOffset>> FindFirstRecordsAsync(
        IEnumerable<TopicPartition> partitions,
        Func<TopicPartition, (long From, long End)> getRange,
        CancellationToken cancellation)
    {
        var found = new Dictionary<TopicPartition, DateTimeOffset>();
        await ReadRangesAsync(
            partitions,
            getRange,
            record => found.TryAdd(record.TopicPartition, record.Timestamp),
            isDone: found.ContainsKey,
            cancellation);
        return found;
    }

    /// <summary>Whether any range has a committed record that matches.</summary>
    public async Task<bool> ContainsRecordAsync(
        IEnumerable<TopicPartition> partitions,
        Func<TopicPartition, (long From, long End)> getRange,
        Func<ConsumedRecord<byte[], byte[]>, bool> matches,
        CancellationToken cancellation)
    {
        var isFound = false;
        await ReadRangesAsync(
            partitions, getRange, record => isFound |= matches(record), isDone: _ => isFound, cancellation);
        return isFound;
    }

    /// <summary>Counts the committed records of all ranges.</summary>
    public async Task<long> CountRecordsAsync(
        IEnumerable<TopicPartition> partitions,
        Func<TopicPartition, (long From, long End)> getRange,
        CancellationToken cancellation)
    {
        var count = 0L;
        await ReadRangesAsync(partitions, getRange, _ => count++, isDone: _ => false, cancellation);
        return count;
    }

    private async Task ReadRangesAsync(
        IEnumerable<TopicPartition> partitions,
        Func<TopicPartition, (long From, long End)> getRange,
        Action<ConsumedRecord<byte[], byte[]>> visit,
        Func<TopicPartition, bool> isDone,
        CancellationToken cancellation)
    {
        var remaining = partitions.Where(partition => GetStart(partition) < GetEnd(partition)).ToHashSet();
        if (remaining.Count == 0)
        {
            return;
        }

        await using var consumer = Setup.Client.CreateConsumer<byte[], byte[]>(null, Setup.ChangelogConsumerOptions);
        consumer.Assign(remaining.ToDictionary(partition => partition, GetStart));
        while (remaining.Count > 0)
        {
            var records = await consumer.NextBatchAsync(PollTimeout, cancellation);
            foreach (var record in records.Where(record => record.Offset < GetEnd(record.TopicPartition)))
            {
                visit(record);
            }

            var finished = remaining
                .Where(partition => isDone(partition) || consumer.Position(partition) >= GetEnd(partition))
                .ToList();
            consumer.Unassign(finished);
            remaining.ExceptWith(finished);
        }

        long GetStart(TopicPartition partition) => Math.Max(getRange(partition).From, Starts[partition]);

        long GetEnd(TopicPartition partition) => Math.Min(getRange(partition).End, Ends[partition]);
    }
}
