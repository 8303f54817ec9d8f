using System.Collections;
using System.Text.Json;
using Milena.Sql.Formats;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Api;

/// <summary>
/// Converts values to and from the JSON that ksqlDB clients use. Dates and times are strings; all other values have the
/// same form as in JSON records.
/// </summary>
internal static class ApiValues
{
    public static void Write(Utf8JsonWriter writer, object? value, SqlType type)
    {
        switch (value, type)
        {
            case (string json, EncodedType):
                writer.WriteRawValue(json, skipInputValidation: true);
                break;
            case (not null, _) when IsTime(type):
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
                SqlJsonCodec.Write(writer, value, type);
                break;
        }
    }

    /// <summary>Reads a value that a client inserts.</summary>
    /// <exception cref="ApiException">The value does not fit the column's type.</exception>
    public static object? Read(JsonElement json, Column column)
    {
        try
        {
            return Read(json, column.Type);
        }
        catch (Exception e)
            when (e is FormatException or ArithmeticException or InvalidCastException or ArgumentException
                or InvalidOperationException)
        {
            throw new ApiException(
                ApiException.BadRequest,
                $"Can't coerce the value {json.GetRawText()} of column `{column.Name}` to {column.Type}: {e.Message}",
                e);
        }
    }

    private static object? Read(JsonElement json, SqlType type) => (type, json.ValueKind) switch
    {
        (StructType row, JsonValueKind.Object) =>
            row.Fields.Select(
                field => SqlJsonCodec.FindProperty(json, field.Name) is { } value
                    ? Read(value, field.Type)
                    : null).ToArray(),
        (ArrayType array, JsonValueKind.Array) => json.EnumerateArray().Select(item => Read(item, array.Item)).ToList(),
        (MapType map, JsonValueKind.Object) =>
            json.EnumerateObject()
                .ToDictionary(
                    entry => Casts.Find(SqlType.String, map.Key)!(entry.Name)!, entry => Read(entry.Value, map.Value)),
        (_, JsonValueKind.String) when IsTime(type) =>
            Casts.Find(SqlType.String, type)!(SqlJsonCodec.Read(json, SqlType.String)!),
        // Record formats truncate an out-of-range number, as ksqlDB does. An insert must be rejected instead, so use an
        // exact cast.
        (_, JsonValueKind.Number) when IsExactNumber(type) || IsTime(type) => ReadExactNumber(json, type),
        _ => SqlJsonCodec.Read(json, type),
    };

    private static object? ReadExactNumber(JsonElement json, SqlType type)
    {
        var numberType = type;
        if (IsTime(type))
        {
            numberType = type == SqlType.Timestamp ? SqlType.Bigint : SqlType.Integer;
        }

        object number = Decimals.Parse(json.GetRawText());
        var cast = Casts.Find(Decimals.InferLiteralType(number), numberType, isExact: true)!;
        return cast(number);
    }

    private static bool IsExactNumber(SqlType type) => type.IsNumber && type != SqlType.Double;

    private static bool IsTime(SqlType type) =>
        type == SqlType.Date || type == SqlType.Time || type == SqlType.Timestamp;
}
