using System.Collections;
using System.Globalization;
using System.Text.Json;
using Milena.Sql.Formats;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Api;

/// <summary>
/// Converts values to and from the JSON of ksqlDB's clients: dates and times are strings, and all other values are written as in records.
/// </summary>
internal static class ApiValues
{
    public static void Write(Utf8JsonWriter writer, object? value, SqlType type)
    {
        switch (value, type)
        {
            case (not null, _) when type == SqlType.Date || type == SqlType.Time || type == SqlType.Timestamp:
                writer.WriteStringValue(Values.TextOf(value, type));
                break;
            case (IList items, ArrayType array):
                writer.WriteStartArray();
                foreach (var item in items)
                {
                    Write(writer, item, array.Item);
                }

                writer.WriteEndArray();
                break;
            case (IDictionary<object, object?> entries, MapType map):
                writer.WriteStartObject();
                foreach (var (key, item) in entries)
                {
                    writer.WritePropertyName(Values.TextOf(key, map.Key));
                    Write(writer, item, map.Value);
                }

                writer.WriteEndObject();
                break;
            case (object?[] fields, StructType row):
                writer.WriteStartObject();
                for (var i = 0; i < fields.Length; i++)
                {
                    writer.WritePropertyName(row.Fields[i].Name);
                    Write(writer, fields[i], row.Fields[i].Type);
                }

                writer.WriteEndObject();
                break;
            default:
                JsonValues.Write(writer, value, type);
                break;
        }
    }
    /// <summary>Reads a value that a client inserts.</summary>
    /// <exception cref="ApiException">The value does not fit the column's type.</exception>
    public static object? Read(JsonElement json, Column column)
    {
        try
        {
            CheckNumbers(json, column.Type);
            var isTime = column.Type == SqlType.Date || column.Type == SqlType.Time || column.Type == SqlType.Timestamp;
            return isTime && json.ValueKind == JsonValueKind.String
                ? Casts.Find(SqlType.String, column.Type)!(json.GetString()!)
                : JsonValues.Read(json, column.Type);
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArithmeticException or InvalidCastException or ArgumentException)
        {
            throw new ApiException(
                ApiException.BadRequest, $"Can't coerce the value {json.GetRawText()} of column `{column.Name}` to {column.Type}: {e.Message}", e);
        }
    }

    /// <summary>
    /// Refuses numbers that do not fit their type. Record formats truncate them, as ksqlDB does, but a client that inserts must get an error.
    /// </summary>
    private static void CheckNumbers(JsonElement json, SqlType type)
    {
        switch (type)
        {
            case StructType row when json.ValueKind == JsonValueKind.Object:
                foreach (var field in row.Fields)
                {
                    if (JsonValues.Find(json, field.Name) is { } value)
                    {
                        CheckNumbers(value, field.Type);
                    }
                }

                break;
            case ArrayType array when json.ValueKind == JsonValueKind.Array:
                foreach (var item in json.EnumerateArray())
                {
                    CheckNumbers(item, array.Item);
                }

                break;
            case MapType map when json.ValueKind == JsonValueKind.Object:
                foreach (var entry in json.EnumerateObject())
                {
                    CheckNumbers(entry.Value, map.Value);
                }

                break;
            case var _ when json.ValueKind == JsonValueKind.Number && (type == SqlType.Integer || type == SqlType.Bigint || type is DecimalType):
                var number = decimal.Parse(json.GetRawText(), NumberStyles.Float, CultureInfo.InvariantCulture);
                Casts.Find(new DecimalType(28, number.Scale), type, isExact: true)!(number);
                break;
        }
    }
}
