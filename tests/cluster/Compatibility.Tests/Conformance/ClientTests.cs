using System.Collections.Concurrent;
using System.Text;
using Milena.Support;
using Xunit.Sdk;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>A shared node to which each client library writes one topic per supported codec, on first use.</summary>
public sealed class WrittenByEveryClient : IDisposable
{
    public const int Records = 200;

    private readonly ConcurrentDictionary<string, Lazy<string[]>> _topics = new();
    private readonly ConcurrentDictionary<string, Lazy<ILookup<string, string[]>>> _read = new();

    public NodeProcess Node { get; } = SharedNode.Start(new NodeProcess());

    /// <summary>The topics that the client wrote, one for each codec.</summary>
    public string[] TopicsOf(string client) =>
        _topics.GetOrAdd(
            client,
            name => new Lazy<string[]>(
                () => ClientPrograms.Run(name, "produce", Node.Address, name, $"{Records}"))).Value;

    /// <summary>
    /// Runs the client once to read the topics of all writers. Returns each record's printed fields, grouped by topic.
    /// </summary>
    public ILookup<string, string[]> ReadBy(string client) =>
        _read.GetOrAdd(client, name => new Lazy<ILookup<string, string[]>>(() =>
        {
            string[] topics = [.. ClientPrograms.All.SelectMany(GetTopicsOrEmpty).Where(topic => CanRead(name, topic))];
            return ClientPrograms.Run(name, ["read", Node.Address, $"{Records}", .. topics])
                .Select(line => line.Split('\t'))
                .ToLookup(fields => fields[0], fields => fields[1..]);
        })).Value;

    /// <summary>Without extra packages, kafkajs and Debian's kafka-python can decompress only gzip.</summary>
    public static bool CanRead(string client, string topic) =>
        client is not ("kafkajs" or "kafka-python") || topic.EndsWith("-none", StringComparison.Ordinal)
            || topic.EndsWith("-gzip", StringComparison.Ordinal);

    public void Dispose() => Node.Dispose();

    private string[] GetTopicsOrEmpty(string client)
    {
        try
        {
            return TopicsOf(client);
        }
        catch (Exception e)
            when (e is Xunit.SkipException or XunitException or InvalidOperationException or TimeoutException)
        {
            // This writer's own tests report the failure. The other tests continue without its topics.
            return [];
        }
    }
}

[Trait("Set", "Full")]
public sealed class ClientTests(WrittenByEveryClient written) : IClassFixture<WrittenByEveryClient>
{
    public static TheoryData<string> Clients => [.. ClientPrograms.All];

    public static TheoryData<string> Murmur2Clients => [.. ClientPrograms.Murmur2];

    public static TheoryData<string, string> Pairs
    {
        get
        {
            var pairs = new TheoryData<string, string>();
            foreach (var writer in ClientPrograms.All)
            {
                foreach (var reader in ClientPrograms.All)
                {
                    pairs.Add(writer, reader);
                }
            }

            return pairs;
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Pairs))]
    public void Every_client_reads_the_records_of_every_other_client(string writer, string reader)
    {
        string[] topics = [.. written.TopicsOf(writer).Where(topic => WrittenByEveryClient.CanRead(reader, topic))];
        var expected = Enumerable.Range(0, WrittenByEveryClient.Records)
            .Select(FormatExpectedRecord)
            .Order(StringComparer.Ordinal)
            .ToList();
        Assert.NotEmpty(topics);
        // Outside Assert.All, which would turn the skip of a missing client into a failure.
        var read = written.ReadBy(reader);
        Assert.All(
            topics,
            topic => Assert.Equal(
                expected, read[topic].Select(fields => string.Join('\t', fields[1..])).Order(StringComparer.Ordinal)));
    }

    [SkippableTheory]
    [MemberData(nameof(Murmur2Clients))]
    public void Keyed_records_are_partitioned_as_by_the_Java_client(string writer)
    {
        var topics = written.TopicsOf(writer);
        // Field 0 is the partition and field 1 the key. Every fifth record has a null key, printed as "-".
        var keyed = topics.SelectMany(topic => written.ReadBy("confluent-dotnet")[topic])
            .Where(fields => fields[1] != "-")
            .ToList();
        Assert.Equal(topics.Length * WrittenByEveryClient.Records * 4 / 5, keyed.Count);
        Assert.All(
            keyed,
            fields => Assert.Equal(
                Murmur2.PartitionOf(fields[1], 3).ToString(System.Globalization.CultureInfo.InvariantCulture),
                fields[0]));
    }

    [SkippableTheory]
    [MemberData(nameof(Clients))]
    public void A_client_can_seek_to_an_offset_and_to_a_timestamp(string client)
    {
        var topic = written.TopicsOf("confluent-dotnet")[0];
        Assert.Equal("7", ClientPrograms.Run(client, "seek", written.Node.Address, topic, "offset", "7")[^1]);
        Assert.Equal("0", ClientPrograms.Run(client, "seek", written.Node.Address, topic, "timestamp", "1000")[^1]);
    }

    private static string FormatExpectedRecord(int i)
    {
        var hasNullKey = i % 5 == 4;
        var hasNullValue = i % 7 == 6 && !hasNullKey;
        var key = hasNullKey ? "-" : $"key-{i % 20}";
        var value = hasNullValue ? "-" : $"value {i} é";
        return $"{key}\t{value}\t{i}";
    }
}

/// <summary>An independent implementation of the Java client's key hash, as the reference for all clients.</summary>
internal static class Murmur2
{
    private const uint Seed = 0x9747b28c;
    private const uint Multiplier = 0x5bd1e995;

    public static int PartitionOf(string key, int partitions) =>
        (int)(Hash(Encoding.UTF8.GetBytes(key)) & 0x7fffffff) % partitions;

    private static uint Hash(ReadOnlySpan<byte> data)
    {
        var hash = Seed ^ (uint)data.Length;
        while (data.Length >= 4)
        {
            var word = System.Buffers.Binary.BinaryPrimitives.ReadUInt32LittleEndian(data) * Multiplier;
            hash = (hash * Multiplier) ^ ((word ^ (word >> 24)) * Multiplier);
            data = data[4..];
        }

        if (!data.IsEmpty)
        {
            for (var at = data.Length - 1; at >= 0; at--)
            {
                hash ^= (uint)data[at] << (8 * at);
            }

            hash *= Multiplier;
        }

        hash = (hash ^ (hash >> 13)) * Multiplier;
        return hash ^ (hash >> 15);
    }
}
