using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential.Workloads;

/// <summary>
/// The same workloads on Kafka and on Milena. Kafka's distribution has no tiered storage, so its tiered workload stays
/// local.
/// </summary>
[Trait("Set", "Full")]
public sealed class WorkloadTests(WorkloadTests.Brokers brokers) : IClassFixture<WorkloadTests.Brokers>
{
    /// <summary>The brokers' <c>fetch.max.bytes</c>: low enough for the workloads to reach it.</summary>
    private const int FetchMaxBytes = 3_000_000;

    public static TheoryData<Shape, int> Cases
    {
        get
        {
            var cases = new TheoryData<Shape, int>();
            foreach (var seed in TestProfile.Seeds(1, 10))
            {
                Array.ForEach(Enum.GetValues<Shape>(), shape => cases.Add(shape, seed));
            }

            return cases;
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Cases))]
    public void Milena_stores_and_serves_a_workload_as_Kafka_does(Shape shape, int seed)
    {
        var (kafka, milena) = brokers.Write(new Workload(shape, seed));
        Assert.Equal(kafka.Responses, milena.Responses);
        Assert.Equal(kafka.Segments, milena.Segments);

        // Read at both isolation levels, with and without a fetch session.
        for (var run = 0; run < 4; run++)
        {
            var committed = run % 2 == 1;
            var inSession = run >= 2;
            var expected = new WireConsumer(kafka, (seed * 4) + run, committed, inSession);
            var actual = new WireConsumer(milena, (seed * 4) + run, committed, inSession);
            Assert.Equal(kafka.Records(committed), expected.ReadAll(brokers.KafkaPort, FetchMaxBytes));
            Assert.Equal(kafka.Records(committed), actual.ReadAll(brokers.MilenaPort, FetchMaxBytes));
            Assert.Equal(expected.Batches.ToList(), [.. actual.Batches]);
            // For these two shapes, the brokers may split records into responses differently. The README explains why.
            if (shape is not (Shape.Tiered or Shape.Compacted))
            {
                var difference = expected.Transcript.Zip(actual.Transcript)
                    .FirstOrDefault(lines => lines.First != lines.Second);
                Assert.True(
                    expected.Transcript.SequenceEqual(actual.Transcript),
                    $"Kafka:  {difference.First}\nMilena: {difference.Second}");
            }
        }
    }

    [SkippableFact]
    public void A_fetch_does_not_wait_for_MinBytes_if_available_data_exceeds_MaxBytes()
    {
        var (kafka, milena) = brokers.Write(new Workload(Shape.Wide, seed: 101));
        // The limit fits the first batch, and is one byte too small for both.
        var bytes = kafka.Responses[0].Bytes + kafka.Responses[1].Bytes - 1;
        int[] expected = [kafka.Responses[0].Bytes, 0];
        Assert.Equal(expected, FetchAtLeast(bytes, brokers.KafkaPort, kafka, 0, 1));
        Assert.Equal(expected, FetchAtLeast(bytes, brokers.MilenaPort, milena, 0, 1));
    }

    [SkippableFact]
    public void A_fetch_does_not_wait_at_the_end_of_a_closed_segment()
    {
        var (kafka, milena) = brokers.Write(new Workload(Shape.Limits, seed: 101));
        Assert.Equal(
            FetchAtLeast(FetchMaxBytes, brokers.KafkaPort, kafka, 1),
            FetchAtLeast(FetchMaxBytes, brokers.MilenaPort, milena, 1));
    }

    /// <summary>MaxWaitMs exceeds the client's timeout, so the test fails if the broker waits.</summary>
    /// <returns>The number of bytes returned for each partition.</returns>
    private static int[] FetchAtLeast(int bytes, int port, WrittenTopic topic, params int[] partitions)
    {
        using var client = new WireClient("127.0.0.1", port);
        var wanted = partitions.Select(
            partition => new FetchRequest.FetchPartition { Partition = partition, PartitionMaxBytes = bytes });
        var response = (FetchResponse)client.Ask(ApiKey.Fetch, 12, new FetchRequest
        {
            MaxWaitMs = 600_000,
            MinBytes = bytes,
            MaxBytes = bytes,
            Topics = [new() { Topic = topic.Name, Partitions = [.. wanted] }],
        })!;
        Assert.All(response.Responses[0].Partitions, partition => Assert.Equal(ErrorCode.None, partition.ErrorCode));
        return [.. response.Responses[0].Partitions.Select(partition => partition.Records.Length)];
    }

    public sealed class Brokers : IDisposable
    {
        private readonly DirectoryInfo _tier = Directory.CreateTempSubdirectory("milena-tier-");
        private readonly KafkaProcess? _kafka;
        private readonly NodeProcess? _milena;

        public Brokers()
        {
            if (KafkaProcess.Libraries is not null)
            {
                _kafka = new KafkaProcess(
                    $"fetch.max.bytes={FetchMaxBytes}",
                    "log.cleaner.backoff.ms=200",
                    "transaction.state.log.num.partitions=1",
                    "transaction.state.log.replication.factor=1",
                    "transaction.state.log.min.isr=1",
                    KafkaProcess.LongSession);
                _milena = new NodeProcess()
                    .Start(
                        [.. WrittenTopic.NodeArguments(_tier.FullName), "--set", $"fetch.max.bytes={FetchMaxBytes}"]);
            }
        }

        public int KafkaPort => _kafka!.Port;

        public int MilenaPort => _milena!.Port;

        public (WrittenTopic Kafka, WrittenTopic Milena) Write(Workload workload)
        {
            Skip.If(_kafka is null, "KAFKA_LIBS names no folder of Kafka's jars");
            var kafka = new WrittenTopic(workload, KafkaPort, _kafka.Data, hasTier: false);
            return (kafka, new WrittenTopic(workload, MilenaPort, _milena!.Data, hasTier: true));
        }

        public void Dispose()
        {
            _milena?.Dispose();
            _kafka?.Dispose();
            _tier.Delete(recursive: true);
        }
    }
}
