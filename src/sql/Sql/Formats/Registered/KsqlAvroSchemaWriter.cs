using System.Globalization;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>
/// Writes a type as the Avro schema that ksqlDB registers for it. Everything below the root is nullable, and records
/// are named after their path.
/// </summary>
internal static class KsqlAvroSchemaWriter
{
    public const string Namespace = "io.confluent.ksql.avro_schemas";

    /// <summary>The name of the record that holds a source's value.</summary>
    public const string ValueName = $"{Namespace}.KsqlDataSourceSchema";

    /// <summary>The name of the record that holds a source's key. For RED_WIDGETS it is RedWidgetsKey.</summary>
    public static string GetKeyRecordName(string source)
    {
        var words = source.Split('_', StringSplitOptions.RemoveEmptyEntries);
        var capitalized = words.Select(word => char.ToUpperInvariant(word[0]) + word[1..].ToLowerInvariant());
        return $"{Namespace}.{string.Concat(capitalized)}Key";
    }

    /// <param name="name">The name of the root, if it is a record.</param>
    public static string Write(SqlType type, string name) =>
        JsonWriting.ToText(json => WriteType(json, type, name, isRoot: true));

    private static void WriteOptional(Utf8JsonWriter json, SqlType type, string name)
    {
        json.WriteStartArray();
        json.WriteStringValue("null");
        WriteType(json, type, name, isRoot: false);
        json.WriteEndArray();
    }

    private static void WriteType(Utf8JsonWriter json, SqlType type, string name, bool isRoot)
    {
        json.WriteStartObject();
        switch (type)
        {
            case StructType structType:
                json.WriteString("type", "record");
                json.WriteString("name", name);
                json.WriteStartArray("fields");
                foreach (var (field, fieldType) in structType.Fields)
                {
                    WriteField(json, field.Replace('.', '_'), fieldType, $"{name}_{field}");
                }

                json.WriteEndArray();
                json.WriteString("connect.name", name);
                break;
            case ArrayType array:
                json.WriteString("type", "array");
                json.WritePropertyName("items");
                WriteOptional(json, array.Item, name);
                break;
            case MapType map:
                json.WriteString("type", "array");
                json.WriteStartObject("items");
                json.WriteString("type", "record");
                json.WriteString("name", name);
                json.WriteStartArray("fields");
                WriteField(json, AvroNames.Key, map.Key, $"{name}_MapKey");
                WriteField(json, AvroNames.Value, map.Value, $"{name}_MapValue");
                json.WriteEndArray();
                json.WriteString(AvroNames.ConnectInternalType, AvroNames.MapEntry);
                json.WriteEndObject();
                json.WriteString("connect.name", name);
                break;
            case DecimalType decimalType:
                json.WriteString("type", "bytes");
                json.WriteNumber("scale", decimalType.Scale);
                json.WriteNumber("precision", decimalType.Precision);
                WriteLogicalType(json, ConnectNames.Decimal, "decimal", isRoot, decimalType);
                break;
            default:
                json.WriteString("type", GetPrimitiveName(type));
                if (type == SqlType.Date)
                {
                    WriteLogicalType(json, ConnectNames.Date, "date", isRoot);
                }
                else if (type == SqlType.Time)
                {
                    WriteLogicalType(json, ConnectNames.Time, "time-millis", isRoot);
                }
                else if (type == SqlType.Timestamp)
                {
                    WriteLogicalType(json, ConnectNames.Timestamp, "timestamp-millis", isRoot);
                }

                break;
        }

        json.WriteEndObject();
    }

    private static void WriteField(Utf8JsonWriter json, string field, SqlType type, string name)
    {
        json.WriteStartObject();
        json.WriteString("name", field);
        json.WritePropertyName("type");
        WriteOptional(json, type, name);
        json.WriteNull("default");
        json.WriteEndObject();
    }

    /// <summary>
    /// Writes the properties in Confluent's order, and like Confluent omits the version at the root. Registries treat
    /// schemas that differ in these points as different schemas.
    /// </summary>
    private static void WriteLogicalType(
        Utf8JsonWriter json, string name, string logicalType, bool isRoot, DecimalType? decimalType = null)
    {
        if (!isRoot)
        {
            json.WriteNumber("connect.version", 1);
        }

        if (decimalType is not null)
        {
            json.WriteStartObject("connect.parameters");
            json.WriteString(ConnectNames.Scale, decimalType.Scale.ToString(CultureInfo.InvariantCulture));
            json.WriteString(ConnectNames.Precision, decimalType.Precision.ToString(CultureInfo.InvariantCulture));
            json.WriteEndObject();
        }

        json.WriteString("connect.name", name);
        json.WriteString("logicalType", logicalType);
    }

    private static string GetPrimitiveName(SqlType type) => type switch
    {
        _ when type == SqlType.Boolean => "boolean",
        _ when type == SqlType.Integer || type == SqlType.Date || type == SqlType.Time => "int",
        _ when type == SqlType.Bigint || type == SqlType.Timestamp => "long",
        _ when type == SqlType.Double => "double",
        _ when type == SqlType.String => "string",
        _ => "bytes",
    };
}
