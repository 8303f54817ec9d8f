using System.Buffers;
using System.Buffers.Binary;
using System.Collections;
using System.Text;
using Milena.Client;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>Serializes rows for state stores and internal topics.</summary>
/// <remarks>
/// Each value begins with a tag byte:
/// <code>
/// Tag  Value        Followed by
/// 0    null         nothing
/// 1    any other    the value in the encoding of its type
/// 2    WideDecimal  its text
/// </code>
/// </remarks>
internal sealed class RowSerde(IReadOnlyList<SqlType> types) : ISerde<object?[]>
{
    private const byte NullTag = 0;
    private const byte ValueTag = 1;
    private const byte WideDecimalTag = 2;

    private readonly SqlType[] _types = [.. types];

    public void Write(object?[] value, IBufferWriter<byte> destination)
    {
        for (var i = 0; i < _types.Length; i++)
        {
            WriteValue(value[i], _types[i], destination);
        }
    }

    public object?[] Read(ReadOnlySpan<byte> bytes)
    {
        var values = new object?[_types.Length];
        for (var i = 0; i < values.Length; i++)
        {
            values[i] = ReadValue(ref bytes, _types[i]);
        }

        return values;
    }

    private static void WriteValue(object? value, SqlType type, IBufferWriter<byte> destination)
    {
        switch (value)
        {
            case null:
                destination.Write([NullTag]);
                break;
            case string text:
                WriteTaggedText(ValueTag, text, destination);
                break;
            case WideDecimal:
                WriteTaggedText(WideDecimalTag, value.ToString()!, destination);
                break;
            case long number:
                WriteTaggedLong(number, destination);
                break;
            case double number:
                WriteTaggedLong(BitConverter.DoubleToInt64Bits(number), destination);
                break;
            default:
                destination.Write([ValueTag]);
                WriteUntaggedValue(value, type, destination);
                break;
        }
    }

    private static void WriteTaggedText(byte tag, string text, IBufferWriter<byte> destination)
    {
        const int headerLength = 1 + sizeof(int);
        var length = Encoding.UTF8.GetByteCount(text);
        var bytes = destination.GetSpan(headerLength + length);
        bytes[0] = tag;
        BinaryPrimitives.WriteInt32BigEndian(bytes[1..], length);
        destination.Advance(headerLength + Encoding.UTF8.GetBytes(text, bytes[headerLength..]));
    }

    private static void WriteTaggedLong(long number, IBufferWriter<byte> destination)
    {
        var bytes = destination.GetSpan(1 + sizeof(long));
        bytes[0] = ValueTag;
        BinaryPrimitives.WriteInt64BigEndian(bytes[1..], number);
        destination.Advance(1 + sizeof(long));
    }

    private static void WriteUntaggedValue(object value, SqlType type, IBufferWriter<byte> destination)
    {
        switch (value)
        {
            case bool flag:
                destination.Write([flag ? (byte)1 : (byte)0]);
                break;
            case int number:
                WriteInt(number, destination);
                break;
            case decimal number:
                foreach (var part in decimal.GetBits(number))
                {
                    WriteInt(part, destination);
                }

                break;
            case byte[] raw:
                WriteInt(raw.Length, destination);
                destination.Write(raw);
                break;
            case IDictionary<object, object?> map when type is MapType mapType:
                WriteInt(map.Count, destination);
                foreach (var (key, item) in map)
                {
                    WriteValue(key, mapType.Key, destination);
                    WriteValue(item, mapType.Value, destination);
                }

                break;
            case object?[] fields when type is StructType structType:
                for (var i = 0; i < structType.Fields.Count; i++)
                {
                    WriteValue(fields[i], structType.Fields[i].Type, destination);
                }

                break;
            case IList items when type is ArrayType arrayType:
                WriteInt(items.Count, destination);
                foreach (var item in items)
                {
                    WriteValue(item, arrayType.Item, destination);
                }

                break;
            default:
                throw new InvalidOperationException($"A {value.GetType().Name} is no value of {type}.");
        }
    }

