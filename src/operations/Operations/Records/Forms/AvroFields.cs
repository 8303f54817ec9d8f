using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Operations.Records.Forms;

/// <summary>Shows Avro's types as fields of a form.</summary>
internal static class AvroFields
{
    public static SchemaField Of(string name, AvroType type, AvroField? field = null, string? branch = null)
    {
        var logical = type.Properties.GetValueOrDefault("logicalType") is { Kind: JsonKind.Text } named ? named.Text : null;
        var kind = type.Kind switch
        {
            AvroKind.Null => FieldKind.Null,
            AvroKind.Boolean => FieldKind.YesNo,
            AvroKind.Int or AvroKind.Long => logical is null ? FieldKind.WholeNumber : FieldKind.Text,
            AvroKind.Float or AvroKind.Double => FieldKind.DecimalNumber,
            AvroKind.Enum => FieldKind.Choice,
            AvroKind.Record => FieldKind.Object,
            AvroKind.Array => FieldKind.List,
            AvroKind.Map => FieldKind.Map,
            AvroKind.Union => FieldKind.Union,
            _ => FieldKind.Text,
        };
        return new SchemaField(name, kind, logical ?? type.Name?.Name ?? type.KindName, () => type.Kind switch
        {
            AvroKind.Record => [.. type.Fields.Select(one => Of(one.Name, one.Type, one))],
            AvroKind.Union => [.. type.Parts.Select(one => Of("", one, branch: one.BranchName))],
            AvroKind.Array or AvroKind.Map => [Of("", type.Parts[0])],
            _ => [],
        })
        {
            Description = field?.Doc ?? type.Doc,
            Default = field?.Default is { } value ? JsonSchema.TextOf(value) : null,
            Choices = type.Symbols,
            Branch = type.Kind == AvroKind.Null ? null : branch,
            Convert = type.Kind switch
            {
                AvroKind.Int or AvroKind.Long when logical is not null => text => NumberOf(text.Trim(), logical),
                AvroKind.Bytes or AvroKind.Fixed when logical == "decimal" => text => DecimalOf(text.Trim(), type),
                AvroKind.Bytes or AvroKind.Fixed => text => Quote(Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text))),
                _ => null,
            },
        };
    }

    /// <summary>Converts a date or time to Avro's number for the logical type. A plain number stays unchanged.</summary>
    private static string NumberOf(string text, string logical)
    {
        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            return number.ToString(CultureInfo.InvariantCulture);
        }

        long? ticks = logical.StartsWith("time-", StringComparison.Ordinal)
            ? TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var time) ? time.Ticks : null
            : DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var moment)
                ? moment.UtcTicks - DateTime.UnixEpoch.Ticks
            : null;
        if (ticks is not { } found)
        {
            throw new FormatException(
                text.Length == 0
                    ? "A date or time is missing."
                    : $"'{text}' is no "
                        + $"{(logical.StartsWith("time-", StringComparison.Ordinal) ? "time, such as 18:30" : "date, such as 2026-01-31 18:30")}.");
        }

        var unit = logical switch
        {
            "date" => TimeSpan.TicksPerDay,
            _ when logical.EndsWith("-millis", StringComparison.Ordinal) => TimeSpan.TicksPerMillisecond,
            _ when logical.EndsWith("-micros", StringComparison.Ordinal) => TimeSpan.TicksPerMicrosecond,
            _ when logical.EndsWith("-nanos", StringComparison.Ordinal) => 0,
            _ => throw new FormatException($"'{text}' is no number."),
        };
        return (unit == 0 ? found * 100 : Math.DivRem(found, unit).Quotient).ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Encodes an Avro decimal: the unscaled value in the fewest bytes, or padded to the size of a fixed.</summary>
    private static string DecimalOf(string text, AvroType type)
    {
        const int maxScale = 150;
        if (!int.TryParse(type.Properties.GetValueOrDefault("scale")?.Text ?? "0", NumberStyles.None, CultureInfo.InvariantCulture, out var scale)
            || scale > maxScale)
        {
            throw new FormatException("The schema gives the number no scale that can be written.");
        }

        var point = text.IndexOf('.', StringComparison.Ordinal);
        var fraction = point < 0 ? "" : text[(point + 1)..].TrimEnd('0');
        if (fraction.Length > scale
            || !BigInteger.TryParse(
                $"{(point < 0 ? text : text[..point])}{fraction.PadRight(scale, '0')}",
                NumberStyles.AllowLeadingSign,
                CultureInfo.InvariantCulture,
                out var unscaled))
        {
            throw new FormatException($"'{text}' is no number with up to {scale} digits behind the point.");
        }

        var bytes = unscaled.ToByteArray(isUnsigned: false, isBigEndian: true);
        if (type.Kind == AvroKind.Fixed && bytes.Length < type.Size)
        {
            bytes = [.. Enumerable.Repeat(unscaled.Sign < 0 ? byte.MaxValue : byte.MinValue, type.Size - bytes.Length), .. bytes];
        }

        return Quote(Encoding.Latin1.GetString(bytes));
    }

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";
}
