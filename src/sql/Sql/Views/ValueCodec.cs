using System.Buffers;
using System.Buffers.Binary;
using System.Collections;
using System.Runtime.InteropServices;
using System.Text;

namespace Milena.Sql.Views;

/// <summary>
/// Writes the values of views for their state and repartition topics. A value reads back exactly as it was.
/// </summary>
/// <remarks>
/// Each value is a tag byte and a payload. Numbers, lengths and counts are zigzag varints.
/// <code>
/// Tag                 Payload
/// Null, False, True   none
/// Integer, Bigint     number
/// Double              8 bytes, little-endian
/// Utf8, Utf16, Bytes  length in bytes, bytes
/// Decimal             scale * 2 + sign bit, low 64 bits, high 32 bits
/// WideDecimal         scale, length in bytes, unscaled value in little-endian two's complement
/// Array, Struct       count, values
/// Map                 twice the count of entries, alternating keys and values
/// OfDialect           as the dialect writes it
/// </code>
/// </remarks>
internal sealed class ValueCodec(IViewDialect dialect)
{
    /// <summary>One tag byte plus the ten bytes of the longest varint.</summary>
    private const int MaxNumberBytes = 11;

    private static readonly object BoxedTrue = true, BoxedFalse = false;

    /// <summary>These values are persisted, so add new ones only at the end.</summary>
    private enum Tag : byte
    {
        Null,
        False,
        True,
        Integer,
        Bigint,
        Double,
        Utf8,
        Utf16,
        Bytes,
        Decimal,
        WideDecimal,
        Array,
        Struct,
        Map,
        OfDialect,
    }

    public static void WriteNumber(long number, IBufferWriter<byte> to) =>
        to.Advance(EncodeVarint(number, to.GetSpan(MaxNumberBytes)));

    public static long ReadNumber(ref ReadOnlySpan<byte> from)
    {
        var bits = 0UL;
        var length = 0;
        do
        {
            bits |= (ulong)(from[length] & 0x7F) << (7 * length);
            length++;
        }
        while (from[length - 1] > 0x7F);

        from = from[length..];
        return (long)(bits >> 1) ^ -(long)(bits & 1);
    }

    /// <param name="isKey">Whether equal values get equal bytes, such as 1.0 and 1.00.</param>
    public void Write(object? value, IBufferWriter<byte> to, bool isKey = false)
    {
        switch (value)
        {
            case null:
                WriteTag(Tag.Null, to);
                break;
            case long number:
                WriteTagAndNumber(Tag.Bigint, number, to);
                break;
            case string text:
                WriteText(text, to);
                break;
            case int number:
                WriteTagAndNumber(Tag.Integer, number, to);
                break;
            case bool flag:
                WriteTag(flag ? Tag.True : Tag.False, to);
                break;
            case double number:
                WriteDouble(number, to, isKey);
                break;
            case decimal number when isKey:
                // Dividing by one at the largest scale removes trailing zeros.
                WriteDecimal(number / 1.0000000000000000000000000000m, to);
                break;
            case decimal number:
                WriteDecimal(number, to);
                break;
            default:
                WriteComplexValue(value, to, isKey);
                break;
        }
    }

    public object? Read(ref ReadOnlySpan<byte> from)
    {
        var tag = (Tag)from[0];
        from = from[1..];
        switch (tag)
        {
            case Tag.Null:
                return null;
            case Tag.False:
                return BoxedFalse;
            case Tag.True:
                return BoxedTrue;
            case Tag.Integer:
                return (int)ReadNumber(ref from);
            case Tag.Bigint:
                return ReadNumber(ref from);
            case Tag.Double:
                var number = BinaryPrimitives.ReadDoubleLittleEndian(from);
                from = from[sizeof(double)..];
                return number;
            case Tag.Utf8:
                return Encoding.UTF8.GetString(ReadBytes(ref from));
            case Tag.Utf16:
                return MemoryMarshal.Cast<byte, char>(ReadBytes(ref from)).ToString();
            case Tag.Bytes:
                return ReadBytes(ref from).ToArray();
            case Tag.Decimal:
                var flags = ReadNumber(ref from);
                var low = ReadNumber(ref from);
                var high = ReadNumber(ref from);
                return new decimal(
                    (int)low, (int)(low >> 32), (int)high, isNegative: flags % 2 == 1, scale: (byte)(flags / 2));
            case Tag.WideDecimal:
                var scale = (int)ReadNumber(ref from);
                return new WideDecimal(new(ReadBytes(ref from)), scale);
            case Tag.Array:
                return ReadItems(ref from).ToList();
            case Tag.Struct:
                return ReadItems(ref from);
            case Tag.Map:
                return ReadItems(ref from).Chunk(2).ToDictionary(entry => entry[0]!, entry => entry[1]);
            case Tag.OfDialect:
                return dialect.Read(ref from);
            default:
                throw new InvalidDataException($"{tag} is no tag of a value.");
        }
    }

    /// <summary>Makes a deep copy, which shares no collection with the value.</summary>
    public object? Copy(object? value)
    {
        if (value is not ICollection)
        {
            return value;
        }

