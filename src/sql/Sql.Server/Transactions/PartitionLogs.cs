using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Transactions;

/// <summary>Reads the end offsets of partitions, and given spans of their logs. Thread-safe.</summary>
/// <remarks>All methods throw a <see cref="ClientException"/> if the cluster refuses or does not respond.</remarks>
internal sealed class PartitionLogs(MilenaClient client, ServiceMemory memory)
{
    public MilenaClient Client => client;

    public ServiceMemory Memory => memory;

    /// <param name="isStable">True for the last stable offsets, false for the high watermarks.</param>
    public async Task<TopicEnds> FetchEndsAsync(string topic, bool isStable, CancellationToken cancellation)
    {
        var found = await client.Admin.DescribeTopicAsync(topic, cancellation: cancellation);
        var ends = new TopicEnds(topic, found.Id, new long[found.Partitions.Count]);
        foreach (var (partition, offset) in await FetchEndsAsync(ends.Partitions, isStable, cancellation))
        {
            ends.Offsets[partition.Partition] = offset;
        }

        return ends;
    }

    /// <param name="isStable">True for the last stable offsets, false for the high watermarks.</param>
    public Task<Dictionary<TopicPartition, long>> FetchEndsAsync(
        IEnumerable<TopicPartition> partitions, bool isStable, CancellationToken cancellation) =>
        QueryOffsetsAsync(partitions, OffsetQuery.End, isStable, cancellation);

    /// <summary>The offsets from the start of each partition up to the given ends.</summary>
    public async Task<List<LogSpan>> FetchSpansBelowAsync(TopicEnds ends, CancellationToken cancellation)
    {
        var starts = await QueryOffsetsAsync(ends.Partitions, OffsetQuery.Start, isStable: false, cancellation);
        return [.. starts.Select(start => new LogSpan(start.Key, start.Value, ends[start.Key.Partition]))];
    }

    /// <summary>The topic as producers see it, refreshed if that is older than the given ends.</summary>
    public async Task<TopicView> GetViewAsync(TopicEnds ends, CancellationToken cancellation)
    {
        var view = await client.Cluster.GetExistingTopicAsync(ends.Topic, cancellation);
        if (view.Id == ends.Id && view.Partitions.Length >= ends.Offsets.Length)
        {
            return view;
        }

        await client.Cluster.RefreshAsync(cancellation);
        return await client.Cluster.GetExistingTopicAsync(ends.Topic, cancellation);
    }

    /// <summary>Asks a leader from which offset on no record has made compaction remove an earlier one.</summary>
    /// <returns>Null unless the leader says it, as Milena does to a client with ClusterAction.</returns>
    public async Task<long?> FindCleanableEndAsync(
        TopicPartition partition, Guid topicId, CancellationToken cancellation)
    {
        var calls = client.Admin.Calls;
        var found = await calls.ForEachAsync<TopicPartition, long>(
            "find the cleanable end of",
            [partition],
            calls.Routes.Leader<TopicPartition>(key => key),
            async request =>
            {
                var response = await request.RequestAsync(
                    new ReadReplicaRequest { TopicId = topicId, PartitionIndex = partition.Partition });
                request.SetResult(partition, response.ErrorCode, message: null, response.CleanableEndOffset);
            },
            cancellation);
        return found.Values.TryGetValue(partition, out var offset) && offset >= 0 ? offset : null;
    }

    /// <param name="spans">At most one for each partition.</param>
    /// <param name="readCommitted">If true, no span may end above the last stable offset.</param>
    public async IAsyncEnumerable<ConsumedRecord<byte[], byte[]>> ReadRecordsAsync(
        IEnumerable<LogSpan> spans, bool readCommitted, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var unread = spans.Where(span => !span.IsEmpty).ToDictionary(span => span.Partition);
        if (unread.Count == 0)
        {
            yield break;
        }

        var buffers = new FetchBuffers(memory);
        using var reserved = StatementBudget.OpenAccount(memory, "The transaction");
        reserved.Add(buffers.Bytes);
        await using var consumer =
            client.CreateConsumer<byte[], byte[]>(null, buffers.Options with { ReadCommitted = readCommitted });
        consumer.Assign(unread.ToDictionary(span => span.Key, span => span.Value.FromOffset));
        while (unread.Count > 0)
        {
            foreach (var record in await consumer.PollAsync(cancellation))
            {
                if (unread.TryGetValue(record.TopicPartition, out var span) && record.Offset < span.EndOffset)
                {
                    yield return record;
                }
            }

            foreach (var (partition, span) in unread)
            {
                if (consumer.Position(partition) >= span.EndOffset)
                {
                    unread.Remove(partition);
                    consumer.Unassign(partition);
                }
            }
        }
    }

    /// <summary>Reads the headers of all batches, including markers and open or aborted transactions.</summary>
    public async IAsyncEnumerable<(TopicPartition Partition, RecordBatchHeader Header)> ReadBatchesAsync(
        IEnumerable<LogSpan> spans, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var unread = spans.Where(span => !span.IsEmpty).ToList();
        if (unread.Count == 0)
        {
            yield break;
        }

        var buffers = new FetchBuffers(memory);
        using var reserved = StatementBudget.OpenAccount(memory, "The transaction");
        reserved.Add(buffers.Bytes);
        await using var consumer = new BatchConsumer(client.Cluster, buffers.Options with { ReadCommitted = false });
        foreach (var span in unread)
        {
            consumer.Seek(span.Partition, span.FromOffset);
            var position = span.FromOffset;
            while (position < span.EndOffset)
            {
                var (header, _) = await consumer.NextAsync(cancellation);
                var hasBatch = header.BatchLength > 0;
                position = Math.Max(position, hasBatch ? header.NextOffset : consumer.Position);
                if (hasBatch && header.BaseOffset < span.EndOffset)
                {
                    yield return (span.Partition, header);
                }
            }
        }
    }

    private async Task<Dictionary<TopicPartition, long>> QueryOffsetsAsync(
        IEnumerable<TopicPartition> partitions, long timestamp, bool isStable, CancellationToken cancellation)
    {
        // Consumers use the same metadata, so a later read cannot reach an older leader than this request did.
        var found = await OffsetQuery.QueryAllAsync(
            client.Cluster, partitions.ToDictionary(partition => partition, _ => timestamp), isStable, cancellation);
        return found.ToDictionary(result => result.Key, result => result.Value.Offset);
    }
}
