using System.Buffers.Binary;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Bench.Raw;

/// <summary>
/// Appends one uncompressed batch without keys, with <c>acks=all</c>. The whole request counts as throughput.
/// </summary>
public sealed class RepeatedProduce : RepeatedRequest
{
    private const short Version = 3;

    private readonly int _batchBytes;

    public RepeatedProduce(LoadTarget target, int records, int valueBytes)
        : this(target, BuildBatch(records, valueBytes))
    {
    }

    private RepeatedProduce(LoadTarget target, byte[] batch)
        : base(target, ApiKey.Produce, Version, BuildRequest(target, batch))
    {
        _batchBytes = batch.Length;
    }

    internal override void RenewTimestamps()
    {
        var batch = Frame.AsSpan(^_batchBytes);
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchHeader.BaseTimestampAt..], nowMs);
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchHeader.MaxTimestampAt..], nowMs);
        RecordBatchHeader.SetCrc(batch);
    }

    protected override int ReadPartition(ReadOnlySpan<byte> fields) => Frame.Length;

    private static byte[] BuildBatch(int records, int valueBytes)
    {
        var random = new Random(1);
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        using var builder = new RecordBatchBuilder();
        for (var record = 0; record < records; record++)
        {
            builder.Add(nowMs, null, random.GetItems("abcdefghijklmnopqrstuvwxyz"u8, valueBytes));
        }

        return builder.Build();
    }

    private static ProduceRequest BuildRequest(LoadTarget target, byte[] batch) => new()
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
}