        var bytes = new ArrayBufferWriter<byte>();
        Write(value, bytes);
        var written = bytes.WrittenSpan;
        return Read(ref written);
    }

    private static int EncodeVarint(long number, Span<byte> to)
    {
        var rest = (ulong)((number << 1) ^ (number >> 63));
        var length = 0;
        for (; rest > 0x7F; rest >>= 7)
        {
            to[length++] = (byte)(rest | 0x80);
        }

        to[length] = (byte)rest;
        return length + 1;
    }

    private static void WriteTag(Tag tag, IBufferWriter<byte> to)
    {
        to.GetSpan(1)[0] = (byte)tag;
        to.Advance(1);
    }

    private static void WriteTagAndNumber(Tag tag, long number, IBufferWriter<byte> to)
    {
        var bytes = to.GetSpan(MaxNumberBytes);
        bytes[0] = (byte)tag;
        to.Advance(1 + EncodeVarint(number, bytes[1..]));
    }

    private static void WriteDouble(double number, IBufferWriter<byte> to, bool isKey)
    {
        if (double.IsNaN(number))
        {
            // NaN has many bit patterns.
            number = double.NaN;
        }
        else if (isKey)
        {
            // Adding 0.0 turns a negative zero into a positive one.
            number += 0.0;
        }

        WriteTag(Tag.Double, to);
        BinaryPrimitives.WriteDoubleLittleEndian(to.GetSpan(sizeof(double)), number);
        to.Advance(sizeof(double));
    }

    private static void WriteText(string text, IBufferWriter<byte> to)
    {
        if (TryWriteAscii(text, to))
        {
            return;
        }

        // UTF-8 cannot hold half of a surrogate pair, which SUBSTRING may leave.
        if (text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF'))
        {
            WriteTagAndNumber(Tag.Utf16, text.Length * 2L, to);
            to.Write(MemoryMarshal.AsBytes(text.AsSpan()));
            return;
        }

        var length = Encoding.UTF8.GetByteCount(text);
        WriteTagAndNumber(Tag.Utf8, length, to);
        to.Advance(Encoding.UTF8.GetBytes(text, to.GetSpan(length)));
    }

    /// <summary>ASCII text has a byte for each character, so it is written in one pass.</summary>
    private static bool TryWriteAscii(string text, IBufferWriter<byte> to)
    {
        var bytes = to.GetSpan(MaxNumberBytes + text.Length);
        bytes[0] = (byte)Tag.Utf8;
        var headerLength = 1 + EncodeVarint(text.Length, bytes[1..]);
        if (Ascii.FromUtf16(text, bytes[headerLength..], out _) != OperationStatus.Done)
        {
            return false;
        }

        to.Advance(headerLength + text.Length);
        return true;
    }

    private static void WriteDecimal(decimal number, IBufferWriter<byte> to)
    {
        Span<int> bits = stackalloc int[4];
        decimal.GetBits(number, bits);
        var signBit = number < 0 ? 1 : 0;
        WriteTagAndNumber(Tag.Decimal, (number.Scale * 2) + signBit, to);
        WriteNumber((uint)bits[0] | ((long)bits[1] << 32), to);
        WriteNumber(bits[2], to);
    }

    private static ReadOnlySpan<byte> ReadBytes(scoped ref ReadOnlySpan<byte> from)
    {
        var length = (int)ReadNumber(ref from);
        var bytes = from[..length];
        from = from[length..];
        return bytes;
    }

    private void WriteComplexValue(object value, IBufferWriter<byte> to, bool isKey)
    {
        switch (value)
        {
            case byte[] bytes:
                WriteTagAndNumber(Tag.Bytes, bytes.Length, to);
                to.Write(bytes);
                break;
            case WideDecimal wide:
                WriteTagAndNumber(Tag.WideDecimal, wide.Scale, to);
                WriteNumber(wide.Unscaled.GetByteCount(), to);
                to.Write(wide.Unscaled.ToByteArray());
                break;
            case IDictionary<object, object?> map:
                var entries = isKey
                    ? map.OrderBy(entry => entry.Key, Comparer<object>.Create(Values.Compare))
                    : map.AsEnumerable();
                WriteItems(Tag.Map, entries.SelectMany(entry => new[] { entry.Key, entry.Value }).ToList(), to, isKey);
                break;
            case Array fields:
                WriteItems(Tag.Struct, fields, to, isKey);
                break;
            case IList items:
                WriteItems(Tag.Array, items, to, isKey);
                break;
            default:
                WriteTag(Tag.OfDialect, to);
                dialect.Write(value, to, isKey);
                break;
        }
    }

    private void WriteItems(Tag tag, IList items, IBufferWriter<byte> to, bool isKey)
    {
        WriteTagAndNumber(tag, items.Count, to);
        foreach (var item in items)
        {
            Write(item, to, isKey);
        }
    }

    private object?[] ReadItems(ref ReadOnlySpan<byte> from)
    {
        var items = new object?[ReadNumber(ref from)];
        for (var i = 0; i < items.Length; i++)
        {
            items[i] = Read(ref from);
        }

        return items;
    }
}
