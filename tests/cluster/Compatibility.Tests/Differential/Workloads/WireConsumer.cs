using System.Diagnostics;
using System.Text;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential.Workloads;

/// <summary>
/// Reads a whole topic with raw Fetch requests, whose random byte limits are close to the topic's batch sizes. Checks
/// that each response honors those limits.
/// </summary>
public sealed class WireConsumer(WrittenTopic topic, int seed, bool committed, bool inSession)
{
    private readonly Random _random = new(seed);
    private readonly long[] _offsets = new long[topic.EndOffsets.Length];
    private readonly int[] _partitionLimits = new int[topic.EndOffsets.Length];
    private readonly List<StoredRecord> _records = [];

    /// <summary>One line for each partition of each response.</summary>
    public List<string> Transcript { get; } = [];

    /// <summary>The batches whose records were delivered.</summary>
    public SortedSet<(int Partition, long BaseOffset, long LastOffset, int Records, CompressionCodec Codec)> Batches { get; } = [];

    /// <param name="maxBytes">The broker's <c>fetch.max.bytes</c>.</param>
    public List<StoredRecord> ReadAll(int port, int maxBytes)
    {
        using var client = new WireClient("127.0.0.1", port);
        var version = (short)(inSession ? _random.Next(7, 18) : _random.Next(4, 18));
        if (topic.Workload.Shape is not (Shape.Wide or Shape.Limits))
        {
            // zstd needs version 10.
            version = Math.Max(version, (short)10);
        }

        var allPartitions = Enumerable.Range(0, _offsets.Length).ToArray();
        var requestedPartitions = allPartitions;
        var sessionId = 0;
        var started = Stopwatch.StartNew();
        for (var epoch = 0; !_offsets.SequenceEqual(topic.EndOffsets); epoch++)
        {
            Assert.True(
                started.Elapsed < Wait.Timeout, $"{topic.Name} stalls at offsets {string.Join(", ", _offsets)}");
            _random.Shuffle(requestedPartitions);
            var request = CreateFetchRequest(requestedPartitions, sessionId, inSession ? epoch : -1);
            var response = (FetchResponse)client.Ask(ApiKey.Fetch, version, request)!;
            Assert.Equal((ErrorCode.None, inSession), (response.ErrorCode, response.SessionId != 0));
            var served = CheckAndConsumeResponse(
                response,
                Math.Min(request.MaxBytes, maxBytes),
                $"version {version}, fetch {epoch} of {request.MaxBytes} bytes");
            // In a fetch session, the next request lists only the partitions whose offsets have changed.
            requestedPartitions = inSession ? served : allPartitions;
            sessionId = response.SessionId;
        }

        return StoredRecord.ByPartition(_records);
    }

    private FetchRequest CreateFetchRequest(int[] partitions, int sessionId, int epoch)
    {
        foreach (var partition in partitions)
        {
            _partitionLimits[partition] = NextLimit();
        }

        var fetchPartitions = partitions.Select(partition => new FetchRequest.FetchPartition
        {
            Partition = partition,
            FetchOffset = _offsets[partition],
            PartitionMaxBytes = _partitionLimits[partition],
        });
        var maxBytes = _random.Next(4) == 0 ? int.MaxValue : NextLimit() + (_random.Next(2) * NextLimit());
        var isolationLevel = (sbyte)(committed ? 1 : 0);
        return new FetchRequest
        {
            SessionId = sessionId,
            SessionEpoch = epoch,
            MaxWaitMs = 500,
            MinBytes = 1,
            MaxBytes = Math.Max(1, maxBytes),
            IsolationLevel = isolationLevel,
            Topics = partitions.Length == 0
                ? []
                : [new() { Topic = topic.Name, TopicId = topic.Id, Partitions = [.. fetchPartitions] }],
        };
    }

