using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Unicode;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Reads Protobuf messages as structs.</summary>
internal static class ProtoStructReader
{
    /// <param name="schema">The schema of the message, or of the field that holds it.</param>
    /// <param name="depth">The nesting depth of the message.</param>
    /// <exception cref="DataException">The data is damaged, or a time or a number lies outside of what Connect's types hold.</exception>
    public static Struct Read(ProtoMessagePlan message, Schema schema, ReadOnlySpan<byte> data, int depth)
    {
        var values = new object?[message.Fields.Count];
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            Check(decoder.TryReadTag(out var number, out var wire));
            var position = message.Find(number);
            if (position < 0 || !message.Fields[position].Shape.Accepts(wire))
            {
                Check(decoder.TrySkip(number, wire, depth));
                continue;
            }

            var field = message.Fields[position];
            if (field.Union is not null)
            {
                // The last member of a oneof is the one that counts.
                for (var i = 0; i < values.Length; i++)
                {
                    values[i] = message.Fields[i].Union == field.Union ? null : values[i];
                }
            }

            if (field.IsList)
            {
                ReadItems(field, ref decoder, wire, depth, (List<object?>)(values[position] ??= new List<object?>()));
            }
            else if (field.Content == ProtoContent.Map)
            {
                var (key, value) = ReadPair(field, ContentOf(ref decoder, number, wire, depth), depth + 1);
                ((Dictionary<object, object?>)(values[position] ??= new Dictionary<object, object?>()))[key] = value;
            }
            else
            {
                values[position] = ReadValue(field, ref decoder, wire, depth);
            }
        }

