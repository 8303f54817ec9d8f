using System.Collections.Concurrent;
using System.Diagnostics;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Bench.Raw;

/// <summary>
/// Appends one batch without keys, with <c>acks=all</c>. The whole request counts as throughput, as if it were not
/// compressed.
/// </summary>
public sealed class RepeatedProduce : RepeatedRequest
{
    // The first version that allows zstd.
    private const short Version = 7;

    // The send time takes the end of the last value, which only the record's number of headers follows.
    private const int SendTimeFromEnd = Payloads.StampBytes + 1;

    // Making them takes longer than a pass of the warm-up may spend on each of its connections.
    private static readonly ConcurrentDictionary<int, byte[][]> ValuesBySize = [];

    private readonly int _batchBytes;
    private readonly int _uncompressedBytes;

    public RepeatedProduce(
        LoadTarget target, int records, int valueBytes, CompressionCodec codec = CompressionCodec.None)
        : this(target, BuildBatch(records, valueBytes, codec))
    {
        _uncompressedBytes = Frame.Length - _batchBytes + BuildBatch(records, valueBytes, CompressionCodec.None).Length;
    }

    private RepeatedProduce(LoadTarget target, byte[] batch)
        : base(target, ApiKey.Produce, Version, BuildRequest(target, batch))
    {
        _batchBytes = batch.Length;
    }

    /// <returns>The <see cref="Stopwatch"/> timestamp that <see cref="StampSendTime"/> has written.</returns>
    internal static long ReadSendTime(ReadOnlySpan<byte> batch) => Payloads.ReadStamp(batch[^SendTimeFromEnd..]);

    internal static byte[] BuildBatch(int records, int valueBytes, CompressionCodec codec)
    {
        using var builder = new RecordBatchBuilder { Codec = codec };
        return FillBatch(builder, records, valueBytes);
    }

    internal static byte[] FillBatch(RecordBatchBuilder builder, int records, int valueBytes)
    {
        var values = ValuesBySize.GetOrAdd(valueBytes, bytes => Payloads.Make(bytes));
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        for (var record = 0; record < records; record++)
        {
            builder.Add(nowMs, null, values[record % values.Length]);
        }

        return builder.Build();
    }

    internal static ProduceRequest BuildRequest(LoadTarget target, byte[] batch) => new()
    {
        Acks = -1,
        TimeoutMs = 30_000,
        TopicData =
        [
            new()
            {
                Name = target.Topic,
                PartitionData = [new() { Index = target.Partition, Records = new Records(batch) }],
            },
        ],
    };

    /// <remarks>A record's own timestamp has only whole milliseconds. The batch must be uncompressed.</remarks>
    internal override void StampSendTime()
    {
        var batch = Frame.AsSpan(^_batchBytes);
        Payloads.Stamp(batch[^SendTimeFromEnd..], Stopwatch.GetTimestamp());
        RecordBatchHeader.SetCrc(batch);
    }

    protected override int ReadPartition(ReadOnlySpan<byte> fields) => _uncompressedBytes;
}
