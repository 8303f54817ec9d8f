using Milena.Metadata.Log;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Quorum;

/// <summary>
/// Decodes the metadata records of committed batches. A control batch has none, but still advances the offset.
/// </summary>
internal static class CommittedRecords
{
    /// <exception cref="InvalidDataException">
    /// This version cannot read a record. The node must not continue without it.
    /// </exception>
    public static List<IMessage> Of(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        List<IMessage> records = [];
        if (header.IsControl)
        {
            return records;
        }

        if (header.Codec != CompressionCodec.None)
        {
            throw new InvalidDataException(
                $"The batch at offset {header.BaseOffset} of the metadata log is compressed, as none of ours is.");
        }

        var reader = new RecordReader(batch[RecordBatchHeader.Size..]);
        while (reader.TryRead(out var record))
        {
            if (!MetadataRecords.TryDecode(record.Value.ToArray(), out var decoded))
            {
                throw new InvalidDataException(
                    $"The metadata log holds a record at offset {header.BaseOffset + record.OffsetDelta} that this version cannot read.");
            }

            records.Add(decoded);
        }

        if (reader.Failed)
        {
            throw new InvalidDataException($"The batch at offset {header.BaseOffset} holds a malformed record.");
        }

        return records;
    }
}
