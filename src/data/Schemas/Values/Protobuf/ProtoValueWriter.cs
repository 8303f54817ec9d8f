using System.Globalization;
using System.Text;

namespace Milena.Schemas;

/// <summary>Writes values as Protobuf messages. If a field does not track presence, null becomes 0 or the empty string.</summary>
/// <remarks>The bytes of a key decide its partition, so what a form writes for a value must not change between versions.</remarks>
internal readonly struct ProtoValueWriter(ProtoEncoder to, ValueForm form)
{
    /// <param name="value">A struct.</param>
    /// <exception cref="FormatException">A value does not fit its field.</exception>
    public void Write(ProtoMessagePlan message, object value)
    {
        foreach (var field in message.Fields)
        {
            WriteField(field, FindValue(message.Type, field, value));
        }
    }

    private object? FindValue(DataType type, ProtoFieldPlan field, object value)
    {
        var isFound = form.TryGetField(type, value, field.Place, out var content);
        if (field.Member < 0 || (isFound && content is null))
        {
            return content;
        }

        // A struct that has no field for a oneof may have its members as fields of its own.
        form.TryGetField(type.Fields[field.Place].Type, isFound && form.IsStruct(content!) ? content! : value, field.Member, out content);
        return content;
    }

    private void WriteField(ProtoFieldPlan field, object? value)
    {
        switch (value)
        {
            case null when field.Shape.IsRequired:
                throw new FormatException($"The field '{field.Shape.Name}' must have a value.");
            case null:
                break;
            case not null when !field.Shape.IsRepeated:
                if (field.Shape.HasPresence || !IsEmpty(field, value))
                {
                    WriteValue(field, value);
                }

                break;
            case IReadOnlyDictionary<object, object?> map when field.IsMap:
                foreach (var (key, item) in map)
                {
                    WriteEntry(field, key, item);
                }

                break;
            case IReadOnlyList<object?> list when field.IsList:
                WriteItems(field, list);
                break;
            default:
                throw Wrong(field, value);
        }
    }

    private void WriteEntry(ProtoFieldPlan map, object key, object? value)
    {
        to.WriteTag(map.Shape.Number, ProtoWire.Length);
        var start = to.Begin();
        if (form.Rules.IsConnect)
        {
            WriteValue(map.Message!.Fields[0], key);
            WriteValue(map.Message.Fields[1], value ?? throw HoldsNull(map));
        }
        else
        {
            WriteField(map.Message!.Fields[0], key);
            WriteField(map.Message.Fields[1], value);
        }

        to.End(start);
    }

    private void WriteItems(ProtoFieldPlan field, IReadOnlyList<object?> list)
    {
        if (form.Rules.IsConnect && list.Contains(null))
        {
            throw HoldsNull(field);
        }

        if (!field.Shape.IsPacked)
        {
            for (var i = 0; i < list.Count; i++)
            {
                WriteValue(field, list[i]);
            }
        }
        else if (list.Count > 0)
        {
            to.WriteTag(field.Shape.Number, ProtoWire.Length);
            var start = to.Begin();
            for (var i = 0; i < list.Count; i++)
            {
                to.WriteBits(field.Shape.Wire, BitsOf(field, list[i]));
            }

            to.End(start);
        }
    }

    /// <param name="value">Null only for an item of an SQL array. Like ksqlDB, this writes an empty value for it.</param>
    private void WriteValue(ProtoFieldPlan field, object? value)
    {
        to.WriteTag(field.Shape.Number, field.Shape.Wire);
        switch (field.Shape.Kind, value)
        {
            case ( <= ProtoKind.Enum, _):
                to.WriteBits(field.Shape.Wire, BitsOf(field, value));
                break;
            case (ProtoKind.String, string or null):
                to.WriteContent(Encoding.UTF8.GetBytes((string?)value ?? ""));
                break;
            case (ProtoKind.Bytes, byte[] or null):
                to.WriteContent((byte[]?)value);
                break;
            case (ProtoKind.Group, _):
                WriteMessage(field, value);
                to.WriteTag(field.Shape.Number, ProtoWire.EndGroup);
                break;
            case (ProtoKind.Message, _):
                var start = to.Begin();
                WriteMessage(field, value);
                to.End(start);
                break;
            default:
                throw Wrong(field, value!);
        }
    }

    private void WriteMessage(ProtoFieldPlan field, object? value)
    {
        switch (field.Type.Kind, value)
        {
            case (_, null):
                break;
            case (DataKind.Struct, _) when form.IsStruct(value):
                Write(field.Message!, value);
                break;
            case (_, _) when field.IsWrapper:
                WriteField(field.Message!.Fields[0], value);
                break;
            case (DataKind.Decimal, _) when form.FindUnscaled(value, field.Type.Scale) is { } unscaled:
                to.WriteTag(1, ProtoWire.Length);
                to.WriteContent(unscaled.ToByteArray(isBigEndian: true));
                WriteNumber(2, form.Rules.IsConnect ? 0 : field.Type.Precision);
                WriteNumber(3, field.Type.Scale);
                break;
            case (var kind, _) when form.FindTime(field.Type, value, out var number, out var ticks) == kind:
                WriteTime(field, number, ticks);
                break;
            default:
                throw Wrong(field, value);
        }
    }

    /// <param name="number">Days or milliseconds.</param>
    private void WriteTime(ProtoFieldPlan field, long number, int ticks)
    {
        if (field.Type.Kind == DataKind.Date)
        {
            var date = number + ValueForm.EpochDay is >= 0 and var day && day <= DateOnly.MaxValue.DayNumber
                ? DateOnly.FromDayNumber((int)day)
                : throw new FormatException(
                    $"The day {number} since 1970 is no value of the field '{field.Shape.Name}': Protobuf's dates end with the years 1 and 9999. "
                    + "Write it as a number, or in Avro.");
            WriteNumber(1, date.Year);
            WriteNumber(2, date.Month);
            WriteNumber(3, date.Day);
            return;
        }

        // The nanoseconds are never negative, even before 1970.
        var (seconds, rest) = Math.DivRem(number, TimeSpan.MillisecondsPerSecond);
        (seconds, rest) = rest < 0 ? (seconds - 1, rest + TimeSpan.MillisecondsPerSecond) : (seconds, rest);
        var nanos = ((rest * TimeSpan.TicksPerMillisecond) + ticks) * TimeSpan.NanosecondsPerTick;
        ReadOnlySpan<long> parts = field.Type.Kind == DataKind.Time ? [seconds / 3600, seconds / 60 % 60, seconds % 60, nanos] : [seconds, nanos];
        for (var i = 0; i < parts.Length; i++)
        {
            WriteNumber(i + 1, parts[i]);
        }
    }

    private void WriteNumber(int field, long value)
    {
        if (value != 0)
        {
            to.WriteTag(field, ProtoWire.Varint);
            to.WriteVarint((ulong)value);
        }
    }

    private bool IsEmpty(ProtoFieldPlan field, object value) => field.Shape.Kind switch
    {
        ProtoKind.String => value is "",
        ProtoKind.Bytes => value is byte[] { Length: 0 },
        _ => field.Shape.IsScalar && BitsOf(field, value) == 0,
    };

    private ulong BitsOf(ProtoFieldPlan field, object? value)
    {
        switch (field.Shape.Kind, value)
        {
            case (_, null):
                return 0;
            case (ProtoKind.Bool, bool flag):
                return flag ? 1UL : 0;
            case (ProtoKind.Double, double or float):
                return BitConverter.DoubleToUInt64Bits(Convert.ToDouble(value, CultureInfo.InvariantCulture));
            case (ProtoKind.Float, float number):
                return BitConverter.SingleToUInt32Bits(number);
            case (ProtoKind.Enum, string name)
                when field.Shape.Enum!.TryFind(name, out var constant) || int.TryParse(name, CultureInfo.InvariantCulture, out constant):
                return (ulong)(long)constant;
            case ( < ProtoKind.Bool and not (ProtoKind.Double or ProtoKind.Float), long or int or short or sbyte):
                var whole = Convert.ToInt64(value, CultureInfo.InvariantCulture);
                return field.Shape.Kind switch
                {
                    ProtoKind.Int32 or ProtoKind.SFixed32 or ProtoKind.SInt32 when whole != (int)whole => throw Wrong(field, value),
                    ProtoKind.UInt32 or ProtoKind.Fixed32 when whole != (uint)whole => throw Wrong(field, value),
                    ProtoKind.SInt32 or ProtoKind.SInt64 => (ulong)((whole << 1) ^ (whole >> 63)),
                    _ => (ulong)whole,
                };
            default:
                throw Wrong(field, value);
        }
    }

    private static FormatException HoldsNull(ProtoFieldPlan field) =>
        new($"The {(field.IsMap ? "map" : "list")} '{field.Shape.Name}' holds null, which Protobuf cannot write.");

    private FormatException Wrong(ProtoFieldPlan field, object value) =>
        new($"{form.Describe(value)} is no value of the Protobuf field '{field.Shape.Name}' ({field.Shape.Kind.ToString().ToLowerInvariant()}).");
}
