using System.Text;
using System.Text.Json.Nodes;
using Milena.Streams.Testing;

namespace Milena.Streams.Tests.KafkaJoinParity;

/// <summary>
/// Joins, tables with a history and processors with random records, against what Kafka Streams made of the same:
/// <c>JoinTopologies.java</c> has recorded it.
/// </summary>
/// <remarks>Internal topics are compared too: an application can be moved with what they hold.</remarks>
public sealed class KafkaJoinTests
{
    private static readonly ILookup<string, JsonNode> Recorded = File.ReadLines(
        Path.Combine(AppContext.BaseDirectory, "KafkaJoinParity", "joins.jsonl"))
        .Select(line => JsonNode.Parse(line)!).ToLookup(run => run["topology"]!.GetValue<string>());

    public static TheoryData<string> Names => [.. Recorded.Select(group => group.Key)];

    [Theory]
    [MemberData(nameof(Names))]
    public void Records_are_those_of_Kafka_Streams(string topology)
    {
        foreach (var run in Recorded[topology])
        {
            using var driver =
                new TopologyTestDriver(JoinTopologies.All[topology](), DateTimeOffset.FromUnixTimeMilliseconds(1000));
            foreach (var input in run["inputs"]!.AsArray())
            {
                driver.Send(
                    input![0]!.GetValue<string>(),
                    (string?)input[1],
                    (string?)input[2],
                    DateTimeOffset.FromUnixTimeMilliseconds(input[3]!.GetValue<long>()));
            }

            foreach (var topic in run["outputs"]!.AsArray().GroupBy(record => record![0]!.GetValue<string>()))
            {
                var expected = topic.Select(record => record!.ToJsonString()).ToList();
                // Some changelogs have no time of their own in Kafka Streams.
                var hasTime = topic.First()![3] is not null;
                var actual = driver.ReadAll<byte[], byte[]>(topic.Key)
                    .Select(record => FormatRecord(topic.Key, record, hasTime))
                    .ToList();
                if (topology == "foreign-join-with-itself" && !IsInternal(topic.Key))
                {
                    // Only here do responses come too late, for which Milena writes a tombstone and Kafka Streams does
                    // not.
                    expected = ChangesByKey(expected);
                    actual = ChangesByKey(actual);
                }

                Assert.Equal(
                    string.Join('\n', expected),
                    string.Join('\n', IsInternal(topic.Key) ? actual.Take(expected.Count) : actual));
            }
        }
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Steps_stores_and_topics_have_the_names_of_Kafka_Streams(string topology) =>
        Assert.Equal(
            Recorded[topology].First()["description"]!.GetValue<string>(), JoinTopologies.All[topology]().Describe());

    [Fact]
    public void Every_topology_is_recorded() =>
        Assert.Equal(JoinTopologies.All.Keys.Order(), Recorded.Select(group => group.Key).Order());

    private static bool IsInternal(string topic) => topic.StartsWith("test-", StringComparison.Ordinal);

    /// <summary>The records of each key in their order, without tombstones that delete nothing.</summary>
    private static List<string> ChangesByKey(List<string> records)
    {
        var present = new HashSet<string?>();
        return records.OrderBy(line => (string?)JsonNode.Parse(line)![1], StringComparer.Ordinal)
            .ToList()
            .FindAll(line =>
            {
                var record = JsonNode.Parse(line)!;
                if (record[2] is null)
                {
                    return present.Remove((string?)record[1]);
                }

                present.Add((string?)record[1]);
                return true;
            });
    }

    private static string FormatRecord(string topic, Record<byte[], byte[]> record, bool hasTime)
    {
        var key = FormatBytes(record.HasKey ? record.Key : null);
        var value = FormatBytes(record.HasValue ? record.Value : null);
        long? timestampMs = hasTime ? record.Timestamp.ToUnixTimeMilliseconds() : null;
        return new JsonArray(topic, key, value, timestampMs).ToJsonString();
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
