using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>Looks at the records and the retention of a topic on which a stream or table is being declared.</summary>
internal sealed class SourceTopics(MilenaClient client)
{
    private const string CleanupPolicy = "cleanup.policy";

    /// <summary>The size of a sample. Each partition contributes at least one record.</summary>
    private const int MaxRecords = 256;

    /// <summary>The factor by which a sample looks further back while it finds only tombstones and markers.</summary>
    private const int LookBackFactor = 16;

    /// <summary>The node's other statements wait meanwhile.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private static readonly ConsumerOptions Options =
        QueryOptions.Reading with { MaxPartitionBytes = 64 << 10, MaxWait = TimeSpan.FromMilliseconds(20) };

    /// <returns>An empty sample if the topic does not exist.</returns>
    public async Task<TopicSample> SampleAsync(string topic)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        try
        {
            return await ReadSampleAsync(topic, timeout.Token);
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            return TopicSample.Empty;
        }
        catch (ClientException e)
        {
            return TopicSample.Empty with { Failure = e.Message };
        }
        catch (OperationCanceledException)
        {
            return TopicSample.Empty with { Failure = $"Its records did not arrive in {Timeout.TotalSeconds} s." };
        }
    }

    /// <returns>True also if the node may not read the topic's settings.</returns>
    public async Task<bool> MayExpireRecordsAsync(string topic)
    {
        try
        {
            var settings = await client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic));
            var deletes = GetValue(CleanupPolicy)?.Contains("delete", StringComparison.Ordinal) != false;
            return deletes && (GetValue("retention.ms") != "-1" || GetValue("retention.bytes") != "-1");

            string? GetValue(string name) => settings.GetValueOrDefault(name)?.Value;
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAuthorizationFailed)
        {
            return true;
        }
    }

    /// <returns>False if the cluster refuses.</returns>
    public async Task<bool> TryCompactAsync(string topic)
    {
        try
        {
            var change = ConfigChange.Set(CleanupPolicy, "compact");
            await client.Admin.AlterConfigsAsync(ConfigResource.Topic(topic), [change]);
            return true;
        }
        catch (ClientException e) when (!e.IsRetriable)
        {
            return false;
        }
    }

    private async Task<TopicSample> ReadSampleAsync(string topic, CancellationToken cancellation)
    {
        var description = await client.Admin.DescribeTopicAsync(topic, cancellation: cancellation);
        // A partition without a leader must not hold up the statement.
        var partitions = description.Partitions.Where(partition => partition.Leader is not null)
            .Select(partition => new TopicPartition(topic, partition.Partition))
            .ToList();
        if (partitions.Count == 0)
        {
            return TopicSample.Empty;
        }

        await using var consumer = client.CreateConsumer<byte[], byte[]>(null, Options);
        var starts = await consumer.BeginningOffsetsAsync(partitions, cancellation);
        var ends = await consumer.EndOffsetsAsync(partitions, cancellation);
        var longest = partitions.Max(partition => ends[partition] - starts[partition]);
        var recordsPerPartition = Math.Max(1, MaxRecords / partitions.Count);
        var records = new List<StoredRecord>();
        for (var searched = 0L; searched < longest && records.Count == 0;)
        {
            searched = Math.Max(recordsPerPartition, searched * LookBackFactor);
            var spans = partitions.Select(
                partition => new OffsetSpan(
                    partition.Partition, Math.Max(starts[partition], ends[partition] - searched), ends[partition]));
            records = await ReadLastRecordsAsync(topic, spans, recordsPerPartition, cancellation);
        }

        return new TopicSample([.. records.OrderBy(record => record.TimestampMs)])
        {
            HasDeletedStart = starts.Values.Any(start => start > 0),
        };
    }

    /// <summary>Reads the last records with values of each span.</summary>
    private async Task<List<StoredRecord>> ReadLastRecordsAsync(
        string topic, IEnumerable<OffsetSpan> spans, int count, CancellationToken cancellation)
    {
        var unread = spans.Where(span => span.Length > 0)
            .ToDictionary(span => new TopicPartition(topic, span.Partition));
        var kept = unread.Keys.ToDictionary(partition => partition, _ => new Queue<StoredRecord>());
        await using var consumer = client.CreateConsumer<byte[], byte[]>(null, Options);
        consumer.Assign(unread.ToDictionary(entry => entry.Key, entry => entry.Value.FromOffset));
        while (unread.Count > 0)
        {
            foreach (var record in (await consumer.PollAsync(cancellation)).Where(record => record.Value is not null))
            {
                var last = kept[record.TopicPartition];
                last.Enqueue(record.ToStoredRecord());
                if (last.Count > count)
                {
                    last.Dequeue();
                }
            }

            var finished = unread.Keys.Where(partition => consumer.Position(partition) >= unread[partition].EndOffset);
            foreach (var partition in finished.ToList())
            {
                unread.Remove(partition);
                consumer.Unassign(partition);
            }
        }

        return [.. kept.Values.SelectMany(last => last)];
    }
}
