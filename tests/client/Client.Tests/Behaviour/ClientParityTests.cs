using System.Collections.Concurrent;
using Milena.Model;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.Behaviour;

/// <summary>A single Milena node, plus an Apache Kafka broker if the Kafka jars are available.</summary>
public sealed class ClustersFixture(KafkaFixture kafka) : IAsyncLifetime
{
    public MilenaTestBroker Broker { get; private set; } = null!;

    public async Task InitializeAsync() =>
        Broker = await MilenaTestBroker.StartAsync(
            new TestBrokerOptions { Settings = new Dictionary<string, string> { ["num.partitions"] = "4" } });

    public async Task DisposeAsync() => await Broker.DisposeAsync();

    /// <param name="way">One of <see cref="ClientParityTests.Ways"/>.</param>
    public async Task<IClientUnderTest> ConnectAsync(string way, string topic)
    {
        var producer = new ProducerOptions { MaxRequestBytes = 10_000_000 };
        var options = new ClientOptions { Producer = producer };
        var address = way.EndsWith("Kafka", StringComparison.Ordinal)
            && way.StartsWith("Apache", StringComparison.Ordinal)
            ? KafkaAddress()
            : Broker.BootstrapServers;
        await using (var client = MilenaClient.Connect(address))
        {
            // Disable retention, which could otherwise delete the records with old timestamps at any moment.
            await client.Admin.CreateTopicAsync(
                topic, partitions: 4, configs: new Dictionary<string, string> { ["retention.ms"] = "-1" });
        }

        return way switch
        {
            "TCP" or "Apache Kafka" => new MilenaUnderTest(MilenaClient.Connect(address, options)),
            "Akka remoting" => new MilenaUnderTest(MilenaClient.Connect(Broker.AkkaAddresses, options)),
            "in process" => new MilenaUnderTest(Broker.CreateClient(options)),
            _ => new ConfluentUnderTest(address),
        };
    }

    private string KafkaAddress()
    {
        Skip.If(kafka.Port == 0, "KAFKA_LIBS names no folder of Kafka's jars");
        return $"127.0.0.1:{kafka.Port}";
    }
}

/// <summary>Clients must behave the same over each transport, against Apache Kafka, and with Confluent.Kafka.</summary>
[Trait("Set", "Full")]
[Collection(KafkaFixture.Collection)]
public sealed class ClientParityTests(ClustersFixture clusters) : IClassFixture<ClustersFixture>
{
    private readonly CancellationToken _deadline = Wait.Token();

    /// <summary>The setups under test. Each names the transport, broker or client library that it varies.</summary>
    public static TheoryData<string> Ways => ["TCP", "Akka remoting", "in process", "Apache Kafka", "Confluent.Kafka"];