        return Fill(message, schema, values);
    }

    private static void Check(bool isRead)
    {
        if (!isRead)
        {
            throw new DataException("The Protobuf data is damaged, or nested too deeply.");
        }
    }

    private static Struct Fill(ProtoMessagePlan message, Schema schema, object?[] values)
    {
        var result = new Struct(schema);
        for (var i = 0; i < values.Length; i++)
        {
            var field = message.Fields[i];
            if (field.Union is null)
            {
                result[field.Name] = values[i] ?? Missing(field);
            }
            else if (values[i] is { } value)
            {
                result[field.Union] = new Struct(schema.FieldOf(field.Union)!.Schema) { [field.Name] = value };
            }
        }

        return result;
    }

    /// <summary>
    /// The value of an absent field. Protobuf omits empty and zero values, unless the field has presence and so distinguishes them from null.
    /// </summary>
    private static object? Missing(ProtoFieldPlan field) => field switch
    {
        { IsList: true } => new List<object?>(),
        { Content: ProtoContent.Map } => new Dictionary<object, object?>(),
        _ when field.Shape.HasPresence => null,
        { Content: ProtoContent.Text } => field.Shape.DefaultText,
        { Content: ProtoContent.Bytes } => Array.Empty<byte>(),
        { Content: ProtoContent.Scalar } => ValueOf(field, field.Shape.Default),
        _ => null,
    };

    private static ReadOnlySpan<byte> ContentOf(ref ProtoDecoder decoder, int number, ProtoWire wire, int depth)
    {
        Check(depth < ProtoDecoder.MaxDepth & decoder.TryReadContent(number, wire, depth, out var content));
        return content;
    }

    private static void ReadItems(ProtoFieldPlan field, ref ProtoDecoder decoder, ProtoWire wire, int depth, List<object?> to)
    {
        if (field.Content != ProtoContent.Scalar || wire != ProtoWire.Length)
        {
            to.Add(ReadValue(field, ref decoder, wire, depth));
            return;
        }

        var packed = new ProtoDecoder(ContentOf(ref decoder, field.Shape.Number, wire, depth));
        while (!packed.IsAtEnd)
        {
            Check(packed.TryReadBits(field.Shape.Wire, out var bits));
            to.Add(ValueOf(field, bits));
        }
    }

    private static (object Key, object? Value) ReadPair(ProtoFieldPlan map, ReadOnlySpan<byte> data, int depth)
    {
        object? key = null;
        object? value = null;
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            Check(decoder.TryReadTag(out var number, out var wire));
            if (number == 1 && map.Key!.Shape.Accepts(wire))
            {
                key = ReadValue(map.Key, ref decoder, wire, depth);
            }
            else if (number == 2 && map.Value!.Shape.Accepts(wire))
            {
                value = ReadValue(map.Value, ref decoder, wire, depth);
            }
            else
            {
                Check(decoder.TrySkip(number, wire, depth));
            }
        }

        return (key ?? Empty(map.Key!)!, value ?? Empty(map.Value!));
    }

    /// <summary>The value of a key or value that a map entry omits. It is never null, even for a type that has presence elsewhere.</summary>
    private static object? Empty(ProtoFieldPlan field) => field.Content switch
    {
        ProtoContent.Text => "",
        ProtoContent.Bytes => Array.Empty<byte>(),
        ProtoContent.Scalar => ValueOf(field, field.Shape.Default),
        ProtoContent.Struct => Fill(field.Message!, field.Schema, new object?[field.Message!.Fields.Count]),
        ProtoContent.Wrapper => Empty(field.Value!),
        _ => ReadMessage(field, [], 0),
    };

    private static object? ReadValue(ProtoFieldPlan field, ref ProtoDecoder decoder, ProtoWire wire, int depth)
    {
        if (field.Content == ProtoContent.Scalar)
        {
            Check(decoder.TryReadBits(wire, out var bits));
            return ValueOf(field, bits);
        }

        var content = ContentOf(ref decoder, field.Shape.Number, wire, depth);
        switch (field.Content)
        {
            case ProtoContent.Text:
                Check(Utf8.IsValid(content));
                return Encoding.UTF8.GetString(content);
            case ProtoContent.Bytes:
                return content.ToArray();
            default:
                return ReadMessage(field, content, depth + 1);
        }
    }

    private static object? ReadMessage(ProtoFieldPlan field, ReadOnlySpan<byte> data, int depth)
    {
        try
        {
            switch (field.Content)
            {
                case ProtoContent.Struct:
                    return Read(field.Message!, field.IsList ? field.Schema : field.FieldSchema, data, depth);
                case ProtoContent.Wrapper:
                    return ReadPair(
                        new ProtoFieldPlan(field.Shape, ProtoContent.Map, field.Schema) { Key = field.Value, Value = field.Value }, data, depth).Key;
                case ProtoContent.Decimal:
                    var (unscaled, scale) = ReadDecimal(data);
                    return new BigDecimal(unscaled, scale).WithScale(LogicalTypes.ScaleOf(field.Schema));
                case ProtoContent.Date:
                    var date = ReadNumbers(data);
                    return new DateOnly((int)date[1], (int)date[2], (int)date[3]);
                case ProtoContent.TimeOfDay:
                    var time = ReadNumbers(data);
                    return new TimeOnly(
                        checked(
                            (((time[1] * 60) + time[2]) * 60 * TimeSpan.TicksPerSecond) + (time[3] * TimeSpan.TicksPerSecond)
                                + (time[4] / TimeSpan.NanosecondsPerTick)));
                default:
                    var moment = ReadNumbers(data);
                    return DateTime.UnixEpoch.AddTicks(checked((moment[1] * TimeSpan.TicksPerSecond) + (moment[2] / TimeSpan.NanosecondsPerTick)));
            }
        }
        catch (Exception e) when (e is ArgumentOutOfRangeException or OverflowException)
        {
            throw new DataException($"{field.Name} has no valid {field.Schema}.", e);
        }
    }

    /// <summary>The first fields of a message that has numbers only.</summary>
    private static long[] ReadNumbers(ReadOnlySpan<byte> data)
    {
        var numbers = new long[5];
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            Check(decoder.TryReadTag(out var number, out var wire));
            if (number < numbers.Length && wire == ProtoWire.Varint)
            {
                Check(decoder.TryReadVarint(out var bits));
                numbers[number] = (long)bits;
            }
            else
            {
                Check(decoder.TrySkip(number, wire, 0));
            }
        }

        return numbers;
    }

    /// <summary>Reads a decimal message: the bytes of the unscaled number, its precision (ignored) and its scale.</summary>
    private static (BigInteger Unscaled, int Scale) ReadDecimal(ReadOnlySpan<byte> data)
    {
        var (unscaled, scale) = (BigInteger.Zero, 0);
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            Check(decoder.TryReadTag(out var number, out var wire));
            if (number == 1 && wire == ProtoWire.Length)
            {
                Check(decoder.TryReadContent(number, wire, 0, out var bytes));
                unscaled = new BigInteger(bytes, isBigEndian: true);
            }
            else if (number == 3 && wire == ProtoWire.Varint)
            {
                Check(decoder.TryReadVarint(out var bits));
                scale = (int)bits;
                Check(Math.Abs((long)scale) <= 10_000);
            }
            else
            {
                Check(decoder.TrySkip(number, wire, 0));
            }
        }

        return (unscaled, scale);
    }

    private static object ValueOf(ProtoFieldPlan field, ulong bits)
    {
        switch (field.Shape.Kind)
        {
            case ProtoKind.Double:
                return BitConverter.UInt64BitsToDouble(bits);
            case ProtoKind.Float:
                return BitConverter.UInt32BitsToSingle((uint)bits);
            case ProtoKind.Bool:
                return bits != 0;
            case ProtoKind.Enum:
                return field.Shape.Enum!.NameOf((int)bits) ?? ((int)bits).ToString(CultureInfo.InvariantCulture);
            case ProtoKind.UInt32 or ProtoKind.Fixed32:
                return (long)(uint)bits;
            case ProtoKind.SInt64:
                return (long)(bits >> 1) ^ -(long)(bits & 1);
            case ProtoKind.Int64 or ProtoKind.SFixed64 or ProtoKind.UInt64 or ProtoKind.Fixed64:
                return (long)bits;
        }

        var number = field.Shape.Kind == ProtoKind.SInt32 ? (int)((uint)bits >> 1) ^ -(int)(bits & 1) : (int)bits;
        return field.Schema.Type switch
        {
            SchemaType.Int8 => (object)(sbyte)number,
            SchemaType.Int16 => (short)number,
            _ => number,
        };
    }
}
