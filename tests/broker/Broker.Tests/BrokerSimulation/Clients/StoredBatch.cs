using System.Text;
using Milena.Model;

namespace Milena.Broker.Tests.BrokerSimulation;

internal sealed record StoredRecord(long Offset, RecordContent Content);

/// <summary>A batch of a log or a fetch response.</summary>
/// <param name="Records">Latin-1 keeps the binary keys and values of internal topics comparable.</param>
internal sealed record StoredBatch(RecordBatchHeader Header, List<StoredRecord> Records, bool IsAbortMarker)
{
    /// <summary>Ignores an incomplete batch at the end, as consumers do.</summary>
    /// <exception cref="ViolationException">A batch has a wrong checksum.</exception>
    public static List<StoredBatch> ParseAll(ReadOnlySpan<byte> bytes)
    {
        List<StoredBatch> batches = [];
        while (RecordBatchHeader.TryRead(bytes, out var header) == ErrorCode.None && header.SizeInBytes <= bytes.Length)
        {
            batches.Add(ParseBatch(header, bytes[..header.SizeInBytes]));
            bytes = bytes[header.SizeInBytes..];
        }

        return batches;
    }

    private static StoredBatch ParseBatch(RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        if (RecordBatchHeader.ComputeCrc(batch) != header.Crc)
        {
            throw new ViolationException($"The batch at offset {header.BaseOffset} was served with a wrong checksum.");
        }

        List<StoredRecord> records = [];
        var reader = new RecordReader(batch[RecordBatchHeader.Size..]);
        while (reader.TryRead(out var record))
        {
            var value = record.HasValue ? Encoding.Latin1.GetString(record.Value) : null;
            var content = new RecordContent(Encoding.Latin1.GetString(record.Key), value);
            records.Add(new StoredRecord(header.BaseOffset + record.OffsetDelta, content));
        }

        var isAbortMarker = header.IsControl
            && EndTransactionMarker.TryRead(batch, out var marker)
            && marker.Type == ControlRecordType.Abort;
        return new StoredBatch(header, records, isAbortMarker);
    }
}
