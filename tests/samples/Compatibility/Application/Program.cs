using System.Buffers;
using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Schemas.Serdes;
using Milena.Streams;

// Arguments: the addresses of a node's listener, of its Akka remoting and of its schema registry. Each step prints what it has read back.
using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(5));
var cancellation = timeout.Token;
await using var client = MilenaClient.Connect(args[0]);

await AdministerAsync();
await ProduceAndConsumeAsync();
await CopyInTransactionAsync();
await ShareAsync();
await UseRemotingAsync();
await UseSchemaAsync();
await AggregateAsync();

async Task AdministerAsync()
{
    await client.Admin.CreateTopicAsync("orders", partitions: 2, cancellation: cancellation);
    var topic = await client.Admin.DescribeTopicAsync("orders", cancellation: cancellation);
    Console.WriteLine($"topic: {topic.Name} has {topic.Partitions.Count} partitions");
    try
    {
        await client.Admin.CreateTopicAsync("orders", cancellation: cancellation);
    }
    catch (ClientException e)
    {
        Console.WriteLine($"error: {e.Code}");
    }
}

async Task ProduceAndConsumeAsync()
{
    await using var producer = client.CreateProducer(new ProducerOptions { Compression = CompressionCodec.Zstd });
    for (var count = 1; count <= 3; count++)
    {
        await producer.PostAsync(
            "orders", "alice", new Order("apples", count), Serdes.For<string>(), new OrderSerde(), [new("shop", [7])], 1, cancellation: cancellation);
    }

    await producer.FlushAsync(cancellation);
    await using var consumer = client.CreateConsumer<string, Order>(["orders"], "readers", values: new OrderSerde());
    var (topic, partition, offset, _, key, value, headers) = await consumer.NextAsync(cancellation);
    Console.WriteLine($"record: {topic}-{partition}@{offset} {key} {value} {headers[0].Key}={headers[0].Value![0]}");
    await consumer.CommitAsync(await consumer.NextAsync(cancellation), cancellation);
    var offsets = await client.Admin.ListGroupOffsetsAsync("readers", cancellation);
    Console.WriteLine($"committed: {offsets[new TopicPartition("orders", 1)].Offset}");
}

async Task CopyInTransactionAsync()
{
    await using var producer = client.CreateProducer(new ProducerOptions { TransactionalId = "billing" });
    await using (await producer.BeginTransactionAsync(cancellation))
    {
        await producer.SendAsync("bills", "aborted", 0, Serdes.For<string>(), Serdes.For<int>(), cancellation: cancellation);
    }

    var options = new ConsumerOptions { ReadCommitted = true, AutoCommitInterval = TimeSpan.Zero };
    await using var orders = client.CreateConsumer<string, Order>(["orders"], "billing", options, values: new OrderSerde());
    var order = await orders.NextAsync(cancellation);
    await using (var transaction = await producer.BeginTransactionAsync(cancellation))
    {
        await producer.SendAsync("bills", order.Key, order.Value!.Count * 30, Serdes.For<string>(), Serdes.For<int>(), cancellation: cancellation);
        await transaction.AddPositionsAsync(orders, cancellation);
        await transaction.CommitAsync(cancellation);
    }

    await using var bills = client.CreateConsumer<string, int>(["bills"], group: null, options);
    var bill = await bills.NextAsync(cancellation);
    Console.WriteLine($"transaction: {bill.Key} {bill.Value}");
}

async Task ShareAsync()
{
    await client.Admin.AlterConfigAsync(ConfigResource.Group("packers"), "share.auto.offset.reset", "earliest", cancellation: cancellation);
    await using var consumer = client.CreateShareConsumer<string, Order>(["orders"], "packers", values: new OrderSerde());
    var order = await consumer.NextAsync(cancellation);
    consumer.Acknowledge(order);
    Console.WriteLine($"share group: {order.Value!.Article}");
}

async Task UseRemotingAsync()
{
    await using var remote = MilenaClient.Connect(args[1]);
    await remote.SendAsync("greetings", "bob", "hello", cancellation);
    var greeting = await remote.ConsumeAsync<string, string>("greetings", "greeters", cancellation).FirstAsync(cancellation);
    Console.WriteLine($"remoting: {greeting.Key} {greeting.Value}");
}

async Task UseSchemaAsync()
{
    using var registry = new SchemaRegistryClient(args[2]);
    await client.SendAsync("baskets", "carol", new Order("pears", 4), registry.Avro<Order>(), cancellation: cancellation);
    var basket = await client.ConsumeAsync<string, Order>("baskets", "till", registry.Avro<Order>(), null, cancellation).FirstAsync(cancellation);
    Console.WriteLine($"avro: {basket.Value}");
}

async Task AggregateAsync()
{
    await client.Admin.CreateTopicAsync("sold", cancellation: cancellation);
    var builder = new StreamsBuilder();
    builder.Stream<string, Order>("orders", values: new OrderSerde())
        .GroupBy((_, order) => order.Article)
        .Aggregate(() => 0, (_, order, sum) => sum + order.Count)
        .ToStream()
        .To("sold");
    await using var application = builder.Start(client, applicationId: "sales");
    var sold = await client.ConsumeAsync<string, int>("sold", "reports", cancellation).FirstAsync(record => record.Value >= 6, cancellation);
    Console.WriteLine($"streams: {sold.Key} {sold.Value}");
}

public sealed record Order(string Article, int Count);

/// <summary>Implements one of the client's interfaces, so a member that is added to it without a default fails here.</summary>
public sealed class OrderSerde : ISerde<Order>
{
    public void Write(Order value, IBufferWriter<byte> destination) =>
        destination.Write([(byte)value.Count, .. Encoding.UTF8.GetBytes(value.Article)]);

    public Order Read(ReadOnlySpan<byte> bytes) => new(Encoding.UTF8.GetString(bytes[1..]), bytes[0]);
}
