using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Mirroring;

/// <summary>Copies the changelogs, unread repartition records and offsets of a query that has stopped.</summary>
/// <remarks>
/// The group is deleted first and committed last, so a group with offsets has a complete state. A mirror does not
/// follow these topics, because the source deletes them whenever it ends or rebuilds a query.
/// </remarks>
/// <param name="source">The cluster that has the state. In a failback, that is the mirror's own.</param>
/// <param name="group">The query's group in the target cluster.</param>
internal sealed class QueryStateCopy(
    MilenaClient source, MilenaClient target, Plan query, string sourceGroup, string group)
{
    private const int MaxPendingSends = 10_000;

    /// <summary>The settings that decide which records an internal topic takes and keeps.</summary>
    private static readonly string[] CopiedSettings =
    [
        "cleanup.policy", "retention.ms", "retention.bytes", "segment.bytes", "max.message.bytes",
        "min.compaction.lag.ms", "message.timestamp.type", "message.timestamp.after.max.ms",
        "message.timestamp.before.max.ms",
    ];

    /// <summary>Leaves a stateful query without a state if the source has none that fits, or hides it.</summary>
    /// <exception cref="SqlException">The state is not ready yet.</exception>
    public async Task RunAsync(IReadOnlyDictionary<string, MirroredSqlTopic> topics, CancellationToken cancellation)
    {
        if (await QueryPosition.HasMembersAsync(source.Admin, sourceGroup, cancellation))
        {
            throw new SqlException($"The query {query.Id} has not stopped yet.");
        }

        var committed = await ReadSourceOffsetsAsync(cancellation);
        var offsets = committed.Where(offset => query.Reads(offset.Key.Topic)).ToDictionary(
            offset => offset.Key, offset => new CommittedOffset(offset.Value.Offset, offset.Value.Metadata));
        var listed = (await source.Admin.ListTopicsAsync(cancellation: cancellation)).Select(topic => topic.Name);
        var lacksTopics = query.ListInternalTopics(sourceGroup).Except(listed).Any();
        var fits = offsets.Count > 0 && !lacksTopics && await HasSameInputAsync(offsets, topics, cancellation);
        if (CopiedQueries.IsStateful(query))
        {
            await DeleteTargetStateAsync(cancellation);
        }

        if (!fits)
        {
            return;
        }

        foreach (var (from, to) in query.ListInternalTopics(sourceGroup).Zip(query.ListInternalTopics(group)))
        {
            await CopyTopicAsync(from, to, committed, cancellation);
            foreach (var (partition, offset) in committed.Where(offset => offset.Key.Topic == from))
            {
                offsets[new(to, partition.Partition)] = new(0, offset.Metadata);
            }
        }

        if (!committed.ToHashSet().SetEquals(await ReadSourceOffsetsAsync(cancellation)))
        {
            throw new SqlException($"The query {query.Id} has run while its state was copied.");
        }

        (await target.Admin.AlterGroupOffsetsAsync(group, offsets, cancellation)).ThrowIfFailed();
    }

    private async Task<IReadOnlyDictionary<TopicPartition, CommittedOffset>> ReadSourceOffsetsAsync(
        CancellationToken cancellation) =>
        (await source.Admin.ListGroupOffsetsAsync([sourceGroup], requireStable: true, cancellation))[sourceGroup];

    /// <returns>False if the query has read records that an earlier cutover has left behind.</returns>
    private async Task<bool> HasSameInputAsync(
        Dictionary<TopicPartition, CommittedOffset> offsets,
        IReadOnlyDictionary<string, MirroredSqlTopic> topics,
        CancellationToken cancellation)
    {
        foreach (var (partition, offset) in offsets)
        {
            if (offset.Offset > topics[partition.Topic].CommonEnds?.ElementAtOrDefault(partition.Partition))
            {
                return false;
            }
        }

        var ends = await target.Admin.ListOffsetsAsync(
            offsets.Keys.ToDictionary(partition => partition, _ => OffsetSpec.Latest), cancellation: cancellation);
        if (offsets.Any(offset => ends[offset.Key].Offset < offset.Value.Offset))
        {
            throw new SqlException($"The query {query.Id} has read records that have not arrived yet.");
        }

        return true;
    }

    /// <remarks>A group with members cannot be deleted, which protects the state of a query that runs.</remarks>
    private async Task DeleteTargetStateAsync(CancellationToken cancellation)
    {
        var groups = await target.Admin.DeleteGroupsAsync([group], cancellation);
        if (groups.Errors.Values.Any(error => error.Code != ErrorCode.GroupIdNotFound))
        {
            groups.ThrowIfFailed();
        }

        var topics = await target.Admin.DeleteTopicsAsync(query.ListInternalTopics(group), cancellation);
        if (topics.Errors.Values.Any(error => error.Code != ErrorCode.UnknownTopicOrPartition))
        {
            topics.ThrowIfFailed();
        }
    }

    private async Task CopyTopicAsync(
        string from,
        string to,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> committed,
        CancellationToken cancellation)
    {
        var ends = await source.Admin.ListOffsetsAsync(from, OffsetSpec.Latest, cancellation: cancellation);
        await CreateTopicAsync(from, to, ends.Count, cancellation);
        await using var producer = target.CreateProducer(new ProducerOptions { MaxRequestBytes = int.MaxValue });
        var sends = new Queue<Task>();
        foreach (var (index, end) in ends)
        {
            var partition = new TopicPartition(from, index);
            var start = committed.GetValueOrDefault(partition).Offset;
            await foreach (var record in source.ReadCommittedAsync(partition, start, end.Offset ?? 0, cancellation))
            {
                var send = producer.SendAsync(
                    to, record.Key, record.Value, record.Headers, index, record.Timestamp, cancellation);
                sends.Enqueue(send.AsTask());
                if (sends.Count == MaxPendingSends)
                {
                    await sends.Dequeue();
                }
            }
        }

        await Task.WhenAll(sends);
    }

    private async Task CreateTopicAsync(string from, string to, int partitions, CancellationToken cancellation)
    {
        var settings = await source.Admin.DescribeConfigsAsync(ConfigResource.Topic(from), cancellation);
        var copied = settings.Values.Where(setting => CopiedSettings.Contains(setting.Name))
            .ToDictionary(setting => setting.Name, setting => setting.Value!);
        var sink = await target.Admin.DescribeTopicAsync(query.Sink.Topic, cancellation: cancellation);
        var topic = new NewTopic(to, partitions) { Configs = copied };
        await TopicCopies.CreateAsync(target.Admin, topic, sink, cancellation);
    }
}
