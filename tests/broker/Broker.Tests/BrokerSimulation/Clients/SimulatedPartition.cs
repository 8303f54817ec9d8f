using System.Text;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>A partition as clients address it.</summary>
internal sealed record SimulatedPartition(string Topic, Guid TopicId, int Index)
{
    public static ProduceResponse.PartitionProduceResponse ResultOf(ProduceResponse response) =>
        response.Responses[0].PartitionResponses[0];

    /// <summary>Creates a request with <c>acks=all</c>.</summary>
    public ProduceRequest CreateProduceRequest(byte[] batch, string? transactionalId = null) => new()
    {
        TransactionalId = transactionalId,
        Acks = -1,
        TimeoutMs = BrokerRoute.BrokerTimeoutMs,
        TopicData = [new() { TopicId = TopicId, PartitionData = [new() { Index = Index, Records = new(batch) }] }],
    };

    public override string ToString() => $"{Topic}-{Index}";
}

/// <summary>A record's key and value as text. A null value is a tombstone.</summary>
internal sealed record RecordContent(string Key, string? Value)
{
    /// <param name="builder">An empty builder with the producer's fields. This method disposes it.</param>
    public static byte[] BuildBatch(RecordBatchBuilder builder, long timestampMs, params RecordContent[] records)
    {
        using (builder)
        {
            foreach (var (key, value) in records)
            {
                var valueBytes = value is null ? null : Encoding.UTF8.GetBytes(value);
                builder.Add(timestampMs, Encoding.UTF8.GetBytes(key), valueBytes);
            }

            return builder.Build();
        }
    }

    public override string ToString() => $"{Key}={Value ?? "null"}";
}
