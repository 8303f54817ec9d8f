using System.Collections;
using System.Globalization;
using System.Text;
using Milena.Schemas;
using Milena.Sql.Types;

namespace Milena.Sql.Formats;

/// <summary>Writes rows as messages. If a field does not track presence, null becomes 0 or the empty string.</summary>
internal sealed class ProtoRowWriter(ProtoEncoder to)
{
    private const int MsPerSecond = 1000;
    private const int NanosecondsPerMs = 1_000_000;

    private static readonly int Epoch = DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber;

    /// <exception cref="FormatException">A value does not fit its field.</exception>
    public void Write(ProtoRow row, object?[] values)
    {
        foreach (var column in row.Columns)
        {
            switch (column.Member < 0 ? values[column.Place] : (values[column.Place] as object?[])?[column.Member])
            {
                case null when column.Shape.IsRequired:
                    throw new FormatException($"The field '{column.Shape.Name}' must have a value.");
                case null:
                    break;
                case IDictionary<object, object?> map when column.IsMap:
                    foreach (var (key, value) in map)
                    {
                        to.WriteTag(column.Shape.Number, ProtoWire.Length);
                        var start = to.Begin();
                        Write(column.Row!, [key, value]);
                        to.End(start);
                    }

                    break;
                case IList list when column.IsList:
                    WriteItems(column, list);
                    break;
                case var value when column.Shape.HasPresence || !IsEmpty(column, value):
                    WriteValue(column, value);
                    break;
            }
        }
    }

    private static bool IsEmpty(ProtoColumn column, object value) => column.Content switch
    {
        ProtoContent.Scalar => BitsOf(column, value) == 0,
        ProtoContent.Text => value is "",
        ProtoContent.Bytes => value is byte[] { Length: 0 },
        _ => false,
    };

    private static FormatException Wrong(ProtoColumn column, object value) =>
        new($"{value} is no value of the Protobuf field '{column.Shape.Name}' ({column.Shape.Kind.ToString().ToLowerInvariant()}).");

    private static ulong BitsOf(ProtoColumn column, object? value)
    {
        switch (column.Shape.Kind, value)
        {
            case (_, null):
                return 0;
            case (ProtoKind.Bool, bool flag):
                return flag ? 1UL : 0;
            case (ProtoKind.Double, double number):
                return BitConverter.DoubleToUInt64Bits(number);
            case (ProtoKind.Float, float number):
                return BitConverter.SingleToUInt32Bits(number);
            case (ProtoKind.Enum, string name)
                when column.Shape.Enum!.TryFind(name, out var constant) || int.TryParse(name, CultureInfo.InvariantCulture, out constant):
                return (ulong)(long)constant;
            case ( < ProtoKind.Bool and not (ProtoKind.Double or ProtoKind.Float), int or long):
                var whole = Convert.ToInt64(value, CultureInfo.InvariantCulture);
                return column.Shape.Kind switch
                {
                    ProtoKind.UInt32 or ProtoKind.Fixed32 when whole is < 0 or > uint.MaxValue => throw Wrong(column, value),
                    ProtoKind.SInt32 or ProtoKind.SInt64 => (ulong)((whole << 1) ^ (whole >> 63)),
                    _ => (ulong)whole,
                };
            default:
                throw Wrong(column, value);
        }
    }

    private void WriteItems(ProtoColumn column, IList list)
    {
        if (!column.Shape.IsPacked)
        {
            foreach (var item in list)
            {
                WriteValue(column, item);
            }
        }
        else if (list.Count > 0)
        {
            to.WriteTag(column.Shape.Number, ProtoWire.Length);
            var start = to.Begin();
            foreach (var item in list)
            {
                to.WriteBits(column.Shape.Wire, BitsOf(column, item));
            }

            to.End(start);
        }
    }

    /// <param name="value">Null only for a list item. It is written as an empty value, because Protobuf lists cannot contain null.</param>
    private void WriteValue(ProtoColumn column, object? value)
    {
        to.WriteTag(column.Shape.Number, column.Shape.Wire);
        switch (column.Content)
        {
            case ProtoContent.Scalar:
                to.WriteBits(column.Shape.Wire, BitsOf(column, value));
                return;
            case ProtoContent.Text:
                to.WriteContent(Encoding.UTF8.GetBytes((string?)value ?? ""));
                return;
            case ProtoContent.Bytes:
                to.WriteContent((byte[]?)value ?? []);
                return;
        }

        if (column.Shape.Wire == ProtoWire.StartGroup)
        {
            WriteMessage(column, value);
            to.WriteTag(column.Shape.Number, ProtoWire.EndGroup);
            return;
        }

        var start = to.Begin();
        WriteMessage(column, value);
        to.End(start);
    }

    private void WriteMessage(ProtoColumn column, object? value)
    {
        switch (column.Content, value)
        {
            case (_, null):
                break;
            case (ProtoContent.Row, object?[] row):
                Write(column.Row!, row);
                break;
            case (ProtoContent.Wrapper, _):
                Write(column.Row!, [value]);
                break;
            case (ProtoContent.Decimal, decimal number):
                var digits = (DecimalType)column.Type;
                to.WriteTag(1, ProtoWire.Length);
                to.WriteContent(UnscaledNumbers.Write(number, digits.Scale).ToByteArray(isBigEndian: true));
                WriteNumber(2, digits.Precision);
                WriteNumber(3, digits.Scale);
                break;
            case (ProtoContent.Date, int days):
                var date = days >= -Epoch && days <= DateOnly.MaxValue.DayNumber - Epoch
                    ? DateOnly.FromDayNumber(days + Epoch)
                    : throw Wrong(column, value);
                WriteNumber(1, date.Year);
                WriteNumber(2, date.Month);
                WriteNumber(3, date.Day);
                break;
            case (ProtoContent.TimeOfDay, int ms):
                WriteNumber(1, ms / MsPerSecond / 3600);
                WriteNumber(2, ms / MsPerSecond / 60 % 60);
                WriteNumber(3, ms / MsPerSecond % 60);
                WriteNumber(4, (long)(ms % MsPerSecond) * NanosecondsPerMs);
                break;
            case (ProtoContent.Timestamp, long ms):
                var rest = ((ms % MsPerSecond) + MsPerSecond) % MsPerSecond;
                WriteNumber(1, (ms - rest) / MsPerSecond);
                WriteNumber(2, rest * NanosecondsPerMs);
                break;
            default:
                throw Wrong(column, value);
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
}
