using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>Reads a query's topics to learn what their offsets alone do not tell.</summary>
internal sealed class LogScanner(MilenaClient client, CancellationToken cancellation)
{
    /// <summary>Whether the query's part of a log lacks consecutive offsets before its last fork.</summary>
    public async Task<bool> HasGapBeforeForkAsync(MarkedLog log)
    {
        // A single unused offset is a transaction's marker, unless the backup is known to have missed records.
        var maxUnused = await IsIncompleteAsync(log.Name) ? 0 : 1;
        foreach (var (partition, (from, end)) in await FetchRangesAsync(log.Name))
        {
            var start = Math.Max(from, log.FindStart(partition) ?? 0);
            var forkStarts = log.History.Forks.All.Select(fork => fork.GetStartOffset(partition.Partition));
            var copiedEnd = Math.Min(end, forkStarts.DefaultIfEmpty().Max());
            if (start < copiedEnd && await HasGapAsync(partition, start, copiedEnd, maxUnused))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether an offset of a topic has no record. That may also be a transaction's marker.</summary>
    public async Task<bool> HasUnusedOffsetAsync(string topic)
    {
        foreach (var (partition, (from, end)) in await FetchRangesAsync(topic))
        {
            if (from < end && await HasGapAsync(partition, from, end, maxUnused: 0))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether a table had rows where the query's part starts. A rebuild leaves none of its own.</summary>
    public async Task<bool> HasEarlierRowsAsync(MarkedLog sink, SqlOptions options)
    {
        foreach (var (partition, (from, end)) in await FetchRangesAsync(sink.Name))
        {
            var start = Math.Min(end, sink.FindStart(partition) ?? 0);
            using var memory = new MemoryAccount(options.Memory, $"To be rebuilt, the table in the topic {sink.Name}");
            if (from < start && await ReadKeysAsync(partition, from, start, memory) is { Count: > 0 })
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Counts the rows of a table that have not been written since its rebuild began.</summary>
    public async Task<long> CountLeftoverRowsAsync(string topic, LogMark mark, SqlOptions options)
    {
        var count = 0L;
        foreach (var (partition, (from, end)) in await FetchRangesAsync(topic))
        {
            var rebuildStart = mark.RebuildStarts!.ElementAtOrDefault(partition.Partition);
            using var memory = new MemoryAccount(options.Memory, $"To be rebuilt, the table in the topic {topic}");
            count += (await ReadKeysAsync(partition, from, end, memory, rebuildStart)).Count;
        }

        return count;
    }

    /// <summary>Reads the keys that have a row. Waits for the open transactions in the range.</summary>
    /// <param name="writtenBefore">Leaves out the keys whose last record is at this offset or later.</param>
    public async Task<HashSet<byte[]>> ReadKeysAsync(
        TopicPartition partition, long from, long end, MemoryAccount memory, long writtenBefore = long.MaxValue)
    {
        var keys = new HashSet<byte[]>(RecordKeyComparer.Instance);
        await using var consumer = client.CreateConsumer<byte[], byte[]>(null, QueryOptions.Reading);
        consumer.Assign(new Dictionary<TopicPartition, long> { [partition] = from });
        while ((consumer.Position(partition) ?? from) < end)
        {
            var records = await consumer.PollAsync(cancellation);
            foreach (var record in records.Where(record => record.Offset < end && record.Key is not null))
            {
                var key = record.Key!;
                var isWanted = record.Value is not null && record.Offset < writtenBefore;
                if (isWanted && keys.Add(key))
                {
                    memory.Add(Sizes.Entry + key.Length);
                }
                else if (!isWanted && keys.Remove(key))
                {
                    memory.Add(-Sizes.Entry - key.Length);
                }
            }
        }

        return keys;
    }

    private Task<Dictionary<TopicPartition, (long From, long End)>> FetchRangesAsync(string topic) =>
        new ViewTopics(client).FetchOffsetRangesAsync([topic], isStable: false, cancellation);

    /// <remarks>A topic counts as incomplete if the server may not read its settings.</remarks>
    private async Task<bool> IsIncompleteAsync(string topic)
    {
        var resource = ConfigResource.Topic(topic);
        var found = await client.Admin.DescribeConfigsAsync(
            [resource], [LogHistory.IncompleteSetting], cancellation: cancellation);
        return found.Errors.GetValueOrDefault(resource)?.Code == ErrorCode.TopicAuthorizationFailed
            || found[resource].GetValueOrDefault(LogHistory.IncompleteSetting)?.Value == "true";
    }

    private async Task<bool> HasGapAsync(TopicPartition partition, long from, long end, int maxUnused)
    {
        await using var consumer =
            client.CreateConsumer<byte[], byte[]>(null, QueryOptions.Reading with { ReadCommitted = false });
        consumer.Assign(new Dictionary<TopicPartition, long> { [partition] = from });
        var expected = from;
        while ((consumer.Position(partition) ?? from) < end)
        {
            var records = await consumer.PollAsync(cancellation);
            foreach (var record in records.Where(record => record.Offset < end))
            {
                if (record.Offset > expected + maxUnused)
                {
                    return true;
                }

                expected = record.Offset + 1;
            }
        }

        return end > expected + maxUnused;
    }
}
