using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Milena.Schemas;

/// <summary>Decodes Protobuf messages into .NET values, represented as the <see cref="ValueForm"/> defines.</summary>
internal sealed class ProtoValueReader(ValueForm form)
{
    /// <summary>Limits the work of bringing a decimal to the scale of its type.</summary>
    private const int MaxScale = 10_000;

    /// <param name="type">The type of the message, or of the field that holds it.</param>
    /// <param name="depth">The nesting depth of the message.</param>
    /// <exception cref="FormatException">The data is damaged, or has a value that the form cannot hold.</exception>
    public object Read(ProtoMessagePlan message, DataType type, ReadOnlySpan<byte> data, int depth) =>
        form.OfFields(type, ReadFields(message, data, depth));

    /// <summary>
    /// Decodes a number or a boolean. An enum becomes its number, and an unsigned 64-bit integer wraps around.
    /// </summary>
    public static object DecodeScalar(ProtoKind kind, ulong bits) => kind switch
    {
        ProtoKind.Double => BitConverter.UInt64BitsToDouble(bits),
        ProtoKind.Float => BitConverter.UInt32BitsToSingle((uint)bits),
        ProtoKind.Bool => bits != 0,
        ProtoKind.UInt32 or ProtoKind.Fixed32 => (long)(uint)bits,
        ProtoKind.SInt64 => (long)(bits >> 1) ^ -(long)(bits & 1),
        ProtoKind.Int64 or ProtoKind.SFixed64 or ProtoKind.UInt64 or ProtoKind.Fixed64 => (long)bits,
        ProtoKind.SInt32 => (int)((uint)bits >> 1) ^ -(int)(bits & 1),
        _ => (int)bits,
    };

    private static void RequireRead(bool isRead)
    {
        if (!isRead)
        {
            throw new FormatException("The Protobuf data is damaged, or nested too deeply.");
        }
    }

    private static ReadOnlySpan<byte> ReadContent(ref ProtoDecoder decoder, int number, ProtoWire wire, int depth)
    {
        var isRead = decoder.TryReadContent(number, wire, depth, out var content);
        RequireRead(isRead && depth < ProtoDecoder.MaxDepth);
        return content;
    }

    private object?[] ReadFields(ProtoMessagePlan message, ReadOnlySpan<byte> data, int depth)
    {
        var values = new object?[message.Type.Fields.Count];
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            RequireRead(decoder.TryReadTag(out var number, out var wire));
            if (message.Find(number) is not { } field || !field.Shape.Accepts(wire))
            {
                RequireRead(decoder.TrySkip(number, wire, depth));
            }
            else if (field.IsMap)
            {
                values[field.Place] ??= new Dictionary<object, object?>();
                ReadEntry(field, ReadContent(ref decoder, number, wire, depth), depth + 1, values[field.Place]!);
            }
            else if (field.IsList)
            {
                values[field.Place] ??= new List<object?>();
                ReadItems(field, ref decoder, wire, depth, (List<object?>)values[field.Place]!);
            }
            else if (field.Member < 0)
            {
                values[field.Place] = ReadValue(field, ref decoder, wire, depth);
            }
            else
            {
                // The last member of a oneof is the one that counts.
                var type = message.Type.Fields[field.Place].Type;
                var choice = new object?[type.Fields.Count];
                choice[field.Member] = ReadValue(field, ref decoder, wire, depth);
                values[field.Place] = form.OfFields(type, choice);
            }
        }

        foreach (var field in message.Fields)
        {
            values[field.Place] ??= field.Member < 0 ? GetValueOfAbsentField(field) : null;
        }

