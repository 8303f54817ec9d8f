using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Text;

namespace Milena.Connectors.S3;

/// <summary>
/// The form in which values are staged for Avro and Parquet objects. Each value has a type tag, so that it can be read
/// without its schema.
/// </summary>
/// <remarks>
/// Values are read back unchanged, except that structs and lists become arrays, and maps become arrays of pairs.
/// </remarks>
internal static class RowCodec
{
    private const int MaxNesting = 200;
    private const int MaxVarintBytes = 10;

    private enum Tag : byte
    {
        Null,
        False,
        True,
        Int8,
        Int16,
        Int32,
        Int64,
        Float32,
        Float64,
        Text,
        Bytes,
        Decimal,
        Date,
        Time,
        Timestamp,
        List,
        Map,
    }

    /// <param name="schema">
    /// Null if unknown. Otherwise values are checked against it now, because it is too late to reject one when the
    /// object is complete.
    /// </param>
    /// <param name="format">The target format, which determines the allowed ranges of values.</param>
    /// <exception cref="DataException">
    /// The value does not fit its schema, or there is no such value in Connect's data model.
    /// </exception>
    public static void Write(IBufferWriter<byte> to, Schema? schema, object? value, TableContent format, int depth = 0)
    {
        if (depth > MaxNesting)
        {
            throw new DataException($"The value has more than {MaxNesting} levels.");
        }

        switch (value)
        {
            case null when schema is { IsOptional: false }:
                throw new DataException("A value is missing, and its schema is not optional.");
            case null:
                WriteTag(to, Tag.Null);
                break;
            case bool flag:
                WriteTag(to, flag ? Tag.True : Tag.False);
                break;
            case sbyte number:
                WriteTaggedNumber(to, Tag.Int8, number);
                break;
            case short number:
                WriteTaggedNumber(to, Tag.Int16, number);
                break;
            case int or long when !format.TakesAllYears && schema?.Name is LogicalTypes.Date or LogicalTypes.Timestamp:
                throw new DataException(
                    $"{new PlainJson { Times = JsonTimes.Text }.ToText(schema, value)} is outside the years 1 to 9999. JSON and Avro take it.");
            case int ms and (< 0 or >= (int)TimeSpan.MillisecondsPerDay) when !format.TakesAllTimes
                && schema?.Name is LogicalTypes.Time:
                throw new DataException(
                    $"{ms} milliseconds after midnight are no time of day. The transform Cast can make a number of its field.");
            case int number:
                WriteTaggedNumber(to, Tag.Int32, number);
                break;
            case long number:
                WriteTaggedNumber(to, Tag.Int64, number);
                break;
            case float number:
                WriteTag(to, Tag.Float32);
                BinaryPrimitives.WriteSingleLittleEndian(to.GetSpan(sizeof(float)), number);
                to.Advance(sizeof(float));
                break;
            case double number:
                WriteTag(to, Tag.Float64);
                BinaryPrimitives.WriteDoubleLittleEndian(to.GetSpan(sizeof(double)), number);
                to.Advance(sizeof(double));
                break;
            case string text:
                WriteTaggedNumber(to, Tag.Text, Encoding.UTF8.GetByteCount(text));
                Encoding.UTF8.GetBytes(text, to);
                break;
            case byte[] bytes:
                WriteTaggedNumber(to, Tag.Bytes, bytes.Length);
                to.Write(bytes);
                break;
            case BigDecimal number:
                WriteDecimal(to, schema, number, format);
                break;
            case DateOnly date:
                WriteTaggedNumber(to, Tag.Date, date.DayNumber);
                break;
            case TimeOnly time:
                WriteTaggedNumber(to, Tag.Time, time.Ticks);
                break;
            case DateTime time:
                WriteTaggedNumber(to, Tag.Timestamp, time.Ticks);
                break;
            case Struct fields:
                WriteTaggedNumber(to, Tag.List, fields.Schema.Fields.Count);
                for (var i = 0; i < fields.Schema.Fields.Count; i++)
                {
                    var field = fields.Schema.Fields[i];
                    var item = fields[i];
                    if (item is null && !field.Schema.IsOptional)
                    {
                        throw new DataException(
                            $"The field '{field.Name}' has no value, and its schema is not optional.");
                    }

                    Write(to, field.Schema, item, format, depth + 1);
                }

                break;
            case IReadOnlyDictionary<object, object?> map:
                WriteTaggedNumber(to, Tag.Map, map.Count);
                foreach (var (key, item) in map)
                {
                    Write(to, schema?.KeySchema, key, format, depth + 1);
                    Write(to, schema?.ValueSchema, item, format, depth + 1);
                }

                break;
            case IReadOnlyList<object?> list:
                WriteTaggedNumber(to, Tag.List, list.Count);
                foreach (var item in list)
                {
                    Write(to, schema?.ValueSchema, item, format, depth + 1);
                }

                break;
            default:
                throw new DataException($"There is no place for {value.GetType().Name}.");
        }
    }

