using System.Globalization;
using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Wire;

// Milena.Client; the commands are described in the README of Compatibility.Tests/Conformance/Programs.
Console.OutputEncoding = new UTF8Encoding(false);
// The argument is a bootstrap address, or a properties file for clients that authenticate.
var settings = args[1].EndsWith(".properties", StringComparison.Ordinal)
    ? JavaProperties.Parse(File.ReadAllText(args[1])).ToDictionary()
    : null;
await using var client = MilenaClient.Connect(settings?["bootstrap.servers"] ?? args[1], new ClientOptions
{
    Producer = new ProducerOptions { Linger = TimeSpan.FromMilliseconds(20) },
    Security = settings is null ? null : SecurityOptions.From(settings.GetValueOrDefault),
});
await (args[0] switch
{
    "produce" => ProduceAsync(args[2], (int)ParseNumber(args[3])),
    "read" => ReadAsync(ParseNumber(args[2]), args[3..]),
    "seek" => SeekAsync(new TopicPartition(args[2], 0), args[3], ParseNumber(args[4])),
    "group" => ConsumeInGroupAsync(args[2], args[3]),
    "share-group" => ConsumeInShareGroupAsync(args[2], args[3]),
    _ => throw new ArgumentException(args[0]),
});

static long ParseNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);

async Task ProduceAsync(string prefix, int count)
{
    foreach (var codec in Enum.GetValues<CompressionCodec>())
    {
        var topic = $"{prefix}-{codec.ToString().ToLowerInvariant()}";
        await client.Admin.CreateTopicAsync(topic, partitions: 3);
        await using var producer = client.CreateProducer(
            new ProducerOptions { Compression = codec, Linger = TimeSpan.FromMilliseconds(20) });
        for (var i = 0; i < count; i++)
        {
            var key = i % 5 == 4 ? null : Encoding.UTF8.GetBytes($"key-{i % 20}");
            var isTombstone = i % 7 == 6 && key is not null;
            var value = isTombstone ? null : Encoding.UTF8.GetBytes($"value {i} é");
            await producer.PostAsync(
                topic,
                key,
                value,
                [new("n", Encoding.UTF8.GetBytes(i.ToString(CultureInfo.InvariantCulture)))]);
        }

        await producer.FlushAsync();
        Console.WriteLine(topic);
    }
}

async Task ReadAsync(long count, string[] topics)
{
    foreach (var topic in topics)
    {
        await using var consumer = client.CreateConsumer<string, string>([topic], group: null);
        for (var i = 0; i < count; i++)
        {
            var record = await consumer.NextAsync();
            Console.WriteLine(
                string.Join(
                    '\t',
                    topic,
                    record.Partition,
                    record.Key ?? "-",
                    record.Value ?? "-",
                    Encoding.UTF8.GetString(record.Headers[0].Value!)));
        }
    }
}

async Task SeekAsync(TopicPartition partition, string kind, long target)
{
    await using var consumer = client.CreateConsumer<string, string>();
    consumer.Assign(partition);
    if (kind == "timestamp")
    {
        consumer.SeekToTime(DateTimeOffset.FromUnixTimeMilliseconds(target), partition);
    }
    else
    {
        consumer.Seek(partition, target);
    }

    Console.WriteLine((await consumer.NextAsync()).Offset);
}

static CancellationTokenSource CancelAtEndOfInput()
{
    var ended = new CancellationTokenSource();
    _ = Task.Run(() =>
    {
        Console.In.ReadToEnd();
        ended.Cancel();
    });
    return ended;
}

async Task ConsumeInShareGroupAsync(string topic, string group)
{
    using var ended = CancelAtEndOfInput();
    await using var consumer = client.CreateShareConsumer<string, string>([topic], group);
    try
    {
        await foreach (var record in consumer.WithCancellation(ended.Token))
        {
            Console.WriteLine($"{record.Partition} {record.Offset}");
        }
    }
    catch (OperationCanceledException)
    {
        // Standard input was closed, which tells the member to leave.
    }
}

async Task ConsumeInGroupAsync(string topic, string group)
{
    using var ended = CancelAtEndOfInput();
    var options = new ConsumerOptions
    {
        SessionTimeout = TimeSpan.FromSeconds(10),
        HeartbeatInterval = TimeSpan.FromMilliseconds(300),
        AutoCommitInterval = TimeSpan.Zero,
        GroupProtocol = Environment.GetEnvironmentVariable("GROUP_PROTOCOL") == "consumer"
            ? GroupProtocol.Consumer
            : GroupProtocol.Classic,
    };
    if (Environment.GetEnvironmentVariable("GROUP_PROTOCOL") == "cooperative")
    {
        options = options with { Assignors = [Assignor.CooperativeSticky] };
    }

    await using var consumer = client.CreateConsumer<string, string>([topic], group, options);
    try
    {
        await foreach (var record in consumer.WithCancellation(ended.Token))
        {
            try
            {
                await consumer.CommitAsync(record);
            }
            catch (CommitFailedException)
            {
                // The group is rebalancing. The record will be redelivered, so do not print it now.
                continue;
            }

            Console.WriteLine($"{record.Partition} {record.Offset}");
        }
    }
    catch (OperationCanceledException)
    {
        // Standard input was closed, which tells the member to leave.
    }
}
