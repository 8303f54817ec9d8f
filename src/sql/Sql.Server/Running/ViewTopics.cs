using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>Prepares the topics of a new view, and looks for records in offset ranges.</summary>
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

        return query with { Begins = begins };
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

        await using var consumer = client.CreateConsumer<byte[], byte[]>(null, Streams.UnreadRecords.ProbeOptions);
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
    public async Task<Guid?> FindTopicIdAsync(string topic, CancellationToken cancellation)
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
}
