using System.Buffers.Binary;

namespace Milena.Model;

/// <summary>A copy of whole batches from a segment's file, with the place where they belong.</summary>
/// <remarks>
/// Big-endian, at byte: 0 the text <c>MJ01</c>, 4 CRC-32C of byte 8 to the end, 8 key i64 (of the
/// segment's marker), 16 position in the segment i32, 20 length of the batches i32, 24 the batches.
/// An entry can be checked without its neighbours, so a torn or damaged one never hides another.
/// </remarks>
internal readonly record struct JournalEntry(long Key, int Position, ReadOnlyMemory<byte> Batches)
{
    public const int HeaderBytes = 24;

    /// <summary>A log with more unsynced bytes syncs its own file, so that they are written only once.</summary>
    public const int MaxBatchBytes = 64 << 10;

    private const int CrcAt = 4;
    private const int KeyAt = 8;
    private const int PositionAt = 16;
    private const int LengthAt = 20;

    private static ReadOnlySpan<byte> Magic => "MJ01"u8;

    /// <param name="entry">Space for the header, followed by the batches.</param>
    public static void WriteHeader(Span<byte> entry, long key, int position)
    {
        Magic.CopyTo(entry);
        BinaryPrimitives.WriteInt64BigEndian(entry[KeyAt..], key);
        BinaryPrimitives.WriteInt32BigEndian(entry[PositionAt..], position);
        BinaryPrimitives.WriteInt32BigEndian(entry[LengthAt..], entry.Length - HeaderBytes);
        BinaryPrimitives.WriteUInt32BigEndian(entry[CrcAt..], Crc32C.Compute(entry[KeyAt..]));
    }

    /// <summary>Finds the intact entries among a file's bytes, in the file's order.</summary>
    /// <param name="isWanted">
    /// Selects the keys. They are random, so a record's value that imitates an entry is never taken for one.
    /// </param>
    public static List<JournalEntry> FindAll(ReadOnlyMemory<byte> bytes, Func<long, bool> isWanted)
    {
        var entries = new List<JournalEntry>();
        for (var start = bytes.Span.IndexOf(Magic); start >= 0; start = bytes.Span.IndexOf(Magic))
        {
            bytes = bytes[start..];
            if (TryRead(bytes, isWanted) is { } entry)
            {
                entries.Add(entry);
                bytes = bytes[(HeaderBytes + entry.Batches.Length)..];
            }
            else
            {
                bytes = bytes[Magic.Length..];
            }
        }

        return entries;
    }

    private static JournalEntry? TryRead(ReadOnlyMemory<byte> bytes, Func<long, bool> isWanted)
    {
        var span = bytes.Span;
        if (span.Length < HeaderBytes)
        {
            return null;
        }

        var key = BinaryPrimitives.ReadInt64BigEndian(span[KeyAt..]);
        var length = BinaryPrimitives.ReadInt32BigEndian(span[LengthAt..]);
        if (length < 0 || length > span.Length - HeaderBytes || !isWanted(key))
        {
            return null;
        }

        if (Crc32C.Compute(span[KeyAt..(HeaderBytes + length)]) != BinaryPrimitives.ReadUInt32BigEndian(span[CrcAt..]))
        {
            return null;
        }

        var position = BinaryPrimitives.ReadInt32BigEndian(span[PositionAt..]);
        return new JournalEntry(key, position, bytes.Slice(HeaderBytes, length));
    }
}
