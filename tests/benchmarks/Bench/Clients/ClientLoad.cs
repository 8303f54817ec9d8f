using System.Diagnostics;
using Confluent.Kafka;
using Milena.Client;
using Milena.Model;

namespace Milena.Bench;

/// <summary>Fills a new topic with one client library, and reads it with the same.</summary>
/// <remarks>
/// Neither producer is idempotent, or reports single records to its caller. The consumer shows that all have arrived.
/// </remarks>
internal sealed class ClientLoad(BenchOptions options, Workload workload, string topic, CancellationToken stop)
{
    private const long DefaultBytes = 300L << 20;

    private readonly long _records = options.Records ?? (DefaultBytes / workload.RecordBytes);
    private readonly byte[][] _values = Payloads.Make(workload.RecordBytes);

    /// <summary>With the first record, which opens the producer's connections and is not measured.</summary>
    public long TopicRecords => _records + 1;

    /// <returns>The producer's run, and the consumer's.</returns>
    /// <exception cref="BenchException">The consumer has read more or fewer records than were sent.</exception>
    public async Task<ClientRun[]> RunConfluentAsync()
    {
        const string name = "Confluent.Kafka";
        var settings = LoadProducer.CreateSettings(options, workload, rate: null);
        settings.EnableDeliveryReports = false;
        using var producer = ClientSettings.Build(
            () => new ProducerBuilder<Null, byte[]>(settings).SetLogHandler((_, _) => { }).Build());
        ProduceWithConfluent(producer, records: 1);
        var produced = await ClientRun.MeasureAsync(
            name, "produce", workload, _records, () => Task.FromResult(ProduceWithConfluent(producer, _records)));
        using var reader = new TopicReader(options, workload, topic);
        var consumed = await ClientRun.MeasureAsync(
            name, "consume", workload, _records, () => Task.FromResult(ConsumeWithConfluent(reader)));
        return [produced, consumed];
    }

    /// <returns>The producer's run, and the consumer's.</returns>
    /// <exception cref="BenchException">The consumer has read a record of another size than was sent.</exception>
    public async Task<ClientRun[]> RunMilenaAsync(string name, Func<ClientOptions, MilenaClient> connect)
    {
        await using var client = connect(new ClientOptions
        {
            Producer = new ProducerOptions
            {
                Acks = (short)options.Acks,
                // As Confluent.Kafka does by default.
                Idempotent = false,
                Compression = (CompressionCodec)(int)workload.Codec,
                MaxRequestBytes = Math.Max(1 << 20, workload.RecordBytes + 4096),
            },
        });
        await client.Producer.SendAsync(topic, null, _values[0], cancellation: stop);
        var produced = await ClientRun.MeasureAsync(
            name, "produce", workload, _records, () => ProduceWithMilenaAsync(client));
        await using var consumer = client.CreateConsumer<byte[], byte[]>([topic], group: null);
        var consumed = await ClientRun.MeasureAsync(
            name, "consume", workload, _records, () => ConsumeWithMilenaAsync(consumer));
        return [produced, consumed];
    }

    private TimeSpan ProduceWithConfluent(IProducer<Null, byte[]> producer, long records)
    {
        // With a full queue, this client fails instead of waiting.
        var recordsPerFlush = LoadProducer.FindMaxInFlight(workload);
        var start = Stopwatch.GetTimestamp();
        for (long record = 1; record <= records; record++)
        {
            producer.Produce(topic, new Message<Null, byte[]> { Value = _values[record % _values.Length] });
            if (record % recordsPerFlush == 0 || record == records)
            {
                producer.Flush(stop);
            }
        }

        return Stopwatch.GetElapsedTime(start);
    }

    private TimeSpan ConsumeWithConfluent(TopicReader reader)
    {
        var (records, elapsed) = reader.ReadAll(TimeSpan.MaxValue, stop);

        // Without acknowledgements, the last records may still be on their way.
        if (records != TopicRecords && options.Acks != Acks.None)
        {
            throw new BenchException($"{records} of {TopicRecords} records were read.", BenchException.Failed);
        }

        return elapsed;
    }

    private async Task<TimeSpan> ProduceWithMilenaAsync(MilenaClient client)
    {
        var start = Stopwatch.GetTimestamp();
        for (long record = 0; record < _records; record++)
        {
            await client.Producer.PostAsync(topic, null, _values[record % _values.Length], cancellation: stop);
        }

        await client.Producer.FlushAsync(stop);
        return Stopwatch.GetElapsedTime(start);
    }

    private async Task<TimeSpan> ConsumeWithMilenaAsync(Consumer<byte[], byte[]> consumer)
    {
        var start = Stopwatch.GetTimestamp();
        for (long read = 0; read < TopicRecords; read++)
        {
            var record = await consumer.NextAsync(stop);
            if (record.Value?.Length != workload.RecordBytes)
            {
                throw new BenchException($"The record at offset {record.Offset} is damaged.", BenchException.Failed);
            }
        }

        return Stopwatch.GetElapsedTime(start);
    }
}
