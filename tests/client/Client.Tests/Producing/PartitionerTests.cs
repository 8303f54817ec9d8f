using System.Text;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Librdkafka = Confluent.Kafka.Partitioner;

namespace Milena.Client.Tests.Producing;

[Trait("Set", "Full")]
public sealed class PartitionerTests(NodeFixture node) : IClassFixture<NodeFixture>
{
    private const int Partitions = 7;

    private static readonly byte[][] Keys =
    [
        .. Enumerable.Range(0, 60).Select(number => Encoding.UTF8.GetBytes(new string('ä', number % 9) + number))
    ];

    /// <summary>Hashes that the Java client's own tests expect.</summary>
    [Theory]
    [InlineData("21", -973932308)]
    [InlineData("foobar", -790332482)]
    [InlineData("a-little-bit-long-string", -985981536)]
    [InlineData("a-little-bit-longer-string", -1486304829)]
    [InlineData("lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971)]
    [InlineData("abc", 479470107)]
    public void Keys_are_hashed_as_the_java_client_hashes_them(string key, int hash) =>
        Assert.Equal(
            (hash & int.MaxValue) % Partitions,
            Partitioners.Murmur2Random("topic", Encoding.ASCII.GetBytes(key), true, Partitions));

    [Theory]
    [InlineData(Librdkafka.Consistent)]
    [InlineData(Librdkafka.ConsistentRandom)]
    [InlineData(Librdkafka.Murmur2)]
    [InlineData(Librdkafka.Murmur2Random)]
    public async Task Keys_map_to_the_same_partitions_as_with_the_matching_librdkafka_partitioner(
        Librdkafka partitioner)
    {
        var topic = $"keys-{partitioner}";
        using (var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = node.Address }).Build())
        {
            await admin.CreateTopicsAsync(
                [new TopicSpecification { Name = topic, NumPartitions = Partitions, ReplicationFactor = 1 }]);
        }

        using var producer = new ProducerBuilder<byte[], byte[]>(
            new ProducerConfig { BootstrapServers = node.Address, Partitioner = partitioner })
            .Build();
        var sent = await Task.WhenAll(
            Keys.Select(key => producer.ProduceAsync(topic, new Message<byte[], byte[]> { Key = key, Value = key })));
        Partitioner ours = partitioner switch
        {
            Librdkafka.Consistent => Partitioners.Consistent,
            Librdkafka.ConsistentRandom => Partitioners.ConsistentRandom,
            Librdkafka.Murmur2 => Partitioners.Murmur2,
            _ => Partitioners.Murmur2Random,
        };
        Assert.Equal(
            sent.Select(report => (int?)report.Partition.Value),
            Keys.Select(key => ours(topic, key, true, Partitions)));
    }

    [Fact]
    public void Only_the_Random_partitioners_leave_the_partition_of_a_null_key_open()
    {
        Assert.Null(Partitioners.Murmur2Random("topic", default, false, Partitions));
        Assert.Null(Partitioners.Fnv1aRandom("topic", default, false, Partitions));
        Assert.Null(Partitioners.ConsistentRandom("topic", default, false, Partitions));
        Assert.NotNull(Partitioners.Murmur2("topic", default, false, Partitions));
        Assert.NotNull(Partitioners.Fnv1a("topic", default, false, Partitions));
        Assert.NotNull(Partitioners.Consistent("topic", default, false, Partitions));
    }

    [Fact]
    public async Task Records_without_a_key_share_large_batches_and_reach_every_partition()
    {
        await using var client = MilenaClient.Connect(
            node.Address,
            new ClientOptions
            {
                Producer = new ProducerOptions { BatchBytes = 10_000, Linger = TimeSpan.FromMilliseconds(100) },
            });
        await client.Admin.CreateTopicAsync("unkeyed", partitions: 4);
        var positions = await Task.WhenAll(
            Enumerable.Range(0, 4000).Select(_ => client.SendAsync("unkeyed", (byte[]?)null, new byte[100]).AsTask()));
        Assert.Equal([0, 1, 2, 3], positions.Select(position => position.Partition).Distinct().Order());
        // The partition changes only when a batch is full. Allow twice the number of batches, at 124 bytes per record.
        var changes = positions.Zip(positions.Skip(1)).Count(pair => pair.First.Partition != pair.Second.Partition);
        Assert.InRange(changes, 4, 4000 * 124 / 10_000 * 2);
    }
}
