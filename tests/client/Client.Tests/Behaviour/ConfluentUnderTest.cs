using System.Text;
using Confluent.Kafka;
using Milena.Support;
using Librdkafka = Confluent.Kafka.Partitioner;

namespace Milena.Client.Tests.Behaviour;

/// <summary>
/// Adapter for Confluent.Kafka, the most widely used .NET Kafka client. It is the reference: any difference in
/// behaviour between it and Milena.Client is a bug.
/// </summary>
internal sealed class ConfluentUnderTest(string address) : IClientUnderTest
{
    private readonly IProducer<string?, string?> _producer = new ProducerBuilder<string?, string?>(
        new ProducerConfig
        {
            BootstrapServers = address,
            Partitioner = Librdkafka.Murmur2Random,
            MessageMaxBytes = 10_000_000,
        })
        .SetKeySerializer(Text.Instance).SetValueSerializer(Text.Instance).SetLogHandler((_, _) => { }).Build();

    public async Task<(int Partition, long Offset)> SendAsync(string topic, TestRecord record, bool keyed)
    {
        var message = new Message<string?, string?> { Key = record.Key, Value = record.Value };
        if (record.Header is not null)
        {
            message.Headers = new Headers { { "header", Encoding.UTF8.GetBytes(record.Header) } };
        }

        if (record.Time is { } time)
        {
            message.Timestamp = new Timestamp(time);
        }

        try
        {
            var result = keyed
                ? await _producer.ProduceAsync(topic, message)
                : await _producer.ProduceAsync(new TopicPartition(topic, record.Partition), message);
            return (result.Partition.Value, result.Offset.Value);
        }
        catch (ProduceException<string?, string?> e)
        {
            throw new RejectedException((int)e.Error.Code);
        }
    }

    public IReaderUnderTest Read(string topic, string? group) => new Reader(address, topic, group);

    public ValueTask DisposeAsync()
    {
        _producer.Dispose();
        return ValueTask.CompletedTask;
    }

    private sealed class Reader : IReaderUnderTest
    {
        private readonly IConsumer<string?, string?> _consumer;
        private readonly CancellationTokenSource _disposeCancellation = new();
        private Task _reading = Task.CompletedTask;
        private bool _isClosed;

        public Reader(string address, string topic, string? group)
        {
            _consumer = new ConsumerBuilder<string?, string?>(
                new ConsumerConfig
                {
                    BootstrapServers = address,
                    GroupId = group ?? "unused",
                    EnableAutoCommit = false,
                    HeartbeatIntervalMs = 100,
                    AutoOffsetReset = AutoOffsetReset.Earliest
                })
                .SetKeyDeserializer(Text.Instance)
                .SetValueDeserializer(Text.Instance)
                .SetLogHandler((_, _) => { })
                .Build();
            if (group is null)
            {
                using var admin = new DependentAdminClientBuilder(_consumer.Handle).Build();
                var partitions = admin.GetMetadata(topic, Wait.Timeout).Topics[0].Partitions;
                _consumer.Assign(
                    partitions.Select(
                        partition => new TopicPartitionOffset(topic, partition.PartitionId, Offset.Beginning)));
            }
            else
            {
                _consumer.Subscribe(topic);
            }
        }

        public async Task<TestRecord> NextAsync(CancellationToken cancellation)
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(
                cancellation, _disposeCancellation.Token);
            // Consume blocks, so run it on the thread pool.
            var reading = Task.Run(() => _consumer.Consume(linked.Token), CancellationToken.None);
            _reading = reading;
            var result = await reading;
            var header = result.Message.Headers.Count > 0
                ? Encoding.UTF8.GetString(result.Message.Headers[0].GetValueBytes())
                : null;
            return new TestRecord(
                result.Message.Key,
                result.Message.Value,
                result.Partition.Value,
                result.Offset.Value,
                header,
                result.Message.Timestamp.UtcDateTime);
        }

        public Task CommitAsync() => Task.Run(() => _consumer.Commit());

        public async ValueTask DisposeAsync()
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = true;
            await _disposeCancellation.CancelAsync();
            await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Run(_consumer.Close);
            _consumer.Dispose();
            _disposeCancellation.Dispose();
        }
    }

    private sealed class Text : ISerializer<string?>, IDeserializer<string?>
    {
        public static Text Instance { get; } = new();

        public byte[] Serialize(string? data, SerializationContext context) =>
            data is null ? null! : Encoding.UTF8.GetBytes(data);

        public string? Deserialize(ReadOnlySpan<byte> data, bool isNull, SerializationContext context) =>
            isNull ? null : Encoding.UTF8.GetString(data);
    }
}
