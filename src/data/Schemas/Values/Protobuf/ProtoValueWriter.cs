using System.Globalization;
using System.Text;

namespace Milena.Schemas;

/// <summary>
/// Writes values as Protobuf messages. If a field does not track presence, null becomes 0 or the empty string.
/// </summary>
/// <remarks>
/// A key's bytes determine its partition, so the encoding of a value must not change between releases.
/// </remarks>
internal readonly struct ProtoValueWriter(ProtoEncoder encoder, ValueForm form)
{
    /// <param name="value">A struct.</param>
    /// <exception cref="FormatException">A value does not fit its field.</exception>
    public void Write(ProtoMessagePlan message, object value)
    {
        foreach (var field in message.Fields)
        {
            WriteField(field, GetFieldValue(message.Type, field, value));
        }
    }

    private object? GetFieldValue(DataType type, ProtoFieldPlan field, object value)
    {
        var isFound = form.TryGetField(type, value, field.Place, out var content);
        var isOneOfMember = field.Member >= 0;
        var isSetToNull = isFound && content is null;
        var canHoldNull = isOneOfMember || field.Shape.HasPresence || field.Shape.IsMessage;
        if (isSetToNull && !canHoldNull && !field.Shape.IsRepeated)
        {
            form.ReportZeroForNull(field.Shape.Name);
        }

        if (!isOneOfMember || isSetToNull)
        {
            return content;
        }

        // If the struct has no nested struct for the oneof, look for the member directly among the struct's fields.
        var holder = isFound && form.IsStruct(content!) ? content! : value;
        form.TryGetField(type.Fields[field.Place].Type, holder, field.Member, out var memberValue);
        return memberValue;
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
                if (field.Shape.HasPresence || !IsDefaultValue(field, value))
                {
                    WriteValue(field, value);
                }

                break;
            case IReadOnlyDictionary<object, object?> map when field.IsMap:
                foreach (var (key, item) in map)
                {
                    WriteMapEntry(field, key, item);
                }

                break;
            case IReadOnlyList<object?> list when field.IsList:
                WriteItems(field, list);
                break;
            default:
                throw CreateMismatchError(field, value);
        }
    }

    private void WriteMapEntry(ProtoFieldPlan map, object key, object? value)
    {
        encoder.WriteTag(map.Shape.Number, ProtoWire.Length);
        var start = encoder.BeginDelimited();
        if (form.Rules.IsConnect)
        {
            WriteValue(map.Message!.Fields[0], key);
            if (value is null)
            {
                throw CreateNullItemError(map);
            }

            WriteValue(map.Message.Fields[1], value);
        }
        else
        {
            WriteField(map.Message!.Fields[0], key);
            WriteField(map.Message.Fields[1], value);
        }

        encoder.EndDelimited(start);
    }

    private void WriteItems(ProtoFieldPlan field, IReadOnlyList<object?> list)
    {
        if (form.Rules.IsConnect && list.Contains(null))
        {
            throw CreateNullItemError(field);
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
            encoder.WriteTag(field.Shape.Number, ProtoWire.Length);
            var start = encoder.BeginDelimited();
            for (var i = 0; i < list.Count; i++)
            {
                encoder.WriteBits(field.Shape.Wire, EncodeScalar(field, list[i]));
            }

            encoder.EndDelimited(start);
        }
    }

    /// <param name="value">
    /// Null only for an item of an SQL array. Like ksqlDB, this writes an empty value for it.
    /// </param>
    private void WriteValue(ProtoFieldPlan field, object? value)
    {
        encoder.WriteTag(field.Shape.Number, field.Shape.Wire);
        if (field.Shape.IsScalar)
        {
            encoder.WriteBits(field.Shape.Wire, EncodeScalar(field, value));
            return;
        }

        switch (field.Shape.Kind)
        {
            case ProtoKind.String when value is string or null:
                encoder.WriteContent(Encoding.UTF8.GetBytes((string?)value ?? ""));
                break;
            case ProtoKind.Bytes when value is byte[] or null:
                encoder.WriteContent((byte[]?)value);
                break;
            case ProtoKind.Group:
                WriteMessage(field, value);
                encoder.WriteTag(field.Shape.Number, ProtoWire.EndGroup);
                break;
            case ProtoKind.Message:
                var start = encoder.BeginDelimited();
                WriteMessage(field, value);
                encoder.EndDelimited(start);
                break;
            default:
                throw CreateMismatchError(field, value!);
        }
    }

    private void WriteMessage(ProtoFieldPlan field, object? value)
    {
        if (value is null)
        {
            return;
        }

        var kind = field.Type.Kind;
        if (kind == DataKind.Struct && form.IsStruct(value))
        {
            Write(field.Message!, value);
        }
        else if (field.IsWrapper)
        {
            WriteField(field.Message!.Fields[0], value);
        }
        else if (kind == DataKind.Decimal && form.FindUnscaled(value, field.Type.Scale) is { } unscaled)
        {
            WriteDecimal(field.Type, unscaled.ToByteArray(isBigEndian: true));
        }
        else if (form.FindTime(field.Type, value, out var number, out var ticks) == kind)
        {
            WriteTime(field, number, ticks);
        }
        else
        {
            throw CreateMismatchError(field, value);
        }
    }

    /// <summary>Writes confluent.type.Decimal, whose fields are 1: value, 2: precision, 3: scale.</summary>
    private void WriteDecimal(DataType type, byte[] unscaled)
    {
        encoder.WriteTag(1, ProtoWire.Length);
        encoder.WriteContent(unscaled);
        if (!form.Rules.IsConnect)
        {
            WriteVarintUnlessZero(2, type.Precision);
        }

        WriteVarintUnlessZero(3, type.Scale);
    }

    /// <param name="number">Days or milliseconds.</param>
    private void WriteTime(ProtoFieldPlan field, long number, int ticks)
    {
        if (field.Type.Kind == DataKind.Date)
        {
            WriteDate(field, number);
            return;
        }

        // The nanoseconds are never negative, even before 1970.
        var (seconds, milliseconds) = Math.DivRem(number, TimeSpan.MillisecondsPerSecond);
        if (milliseconds < 0)
        {
            seconds--;
            milliseconds += TimeSpan.MillisecondsPerSecond;
        }

        var nanos = ((milliseconds * TimeSpan.TicksPerMillisecond) + ticks) * TimeSpan.NanosecondsPerTick;
        if (field.Type.Kind == DataKind.Time)
        {
            // The fields of google.type.TimeOfDay: hours, minutes, seconds, nanos.
            WriteVarintUnlessZero(1, seconds / TimeSpan.SecondsPerHour);
            WriteVarintUnlessZero(2, seconds / TimeSpan.SecondsPerMinute % TimeSpan.MinutesPerHour);
            WriteVarintUnlessZero(3, seconds % TimeSpan.SecondsPerMinute);
            WriteVarintUnlessZero(4, nanos);
        }
        else
        {
            // The fields of google.protobuf.Timestamp.
            WriteVarintUnlessZero(1, seconds);
            WriteVarintUnlessZero(2, nanos);
        }
    }

    /// <summary>Writes google.type.Date.</summary>
    private void WriteDate(ProtoFieldPlan field, long daysSinceEpoch)
    {
        var dayNumber = daysSinceEpoch + ValueForm.EpochDay;
        if (dayNumber < 0 || dayNumber > DateOnly.MaxValue.DayNumber)
        {
            throw new FormatException(
                $"The day {daysSinceEpoch} since 1970 is no value of the field '{field.Shape.Name}': "
                + "Protobuf's dates end with the years 1 and 9999. Write it as a number, or in Avro.");
        }

        var date = DateOnly.FromDayNumber((int)dayNumber);
        WriteVarintUnlessZero(1, date.Year);
        WriteVarintUnlessZero(2, date.Month);
        WriteVarintUnlessZero(3, date.Day);
    }

    private void WriteVarintUnlessZero(int fieldNumber, long value)
    {
        if (value != 0)
        {
            encoder.WriteTag(fieldNumber, ProtoWire.Varint);
            encoder.WriteVarint((ulong)value);
        }
    }

    private bool IsDefaultValue(ProtoFieldPlan field, object value) => field.Shape.Kind switch
    {
        ProtoKind.String => value is "",
        ProtoKind.Bytes => value is byte[] { Length: 0 },
        _ => field.Shape.IsScalar && EncodeScalar(field, value) == 0,
    };

    private ulong EncodeScalar(ProtoFieldPlan field, object? value)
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
                when field.Shape.Enum!.TryFind(name, out var constant)
                    || int.TryParse(name, CultureInfo.InvariantCulture, out constant):
                return (ulong)(long)constant;
            case (_, long or int or short or sbyte) when IsIntegerKind(field.Shape.Kind):
                return EncodeInteger(field, value);
            default:
                throw CreateMismatchError(field, value);
        }
    }

    private static bool IsIntegerKind(ProtoKind kind) => kind is >= ProtoKind.Int32 and <= ProtoKind.SFixed64;

    private ulong EncodeInteger(ProtoFieldPlan field, object value)
    {
        var integer = Convert.ToInt64(value, CultureInfo.InvariantCulture);
        var isInRange = field.Shape.Kind switch
        {
            ProtoKind.Int32 or ProtoKind.SFixed32 or ProtoKind.SInt32 => integer is >= int.MinValue and <= int.MaxValue,
            ProtoKind.UInt32 or ProtoKind.Fixed32 => integer is >= 0 and <= uint.MaxValue,
            _ => true,
        };
        if (!isInRange)
        {
            throw CreateMismatchError(field, value);
        }

        var usesZigzag = field.Shape.Kind is ProtoKind.SInt32 or ProtoKind.SInt64;
        return usesZigzag ? (ulong)((integer << 1) ^ (integer >> 63)) : (ulong)integer;
    }

    private static FormatException CreateNullItemError(ProtoFieldPlan field) =>
        new($"The {(field.IsMap ? "map" : "list")} '{field.Shape.Name}' holds null, which Protobuf cannot write.");

    private FormatException CreateMismatchError(ProtoFieldPlan field, object value) =>
        new($"{form.Describe(value)} is no value of the Protobuf field '{field.Shape.Name}' ({field.Shape.Kind.ToString().ToLowerInvariant()}).");
}
