using System.Text.Json.Nodes;
using Milena.Streams.Testing;

namespace Milena.Streams.Tests.KafkaParity;

/// <summary>
/// What stores write to their topics, so that an application of Kafka Streams can go on where one of these stopped, and
/// the other way round.
/// </summary>
public sealed class KafkaChangelogTests
{
    private static readonly ILookup<string, JsonNode> Recorded = File.ReadLines(
        Path.Combine(AppContext.BaseDirectory, "KafkaParity", "windows.jsonl"))
        .Select(line => JsonNode.Parse(line)!).ToLookup(run => run["topology"]!.GetValue<string>());

    public static TheoryData<string> Names =>
        [.. Recorded.Select(group => group.Key).Where(name => !KafkaDefects.HasWrongSums(name))];

    [Theory]
    [MemberData(nameof(Names))]
    public void Stores_write_the_bytes_of_Kafka_Streams(string topology)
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

            foreach (var (topic, expected) in run["changelogs"]!.AsObject())
            {
                var actual = Compacted(driver.ReadAll<byte[], byte[]>(topic))
                    .Where(entry => !KafkaDefects.OmitsWindows(topology) || expected![entry.Key] is not null);
                Assert.Equal(
                    expected!.AsObject().Select(entry => FormatEntry(topology, topic, entry.Key, $"{entry.Value}")),
                    actual.Select(entry => FormatEntry(topology, topic, entry.Key, entry.Value)));
            }
        }
    }

    private static string FormatEntry(string topology, string topic, string key, string value)
    {
        var isBuffer = !topic.Contains("AGGREGATE", StringComparison.Ordinal)
            && !topic.Contains("REDUCE", StringComparison.Ordinal);
        if (isBuffer && KafkaDefects.BuffersInitialValues(topology))
        {
            var change = BufferedChange.Read(Convert.FromHexString(value), out var leavesAtMs);
            value = Convert.ToHexStringLower((change with { Prior = null, Old = null }).Write(leavesAtMs));
        }

        return $"{topic} {key} {value}";
    }

    /// <summary>The last value of each key.</summary>
    private static SortedDictionary<string, string> Compacted(IEnumerable<Record<byte[], byte[]>> records)
    {
        var values = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var record in records)
        {
            var key = Convert.ToHexStringLower(record.Key);
            if (record.HasValue)
            {
                values[key] = Convert.ToHexStringLower(record.Value);
            }
            else
            {
                values.Remove(key);
            }
        }

        return values;
    }
}