    public static object? Read(BinaryReader from)
    {
        var tag = (Tag)from.ReadByte();
        switch (tag)
        {
            case Tag.Null:
                return null;
            case Tag.False or Tag.True:
                return tag == Tag.True;
            case Tag.Float32:
                return from.ReadSingle();
            case Tag.Float64:
                return from.ReadDouble();
        }

        var number = from.Read7BitEncodedInt64();
        return tag switch
        {
            Tag.Int8 => (sbyte)number,
            Tag.Int16 => (short)number,
            Tag.Int32 => (int)number,
            Tag.Int64 => number,
            Tag.Text => ReadText(from, (int)number),
            Tag.Bytes => from.ReadBytes((int)number),
            Tag.Decimal => ReadDecimal(from, scale: (int)number),
            Tag.Date => DateOnly.FromDayNumber((int)number),
            Tag.Time => new TimeOnly(number),
            Tag.Timestamp => new DateTime(number, DateTimeKind.Utc),
            Tag.List => ReadList(from, (int)number),
            Tag.Map => ReadMap(from, (int)number),
            _ => throw new InvalidDataException($"There is no value of the type {tag}."),
        };
    }

    private static void WriteDecimal(IBufferWriter<byte> to, Schema? schema, BigDecimal number, TableContent format)
    {
        var scaled = schema is null ? number : number.WithScale(LogicalTypes.ScaleOf(schema));
        if (format.MaxDigits(schema) is { } maxDigits
            && BigInteger.Abs(scaled.Unscaled) >= BigInteger.Pow(10, maxDigits))
        {
            throw new DataException(
                $"{number} has more than the {maxDigits} digits that the format holds. The transform Cast can make a string of its field.");
        }

        var digits = scaled.Unscaled.ToByteArray();
        WriteTaggedNumber(to, Tag.Decimal, scaled.Scale);
        WriteVarint(to, digits.Length);
        to.Write(digits);
    }

    private static BigDecimal ReadDecimal(BinaryReader from, int scale)
    {
        var length = (int)from.Read7BitEncodedInt64();
        return new BigDecimal(new BigInteger(from.ReadBytes(length)), scale);
    }

    private static string ReadText(BinaryReader from, int length)
    {
        var bytes = ArrayPool<byte>.Shared.Rent(length);
        from.BaseStream.ReadExactly(bytes, 0, length);
        var text = Encoding.UTF8.GetString(bytes, 0, length);
        ArrayPool<byte>.Shared.Return(bytes);
        return text;
    }

    private static object?[] ReadList(BinaryReader from, int count)
    {
        var list = new object?[count];
        for (var i = 0; i < count; i++)
        {
            list[i] = Read(from);
        }

        return list;
    }

    private static KeyValuePair<object, object?>[] ReadMap(BinaryReader from, int count)
    {
        var map = new KeyValuePair<object, object?>[count];
        for (var i = 0; i < count; i++)
        {
            map[i] = KeyValuePair.Create(Read(from)!, Read(from));
        }

        return map;
    }

    private static void WriteTag(IBufferWriter<byte> to, Tag tag)
    {
        to.GetSpan(1)[0] = (byte)tag;
        to.Advance(1);
    }

    private static void WriteTaggedNumber(IBufferWriter<byte> to, Tag tag, long number)
    {
        WriteTag(to, tag);
        WriteVarint(to, number);
    }

    /// <summary>Writes a number in the 7-bit encoding that <see cref="BinaryReader"/> reads.</summary>
    private static void WriteVarint(IBufferWriter<byte> to, long number)
    {
        var span = to.GetSpan(MaxVarintBytes);
        var count = 0;
        var rest = (ulong)number;
        for (; rest > 0x7F; rest >>= 7)
        {
            span[count++] = (byte)(rest | 0x80);
        }

        span[count++] = (byte)rest;
        to.Advance(count);
    }
}
