using System.Globalization;
using System.Text;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>
/// Writes structs as Protobuf messages. Fields are found by name, so that the schema need not be the one that follows from the struct's.
/// </summary>
internal sealed class ProtoStructWriter(ProtoEncoder to)
{
    private const int NanosecondsPerSecond = 1_000_000_000;

    /// <exception cref="DataException">A value does not fit its field.</exception>
    public void Write(ProtoMessagePlan message, Struct value)
    {
        foreach (var field in message.Fields)
        {
            if (FindValue(field, value) is not { } content)
            {
                if (field.Shape.IsRequired)
                {
                    throw new DataException($"The field '{field.Name}' must have a value.");
                }

                continue;
            }

            switch (field, content)
            {
                case ({ Content: ProtoContent.Map }, IReadOnlyDictionary<object, object?> map):
                    foreach (var (key, item) in map)
                    {
                        to.WriteTag(field.Shape.Number, ProtoWire.Length);
                        var start = to.Begin();
                        WriteValue(field.Key!, key);
                        WriteValue(field.Value!, item ?? throw new DataException($"The map '{field.Name}' holds null, which Protobuf cannot write."));
                        to.End(start);
                    }

                    break;
                case ({ IsList: true }, IReadOnlyList<object?> list):
                    WriteItems(field, list);
                    break;
                case ({ IsList: false, Content: not ProtoContent.Map }, _):
                    if (field.Shape.HasPresence || !IsDefault(field, content))
                    {
                        WriteValue(field, content);
                    }

                    break;
                default:
                    throw Wrong(field, content);
            }
        }
    }

    private static object? FindValue(ProtoFieldPlan field, Struct value)
    {
        if (field.Union is not null && value.Schema.FieldOf(field.Union)?.Schema.Type == SchemaType.Struct)
        {
            return value[field.Union] is Struct union && union.Schema.IndexOf(field.Name) is var member and >= 0 ? union[member] : null;
        }

        return value.Schema.IndexOf(field.Name) is var index and >= 0 ? value[index] : null;
    }

    private static DataException Wrong(ProtoFieldPlan field, object value) =>
        new(
            $"{JavaText.Of(value)} ({value.GetType().Name}) is no value of the Protobuf field '{field.Name}' "
            + $"({field.Shape.Kind.ToString().ToLowerInvariant()}).");

    private static bool IsDefault(ProtoFieldPlan field, object value) => field.Content switch
    {
        ProtoContent.Scalar => BitsOf(field, value) == 0,
        ProtoContent.Text => value is "",
        ProtoContent.Bytes => value is byte[] { Length: 0 },
        _ => false,
    };

    private void WriteItems(ProtoFieldPlan field, IReadOnlyList<object?> list)
    {
        var items = list.Select(item => item ?? throw new DataException($"The list '{field.Name}' holds null, which Protobuf cannot write."));
        if (!field.Shape.IsPacked)
        {
            foreach (var item in items)
            {
                WriteValue(field, item);
            }
        }
        else if (list.Count > 0)
        {
            to.WriteTag(field.Shape.Number, ProtoWire.Length);
            var start = to.Begin();
            foreach (var item in items)
            {
                to.WriteBits(field.Shape.Wire, BitsOf(field, item));
            }

            to.End(start);
        }
    }

    private void WriteValue(ProtoFieldPlan field, object value)
    {
        to.WriteTag(field.Shape.Number, field.Shape.Wire);
        switch (field.Content, value)
        {
            case (ProtoContent.Scalar, _):
                to.WriteBits(field.Shape.Wire, BitsOf(field, value));
                return;
            case (ProtoContent.Text, string text):
                to.WriteContent(Encoding.UTF8.GetBytes(text));
                return;
            case (ProtoContent.Bytes, byte[] bytes):
                to.WriteContent(bytes);
                return;
        }

        if (field.Shape.Wire == ProtoWire.StartGroup)
        {
            WriteMessage(field, value);
            to.WriteTag(field.Shape.Number, ProtoWire.EndGroup);
            return;
        }

        var start = to.Begin();
        WriteMessage(field, value);
        to.End(start);
    }

    private void WriteMessage(ProtoFieldPlan field, object value)
    {
        switch (field.Content, value)
        {
            case (ProtoContent.Struct, Struct inner):
                Write(field.Message!, inner);
                break;
            case (ProtoContent.Wrapper, _):
                if (!IsDefault(field.Value!, value))
                {
                    WriteValue(field.Value!, value);
                }

                break;
            case (ProtoContent.Decimal, BigDecimal number):
                var scaled = number.WithScale(LogicalTypes.ScaleOf(field.Schema));
                to.WriteTag(1, ProtoWire.Length);
                to.WriteContent(scaled.Unscaled.ToByteArray(isBigEndian: true));
                WriteNumber(3, scaled.Scale);
                break;
            case (ProtoContent.Date, DateOnly date):
                WriteNumber(1, date.Year);
                WriteNumber(2, date.Month);
                WriteNumber(3, date.Day);
                break;
            case (ProtoContent.TimeOfDay, TimeOnly time):
                WriteNumber(1, time.Hour);
                WriteNumber(2, time.Minute);
                WriteNumber(3, time.Second);
                WriteNumber(4, time.Ticks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick);
                break;
            case (ProtoContent.Timestamp, DateTime moment):
                var nanoseconds = (Int128)(moment - DateTime.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;
                var rest = (long)(((nanoseconds % NanosecondsPerSecond) + NanosecondsPerSecond) % NanosecondsPerSecond);
                WriteNumber(1, (long)((nanoseconds - rest) / NanosecondsPerSecond));
                WriteNumber(2, rest);
                break;
            default:
                throw Wrong(field, value);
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

    private static ulong BitsOf(ProtoFieldPlan field, object value)
    {
        var kind = field.Shape.Kind;
        switch (kind, value)
        {
            case (ProtoKind.Bool, bool flag):
                return flag ? 1UL : 0;
            case (ProtoKind.Double, float or double):
                return BitConverter.DoubleToUInt64Bits(Convert.ToDouble(value, CultureInfo.InvariantCulture));
            case (ProtoKind.Float, float number):
                return BitConverter.SingleToUInt32Bits(number);
            case (ProtoKind.Enum, string name)
                when field.Shape.Enum!.TryFind(name, out var constant) || int.TryParse(name, CultureInfo.InvariantCulture, out constant):
                return (ulong)(long)constant;
            case ( < ProtoKind.Bool and not (ProtoKind.Double or ProtoKind.Float), sbyte or short or int or long):
                var whole = Convert.ToInt64(value, CultureInfo.InvariantCulture);
                return kind switch
                {
                    ProtoKind.Int32 or ProtoKind.SFixed32 or ProtoKind.SInt32 when whole is < int.MinValue or > int.MaxValue =>
                        throw Wrong(field, value),
                    ProtoKind.UInt32 or ProtoKind.Fixed32 when whole is < 0 or > uint.MaxValue => throw Wrong(field, value),
                    ProtoKind.SInt32 or ProtoKind.SInt64 => (ulong)((whole << 1) ^ (whole >> 63)),
                    _ => (ulong)whole,
                };
            default:
                throw Wrong(field, value);
        }
    }
}
