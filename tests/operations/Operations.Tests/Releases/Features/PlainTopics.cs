using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>Plain, compressed and compacted topics, deleted records, added partitions and a deleted topic.</summary>
internal sealed class PlainTopics(Fixture fixture) : Feature(fixture, "0.1.0")
{
    private static readonly string[] Names = ["plain", "compressed", "compacted", "trimmed", "recreated"];

    public override async Task CreateAsync()
    {
        await Node.CreateTopicAsync("plain", partitions: 2, "max.message.bytes=500000");
        await Node.Admin.CreatePartitionsAsync("plain", total: 3);
        for (var partition = 0; partition < 3; partition++)
        {
            await Node.Client.SendAsync("plain", "ключ", "värde", [new("trace", "7"u8.ToArray())], partition);
        }

        await Node.SendAsync("plain", key: null, value: "");
        await CreateCompressedAsync();
        await CreateCompactedAsync();

        await Node.CreateTopicAsync("trimmed");
        await Task.WhenAll("abcde".Select(letter => Node.SendAsync("trimmed", key: null, $"{letter}")));
        await Node.Admin.DeleteRecordsAsync(new TopicPartition("trimmed", 0), before: 3);

        await Node.CreateTopicAsync("recreated");
        await Node.SendAsync("recreated", key: null, "of the deleted topic");
        await Node.Admin.DeleteTopicAsync("recreated");
        await Node.CreateTopicAsync("recreated");
    }

    public override async Task WorkAsync(int round)
    {
        foreach (var topic in Names)
        {
            var before = await Node.ReadAsync(topic);
            var next = before.LastOrDefault(record => record.Partition == 0)?.Offset + 1 ?? 0;
            var position = await Node.Client.SendAsync(topic, $"round {round}", "more", partition: 0);
            Assert.Equal(next, position.Offset);
        }
    }

    public override async Task DescribeAsync(Facts facts)
    {
        foreach (var topic in Names)
        {
            await Node.DescribeTopicAsync(facts, topic, Fixture.IsRestored);
        }
    }

    private async Task CreateCompressedAsync()
    {
        await Node.CreateTopicAsync("compressed");
        var text = Serdes.For<string>();
        foreach (var codec in Enum.GetValues<CompressionCodec>())
        {
            await using var producer = Node.Client.CreateProducer(new() { Compression = codec });
            var value = string.Concat(Enumerable.Repeat($"{codec} ", 12));
            await Task.WhenAll(
                "ab".Select(key => producer.SendAsync("compressed", $"{key}", value, text, text).AsTask()));
        }
    }

    private async Task CreateCompactedAsync()
    {
        await Node.CreateTopicAsync(
            "compacted", partitions: 1, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0");
        (string Key, string? Value)[] records = [("a", "1"), ("b", "1"), ("a", "2"), ("b", null), ("c", "1")];
        foreach (var (index, (key, value)) in records.Index())
        {
            // A minute between the timestamps gives each record a segment.
            var timestamp = ReleaseProgram.Date.AddMinutes(index - records.Length);
            await Node.Client.SendAsync("compacted", key, value, timestamp: timestamp);
        }

        // The first release only stores the policy.
        if (Fixture.IsAtLeast("0.2.0"))
        {
            await Wait.UntilAsync(() => Node.ReadAsync("compacted"), left => left.Count == 3);
        }

        // The records that are left now must stay, so that they can be compared.
        await Node.Admin.AlterConfigAsync(
            ConfigResource.Topic("compacted"), "min.compaction.lag.ms", $"{FixtureSettings.TwoCenturiesMs}");
    }
}