    [SkippableTheory]
    [MemberData(nameof(Ways))]
    public async Task A_record_is_received_exactly_as_it_was_sent(string way)
    {
        await using var client = await clusters.ConnectAsync(way, Topic("whole", way));
        var noon = new DateTimeOffset(2026, 1, 1, 12, 0, 0, 123, TimeSpan.Zero);
        TestRecord[] records =
        [
            new("key", "value", 1, 0, "header", noon),
            new(null, "", 1, 1, null, noon.AddHours(-1)),
            new("ключ", null, 1, 2, "", noon),
            new("", new string('ü', 400_000), 1, 3, null, noon),
        ];
        foreach (var record in records)
        {
            Assert.Equal((1, record.Offset), await client.SendAsync(Topic("whole", way), record));
        }

        await using var reader = client.Read(Topic("whole", way));
        foreach (var record in records)
        {
            Assert.Equal(record, await reader.NextAsync(_deadline));
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Ways))]
    public async Task Records_with_the_same_key_go_to_one_partition_in_order(string way)
    {
        await using var client = await clusters.ConnectAsync(way, Topic("keys", way));
        var sent = await Task.WhenAll(
            Enumerable.Range(0, 400)
                .Select(
                    number => client.SendAsync(
                        Topic("keys", way), new TestRecord($"key-{number % 20}", $"{number}"), keyed: true)));
        for (var key = 0; key < 20; key++)
        {
            var positions = Enumerable.Range(0, 20).Select(round => sent[(round * 20) + key]).ToList();
            Assert.Equal(
                Partitioners.Murmur2Random("", System.Text.Encoding.ASCII.GetBytes($"key-{key}"), true, 4),
                Assert.Single(positions.Select(place => place.Partition).Distinct()));
            Assert.Equal(positions.Select(place => place.Offset).Order(), positions.Select(place => place.Offset));
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Ways))]
    public async Task A_group_resumes_at_its_committed_offset(string way)
    {
        var topic = Topic("committed", way);
        await using var client = await clusters.ConnectAsync(way, topic);
        await Task.WhenAll(
            Enumerable.Range(0, 10).Select(number => client.SendAsync(topic, new TestRecord("key", $"{number}"))));
        await using (var first = client.Read(topic, $"readers-{way}"))
        {
            for (var i = 0; i < 4; i++)
            {
                Assert.Equal(i, (await first.NextAsync(_deadline)).Offset);
            }

            await first.CommitAsync();
            await first.NextAsync(_deadline);
        }

        await using var second = client.Read(topic, $"readers-{way}");
        Assert.Equal(4, (await second.NextAsync(_deadline)).Offset);
    }

    [SkippableTheory]
    [MemberData(nameof(Ways))]
    public async Task Members_share_the_partitions_and_one_takes_over_from_the_other(string way)
    {
        var topic = Topic("shared", way);
        await using var client = await clusters.ConnectAsync(way, topic);
        var seen = new ConcurrentDictionary<(int, long), bool>();
        await using var first = client.Read(topic, $"sharers-{way}");
        await using var second = client.Read(topic, $"sharers-{way}");
        await CollectAsync(100, first, second);
        await second.DisposeAsync();
        await CollectAsync(200, first);

        async Task CollectAsync(int total, params IReaderUnderTest[] readers)
        {
            using var stopReading = CancellationTokenSource.CreateLinkedTokenSource(_deadline);
            await Task.WhenAll(
            [
                .. readers.Select(reader => ReadAsync(reader, seen, total, stopReading)),
                SendToAllAsync(client, topic, 25),
            ]);
            Assert.Equal(total, seen.Count);
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Ways))]
    public async Task An_oversized_record_is_rejected_and_the_next_record_is_written(string way)
    {
        var topic = Topic("large", way);
        await using var client = await clusters.ConnectAsync(way, topic);
        var rejected = await Assert.ThrowsAsync<RejectedException>(
            () => client.SendAsync(topic, new TestRecord("key", new string('x', 2_000_000))));
        Assert.Equal((int)ErrorCode.MessageTooLarge, rejected.Code);
        Assert.Equal((0, 0L), await client.SendAsync(topic, new TestRecord("key", "value")));
    }

    private static string Topic(string name, string way) => $"{name}-{way.Replace(' ', '-')}";

    private static Task SendToAllAsync(IClientUnderTest client, string topic, int recordsPerPartition) =>
        Task.WhenAll(
            Enumerable.Range(0, 4 * recordsPerPartition)
                .Select(number => client.SendAsync(topic, new TestRecord("key", $"{number}", number % 4))));

    /// <summary>Reads until all readers together have seen the total, then cancels the other readers.</summary>
    private static async Task ReadAsync(
        IReaderUnderTest reader,
        ConcurrentDictionary<(int, long), bool> seen,
        int total,
        CancellationTokenSource stopReading)
    {
        try
        {
            while (seen.Count < total)
            {
                var record = await reader.NextAsync(stopReading.Token);
                // Do not commit, because a commit may fail during a rebalance. A redelivered record counts once.
                seen[(record.Partition, record.Offset)] = true;
            }

            await stopReading.CancelAsync();
        }
        catch (OperationCanceledException) when (seen.Count == total)
        {
            // Another reader has got the last record.
        }
    }
}
