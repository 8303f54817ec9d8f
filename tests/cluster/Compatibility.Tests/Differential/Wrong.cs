using System.Buffers.Binary;
using System.Text;
using Milena.Model;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Record batches with one defect each. The CRC is valid, except where the CRC is the defect.</summary>
public static class Wrong
{
    private const long Now = 1_700_000_000_000;

    public static readonly (string What, Func<byte[]> Make)[] All =
    [
        ("crc", () => CreateEditedBatch(batch => batch[RecordBatchHeader.CrcAt] ^= 1, fixCrc: false)),
        ("magic 1", () => CreateEditedBatch(batch => batch[RecordBatchHeader.MagicAt] = 1)),
        ("magic 3", () => CreateEditedBatch(batch => batch[RecordBatchHeader.MagicAt] = 3)),
        ("length too long", () => CreateEditedBatch(batch => SetBatchLength(batch, batch.Length))),
        ("length too short", () => CreateEditedBatch(batch => SetBatchLength(batch, 20))),
        ("length negative", () => CreateEditedBatch(batch => SetBatchLength(batch, -1))),
        ("base offset", () => CreateEditedBatch(batch => RecordBatchHeader.SetBaseOffset(batch, 7))),
        ("record count too high", () => CreateEditedBatch(batch => SetRecordCount(batch, 9))),
        ("record count too low", () => CreateEditedBatch(batch => SetRecordCount(batch, 1))),
        ("record count zero", () => CreateEditedBatch(batch => SetRecordCount(batch, 0))),
        ("record count negative", () => CreateEditedBatch(batch => SetRecordCount(batch, -1))),
        ("last offset delta",
            () => CreateEditedBatch(
                batch => BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(RecordBatchHeader.LastOffsetDeltaAt), 9))),
        ("control batch",
            () => CreateEditedBatch(
                batch => batch[RecordBatchHeader.AttributesAt + 1] |= (byte)RecordBatchHeader.ControlBit)),
        ("log append time",
            () => CreateEditedBatch(
                batch => batch[RecordBatchHeader.AttributesAt + 1] |= (byte)RecordBatchHeader.TimestampTypeBit)),
        ("unknown codec", () => CreateEditedBatch(batch => batch[RecordBatchHeader.AttributesAt + 1] |= 7)),
        ("codec without its bytes",
            () => CreateEditedBatch(batch => batch[RecordBatchHeader.AttributesAt + 1] |= (byte)CompressionCodec.Gzip)),
        ("sequence without producer",
            () => CreateEditedBatch(
                batch => BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(RecordBatchHeader.BaseSequenceAt), 5))),
        ("producer without sequence",
            () => CreateEditedBatch(
                batch => BinaryPrimitives.WriteInt64BigEndian(batch.AsSpan(RecordBatchHeader.ProducerIdAt), 5))),
        // As zigzag varints, 0x7e is 63 and 0x01 is -1.
        ("record length", () => CreateEditedBatch(batch => batch[RecordBatchHeader.Size] = 0x7e)),
        ("record length negative", () => CreateEditedBatch(batch => batch[RecordBatchHeader.Size] = 0x01)),
        ("key length beyond the record", () => CreateEditedBatch(batch => batch[RecordBatchHeader.Size + 4] = 0x7e)),
        ("far future", () => ValidBatch(CompressionCodec.None, 4_000_000_000_000)),
        ("max timestamp",
            () => CreateEditedBatch(
                batch => BinaryPrimitives.WriteInt64BigEndian(batch.AsSpan(RecordBatchHeader.MaxTimestampAt), 5))),
        ("two batches", () => [.. ValidBatch(), .. ValidBatch()]),
        ("a batch and half of another", () => [.. ValidBatch(), .. ValidBatch().AsSpan(0, 40)]),
        ("half a batch", () => ValidBatch()[..40]),
        ("a header alone", () => ValidBatch()[..RecordBatchHeader.Size]),
        ("eleven bytes", () => ValidBatch()[..11]),
    ];

    public static byte[] ValidBatch(CompressionCodec codec = CompressionCodec.None, long timestamp = Now)
    {
        using var builder = new RecordBatchBuilder { Codec = codec };
        for (var i = 0; i < 3; i++)
        {
            builder.Add(timestamp + i, null, Encoding.ASCII.GetBytes($"value {i}"));
        }

        return builder.Build();
    }

    private static byte[] CreateEditedBatch(Action<byte[]> change, bool fixCrc = true)
    {
        var batch = ValidBatch();
        change(batch);
        if (fixCrc)
        {
            RecordBatchHeader.SetCrc(batch);
        }

        return batch;
    }

    private static void SetBatchLength(byte[] batch, int length) =>
        BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(RecordBatchHeader.BatchLengthAt), length);

    private static void SetRecordCount(byte[] batch, int count) =>
        BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(RecordBatchHeader.RecordCountAt), count);
}