    /// <summary>Picks a limit near the header size, of 1 MiB, or within one byte of a batch's size.</summary>
    private int NextLimit() => _random.Next(6) switch
    {
        0 => _random.Next(2 * RecordBatchHeader.Size),
        1 => 1 << 20,
        _ => topic.Responses[_random.Next(topic.Responses.Count)].Bytes + _random.Next(-1, 2),
    };

    /// <returns>The partitions that had records.</returns>
    private int[] CheckAndConsumeResponse(FetchResponse response, int maxBytes, string fetch)
    {
        var served = new List<int>();
        foreach (var data in response.Responses.SelectMany(part => part.Partitions))
        {
            var partition = data.PartitionIndex;
            var bytes = data.Records.Length;
            var context =
                $"{fetch}, partition {partition} from {_offsets[partition]} within {_partitionLimits[partition]}";
            Assert.True(data.ErrorCode == ErrorCode.None, $"{context}: {data.ErrorCode}");
            if (bytes > 0)
            {
                var isWhole = RecordBatchHeader.TryRead(data.Records.Memory.Span, out var first) == ErrorCode.None
                    && first.SizeInBytes <= bytes;
                Assert.True(isWhole, $"{context}: the first batch is cut after {bytes} bytes");
                // Only the first batch of a response may exceed the limits.
                var limit = Math.Max(
                    Math.Min(maxBytes, _partitionLimits[partition]), served.Count == 0 ? first.SizeInBytes : 0);
                Assert.True(bytes <= limit, $"{context}: {bytes} bytes exceed {limit}");
                served.Add(partition);
                maxBytes -= bytes;
                TakeBatches(data);
            }

            // Ignore aborted transactions that begin after the returned records, which a broker may also list.
            var aborted = (data.AbortedTransactions ?? []).Select(transaction => transaction.FirstOffset)
                .Where(offset => bytes > 0 && offset < _offsets[partition]).Order();
            Transcript.Add(
                $"{context}: {bytes} bytes up to {_offsets[partition]}, log start {data.LogStartOffset}, last stable {data.LastStableOffset}, "
                + $"high watermark {data.HighWatermark}, aborted [{string.Join(' ', aborted)}]");
        }

        return [.. served];
    }

    private void TakeBatches(FetchResponse.PartitionData data)
    {
        var aborted = (data.AbortedTransactions ?? []).ToList();
        var rest = data.Records.Memory.Span;
        while (RecordBatchHeader.TryRead(rest, out var header) == ErrorCode.None && header.SizeInBytes <= rest.Length)
        {
            bool ContainsBatch(FetchResponse.AbortedTransaction transaction) =>
                transaction.ProducerId == header.ProducerId && transaction.FirstOffset <= header.BaseOffset;
            if (header.IsControl)
            {
                aborted.RemoveAll(ContainsBatch);
            }
            else if (header.RecordCount > 0 && !aborted.Exists(ContainsBatch))
            {
                Batches.Add(
                    (data.PartitionIndex, header.BaseOffset, header.LastOffset, header.RecordCount, header.Codec));
                TakeRecords(data.PartitionIndex, header, rest[RecordBatchHeader.Size..header.SizeInBytes]);
            }

            _offsets[data.PartitionIndex] = header.NextOffset;
            rest = rest[header.SizeInBytes..];
        }
    }

    private void TakeRecords(int partition, RecordBatchHeader header, ReadOnlySpan<byte> payload)
    {
        PooledBytes? decompressed = null;
        Assert.True(
            header.Codec == CompressionCodec.None
                || Compression.TryDecompress(header.Codec, payload, 1 << 24, out decompressed, out _));
        using (decompressed)
        {
            var reader = new RecordReader(decompressed is null ? payload : decompressed.Span);
            while (reader.TryRead(out var record))
            {
                _records.Add(StoredRecord.Of(
                    partition,
                    header.BaseOffset + record.OffsetDelta,
                    Encoding.ASCII.GetString(record.Key),
                    Encoding.ASCII.GetString(record.Value)));
            }
        }
    }
}
