using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Producers;

/// <summary>
/// An idempotent producer built on raw requests. Like the Java producer, it keeps its ID and sequence numbers when it
/// reaches a different cluster.
/// </summary>
/// <remarks>
/// When a broker rejects a sequence number, the producer bumps its epoch and restarts all sequences at zero.
/// </remarks>
internal sealed class IdempotentProducer(string name, Deployment deployment) : ModelProducer
{
    private const int BatchRecords = 2;

    private readonly Dictionary<TopicPartition, int> _sequences = [];
    private long? _id;
    private short _epoch;

    /// <summary>The producer ids of its instances.</summary>
    public List<(long Id, string Owner)> Ids { get; } = [];

    public override async Task WriteAsync(IReadOnlyList<SentRecord> records)
    {
        var site = deployment.Active;
        var topic = await site.Admin.DescribeTopicAsync(records[0].Partition.Topic);
        await using var connection = await site.OpenConnectionAsync();
        if (_id is null)
        {
            var request = new InitProducerIdRequest { TransactionalId = null, ProducerId = -1, ProducerEpoch = -1 };
            var response = await Wait.UntilAsync(
                () => RequestAsync<InitProducerIdResponse>(ApiKey.InitProducerId, request),
                response => response.ErrorCode == ErrorCode.None);
            _id = response.ProducerId;
            _epoch = response.ProducerEpoch;
            Ids.Add((response.ProducerId, $"instance {Ids.Count + 1} of {name}"));
        }

        foreach (var batch in records.GroupBy(record => record.Partition)
            .SelectMany(partition => partition.Chunk(BatchRecords)))
        {
            var response = await Wait.UntilAsync(
                () => ProduceAsync(batch),
                response => response.ErrorCode == ErrorCode.None,
                found => $"{found.ErrorCode}");
            _sequences[batch[0].Partition] = _sequences.GetValueOrDefault(batch[0].Partition) + batch.Length;
            foreach (var (index, record) in batch.Index())
            {
                record.Offset = response.BaseOffset + index;
                record.Outcome = Outcome.Committed;
            }
        }

        async Task<ProduceResponse.PartitionProduceResponse> ProduceAsync(SentRecord[] batch)
        {
            var index = batch[0].Partition.Partition;
            var request = new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
                TopicData =
                [
                    new()
                    {
                        TopicId = topic.Id,
                        PartitionData = [new() { Index = index, Records = new(BuildBatch(batch)) }],
                    },
                ],
            };
            var response =
                (await RequestAsync<ProduceResponse>(ApiKey.Produce, request)).Responses[0].PartitionResponses[0];
            if (response.ErrorCode is ErrorCode.OutOfOrderSequenceNumber or ErrorCode.UnknownProducerId)
            {
                _epoch++;
                _sequences.Clear();
            }
            else if (response.ErrorCode is not (ErrorCode.None or ErrorCode.NotLeaderOrFollower
                or ErrorCode.UnknownTopicOrPartition))
            {
                throw new ClientException(
                    response.ErrorCode,
                    $"{name} cannot write {batch[0]}: {response.ErrorCode}. {response.ErrorMessage}");
            }

            return response;
        }

        async Task<T> RequestAsync<T>(ApiKey key, IRequestMessage request)
            where T : IResponseMessage
        {
            using var response = await connection.AskAsync<T>(key, request, Wait.Timeout, CancellationToken.None);
            return response.Message;
        }
    }

    public override ValueTask DisposeAsync()
    {
        _id = null;
        _sequences.Clear();
        return ValueTask.CompletedTask;
    }

    private byte[] BuildBatch(SentRecord[] batch)
    {
        using var builder = new RecordBatchBuilder
        {
            ProducerId = _id!.Value,
            ProducerEpoch = _epoch,
            BaseSequence = _sequences.GetValueOrDefault(batch[0].Partition),
        };
        foreach (var record in batch)
        {
            builder.Add(
                record.Timestamp.ToUnixTimeMilliseconds(),
                Encoding.UTF8.GetBytes(record.Key),
                Encoding.UTF8.GetBytes(record.Value));
        }

        return builder.Build();
    }
}
