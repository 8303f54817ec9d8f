using Milena.Client;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Producers;

/// <summary>Milena's producer without idempotence.</summary>
internal sealed class PlainProducer(Deployment deployment) : ModelProducer
{
    private MilenaClient? _client;
    private Producer? _producer;

    /// <summary>Sends records together, and notes their offsets.</summary>
    public static Task SendAsync(Producer producer, IEnumerable<SentRecord> records) => Task.WhenAll(records.Select(async record =>
    {
        var (topic, partition, text) = (record.Partition.Topic, record.Partition.Partition, Serdes.For<string>());
        record.Offset = (await producer.SendAsync(topic, record.Key, record.Value, text, text, null, partition, record.Timestamp)).Offset;
    })).InTime("the producer gets its acknowledgements");

    public override async Task WriteAsync(IReadOnlyList<SentRecord> records)
    {
        _client ??= ActiveSiteCarrier.Connect(deployment);
        _producer ??= _client.CreateProducer(new ProducerOptions { Idempotent = false, MaxInFlight = 1, DeliveryTimeout = Wait.Timeout });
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
        (_producer, _client) = (null, null);
    }
}
