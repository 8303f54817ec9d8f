using System.Runtime.CompilerServices;
using Milena.Model;

namespace Milena.Sql.Columns;

/// <summary>
/// The positions of a record's fields in its batch. Unlike <see cref="RecordReader"/>, this parser is inlined into its
/// caller and skips the record's headers.
/// </summary>
/// <remarks>
/// <code>
/// length            zigzag varint   counts the bytes after it
/// attributes        1 byte
/// timestamp delta   zigzag varint
/// offset delta      zigzag varint
/// key length        zigzag varint   negative for null; the key follows
/// value length      zigzag varint   negative for null; the value follows
/// headers           at least 1 byte
/// </code>
/// </remarks>
internal struct RecordPlaces
{
    public long TimestampDelta;
    public int OffsetDelta;
    public int KeyStart;
    public int KeyLength;
    public int ValueStart;
    public int ValueLength;

    /// <summary>The position of the next record.</summary>
    public int End;

    /// <returns>False if the record is malformed.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryRead(ReadOnlySpan<byte> records, int at, out RecordPlaces record)
    {
        var length = ReadVarint(records, ref at);
        var end = at + length;

        // The attributes are one unused byte.
        at++;
        record.TimestampDelta = ReadVarint(records, ref at);
        record.OffsetDelta = (int)ReadVarint(records, ref at);
        record.KeyLength = (int)ReadVarint(records, ref at);
        record.KeyStart = at;
        at += Math.Clamp(record.KeyLength, 0, records.Length);
        record.ValueLength = (int)ReadVarint(records, ref at);
        record.ValueStart = at;
        record.End = (int)end;
        return end <= records.Length && at + (long)Math.Max(record.ValueLength, 0) < end;
    }

    /// <summary>Reads a zigzag-encoded varint.</summary>
    /// <param name="at">Advanced past the varint, or past the end of the records if the varint is malformed.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static long ReadVarint(ReadOnlySpan<byte> records, ref int at)
    {
        // Lengths and offsets nearly always have one or two bytes.
        if ((uint)at < (uint)records.Length && (uint)(at + 1) < (uint)records.Length)
        {
            int low = records[at];
            int high = records[at + 1];
            if (low < 0x80)
            {
                at++;
                return (low >> 1) ^ -(low & 1);
            }

            if (high < 0x80)
            {
                at += 2;
                return (((low & 0x7F) >> 1) | (high << 6)) ^ -(low & 1);
            }
        }

        var raw = 0UL;
        for (var shift = 0; shift < 64 && (uint)at < (uint)records.Length; shift += 7)
        {
            var next = records[at++];
            raw |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return (long)(raw >> 1) ^ -(long)(raw & 1);
            }
        }

        at = records.Length + 1;
        return 0;
    }
}
