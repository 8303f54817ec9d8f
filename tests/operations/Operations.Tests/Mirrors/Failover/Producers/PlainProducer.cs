using Milena.Client;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Producers;

/// <summary>Milena's producer without idempotence.</summary>
internal sealed class PlainProducer(Deployment deployment) : ModelProducer
{
    private MilenaClient? _client;
    private Producer? _producer;

    /// <summary>Sends records together, and notes their offsets.</summary>
    public static Task SendAsync(Producer producer, IEnumerable<SentRecord> records) =>
        Task.WhenAll(records.Select(async record =>
        {
            var topic = record.Partition.Topic;
            var partition = record.Partition.Partition;
            var text = Serdes.For<string>();
            record.Offset = (await producer.SendAsync(
                topic, record.Key, record.Value, text, text, null, partition, record.Timestamp)).Offset;
        })).InTime("the producer gets its acknowledgements");

    /// <summary>
    /// A producer learns of added partitions only when its metadata expires, and rejects records for them until then.
    /// </summary>
    public static async Task<bool> KnowsPartitionsAsync(Producer producer, IReadOnlyList<SentRecord> records) =>
        await producer.CountPartitionsAsync(records[0].Partition.Topic)
        > records.Max(record => record.Partition.Partition);

    public override async Task WriteAsync(IReadOnlyList<SentRecord> records)
    {
        if (_producer is not null && !await KnowsPartitionsAsync(_producer, records))
        {
            await DisposeAsync();
        }

        _client ??= ActiveSiteTransport.Connect(deployment);
        _producer ??= _client.CreateProducer(
            new ProducerOptions { Idempotent = false, MaxInFlight = 1, DeliveryTimeout = Wait.Timeout });
        await SendAsync(_producer, records);
        foreach (var record in records)
        {
            record.Outcome = Outcome.Committed;
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await (_producer?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
        _producer = null;
        _client = null;
    }
}
