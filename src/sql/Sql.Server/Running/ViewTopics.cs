using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Checks that a view's output topic, state and committed offsets are consistent with each other. Queries that are not
/// views are ignored.
/// </summary>
/// <remarks>
/// A view writes only changes. If its output and its state ever diverge, the output stays wrong permanently.
/// </remarks>
internal sealed class ViewTopics(MilenaClient client)
{
    private const int MaxLookups = 50;

    private static readonly TimeSpan LookupInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// If a new view is to use an existing topic, checks that the topic is empty and correctly configured.
    /// </summary>
    /// <exception cref="SqlException">The topic has records, or its settings could cause rows to be lost.</exception>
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
    /// Assigns a new view explicit start offsets in all of its input topics. The view commits these offsets before it
    /// processes any record, so a view that has ever run has committed offsets. Data loss detection relies on this.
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

    /// <summary>Checks that a view has lost none of its data. Called each time a query starts.</summary>
    /// <exception cref="SqlException">A topic or the committed offsets of the view have been lost.</exception>
    public async Task CheckIntactAsync(Plan plan, string group, CancellationToken cancellation)
    {
        if (plan.View is not null && await FindDataLossAsync(plan, group, cancellation) is { } loss)
        {
            throw new SqlException(
                $"{plan.Sink.Name} cannot be kept current: {loss}. Drop it with its topic, and create it again.");
        }
    }

    /// <summary>
    /// Whether any of the ranges contains a committed record. Waits for open transactions in the ranges to finish.
    /// </summary>
    /// <remarks>
    /// The records must be read, because transaction markers and aborted records also occupy offsets.
    /// </remarks>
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

    /// <summary>Fetches the start and end offsets of each partition of the topics.</summary>
    /// <param name="isStable">
    /// Whether each range ends at the last stable offset rather than at the high watermark.
    /// </param>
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

    /// <summary>
    /// Looks up a topic's ID, with retries because a new topic's metadata takes time to reach every broker.
    /// </summary>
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
        // A different topic ID may mean a copy made by a backup or mirror. Such a copy is unusable, because rows, state
        // and offsets are copied at different times.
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
        // Read the offsets before describing the topics. Changelogs are created before the first commit, so if offsets
        // exist, a changelog that is missing afterwards must have been deleted.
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
