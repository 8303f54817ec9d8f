using System.Diagnostics;
using System.Text;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>Runs the Java share consumer (KIP-932) against a node.</summary>
[Trait("Set", "Full")]
public sealed class ShareGroupTests : IDisposable
{
    private const int Records = 30;
    private const sbyte GroupResource = 32;

    private readonly NodeProcess _node = SharedNode.Start(
        new NodeProcess(), "--set", "group.share.record.lock.duration.ms=60000",
        "--set", "group.share.min.heartbeat.interval.ms=300", "--set", "group.share.heartbeat.interval.ms=300");

    public void Dispose() => _node.Dispose();

    [SkippableFact]
    public async Task Records_acquired_by_a_killed_Java_consumer_are_redelivered_to_another()
    {
        using (var wire = new WireClient("127.0.0.1", _node.Port))
        {
            var settings = new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = GroupResource,
                        ResourceName = "workers",
                        Configs = [new() { Name = "share.auto.offset.reset", Value = "earliest" }]
                    }
                ],
            };
            Assert.Equal(
                ErrorCode.None,
                ((IncrementalAlterConfigsResponse)wire.Ask(ApiKey.IncrementalAlterConfigs, 1, settings)!)
                    .Responses[0].ErrorCode);
            wire.CreateTopic("work");
            using var batch = new RecordBatchBuilder();
            for (var number = 0; number < Records; number++)
            {
                batch.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, Encoding.ASCII.GetBytes($"{number}"));
            }

            var produce = new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
                TopicData =
                [
                    new() { Name = "work", PartitionData = [new() { Records = new Protocol.Records(batch.Build()) }] },
                ]
            };
            Assert.Equal(
                ErrorCode.None,
                ((ProduceResponse)wire.Ask(ApiKey.Produce, 12, produce)!).Responses[0].PartitionResponses[0].ErrorCode);
        }

        using var first = ClientPrograms.Start("java", "share", _node.Address, "work", "workers", "hold");
        Assert.All(await ReadAsync(first, Records), delivery => Assert.Equal(1, delivery.Count));
        first.Kill();
        using var second = ClientPrograms.Start("java", "share", _node.Address, "work", "workers", "answer");
        try
        {
            // Each record arrives with delivery count 2. Odd numbers are then released and arrive a third time, except
            // those ending in 5, which are rejected.
            var thirdDeliveries = Enumerable.Range(0, Records)
                .Where(number => number % 2 == 1 && number % 10 != 5)
                .Select(number => (number, 3));
            var expected = Enumerable.Range(0, Records).Select(number => (number, 2)).Concat(thirdDeliveries).Order();
            Assert.Equal(expected, (await ReadAsync(second, expected.Count())).Order());
        }
        finally
        {
            second.Kill();
        }
    }

    private static async Task<List<(int Number, int Count)>> ReadAsync(Process consumer, int count)
    {
        var read = new List<(int, int)>();
        while (read.Count < count)
        {
            var line = await consumer.StandardOutput.ReadLineAsync().InTime();
            Assert.True(line is not null, $"The consumer has ended after {read.Count} of {count} records.");
            var fields = line.Split('\t');
            read.Add(
                (int.Parse(fields[0], System.Globalization.CultureInfo.InvariantCulture),
                    int.Parse(fields[1], System.Globalization.CultureInfo.InvariantCulture)));
        }

        return read;
    }
}
