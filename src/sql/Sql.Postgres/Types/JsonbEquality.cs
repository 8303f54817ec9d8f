using System.Collections;
using System.Text.Json;

namespace Milena.Sql.Postgres.Types;

/// <summary>A jsonb keeps trailing zeros, but 1.0 equals 1. So comparisons use keys without them.</summary>
internal static class JsonbEquality
{
    /// <returns>Null if the values of the type are their own keys.</returns>
    public static Func<object, object?>? FindConversion(SqlType type) =>
        HoldsJsonb(type) ? CallGuard.GuardConversion(type, value => ToKey(value, type), Growth.Parsing) : null;

    /// <summary>Converts an argument of a running function call, whose guard reserves the memory.</summary>
    public static object? ConvertArgument(object? value, SqlType type) => HoldsJsonb(type) ? ToKey(value, type) : value;

    public static bool HoldsJsonb(SqlType type) => type switch
    {
        ArrayType array => HoldsJsonb(array.Item),
        StructType row => row.Fields.Any(field => HoldsJsonb(field.Type)),
        _ => type == PgTypes.Jsonb,
    };

    /// <returns>A value of the same type, which is the same for all equal values.</returns>
    private static object? ToKey(object? value, SqlType type) => (value, type) switch
    {
        (string text, _) when type == PgTypes.Jsonb && text.Contains('.', StringComparison.Ordinal) =>
            FormatKey(PgJson.Parse(text)),
        (IList items, ArrayType array) => items.Cast<object?>().Select(item => ToKey(item, array.Item)).ToList(),
        (object?[] fields, StructType row) =>
            fields.Zip(row.Fields, (part, field) => ToKey(part, field.Type)).ToArray(),
        _ => value,
    };

    private static string FormatKey(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => PgJson.FormatObject(
            PgJson.GetFields(value).Select(field => (field.Name, FormatKey(field.Value))), isBinary: true),
        JsonValueKind.Array => PgJson.FormatArray(value.EnumerateArray().Select(FormatKey), isBinary: true),
        JsonValueKind.Number => TrimFraction(PgJson.Canonicalize(value)),
        _ => PgJson.Canonicalize(value),
    };

    private static string TrimFraction(string number) =>
        number.Contains('.', StringComparison.Ordinal) ? number.TrimEnd('0').TrimEnd('.') : number;
}
