using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Wire;

namespace Milena.Operations.Tests.Mirrors.Failover.Sites;

/// <summary>A record in a log. Its value is mostly a JSON object, and empty in a tombstone.</summary>
internal sealed record StoredRecord(TopicPartition Partition, long Offset, string Key, byte[] Bytes, bool IsAborted)
{
    public JsonNode Value => field ??= ParseValue(Bytes);

    public int Id => (int)Value["id"]!;

    /// <summary>Parses property names case-insensitively, because SQL writes column names in uppercase.</summary>
    public static JsonNode ParseValue(ReadOnlySpan<byte> json) =>
        JsonNode.Parse(json, new JsonNodeOptions { PropertyNameCaseInsensitive = true })!;
}

/// <summary>
/// Reads whole topics with raw Fetch requests. A consumer cannot signal that it has reached the end if the last offset
/// is not a record, such as a transaction marker.
/// </summary>
internal static class LogReader
{
    public static async Task<List<StoredRecord>> ReadCommittedAsync(this Site site, string topic) =>
        (await site.ReadStableAsync(topic)).FindAll(record => !record.IsAborted);

    /// <summary>The last committed record of each partition that has one.</summary>
    public static async Task<List<StoredRecord>> ReadLastAsync(this Site site, string topic) =>
        [
            .. (await site.ReadCommittedAsync(topic))
                .GroupBy(record => record.Partition)
                .Select(records => records.Last()),
        ];

    /// <summary>All records below the last stable offsets, the aborted ones too.</summary>
    public static async Task<List<StoredRecord>> ReadStableAsync(this Site site, string topic)
    {
        var records = new List<StoredRecord>();
        var starts = await site.Admin.ListOffsetsAsync(topic, OffsetSpec.Earliest);
        await using var connection = await site.OpenConnectionAsync();
        foreach (var (partition, end) in await site.GetEndOffsetsAsync(topic, isStable: true))
        {
            for (var offset = starts.GetValueOrDefault(partition.Partition)?.Offset ?? 0; offset < end;)
            {
                using var response = await connection.AskAsync<FetchResponse>(
                    ApiKey.Fetch,
                    await CreateFetchRequestAsync(site, partition, offset),
                    Wait.Timeout,
                    CancellationToken.None);
                offset = Unpack(response.Message.Responses[0].Partitions[0], partition, offset, records);
            }
        }

        return records;
    }

    public static Task<IBrokerConnection> OpenConnectionAsync(this Site site) =>
        new TcpTransport().ConnectAsync("127.0.0.1", site.Port, "model-test", Wait.Timeout, CancellationToken.None);

    private static async Task<FetchRequest> CreateFetchRequestAsync(Site site, TopicPartition partition, long offset) =>
        new()
        {
            IsolationLevel = 1,
            Topics =
            [
                new()
                {
                    TopicId = (await site.Admin.DescribeTopicAsync(partition.Topic)).Id,
                    Partitions =
                    [
                        new() { Partition = partition.Partition, FetchOffset = offset, PartitionMaxBytes = 16 << 20 },
                    ],
                },
            ],
        };

    /// <returns>The offset of the next fetch.</returns>
    private static long Unpack(
        FetchResponse.PartitionData data, TopicPartition partition, long offset, List<StoredRecord> records)
    {
        if (data.ErrorCode != ErrorCode.None || data.Records.IsEmpty)
        {
            throw new InvalidDataException(
                $"{partition} gives no records at {offset}, below its last stable offset: {data.ErrorCode}.");
        }

        var aborted = (data.AbortedTransactions ?? []).ToList();
        for (var rest = data.Records.Memory.Span;
            RecordBatchHeader.TryRead(rest, out var header) == ErrorCode.None && header.SizeInBytes <= rest.Length;
            rest = rest[header.SizeInBytes..])
        {
            offset = header.NextOffset;
            Predicate<FetchResponse.AbortedTransaction> containsBatch =
                found => found.ProducerId == header.ProducerId && found.FirstOffset < offset;
            if (header.IsControl)
            {
                aborted.RemoveAll(containsBatch);
                continue;
            }

            var isAborted = header.IsTransactional && aborted.Exists(containsBatch);
            var reader = new RecordReader(Decompress(header.Codec, rest[RecordBatchHeader.Size..header.SizeInBytes]));
            while (reader.TryRead(out var record))
            {
                var key = Encoding.UTF8.GetString(record.Key);
                var value = record.Value.ToArray();
                records.Add(new StoredRecord(partition, header.BaseOffset + record.OffsetDelta, key, value, isAborted));
            }
        }

        return offset;
    }

    private static ReadOnlySpan<byte> Decompress(CompressionCodec codec, ReadOnlySpan<byte> records)
    {
        if (codec == CompressionCodec.None)
        {
            return records;
        }

        var maxBytes = Compression.DecompressedBound(records.Length);
        Assert.True(Compression.TryDecompress(codec, records, maxBytes, out var output, out var reason), reason);
        using (output)
        {
            return output!.Span.ToArray();
        }
    }
}
