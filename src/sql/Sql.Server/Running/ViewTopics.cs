using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Checks that the topic, the state and the offsets of a view belong together. Other queries pass unchanged.
/// </summary>
/// <remarks>A view writes only what changes. If its rows and its state differ once, it stays wrong.</remarks>
internal sealed class ViewTopics(MilenaClient client)
{
    private const int MaxLookups = 50;

    private static readonly TimeSpan LookupInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Checks the topic of a new view, if it has existed before.</summary>
    /// <exception cref="SqlException">It has records, or would lose rows.</exception>
    public async Task CheckUnusedAsync(AddQuery query, CancellationToken cancellation)
    {
        if (query.AdoptedSettings is not { } requiredSettings)
        {
            return;
        }

        var topic = query.Sink.Topic;
        if (await HasRecordsAsync(topic, cancellation))
        {
            throw ViewCreation.CreateTopicNotEmptyError(query.Sink);
        }

        var found = await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation);
        foreach (var (name, value) in requiredSettings)
        {
            if (found.GetValueOrDefault(name)?.Value != value)
            {
                throw new SqlException(
                    $"The topic {topic} exists, and {query.Sink.Name} needs {name}={value} for it. "
                        + "Set that, or name another KAFKA_TOPIC.");
            }
        }
    }

    /// <summary>
    /// Gives a new view start offsets in all its topics. It commits them even before the first record, so a view that
    /// has run always has offsets.
    /// </summary>
    public async Task<AddQuery> AssignStartOffsetsAsync(AddQuery query, CancellationToken cancellation)
    {
        if (query.View is null)
        {
            return query;
        }

        var begins = query.Begins!.ToDictionary();
        var topics = query.PlannedView!.Value.View.Sources.Select(source => source.Topic).Except(begins.Keys);
        var found = await client.Admin.DescribeTopicsAsync([.. topics], cancellation: cancellation);
        found.ThrowIfFailed();
        foreach (var (topic, description) in found.Values)
        {
            var starts = await client.Admin.ListOffsetsAsync(topic, OffsetSpec.Earliest, cancellation: cancellation);
            begins[topic] = new TopicStart(
                [.. starts.OrderBy(start => start.Key).Select(start => start.Value.Offset ?? 0)], description.Id);
        }

        var sinkTopicId = await FindTopicIdAsync(query.Sink.Topic, cancellation);
        return query with { Begins = begins, View = query.View with { TopicId = sinkTopicId } };
    }

    /// <summary>Called before each start of a query.</summary>
    /// <exception cref="SqlException">A part of the view is lost.</exception>
    public async Task CheckIntactAsync(Plan plan, string group, CancellationToken cancellation)
    {
        if (plan.View is not null && await FindDataLossAsync(plan, group, cancellation) is { } loss)
        {
            throw new SqlException(
                $"{plan.Sink.Name} cannot be kept current: {loss}. Drop it with its topic, and create it again.");
        }
    }

    /// <summary>
    /// Whether committed records lie in any of these ranges. It waits for open transactions within them.
    /// </summary>
    /// <remarks>Offsets alone do not show that: they also count transaction markers and aborted records.</remarks>
    public async Task<bool> HasRecordsAsync(
        IReadOnlyDictionary<TopicPartition, (long From, long End)> ranges, CancellationToken cancellation)
    {
        var nonEmptyRanges = ranges.Where(range => range.Value.From < range.Value.End).ToDictionary();
        if (nonEmptyRanges.Count == 0)
        {
            return false;
        }

        await using var consumer = client.CreateConsumer<byte[], byte[]>(
            null, QueryOptions.Reading with { OffsetReset = OffsetReset.Earliest });
        consumer.Assign(nonEmptyRanges.ToDictionary(range => range.Key, range => range.Value.From));
        while (!nonEmptyRanges.All(
            range => consumer.Position(range.Key) is { } position && position >= range.Value.End))
        {
            var records = await consumer.PollAsync(cancellation);
            if (records.Any(record => record.Offset < nonEmptyRanges[record.TopicPartition].End))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>For each partition, the range from its start to its end.</summary>
    /// <param name="isStable">Whether it ends before open transactions.</param>
    public async Task<Dictionary<TopicPartition, (long From, long End)>> FetchOffsetRangesAsync(
        IEnumerable<string> topics, bool isStable, CancellationToken cancellation)
    {
        var found = await client.Admin.DescribeTopicsAsync([.. topics], cancellation: cancellation);
        found.ThrowIfFailed();
        var partitions = found.Values.SelectMany(
            topic => topic.Value.Partitions.Select(part => new TopicPartition(topic.Key, part.Partition)))
            .ToList();
        await using var consumer = client.CreateConsumer<byte[], byte[]>(
            null, QueryOptions.Reading with { ReadCommitted = isStable });
        var starts = await consumer.BeginningOffsetsAsync(partitions, cancellation);
        var ends = await consumer.EndOffsetsAsync(partitions, cancellation);
        return partitions.ToDictionary(partition => partition, partition => (starts[partition], ends[partition]));
    }

    private async Task<bool> HasRecordsAsync(string topic, CancellationToken cancellation) =>
        await HasRecordsAsync(await FetchOffsetRangesAsync([topic], isStable: true, cancellation), cancellation);

    /// <summary>Asks several times, because not every broker knows a new topic at once.</summary>
    /// <returns>Null if the topic does not exist.</returns>
    private async Task<Guid?> FindTopicIdAsync(string topic, CancellationToken cancellation)
    {
        for (var lookups = 0; lookups < MaxLookups; lookups++)
        {
            var found = await client.Admin.DescribeTopicsAsync([topic], cancellation: cancellation);
            if (found.Errors.GetValueOrDefault(topic)?.Code != ErrorCode.UnknownTopicOrPartition)
            {
                found.ThrowIfFailed();
                return found[topic].Id;
            }

            await Task.Delay(LookupInterval, cancellation);
        }

        return null;
    }

    private async Task<string?> FindDataLossAsync(Plan plan, string group, CancellationToken cancellation)
    {
        // A backup and a mirror copy rows, state and offsets at different moments.
        var sinkId = await FindTopicIdAsync(plan.Sink.Topic, cancellation);
        var isSinkReplaced = plan.View!.TopicId is { } savedSinkId && savedSinkId != sinkId;
        if (sinkId is null || isSinkReplaced)
        {
            return $"its topic {plan.Sink.Topic} was deleted, or is a copy from a backup or a mirror";
        }

        var changelogs = plan.Topology.Stores.Where(store => store.Value.IsLogged)
            .Select(store => $"{group}-{store.Key}-changelog")
            .ToList();
        var sources = plan.Sources.Select(source => source.Topic).Distinct().ToList();
        // Offsets come first: whatever was created before they were committed must exist afterwards.
        var committed = await client.Admin.ListGroupOffsetsAsync(group, cancellation);
        var found = await client.Admin.DescribeTopicsAsync([.. changelogs, .. sources], cancellation: cancellation);
        if (found.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition) is { } failure)
        {
            throw failure;
        }

        if (sources.Find(WasRecreated) is { } source)
        {
            return $"the topic {source}, which it reads, was deleted and created again";
        }

        if (committed.Count > 0)
        {
            var lostChangelog = changelogs.Find(found.Errors.ContainsKey);
            return lostChangelog is null ? null : $"the topic {lostChangelog} with its state is deleted";
        }

        if (sources.Count == 0 || !await HasRecordsAsync(plan.Sink.Topic, cancellation))
        {
            return null;
        }

        // Read the offsets again: another node may be committing the first rows and offsets right now.
        var stableOffsets = await client.Admin.ListGroupOffsetsAsync([group], requireStable: true, cancellation);
        if (stableOffsets[group].Count > 0)
        {
            return null;
        }

        return $"its topic has rows, but the group {group} has no offsets, which were deleted or have expired";

        bool WasRecreated(string topic)
        {
            var savedId = plan.Begins?.GetValueOrDefault(topic)?.Id;
            return savedId is not null && found.Values.TryGetValue(topic, out var current) && current.Id != savedId;
        }
    }
}
