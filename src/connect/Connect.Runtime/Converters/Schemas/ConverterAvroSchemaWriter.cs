using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Connect.Api;
using Milena.Connect.Formats;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>
/// Writes the schema that <see cref="AvroConverter"/> registers. It keeps defaults, unions and enums.
/// </summary>
internal sealed class ConverterAvroSchemaWriter(bool isEnhanced, bool hasMetaData) : AvroSchemaWriter
{
    protected override string? NameOf(Schema schema)
    {
        if (IsEnum(schema))
        {
            return schema.Parameters[AvroNames.Enum] ?? NextStructName();
        }

        if (schema.Type == SchemaType.Struct)
        {
            return schema.Name ?? NextStructName();
        }

        return null;
    }

    protected override void Write(Utf8JsonWriter json, Schema schema)
    {
        if (schema.Name == AvroNames.Union)
        {
            json.WriteStartArray();
            if (schema.IsOptional)
            {
                json.WriteStringValue("null");
            }

            foreach (var branch in schema.Fields)
            {
                WriteType(json, branch.Schema);
            }

            json.WriteEndArray();
        }
        else if (schema is { IsOptional: true, Default: not null })
        {
            // The default of a union has the type of its first branch.
            json.WriteStartArray();
            WriteType(json, schema);
            json.WriteStringValue("null");
            json.WriteEndArray();
        }
        else
        {
            base.Write(json, schema);
        }
    }

    protected override void WriteDefinition(Utf8JsonWriter json, Schema schema, string? name)
    {
        if (schema.Type != SchemaType.String || !IsEnum(schema))
        {
            base.WriteDefinition(json, schema, name);
            return;
        }

        json.WriteString("type", "enum");
        json.WriteString("name", name);
        json.WriteStartArray("symbols");
        foreach (var (_, symbol) in schema.Parameters.Where(
            parameter => parameter.Key.StartsWith($"{AvroNames.Enum}.", StringComparison.Ordinal)))
        {
            json.WriteStringValue(symbol);
        }

        json.WriteEndArray();
    }

    protected override void WriteMapEntry(Utf8JsonWriter json, Schema map, Field[] fields)
    {
        WriteRecord(json, map.Name ?? NextMapEntryName(), fields);
        if (map.Name is not null || MapEntryCount > 1)
        {
            json.WriteString(AvroNames.ConnectInternalType, AvroNames.MapEntry);
        }
    }

    protected override void WriteFieldDefault(Utf8JsonWriter json, Schema schema)
    {
        if (schema.Default is not null || schema.IsOptional)
        {
            json.WritePropertyName("default");
            WriteDefault(json, schema, schema.Default);
        }
    }

    /// <summary>
    /// Keeps Confluent's order of properties: registries treat a schema with another order as a different schema.
    /// </summary>
    protected override void WriteProperties(Utf8JsonWriter json, Schema schema)
    {
        var isDecimal = schema.Name == LogicalTypes.Decimal && TryWriteScaleAndPrecision(json, schema);
        if (hasMetaData)
        {
            WriteMetaData(json, schema);
        }

        if (isDecimal)
        {
            json.WriteString(AvroNames.LogicalType, AvroNames.DecimalType);
        }

        WriteTemporalType(json, schema);
    }

    private bool IsEnum(Schema schema) => isEnhanced && schema.Parameters.ContainsKey(AvroNames.Enum);

    /// <returns>False if Avro cannot represent the decimal: its scale is negative or exceeds its precision.</returns>
    private static bool TryWriteScaleAndPrecision(Utf8JsonWriter json, Schema schema)
    {
        var scale = LogicalTypes.ScaleOf(schema);
        var precision = ConnectForm.PrecisionOf(schema);
        if (scale < 0 || scale > precision)
        {
            return false;
        }

        json.WriteNumber(AvroNames.Scale, scale);
        json.WriteNumber(AvroNames.Precision, precision);
        return true;
    }

    private void WriteMetaData(Utf8JsonWriter json, Schema schema)
    {
        json.WriteUnlessNull(AvroNames.ConnectDoc, schema.Doc);
        WriteVersionAndParameters(json, schema);

        // Write no default into a named type: all fields of that type share its definition, and Confluent's converter
        // would read null as this default in the other fields.
        if (schema.Default is not null && schema.Type != SchemaType.Struct && !IsEnum(schema))
        {
            json.WritePropertyName(AvroNames.ConnectDefault);
            WriteDefault(json, schema, schema.Default);
        }

        WriteConnectNameAndType(json, schema);
    }

    private static void WriteDefault(Utf8JsonWriter json, Schema schema, object? value)
    {
        var physicalValue = value is null ? null : LogicalValues.ToPhysical(schema, value);
        switch (physicalValue)
        {
            case null:
                json.WriteNullValue();
                break;
            case string text:
                json.WriteStringValue(text);
                break;
            case bool flag:
                json.WriteBooleanValue(flag);
                break;
            case byte[] bytes:
                json.WriteStringValue(Encoding.Latin1.GetString(bytes));
                break;
            case float or double:
                var number = JavaText.Of(value);
                var isFinite = char.IsAsciiDigit(number[^1]);
                if (!isFinite)
                {
                    throw new DataException($"Avro has no default of {number}.");
                }

                json.WriteRawValue(number);
                break;
            case Struct fields:
                json.WriteStartObject();
                for (var i = 0; i < fields.Schema.Fields.Count; i++)
                {
                    json.WritePropertyName(fields.Schema.Fields[i].Name);
                    WriteDefault(json, fields.Schema.Fields[i].Schema, fields[i]);
                }

                json.WriteEndObject();
                break;
            case IReadOnlyDictionary<object, object?> map when IsAvroMap(schema):
                json.WriteStartObject();
                foreach (var (key, item) in map)
                {
                    json.WritePropertyName((string)key);
                    WriteDefault(json, schema.ValueSchema!, item);
                }

                json.WriteEndObject();
                break;
            case IReadOnlyDictionary<object, object?> map:
                json.WriteStartArray();
                foreach (var (key, item) in map)
                {
                    json.WriteStartObject();
                    json.WritePropertyName(AvroNames.Key);
                    WriteDefault(json, schema.KeySchema!, key);
                    json.WritePropertyName(AvroNames.Value);
                    WriteDefault(json, schema.ValueSchema!, item);
                    json.WriteEndObject();
                }

                json.WriteEndArray();
                break;
            case IReadOnlyList<object?> list:
                json.WriteStartArray();
                foreach (var item in list)
                {
                    WriteDefault(json, schema.ValueSchema!, item);
                }

                json.WriteEndArray();
                break;
            default:
                json.WriteNumberValue(Convert.ToInt64(physicalValue, CultureInfo.InvariantCulture));
                break;
        }
    }
}
