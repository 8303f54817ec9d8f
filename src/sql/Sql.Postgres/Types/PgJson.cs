using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Types;

/// <summary>
/// Parses and formats json and jsonb, which are both held as text. jsonb text is canonical: keys are unique and in
/// PostgreSQL's order, so equal values have equal text. In this class, <c>isBinary</c> selects jsonb.
/// </summary>
internal static class PgJson
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 200 };

    /// <exception cref="SqlException">The text is no JSON.</exception>
    public static JsonElement Parse(string text)
    {
        Allocations.ReserveItems(text);
        try
        {
            return JsonElement.Parse(text, Options);
        }
        catch (JsonException e)
        {
            throw new SqlException($"invalid input syntax for type json: {e.Message}", e)
            {
                State = SqlError.InvalidTextRepresentation,
            };
        }
    }

    /// <summary>Formats a value as canonical jsonb text.</summary>
    public static string Canonicalize(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object =>
            FormatObject(GetFields(value).Select(field => (field.Name, Canonicalize(field.Value))), isBinary: true),
        JsonValueKind.Array => FormatArray(value.EnumerateArray().Select(Canonicalize), isBinary: true),
        JsonValueKind.String => QuoteString(GetText(value)!),
        JsonValueKind.Number => Decimals.Format(Decimals.Parse(value.GetRawText()), 0),
        _ => value.GetRawText(),
    };

    public static List<(string Name, JsonElement Value)> GetFields(JsonElement value) =>
        ReadCheckingSurrogates(() => value.EnumerateObject().Select(field => (field.Name, field.Value)).ToList());

    /// <summary>
    /// The value of <c>->></c>: a string without its quotes, null for null, and anything else as JSON.
    /// </summary>
    public static string? GetText(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.String => ReadCheckingSurrogates(value.GetString),
        _ => value.GetRawText(),
    };

    /// <summary>Serializes a SQL value of any type as JSON.</summary>
    /// <param name="isBinary">Whether the result is a jsonb, and not a json.</param>
    public static string Serialize(object? value, SqlType type, PgContext context, bool isBinary) => value switch
    {
        null => "null",
        true => "true",
        false => "false",
        string text when isBinary && type == PgTypes.Json => Canonicalize(Parse(text)),
        string text when PgTypes.IsJson(type) => text,
        double number when !double.IsFinite(number) => QuoteString(PgText.Format(value, type, context)),
        double when isBinary => Decimals.Format(Decimals.Parse(PgText.Format(value, type, context)), 0),
        _ when PgTypes.IsNumber(type) => PgText.Format(value, type, context),
        _ when type == SqlType.Timestamp => FormatTimestamp(value, zone: null),
        _ when type == PgTypes.TimestampTz => FormatTimestamp(value, context.Session.Zone),
        object?[] values when type is StructType row => FormatObject(
            row.Fields.Select(
                (field, index) =>
                    (PgNames.ToDisplayName(field.Name), Serialize(values[index], field.Type, context, isBinary))),
            isBinary),
        IDictionary<object, object?> entries when type is MapType map => FormatObject(
            entries.Select(
                entry =>
                    (PgText.Format(entry.Key, map.Key, context), Serialize(entry.Value, map.Value, context, isBinary))),
            isBinary),
        IList items when PgTypes.ItemOf(type) is { } item =>
            FormatArray(items.Cast<object?>().Select(entry => Serialize(entry, item, context, isBinary)), isBinary),
        _ => QuoteString(PgText.Format(value, type, context)),
    };

    /// <summary>Reads JSON as a value of a type, such as a STRUCT.</summary>
    /// <exception cref="SqlException">The JSON has another shape, or a field that the type lacks.</exception>
    public static object? Deserialize(JsonElement json, SqlType type, PgContext context)
    {
        switch (json.ValueKind, type)
        {
            case (JsonValueKind.Null, _):
                return null;
            case (JsonValueKind.Array, ArrayType array):
                return json.EnumerateArray().Select(item => Deserialize(item, array.Item, context)).ToList();
            case (JsonValueKind.Object, MapType map):
                var entries = new Dictionary<object, object?>();
                foreach (var (name, value) in GetFields(json))
                {
                    var key = PgText.Parse(name, map.Key, context);
                    entries[key] = Deserialize(value, map.Value, context);
                }

                return entries;
            case (JsonValueKind.Object, StructType row):
                var values = new object?[row.Fields.Count];
                foreach (var (name, value) in GetFields(json))
                {
                    var index = GetFieldIndex(row, name);
                    values[index] = Deserialize(value, row.Fields[index].Type, context);
                }

                return values;
            case (_, ArrayType or MapType or StructType):
                throw SqlError.Of(
                    SqlError.InvalidTextRepresentation, $"invalid input syntax for type {type}: {json.GetRawText()}");
            default:
                return PgText.Parse(PgTypes.IsJson(type) ? json.GetRawText() : GetText(json)!, type, context);
        }
    }

    /// <summary>Finds the index of a field by its stored name or, failing that, by its display name.</summary>
    /// <exception cref="SqlException">There is no such field.</exception>
    public static int GetFieldIndex(StructType row, string name)
    {
        var names = row.Fields.Select(field => field.Name).ToList();
        var index = names.IndexOf(name);
        if (index < 0)
        {
            index = names.FindIndex(storedName => PgNames.ToDisplayName(storedName) == name);
        }

        if (index < 0)
        {
            throw SqlError.Of(SqlError.UndefinedColumn, $"the record has no field \"{name}\"");
        }

        return index;
    }

    /// <param name="items">The items, already formatted as JSON.</param>
    public static string FormatArray(IEnumerable<string> items, bool isBinary) =>
        $"[{string.Join(isBinary ? ", " : ",", items)}]";

    /// <param name="fields">The fields, with their values already formatted as JSON.</param>
    public static string FormatObject(IEnumerable<(string Name, string Value)> fields, bool isBinary)
    {
        if (isBinary)
        {
            // A jsonb keeps the last value of each key, and orders shorter keys first.
            fields = fields.Reverse()
                .DistinctBy(field => field.Name)
                .OrderBy(field => Encoding.UTF8.GetByteCount(field.Name))
                .ThenBy(field => field.Name, StringComparer.Ordinal);
        }

        var comma = isBinary ? ", " : ",";
        var colon = isBinary ? ": " : ":";
        var members = fields.Select(field => $"{QuoteString(field.Name)}{colon}{field.Value}");
        return $"{{{string.Join(comma, members)}}}";
    }

    public static string QuoteString(string text)
    {
        // Reserve twice the size, because the enclosing object or array copies the quoted string.
        CallGuard.Reserve(2 * RowEncoding.EstimateBytes(text, SqlType.String));
        var quoted = new StringBuilder("\"");
        foreach (var character in text)
        {
            var escape = "\"\\\b\f\n\r\t".IndexOf(character, StringComparison.Ordinal);
            if (escape >= 0)
            {
                quoted.Append('\\').Append("\"\\bfnrt"[escape]);
            }
            else if (character < ' ')
            {
                quoted.Append(CultureInfo.InvariantCulture, $"\\u{(int)character:x4}");
            }
            else
            {
                quoted.Append(character);
            }
        }

        return quoted.Append('"').ToString();
    }

    private static string FormatTimestamp(object timestamp, TimeZoneInfo? zone) =>
        QuoteString(PgTimeTexts.FormatTimestamp(PgTimes.MicrosOf(timestamp), zone, isIso: true));

    /// <summary>
    /// Reads JSON strings and reports an unpaired surrogate as a SQL error. .NET detects one only when the string is
    /// read, not during parsing.
    /// </summary>
    private static T ReadCheckingSurrogates<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (InvalidOperationException e)
        {
            throw new SqlException($"invalid input syntax for type json: {e.Message}", e)
            {
                State = SqlError.InvalidTextRepresentation,
            };
        }
    }
}
