using System.Buffers.Binary;
using System.Diagnostics;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Bench.Raw;

/// <summary>Reads a partition from offset 0, one request at a time. Only whole batches count as throughput.</summary>
/// <param name="deliveries">
/// If given, records the time since each fetched batch was sent, and the consumer waits at the end of the partition. If
/// null, the consumer restarts at offset 0 when it reaches the end.
/// </param>
public sealed class RepeatedFetch(LoadTarget target, int maxBytes, LatencyHistogram? deliveries = null)
    : RepeatedRequest(target, ApiKey.Fetch, Version, BuildRequest(target, maxBytes, maxWaitMs: 500))
{
    internal const short Version = 4;

    /// <summary>A request ends with the offset and the partition's byte limit.</summary>
    internal const int OffsetFromEnd = sizeof(long) + sizeof(int);

    /// <summary>
    /// The position of the records after the partition's error code. They follow the high watermark, the last stable
    /// offset, an empty list of aborted transactions, and the records' length.
    /// </summary>
    internal const int RecordsAt = (2 * sizeof(long)) + (2 * sizeof(int));

    private long _offset;

    /// <summary>The offset of the next request. Any thread may read it.</summary>
    public long Offset => Volatile.Read(ref _offset);

    /// <summary>Whether the consumer stops instead of restarting.</summary>
    public bool StopsAtEnd { get; init; }

    /// <summary>The offset from which the consumer restarts, if that comes before the partition's end.</summary>
    public long RestartOffset { get; init; } = long.MaxValue;

    internal static FetchRequest BuildRequest(LoadTarget target, int maxBytes, int maxWaitMs) => new()
    {
        ReplicaId = -1,
        MaxWaitMs = maxWaitMs,
        MinBytes = 1,
        MaxBytes = maxBytes,
        Topics =
        [
            new()
            {
                Topic = target.Topic,
                Partitions = [new() { Partition = target.Partition, PartitionMaxBytes = maxBytes }],
            },
        ],
    };

    protected override int ReadPartition(ReadOnlySpan<byte> fields)
    {
        var bytes = ReadBatches(fields[RecordsAt..]);
        var rereads = deliveries is null;
        if (rereads && bytes == 0)
        {
            throw CreateFailure($"returned no batch at offset {_offset}");
        }

        var highWatermark = BinaryPrimitives.ReadInt64BigEndian(fields);
        IsDone = StopsAtEnd && _offset >= highWatermark;
        if (rereads && !IsDone && _offset >= Math.Min(highWatermark, RestartOffset))
        {
            _offset = 0;
        }

        BinaryPrimitives.WriteInt64BigEndian(Frame.AsSpan(^OffsetFromEnd), _offset);
        return bytes;
    }

    private int ReadBatches(ReadOnlySpan<byte> records)
    {
        // A broker may cut the last batch off at the byte limit.
        var rest = records;
        while (RecordBatchHeader.TryRead(rest, out var batch) == ErrorCode.None && batch.SizeInBytes <= rest.Length)
        {
            if (batch.BaseOffset != _offset)
            {
                throw CreateFailure($"returned offset {batch.BaseOffset} instead of {_offset}");
            }

            deliveries?.Record(RepeatedProduce.ReadSendTime(rest[..batch.SizeInBytes]), Stopwatch.GetTimestamp());
            Volatile.Write(ref _offset, batch.NextOffset);
            rest = rest[batch.SizeInBytes..];
        }

        return records.Length - rest.Length;
    }
}