        return values;
    }

    /// <summary>
    /// The value of a field that is absent from the data. Protobuf omits empty and zero values, unless the field tracks
    /// presence.
    /// </summary>
    private object? GetValueOfAbsentField(ProtoFieldPlan field) => field switch
    {
        { IsMap: true } => new Dictionary<object, object?>(),
        { IsList: true } => new List<object?>(),
        { Shape.HasPresence: true } or { Shape.IsMessage: true } => null,
        { Shape.Kind: ProtoKind.String } => field.Shape.DefaultText,
        { Shape.Kind: ProtoKind.Bytes } => Array.Empty<byte>(),
        _ => ConvertScalar(field, field.Shape.Default),
    };

    private void ReadEntry(ProtoFieldPlan field, ReadOnlySpan<byte> data, int depth, object map)
    {
        var entry = ReadFields(field.Message!, data, depth);
        var key = entry[0] ?? throw new FormatException("A map has an entry without a key.");
        var value = entry[1];
        if (value is null && form.Rules.IsConnect)
        {
            // Connect's maps cannot hold null, so an absent message is read as an empty one.
            value = ReadMessage(field.Message!.Fields[1], [], depth);
        }

        ((Dictionary<object, object?>)map)[key] = value;
    }

    private void ReadItems(
        ProtoFieldPlan field, ref ProtoDecoder decoder, ProtoWire wire, int depth, List<object?> items)
    {
        if (!field.Shape.IsScalar || wire != ProtoWire.Length)
        {
            items.Add(ReadValue(field, ref decoder, wire, depth));
            return;
        }

        var packed = new ProtoDecoder(ReadContent(ref decoder, field.Shape.Number, wire, depth));
        while (!packed.IsAtEnd)
        {
            RequireRead(packed.TryReadBits(field.Shape.Wire, out var bits));
            items.Add(ConvertScalar(field, bits));
        }
    }

    private object? ReadValue(ProtoFieldPlan field, ref ProtoDecoder decoder, ProtoWire wire, int depth)
    {
        if (field.Shape.IsScalar)
        {
            RequireRead(decoder.TryReadBits(wire, out var bits));
            return ConvertScalar(field, bits);
        }

        var content = ReadContent(ref decoder, field.Shape.Number, wire, depth);
        switch (field.Shape.Kind)
        {
            case ProtoKind.String:
                RequireRead(Utf8.IsValid(content));
                return Encoding.UTF8.GetString(content);
            case ProtoKind.Bytes:
                return content.ToArray();
            default:
                return ReadMessage(field, content, depth + 1);
        }
    }

    private object? ReadMessage(ProtoFieldPlan field, ReadOnlySpan<byte> data, int depth)
    {
        if (field.Message is { } message)
        {
            return field.IsWrapper ? ReadFields(message, data, depth)[0] : Read(message, field.Type, data, depth);
        }

        // The message is a logical type. Collect its integer fields, indexed by field number:
        //   Decimal    1 unscaled value (bytes), 2 precision, 3 scale
        //   Date       1 year, 2 month, 3 day
        //   TimeOfDay  1 hours, 2 minutes, 3 seconds, 4 nanos
        //   Timestamp  1 seconds, 2 nanos
        Span<long> numbers = stackalloc long[5];
        ReadOnlySpan<byte> unscaled = [];
        var decoder = new ProtoDecoder(data);
        while (!decoder.IsAtEnd)
        {
            RequireRead(decoder.TryReadTag(out var number, out var wire));
            if (number < numbers.Length && wire == ProtoWire.Varint)
            {
                RequireRead(decoder.TryReadVarint(out var bits));
                numbers[number] = (long)bits;
            }
            else if (number == 1 && wire == ProtoWire.Length)
            {
                RequireRead(decoder.TryReadContent(number, wire, depth: 0, out unscaled));
            }
            else
            {
                RequireRead(decoder.TrySkip(number, wire, depth: 0));
            }
        }

        if (field.Type.Kind != DataKind.Decimal)
        {
            return ConvertTime(field, numbers);
        }

        var scale = (int)numbers[3];
        RequireRead(Math.Abs((long)scale) <= MaxScale);
        return form.OfDecimal(field.Type, unscaled, scale);
    }

    /// <param name="numbers">The fields of the message, by their numbers.</param>
    private object ConvertTime(ProtoFieldPlan field, ReadOnlySpan<long> numbers)
    {
        try
        {
            checked
            {
                if (field.Type.Kind == DataKind.Date)
                {
                    return form.OfNumber(
                        field.Type,
                        new DateOnly((int)numbers[1], (int)numbers[2], (int)numbers[3]).DayNumber - ValueForm.EpochDay);
                }

                var (seconds, nanos) = field.Type.Kind == DataKind.Time
                    ? ((((numbers[1] * 60) + numbers[2]) * 60) + numbers[3], numbers[4])
                    : (numbers[1], numbers[2]);
                var (milliseconds, ticks) = Math.DivRem(
                    nanos / TimeSpan.NanosecondsPerTick, TimeSpan.TicksPerMillisecond);
                return form.OfNumber(
                    field.Type, (long)(((Int128)seconds * TimeSpan.MillisecondsPerSecond) + milliseconds), (int)ticks);
            }
        }
        catch (Exception e) when (e is ArgumentOutOfRangeException or OverflowException)
        {
            throw new FormatException(
                $"{field.Shape.Name} has no valid {field.Type.Kind.ToString().ToLowerInvariant()}: its fields are "
                    + $"{string.Join(", ", numbers[1..].TrimEnd(0).ToArray().DefaultIfEmpty())}.",
                e);
        }
    }

    private object ConvertScalar(ProtoFieldPlan field, ulong bits)
    {
        if (field.Shape.Kind == ProtoKind.Enum)
        {
            return field.Shape.Enum!.FindName((int)bits) ?? ((int)bits).ToString(CultureInfo.InvariantCulture);
        }

        if (bits > long.MaxValue && field.Shape.Kind is ProtoKind.UInt64 or ProtoKind.Fixed64)
        {
            form.ReportNegativeNumber(field.Shape.Name);
        }

        var value = DecodeScalar(field.Shape.Kind, bits);
        return value is int number && field.Type.Kind != DataKind.Int32 ? form.OfNumber(field.Type, number) : value;
    }
}
