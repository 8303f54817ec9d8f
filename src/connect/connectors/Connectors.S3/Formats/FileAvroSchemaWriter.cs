using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Connect.Formats;
using Milena.Schemas;

namespace Milena.Connectors.S3;

/// <summary>
/// Generates the schema for the header of an Avro file. The schema has no default values, and uses unions only for
/// optional values.
/// </summary>
/// <param name="hasMetaData">
/// Whether it includes the names and versions of Connect's types (<c>connect.meta.data</c>).
/// </param>
internal sealed partial class FileAvroSchemaWriter(bool hasMetaData) : AvroSchemaWriter
{
    public const int DecimalDigits = 64;

    protected override string? NameOf(Schema schema) => schema switch
    {
        { Type: not SchemaType.Struct } => null,
        { Name: null } => NextStructName(),
        _ => NotInNames().Replace(schema.Name, "_"),
    };

    protected override string FieldNameOf(Field field)
    {
        if (!FieldName().IsMatch(field.Name))
        {
            throw new DataException(
                $"Avro has no field '{field.Name}': names are made of letters, digits and _, and begin with no digit. "
                + "The transform ReplaceField can rename it.");
        }

        return field.Name;
    }

    protected override void WriteType(Utf8JsonWriter json, Schema schema)
    {
        var isNested = schema.Type is SchemaType.Struct or SchemaType.Array or SchemaType.Map;
        var isSmallInteger = schema.Type is SchemaType.Int8 or SchemaType.Int16;
        if (schema.Name is null && !isNested && !isSmallInteger)
        {
            json.WriteStringValue(GetPrimitiveTypeName(schema.Type));
            return;
        }

        base.WriteType(json, schema);
    }

    protected override void WriteMapEntry(Utf8JsonWriter json, Schema map, Field[] fields)
    {
        var isNumbered = MapEntryCount > 0;
        WriteRecord(json, NextMapEntryName(), fields);
        if (isNumbered)
        {
            // Converters recognize a map entry by its default name. An entry with a numbered name needs this property
            // instead.
            json.WriteString(AvroNames.ConnectInternalType, AvroNames.MapEntry);
        }
    }

    protected override void WriteProperties(Utf8JsonWriter json, Schema schema)
    {
        if (schema.Type is SchemaType.Array or SchemaType.Map)
        {
            return;
        }

        if (schema.Type != SchemaType.Struct)
        {
            WriteLogicalType(json, schema);
        }

        if (hasMetaData)
        {
            WriteVersionAndParameters(json, schema);
            WriteConnectNameAndType(json, schema);
        }
    }

    private static void WriteLogicalType(Utf8JsonWriter json, Schema schema)
    {
        WriteTemporalType(json, schema);
        if (schema.Name == LogicalTypes.Decimal && LogicalTypes.ScaleOf(schema) is >= 0 and <= DecimalDigits)
        {
            json.WriteString(AvroNames.LogicalType, AvroNames.DecimalType);
            json.WriteNumber(AvroNames.Scale, LogicalTypes.ScaleOf(schema));
            json.WriteNumber(AvroNames.Precision, DecimalDigits);
        }
    }

    [GeneratedRegex("^[A-Za-z_][A-Za-z0-9_]*$")]
    private static partial Regex FieldName();

    /// <summary>
    /// Matches a character that Avro names do not allow, or the position before a name's leading digit.
    /// </summary>
    [GeneratedRegex("[^A-Za-z0-9_.]|(?<=^|\\.)(?=[0-9])")]
    private static partial Regex NotInNames();
}
