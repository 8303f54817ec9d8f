using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Operations.Records.Forms;

/// <summary>Converts Avro types to form fields.</summary>
internal static class AvroFields
{
    public static SchemaField Of(string name, AvroType type, AvroField? field = null, string? branch = null)
    {
        var logical = type.LogicalType;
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
        var defaultJson = field?.Default is { } value ? JsonSchema.ToJsonText(value) : null;
        return new SchemaField(name, kind, logical ?? type.Name?.Name ?? type.KindName, () => CreateParts(type))
        {
            Description = field?.Doc ?? type.Doc,
            Default = defaultJson,
            Choices = type.Symbols,
            Branch = type.Kind == AvroKind.Null ? null : branch,
            Convert = ChooseConverter(type),
        };
    }

    private static IReadOnlyList<SchemaField> CreateParts(AvroType type) => type.Kind switch
    {
        AvroKind.Record => [.. type.Fields.Select(avroField => Of(avroField.Name, avroField.Type, avroField))],
        AvroKind.Union => [.. type.Parts.Select(part => Of("", part, branch: part.BranchName))],
        AvroKind.Array or AvroKind.Map => [Of("", type.Parts[0])],
        _ => [],
    };

    private static Func<string, string>? ChooseConverter(AvroType type) => type.Kind switch
    {
        AvroKind.Int or AvroKind.Long when type.LogicalType is not null =>
            text => ConvertTimeToNumber(text.Trim(), type),
        AvroKind.Bytes or AvroKind.Fixed when type.LogicalType == "decimal" =>
            text => ToJsonString(AvroLogicalText.ParseDecimal(type, text.Trim())),
        AvroKind.Bytes or AvroKind.Fixed => text => ToJsonString(Encoding.UTF8.GetBytes(text)),
        _ => null,
    };

    /// <summary>
    /// Converts a date or time to Avro's number for the logical type. A plain number stays unchanged.
    /// </summary>
    private static string ConvertTimeToNumber(string text, AvroType type)
    {
        if (text.Length == 0)
        {
            throw new FormatException("A date or time is missing.");
        }

        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
        {
            number = AvroLogicalText.ParseNumber(type, text);
        }

        return number.ToString(CultureInfo.InvariantCulture);
    }

    private static string ToJsonString(byte[] bytes) =>
        $"\"{JsonEncodedText.Encode(Encoding.Latin1.GetString(bytes))}\"";
}