    private static object? ReadValue(ref ReadOnlySpan<byte> source, SqlType type)
    {
        var tag = ReadBytes(ref source, 1)[0];
        if (tag == NullTag)
        {
            return null;
        }

        switch (type)
        {
            case DecimalType when tag == WideDecimalTag:
                return Decimals.Parse(Encoding.UTF8.GetString(ReadBytes(ref source, ReadInt(ref source))));
            case DecimalType:
                return new decimal(
                    [ReadInt(ref source), ReadInt(ref source), ReadInt(ref source), ReadInt(ref source)]);
            case ArrayType array:
                var items = new List<object?>();
                for (var count = ReadInt(ref source); count > 0; count--)
                {
                    items.Add(ReadValue(ref source, array.Item));
                }

                return items;
            case MapType map:
                var entries = new Dictionary<object, object?>();
                for (var count = ReadInt(ref source); count > 0; count--)
                {
                    var key = ReadValue(ref source, map.Key)!;
                    entries[key] = ReadValue(ref source, map.Value);
                }

                return entries;
            case StructType structType:
                var values = new object?[structType.Fields.Count];
                for (var i = 0; i < values.Length; i++)
                {
                    values[i] = ReadValue(ref source, structType.Fields[i].Type);
                }

                return values;
        }

        return ReadScalar(ref source, type);
    }

    /// <remarks>Each primitive type has one instance, and comparing unequal records is slow.</remarks>
    private static object ReadScalar(ref ReadOnlySpan<byte> source, SqlType type)
    {
        if (ReferenceEquals(type, SqlType.Boolean))
        {
            return ReadBytes(ref source, 1)[0] == 1;
        }

        if (ReferenceEquals(type, SqlType.Bigint) || ReferenceEquals(type, SqlType.Timestamp))
        {
            return BinaryPrimitives.ReadInt64BigEndian(ReadBytes(ref source, sizeof(long)));
        }

        if (ReferenceEquals(type, SqlType.Double))
        {
            return BinaryPrimitives.ReadDoubleBigEndian(ReadBytes(ref source, sizeof(double)));
        }

        if (ReferenceEquals(type, SqlType.String))
        {
            var length = ReadInt(ref source);
            return Encoding.UTF8.GetString(ReadBytes(ref source, length));
        }

        if (ReferenceEquals(type, SqlType.Bytes))
        {
            var length = ReadInt(ref source);
            return ReadBytes(ref source, length).ToArray();
        }

        return ReadInt(ref source);
    }

    private static void WriteInt(int number, IBufferWriter<byte> destination)
    {
        BinaryPrimitives.WriteInt32BigEndian(destination.GetSpan(sizeof(int)), number);
        destination.Advance(sizeof(int));
    }

    private static int ReadInt(ref ReadOnlySpan<byte> source) =>
        BinaryPrimitives.ReadInt32BigEndian(ReadBytes(ref source, sizeof(int)));

    private static ReadOnlySpan<byte> ReadBytes(ref ReadOnlySpan<byte> source, int count)
    {
        var taken = source[..count];
        source = source[count..];
        return taken;
    }
}

/// <summary>Serializes keys as <see cref="RowSerde"/> serializes rows, followed by their windows.</summary>
internal sealed class KeySerde(IReadOnlyList<SqlType> types, WindowClause? window = null) : ISerde<SqlKey>
{
    private readonly RowSerde _rows = new(types);

    public void Write(SqlKey value, IBufferWriter<byte> destination)
    {
        _rows.Write(value.Values, destination);
        value.Window?.Write(destination);
    }

    public SqlKey Read(ReadOnlySpan<byte> bytes)
    {
        var values = _rows.Read(bytes);
        return window is null ? new SqlKey(values) : new SqlKey(values, KeyWindow.Read(bytes, window));
    }
}
