using System.Globalization;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>
/// Writes a type as the JSON Schema that ksqlDB registers for it. All columns and nested values are nullable.
/// </summary>
internal static class KsqlJsonSchemaWriter
{
    /// <param name="isRow">Whether the type is a whole row, which is never null.</param>
    public static string Write(SqlType type, bool isRow) => JsonWriting.ToText(json =>
    {
        if (isRow)
        {
            json.WriteStartObject();
            WriteType(json, type);
            json.WriteEndObject();
        }
        else
        {
            WriteOptional(json, type, index: null);
        }
    });

    /// <param name="index">The position of a field; null if the value is not a field.</param>
    private static void WriteOptional(Utf8JsonWriter json, SqlType type, int? index)
    {
        json.WriteStartObject();
        json.WriteUnlessNull(JsonSchemaNames.Index, index);
        json.WriteStartArray("oneOf");
        json.WriteStartObject();
        json.WriteString("type", "null");
        json.WriteEndObject();
        json.WriteStartObject();
        WriteType(json, type);
        json.WriteEndObject();
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void WriteType(Utf8JsonWriter json, SqlType type)
    {
        switch (type)
        {
            case StructType row:
                json.WriteString("type", "object");
                WriteProperties(json, row.Fields);
                break;
            case ArrayType array:
                json.WriteString("type", "array");
                json.WritePropertyName("items");
                WriteOptional(json, array.Item, index: null);
                break;
            case MapType map:
                json.WriteString("type", "array");
                json.WriteStartObject("items");
                json.WriteString("type", "object");
                WriteProperties(json, [(JsonSchemaNames.Key, map.Key), (JsonSchemaNames.Value, map.Value)]);
                json.WriteEndObject();
                json.WriteString(JsonSchemaNames.Type, JsonSchemaNames.Map);
                break;
            case DecimalType decimalType:
                json.WriteString("type", "number");
                json.WriteString("title", ConnectNames.Decimal);
                json.WriteNumber("connect.version", 1);
                json.WriteString(JsonSchemaNames.Type, JsonSchemaNames.Bytes);
                json.WriteStartObject(JsonSchemaNames.Parameters);
                json.WriteString(ConnectNames.Scale, decimalType.Scale.ToString(CultureInfo.InvariantCulture));
                json.WriteString(ConnectNames.Precision, decimalType.Precision.ToString(CultureInfo.InvariantCulture));
                json.WriteEndObject();
                break;
            default:
                WriteScalarType(json, type);
                break;
        }
    }

    private static void WriteProperties(Utf8JsonWriter json, IReadOnlyList<(string Name, SqlType Type)> fields)
    {
        json.WriteStartObject("properties");
        for (var i = 0; i < fields.Count; i++)
        {
            json.WritePropertyName(fields[i].Name);
            WriteOptional(json, fields[i].Type, i);
        }

        json.WriteEndObject();
    }

    private static void WriteScalarType(Utf8JsonWriter json, SqlType type)
    {
        var (jsonType, title, connectType) = type switch
        {
            _ when type == SqlType.Boolean => ("boolean", null, null),
            _ when type == SqlType.String => ("string", null, null),
            _ when type == SqlType.Bytes => ("string", null, JsonSchemaNames.Bytes),
            _ when type == SqlType.Double => ("number", null, "float64"),
            _ when type == SqlType.Bigint => ("integer", null, "int64"),
            _ when type == SqlType.Timestamp => ("integer", ConnectNames.Timestamp, "int64"),
            _ when type == SqlType.Date => ("integer", ConnectNames.Date, "int32"),
            _ when type == SqlType.Time => ("integer", ConnectNames.Time, "int32"),
            _ => ("integer", (string?)null, (string?)"int32"),
        };
        json.WriteString("type", jsonType);
        if (title is not null)
        {
            json.WriteString("title", title);
            json.WriteNumber("connect.version", 1);
        }

        json.WriteUnlessNull(JsonSchemaNames.Type, connectType);
    }
}
