using System.Buffers.Binary;

namespace Milena.Model;

/// <summary>The records field of a produce request, before its batch is validated.</summary>
internal static class ProducedRecords
{
    // A length below the smallest message of any format is corrupt. A length between that and a v2 header is left for
    // the validator to refuse.
    private const int MinMessageBytes = 14;

    /// <summary>
    /// Whether the field begins with a length and a magic that are possible in some format. This is checked before
    /// anything else.
    /// </summary>
    public static bool HasValidHeader(ReadOnlySpan<byte> records) => ReadBatchLength(records, out _) == ErrorCode.None;

    /// <summary>Finds the one batch that Produce v3 and up must hold, as Kafka splits the field.</summary>
    /// <param name="length">
    /// The size of the batch in bytes. As in Kafka, an incomplete batch that follows it is ignored.
    /// </param>
    /// <returns>
    /// <see cref="ErrorCode.InvalidRecord"/> unless there is exactly one complete batch with magic 2;
    /// <see cref="ErrorCode.CorruptMessage"/> if a length or magic is invalid in every format version.
    /// </returns>
    public static ErrorCode FindBatch(ReadOnlySpan<byte> records, out int length, out string message)
    {
        length = 0;
        var error = ReadBatchLength(records, out var firstLength);
        if (error != ErrorCode.None)
        {
            message = "The first batch has an impossible length or magic.";
            return error;
        }

        if (firstLength == 0)
        {
            message = "The request has no record batch for the partition.";
            return ErrorCode.InvalidRecord;
        }

        if (records[RecordBatchHeader.MagicAt] != RecordBatchHeader.CurrentMagic)
        {
            message = $"The batch has an old format. Use a client that writes magic {RecordBatchHeader.CurrentMagic}.";
            return ErrorCode.InvalidRecord;
        }

        error = ReadBatchLength(records[firstLength..], out var secondLength);
        if (error != ErrorCode.None)
        {
            message = "The bytes after the first batch have an impossible length or magic.";
            return error;
        }

        if (secondLength > 0)
        {
            message = "The request has several record batches for the partition. Send one at a time.";
            return ErrorCode.InvalidRecord;
        }

        length = firstLength;
        message = "";
        return ErrorCode.None;
    }

    /// <param name="length">0 if the bytes hold no complete batch.</param>
    private static ErrorCode ReadBatchLength(ReadOnlySpan<byte> bytes, out int length)
    {
        length = 0;
        if (bytes.Length < RecordBatchHeader.LogOverhead)
        {
            return ErrorCode.None;
        }

        var declaredLength = BinaryPrimitives.ReadInt32BigEndian(bytes[RecordBatchHeader.BatchLengthAt..]);
        if (declaredLength < MinMessageBytes)
        {
            return ErrorCode.CorruptMessage;
        }

        if (bytes.Length <= RecordBatchHeader.MagicAt)
        {
            return ErrorCode.None;
        }

        if (bytes[RecordBatchHeader.MagicAt] > RecordBatchHeader.CurrentMagic)
        {
            return ErrorCode.CorruptMessage;
        }

        if ((long)declaredLength + RecordBatchHeader.LogOverhead <= bytes.Length)
        {
            length = declaredLength + RecordBatchHeader.LogOverhead;
        }

        return ErrorCode.None;
    }
}
