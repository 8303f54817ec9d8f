using System.Collections;
using System.Text.Json;

namespace Milena.Sql.Postgres.Types;

/// <summary>A jsonb keeps trailing zeros, but 1.0 equals 1. So comparisons use keys without them.</summary>
internal static class JsonbEquality
{
    /// <returns>Null if the values of the type are their own keys.</returns>
    public static Func<object, object?>? FindConversion(SqlType type, PgContext context) =>
        AppliesTo(type) && !context.Session.ComparesJsonbAsText
            ? CallGuard.GuardConversion(type, ToKey, Growth.Parsing)
            : null;

    private static bool AppliesTo(SqlType type) => (PgTypes.ItemOf(type) ?? type) == PgTypes.Jsonb;

    /// <param name="value">A jsonb, or an array of them.</param>
    /// <returns>A value of the same type, whose text is the same for all equal values.</returns>
    private static object? ToKey(object? value) => value switch
    {
        string text when text.Contains('.', StringComparison.Ordinal) => FormatKey(PgJson.Parse(text)),
        IList items => items.Cast<object?>().Select(ToKey).ToList(),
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
