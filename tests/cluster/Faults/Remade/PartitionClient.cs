using Milena.Faults.Checking;
using Milena.Faults.Nodes;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Faults.Remade;

/// <summary>
/// Writes and reads the one partition of a topic at its leader. Records are written and fetched by the topic's id,
/// which no other topic of the name ever has.
/// </summary>
internal sealed class PartitionClient(ClusterClient client, string topic, Guid topicId)
{
    private const short ProduceVersion = 13;
    private const short FetchVersion = 13;
    private const int Earliest = -2;
    private const int TimeoutMs = 4000;
    private const int MaxBytes = 1 << 20;

    /// <summary>Sends one batch, once.</summary>
    /// <returns>The first record's offset, or null if the batch was rejected or the outcome is unknown.</returns>
    public long? Write(IEnumerable<Value> values)
    {
        using var batch = new RecordBatchBuilder();
        foreach (var value in values)
        {
            batch.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, value.ToBytes(Value.Size));
        }

        var response = client.TryRequest<ProduceResponse>(
            FindLeader(), ApiKey.Produce, ProduceVersion, new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = TimeoutMs,
                TopicData =
                [
                    new() { TopicId = topicId, PartitionData = [new() { Records = new Records(batch.Build()) }] },
                ],
            });
        return response?.Responses[0].PartitionResponses[0] is { ErrorCode: ErrorCode.None } written
            ? written.BaseOffset
            : null;
    }

    /// <summary>Reads from the first record on, as a consumer does.</summary>
    /// <returns>Null where there is no leader that responds.</returns>
    public IReadOnlyList<Placed>? Read()
    {
        var leader = FindLeader();
        var response = client.TryRequest<ListOffsetsResponse>(leader, ApiKey.ListOffsets, 7, new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = topic, Partitions = [new() { Timestamp = Earliest }] }],
        });
        if (response?.Topics[0].Partitions[0] is not { ErrorCode: ErrorCode.None } start)
        {
            return null;
        }

        var records = new List<Placed>();
        for (var next = start.Offset; ;)
        {
            if (Fetch(leader, next) is not { ErrorCode: ErrorCode.None } fetched)
            {
                return null;
            }

            var before = records.Count;
            ReplicaReader.ReadBatches(fetched.Records.Memory.Span, records);
            if (records.Count == before)
            {
                // A fetch returns whole batches, which can begin with deleted records.
                return records.FindAll(record => record.Offset >= start.Offset);
            }

            next = records[^1].Offset + 1;
        }
    }

    /// <returns>Whether it is acknowledged.</returns>
    public bool DeleteRecords(long before) =>
        client.TryRequest<DeleteRecordsResponse>(FindLeader(), ApiKey.DeleteRecords, 2, new DeleteRecordsRequest
        {
            TimeoutMs = TimeoutMs,
            Topics = [new() { Name = topic, Partitions = [new() { Offset = before }] }],
        })?.Topics[0].Partitions[0].ErrorCode == ErrorCode.None;

    private FetchResponse.PartitionData? Fetch(int leader, long offset) =>
        client.TryRequest<FetchResponse>(leader, ApiKey.Fetch, FetchVersion, new FetchRequest
        {
            MaxBytes = MaxBytes,
            Topics =
            [
                new()
                {
                    TopicId = topicId,
                    Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = MaxBytes }],
                },
            ],
        })?.Responses[0].Partitions[0];

    private int FindLeader()
    {
        var topics = client.RequestAny<MetadataResponse>(
            ApiKey.Metadata,
            12,
            new MetadataRequest { Topics = [new() { Name = topic }], AllowAutoTopicCreation = false }).Topics;
        return topics[0] is { Partitions: [var partition] } known && known.TopicId == topicId ? partition.LeaderId : -1;
    }
}
