using System.Text;
using System.Text.Json.Nodes;
using Milena.Streams.Testing;

namespace Milena.Streams.Tests.KafkaParity;

/// <summary>
/// Topologies with random records, late ones too, against what Kafka Streams made of the same:
/// <c>RecordTopologies.java</c> has recorded it.
/// </summary>
public sealed class KafkaResultTests
{
    private const int KeyField = 1;
    private const int ValueField = 2;

    private static readonly ILookup<string, JsonNode> Recorded = Directory.GetFiles(
        Path.Combine(AppContext.BaseDirectory, "KafkaParity"), "*.jsonl")
        .SelectMany(File.ReadLines)
        .Select(line => JsonNode.Parse(line)!)
        .ToLookup(run => run["topology"]!.GetValue<string>());

    public static TheoryData<string> Names => [.. Recorded.Select(group => group.Key)];

    public static TheoryData<string> ComparableNames =>
        [.. Recorded.Select(group => group.Key).Where(name => !KafkaDefects.HasWrongSums(name))];

    [Theory]
    [MemberData(nameof(ComparableNames))]
    public void Records_are_those_of_Kafka_Streams(string topology)
    {
        foreach (var run in Recorded[topology])
        {
            var builder = new StreamsBuilder();
            Topologies.All[topology](builder);
            using var driver = new TopologyTestDriver(builder.Build(), DateTimeOffset.FromUnixTimeMilliseconds(1000));
            foreach (var input in run["inputs"]!.AsArray())
            {
                driver.Send(
                    input![0]!.GetValue<string>(),
                    (string?)input[1],
                    (string?)input[2],
                    DateTimeOffset.FromUnixTimeMilliseconds(input[3]!.GetValue<long>()));
            }

            var expected = run["outputs"]!.AsArray().Select(record => record!.ToJsonString()).ToList();
            var topics = run["outputs"]!.AsArray().Select(record => record![0]!.GetValue<string>()).Distinct();
            var actual = topics.SelectMany(
                topic => driver.ReadAll<byte[], byte[]>(topic).Select(record => FormatRecord(topic, record))).ToList();
            if (KafkaDefects.OmitsWindows(topology))
            {
                actual.RemoveAll(KafkaDefects.OmittedUpdates.Contains);
            }

            if (KafkaDefects.SubtractsInitialValues(topology))
            {
                expected = ListLastValues(expected);
                actual = ListLastValues(actual);
            }

            Assert.Equal(expected, actual);
        }
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Steps_stores_and_topics_have_the_names_of_Kafka_Streams(string topology)
    {
        var builder = new StreamsBuilder();
        Topologies.All[topology](builder);
        Assert.Equal(Recorded[topology].First()["description"]!.GetValue<string>(), builder.Build().Describe());
    }

    private static string? ReadField(string record, int field) => (string?)JsonNode.Parse(record)![field];

    private static List<string> ListLastValues(List<string> records) =>
    [
        .. records.GroupBy(record => ReadField(record, KeyField))
            .Select(updates => $"{updates.Key} {ReadField(updates.Last(), ValueField)}")
            .Order(StringComparer.Ordinal),
    ];

    private static string FormatRecord(string topic, Record<byte[], byte[]> record)
    {
        var key = FormatBytes(record.HasKey ? record.Key : null);
        var value = FormatBytes(record.HasValue ? record.Value : null);
        return new JsonArray(topic, key, value, record.Timestamp.ToUnixTimeMilliseconds()).ToJsonString();
    }

    /// <summary>Text as it is, other bytes in hexadecimal digits.</summary>
    private static string? FormatBytes(byte[]? bytes)
    {
        if (bytes is null)
        {
            return null;
        }

        var isBinary = bytes.Any(value => (sbyte)value < 32);
        return isBinary ? "0x" + Convert.ToHexStringLower(bytes) : Encoding.UTF8.GetString(bytes);
    }
}
