using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Types;

/// <summary>
/// Reads and writes the texts of json and jsonb. A jsonb has its keys once and in PostgreSQL's order, so equal values have equal texts.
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
            throw new SqlException($"invalid input syntax for type json: {e.Message}", e) { State = SqlError.InvalidTextRepresentation };
        }
    }

    /// <summary>The text of a value as a jsonb.</summary>
    public static string Canonical(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => Object(FieldsOf(value).Select(field => (field.Name, Canonical(field.Value))), isBinary: true),
        JsonValueKind.Array => Array(value.EnumerateArray().Select(Canonical), isBinary: true),
        JsonValueKind.String => Quoted(TextOf(value)!),
        JsonValueKind.Number => Decimals.TextOf(Decimals.Parse(value.GetRawText()), 0),
        _ => value.GetRawText(),
    };

    public static List<(string Name, JsonElement Value)> FieldsOf(JsonElement value) =>
        Unescaped(() => value.EnumerateObject().Select(field => (field.Name, field.Value)).ToList());

    /// <summary>The value of <c>->></c>: a string without its quotes, null for null, and anything else as JSON.</summary>
    public static string? TextOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.String => Unescaped(value.GetString),
        _ => value.GetRawText(),
    };

    /// <summary>Any value as JSON.</summary>
    /// <param name="isBinary">Whether the result is a jsonb, and not a json.</param>
    public static string Of(object? value, SqlType type, PgContext context, bool isBinary) => value switch
    {
        null => "null",
        true => "true",
        false => "false",
        string text when isBinary && type == PgTypes.Json => Canonical(Parse(text)),
        string text when PgTypes.IsJson(type) => text,
        double number when !double.IsFinite(number) => Quoted(PgText.Format(value, type, context)),
        double when isBinary => Decimals.TextOf(Decimals.Parse(PgText.Format(value, type, context)), 0),
        _ when PgTypes.IsNumber(type) => PgText.Format(value, type, context),
        _ when type == SqlType.Timestamp => FormatTimestamp(value, zone: null),
        _ when type == PgTypes.TimestampTz => FormatTimestamp(value, context.Session.Zone),
        object?[] values when type is StructType row => Object(
            row.Fields.Select((field, index) => (PgNames.Shown(field.Name), Of(values[index], field.Type, context, isBinary))), isBinary),
        IDictionary<object, object?> entries when type is MapType map => Object(
            entries.Select(entry => (PgText.Format(entry.Key, map.Key, context), Of(entry.Value, map.Value, context, isBinary))), isBinary),
        IList items when PgTypes.ItemOf(type) is { } item =>
            Array(items.Cast<object?>().Select(entry => Of(entry, item, context, isBinary)), isBinary),
        _ => Quoted(PgText.Format(value, type, context)),
    };

    /// <summary>Reads JSON as a value of a type, such as a STRUCT.</summary>
    /// <exception cref="SqlException">The JSON has another shape, or a field that the type lacks.</exception>
    public static object? ValueOf(JsonElement json, SqlType type, PgContext context)
    {
        switch (json.ValueKind, type)
        {
            case (JsonValueKind.Null, _):
                return null;
            case (JsonValueKind.Array, ArrayType array):
                return json.EnumerateArray().Select(item => ValueOf(item, array.Item, context)).ToList();
            case (JsonValueKind.Object, MapType map):
                var entries = new Dictionary<object, object?>();
                foreach (var (name, value) in FieldsOf(json))
                {
                    var key = PgText.Parse(name, map.Key, context);
                    entries[key] = ValueOf(value, map.Value, context);
                }

                return entries;
            case (JsonValueKind.Object, StructType row):
                var values = new object?[row.Fields.Count];
                foreach (var (name, value) in FieldsOf(json))
                {
                    var index = FieldOf(row, name);
                    values[index] = ValueOf(value, row.Fields[index].Type, context);
                }

                return values;
            case (_, ArrayType or MapType or StructType):
                throw SqlError.Of(SqlError.InvalidTextRepresentation, $"invalid input syntax for type {type}: {json.GetRawText()}");
            default:
                return PgText.Parse(PgTypes.IsJson(type) ? json.GetRawText() : TextOf(json)!, type, context);
        }
    }

    /// <summary>The index of a field, by the name that it is shown with or by its own.</summary>
    /// <exception cref="SqlException">There is no such field.</exception>
    public static int FieldOf(StructType row, string name)
    {
        var names = row.Fields.Select(field => field.Name).ToList();
        var index = names.IndexOf(name);
        if (index < 0)
        {
            index = names.FindIndex(storedName => PgNames.Shown(storedName) == name);
        }

        if (index < 0)
        {
            throw SqlError.Of(SqlError.UndefinedColumn, $"the record has no field \"{name}\"");
        }

        return index;
    }

    /// <param name="items">As JSON.</param>
    public static string Array(IEnumerable<string> items, bool isBinary) => $"[{string.Join(isBinary ? ", " : ",", items)}]";

    /// <param name="fields">The values are JSON.</param>
    public static string Object(IEnumerable<(string Name, string Value)> fields, bool isBinary)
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
        var members = fields.Select(field => $"{Quoted(field.Name)}{colon}{field.Value}");
        return $"{{{string.Join(comma, members)}}}";
    }

    public static string Quoted(string text)
    {
        // The enclosing object or array copies it again.
        CallGuard.Reserve(2 * RowEncoding.BytesOf(text, SqlType.String));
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
        Quoted(PgTimeTexts.OfTimestamp(PgTimes.MicrosOf(timestamp), zone, isIso: true));

    /// <summary>.NET finds half a surrogate pair only when a string is read.</summary>
    private static T Unescaped<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (InvalidOperationException e)
        {
            throw new SqlException($"invalid input syntax for type json: {e.Message}", e) { State = SqlError.InvalidTextRepresentation };
        }
    }
}
