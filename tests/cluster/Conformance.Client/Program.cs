using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

// Confluent.Kafka for .NET; the commands are described in the README of Compatibility.Tests/Conformance/Programs.
string[] codecs = ["none", "gzip", "snappy", "lz4", "zstd"];
var address = args[1];
// The argument is a bootstrap address, or a properties file for clients that authenticate.
var connection = address.EndsWith(".properties", StringComparison.Ordinal)
    ? File.ReadLines(address).Select(line => line.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1])
    : new Dictionary<string, string> { ["bootstrap.servers"] = address };
// The package's default librdkafka build needs a libsasl2 that some distributions lack. The loader would then prefer
// the system's librdkafka, which may be years older, so load the package's alternative build explicitly.
var native = Path.Combine(AppContext.BaseDirectory, "runtimes", "linux-x64", "native");
if (OperatingSystem.IsLinux()
    && Directory.Exists(native)
    && !NativeLibrary.TryLoad(Path.Combine(native, "librdkafka.so"), out _))
{
    NativeLibrary.SetDllImportResolver(
        typeof(Library).Assembly,
        (name, _, _) => name == "librdkafka" ? NativeLibrary.Load(Path.Combine(native, "centos8-librdkafka.so")) : 0);
}

Console.OutputEncoding = new UTF8Encoding(false);
switch (args[0])
{
    case "produce":
        await ProduceAsync(args[2], ParseNumber(args[3]));
        break;
    case "read":
        Read(ParseNumber(args[2]), args[3..]);
        break;
    case "seek":
        Seek(args[2], args[3], ParseNumber(args[4]));
        break;
    case "list":
        ListTopics();
        break;
    case "group":
        ConsumeInGroup(args[2], args[3]);
        break;
    case "write-orders":
        using (var registry = new Registry(address, args[2]))
        {
            await registry.WriteAsync(args[3]);
        }

        break;
    case "read-orders":
        using (var registry = new Registry(address, args[2]))
        {
            await registry.ReadAsync(args[3..]);
        }

        break;
    default:
        throw new ArgumentException(args[0]);
}

void ListTopics()
{
    using var admin = new AdminClientBuilder(connection).Build();
    foreach (var topic in admin.GetMetadata(TimeSpan.FromSeconds(170)).Topics)
    {
        Console.WriteLine($"{topic.Topic}\t{topic.Partitions.Count}");
    }
}

static long ParseNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);

static string FormatBytes(byte[]? bytes) => bytes is null ? "-" : Encoding.UTF8.GetString(bytes);

async Task ProduceAsync(string prefix, long count)
{
    using var admin = new AdminClientBuilder(connection).Build();
    foreach (var codec in codecs)
    {
        var topic = $"{prefix}-{codec}";
        await admin.CreateTopicsAsync(
            [new TopicSpecification { Name = topic, NumPartitions = 3, ReplicationFactor = 1 }]);
        var config = new ProducerConfig(new Dictionary<string, string>(connection))
        {
            CompressionType = Enum.Parse<CompressionType>(codec, ignoreCase: true),
            Partitioner = Partitioner.Murmur2Random,
            LingerMs = 20,
        };
        using var producer = new ProducerBuilder<byte[]?, byte[]?>(config).Build();
        var sent = new List<Task>();
        for (var i = 0; i < count; i++)
        {
            var key = i % 5 == 4 ? null : Encoding.UTF8.GetBytes($"key-{i % 20}");
            var isTombstone = i % 7 == 6 && key is not null;
            sent.Add(producer.ProduceAsync(topic, new Message<byte[]?, byte[]?>
            {
                Key = key,
                Value = isTombstone ? null : Encoding.UTF8.GetBytes($"value {i} é"),
                Headers = new Headers { { "n", Encoding.UTF8.GetBytes(i.ToString(CultureInfo.InvariantCulture)) } },
            }));
        }

        await Task.WhenAll(sent);
        Console.WriteLine(topic);
    }
}

IConsumer<byte[]?, byte[]?> CreateConsumer(string group)
{
    var protocol = Environment.GetEnvironmentVariable("GROUP_PROTOCOL");
    var config = new ConsumerConfig(new Dictionary<string, string>(connection))
    {
        GroupId = group,
        EnableAutoCommit = false,
        AutoOffsetReset = AutoOffsetReset.Earliest,
        SessionTimeoutMs = 10_000,
        GroupProtocol = GroupProtocol.Classic,
        HeartbeatIntervalMs = 300,
        PartitionAssignmentStrategy = protocol == "cooperative" ? PartitionAssignmentStrategy.CooperativeSticky : null,
    };
    if (protocol == "consumer")
    {
        // With the KIP-848 protocol, the coordinator sets the session timeout and the heartbeat interval.
        config.GroupProtocol = GroupProtocol.Consumer;
        config.SessionTimeoutMs = null;
        config.HeartbeatIntervalMs = null;
    }

    return new ConsumerBuilder<byte[]?, byte[]?>(config).Build();
}

ConsumeResult<byte[]?, byte[]?> ConsumeNext(IConsumer<byte[]?, byte[]?> consumer) =>
    consumer.Consume(TimeSpan.FromSeconds(170)) ?? throw new TimeoutException("no record");

void Read(long count, string[] topics)
{
    foreach (var topic in topics)
    {
        using var consumer = CreateConsumer("unused");
        consumer.Assign(Enumerable.Range(0, 3).Select(partition => new TopicPartitionOffset(topic, partition, 0)));
        for (var i = 0; i < count; i++)
        {
            var record = ConsumeNext(consumer);
            Console.WriteLine(
                string.Join(
                    '\t',
                    topic,
                    record.Partition.Value,
                    FormatBytes(record.Message.Key),
                    FormatBytes(record.Message.Value),
                    FormatBytes(record.Message.Headers[0].GetValueBytes())));
        }
    }
}

void Seek(string topic, string kind, long target)
{
    using var consumer = CreateConsumer("unused");
    var partition = new TopicPartition(topic, 0);
    consumer.Assign(kind == "timestamp"
        ? consumer.OffsetsForTimes(
            [new TopicPartitionTimestamp(partition, new Timestamp(target, TimestampType.CreateTime))],
            TimeSpan.FromSeconds(170))
        : [new TopicPartitionOffset(partition, target)]);
    Console.WriteLine(ConsumeNext(consumer).Offset.Value);
}

void ConsumeInGroup(string topic, string group)
{
    using var consumer = CreateConsumer(group);
    consumer.Subscribe(topic);
    var inputClosed = Task.Run(Console.In.ReadToEnd);
    while (!inputClosed.IsCompleted)
    {
        if (consumer.Consume(200) is { Message: not null } record)
        {
            try
            {
                consumer.Commit(record);
            }
            catch (KafkaException)
            {
                // The group is rebalancing. The record will be redelivered, so do not print it now.
                continue;
            }

            Console.WriteLine($"{record.Partition.Value} {record.Offset.Value}");
        }
    }

    consumer.Close();
}
