using System.Diagnostics;
using System.Runtime.CompilerServices;
using BitFaster.Caching.Lru;
using Milena.Client;
using Milena.Http;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>Reads the records of given keys through the topic's key index. Thread-safe.</summary>
/// <remarks>
/// The index can return committed records that follow another key's open transaction, whereas a scan stops at the last
/// stable offset. Index reads are cut off at that offset too, so that a query gives the same result with or without the
/// index.
/// </remarks>
internal sealed class KeyIndexReader(MilenaClient client, ServiceMemory memory)
{
    private const int PageRecords = 1000;
    private const int MaxKnownTopics = 10_000;

    /// <summary>
    /// How long to remember that a topic has no index. A stale entry is harmless, because the fallback scan is always
    /// correct.
    /// </summary>
    private static readonly TimeSpan AbsenceLifetime = TimeSpan.FromSeconds(30);

    /// <summary>How long a query waits for an index that is being built, before it scans.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(10);

    /// <summary>When each topic was found to have no index.</summary>
    private readonly ConcurrentLru<string, long> _topicsWithoutIndex = new(MaxKnownTopics);

    /// <inheritdoc cref="ITopicReader.HasKeyIndexAsync"/>
    public async Task<bool> HasIndexAsync(string topic, byte[] key, CancellationToken cancellation)
    {
        _topicsWithoutIndex.TryRemove(topic);
        using var probe = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        probe.CancelAfter(ProbeTimeout);
        try
        {
            await client.Keys.ReadPageAsync<byte[], byte[]>(topic, key, maxRecords: 0, cancellation: probe.Token);
            return true;
        }
        catch (ClientException e) when (e.Code is ErrorCode.InvalidConfig or ErrorCode.UnsupportedVersion)
        {
            _topicsWithoutIndex.AddOrUpdate(topic, Stopwatch.GetTimestamp());
            return false;
        }
        catch (Exception e)
            when (e is ClientException || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            // Fall back to a scan, which reports a missing topic, leader or permission on its own.
            return false;
        }
    }

    /// <inheritdoc cref="ITopicReader.LookUpAsync"/>
    public async Task<IAsyncEnumerable<StoredRecord>?> LookUpAsync(
        Source source, IReadOnlyList<byte[]> keys, RecordRange range, CancellationToken cancellation)
    {
        var isAbsent = _topicsWithoutIndex.TryGet(source.Topic, out var since)
            && Stopwatch.GetElapsedTime(since) < AbsenceLifetime;
        if (isAbsent || !await HasIndexAsync(source.Topic, keys[0], cancellation))
        {
            return null;
        }

        if (source.IsTable)
        {
            return ReadTableAsync(source.Topic, keys, cancellation);
        }

        return ReadStreamAsync(source.Topic, keys, range, cancellation);
    }

    private async IAsyncEnumerable<StoredRecord> ReadTableAsync(
        string topic, IReadOnlyList<byte[]> keys, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var key in keys)
        {
            if (await ReadLatestStableAsync(topic, key, cancellation) is { Value: not null } record)
            {
                yield return record;
            }
        }
    }

    /// <returns>A record without a value if the key has none below the last stable offset.</returns>
    private async Task<StoredRecord> ReadLatestStableAsync(string topic, byte[] key, CancellationToken cancellation)
    {
        if (await client.Keys.ReadLatestAsync<byte[], byte[]>(topic, key, cancellation: cancellation)
            is not { Records: [var latest] })
        {
            return default;
        }

        // If the latest record is not stable yet, search for the last one that is. Compaction may remove that record as
        // soon as a newer one becomes stable, so accept the result only if the last stable offset did not move during
        // the search.
        var partition = new TopicPartition(topic, latest.Partition);
        var found = default(StoredRecord);
        var searchedEnd = -1L;
        while (true)
        {
            var end = (await FetchLastStableOffsetsAsync([partition], cancellation))[partition].Offset ?? 0;
            if (latest.Offset < end)
            {
                return latest.ToStoredRecord();
            }

            if (end == searchedEnd)
            {
                return found;
            }

            found = await MergeByOffsetAsync(topic, [key], 0, end, cancellation).LastOrDefaultAsync(cancellation);
            searchedEnd = end;
        }
    }

    private async IAsyncEnumerable<StoredRecord> ReadStreamAsync(
        string topic,
        IReadOnlyList<byte[]> keys,
        RecordRange range,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var view = await client.Keys.GetTopicAsync(topic, cancellation);
        var keysByPartition = keys
            .GroupBy(key => new TopicPartition(topic, view.FindPartitionOfKey(key)))
            .Where(group => range.HasPartition(group.Key.Partition))
            .OrderBy(group => group.Key.Partition)
            .ToList();
        var ends = await FetchLastStableOffsetsAsync(keysByPartition.Select(group => group.Key), cancellation);
        foreach (var partitionKeys in keysByPartition)
        {
            var end = Math.Min(ends[partitionKeys.Key].Offset ?? 0, range.EndOffset);
            await foreach (var record in MergeByOffsetAsync(
                topic, [.. partitionKeys], range.FromOffset, end, cancellation))
            {
                yield return record;
            }
        }
    }

    /// <summary>
    /// Merges the records of several keys in one partition into offset order, keeping one page per key in memory.
    /// </summary>
    private async IAsyncEnumerable<StoredRecord> MergeByOffsetAsync(
        string topic,
        IReadOnlyList<byte[]> keys,
        long fromOffset,
        long endOffset,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var reserved = StatementBudget.OpenAccount(memory, "The query");
        var pageRecords = Math.Max(PageRecords / keys.Count, 1);

        // Ordered by offset. An entry without a record marks the offset at which its key's next page begins.
        var firstPages = keys.Select(key => ((key, (StoredRecord?)null), fromOffset));
        var queue = new PriorityQueue<(byte[] Key, StoredRecord? Record), long>(firstPages);
        while (queue.TryDequeue(out var next, out var offset) && offset < endOffset)
        {
            if (next.Record is { } stored)
            {
                reserved.Add(-EstimateSize(stored));
                yield return stored;
                continue;
            }

            var page = await client.Keys.ReadPageAsync<byte[], byte[]>(
                topic, next.Key, offset, pageRecords, cancellation: cancellation);
            foreach (var record in page.Records.Select(record => record.ToStoredRecord()))
            {
                reserved.Add(EstimateSize(record));
                queue.Enqueue((next.Key, record), record.Offset);
            }

            if (page.NextVersion is { } version)
            {
                queue.Enqueue((next.Key, null), version);
            }
        }
    }

    private static long EstimateSize(StoredRecord record) =>
        Sizes.Entry + record.Key!.LongLength + (record.Value?.LongLength ?? 0)
            + record.Headers!.Sum(header => Sizes.Entry + (header.Value?.LongLength ?? 0));

    private Task<Results<TopicPartition, FoundOffset>> FetchLastStableOffsetsAsync(
        IEnumerable<TopicPartition> partitions, CancellationToken cancellation) =>
        client.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => OffsetSpec.Latest), readCommitted: true, cancellation);
}
