using System.Text.Json;
using Milena.Client.Sql;
using Milena.Platform;

namespace Milena.Operations.Sql;

/// <summary>Converts the results of non-query statements to tables and messages.</summary>
internal static class SqlResponses
{
    private static readonly string[] DescriptionMembers = ["sourceDescription", "queryDescription"];

    /// <returns>Null if the result has no tabular content.</returns>
    public static (IReadOnlyList<SqlColumn> Columns, IReadOnlyList<IReadOnlyList<string?>> Rows)? TableOf(
        SqlResult result)
    {
        foreach (var name in DescriptionMembers)
        {
            if (ResponseParser.GetPropertyOrDefault(result.Json, name) is { ValueKind: JsonValueKind.Object } described)
            {
                var rows = ResponseParser.ParseColumns(ResponseParser.GetPropertyOrDefault(described, "fields"))
                    .Select(column => new[] { column.Name, column.Type, column.IsKey ? "KEY" : "" });
                return (CreateStringColumns("Column", "Type", "Key"), [.. rows]);
            }
        }

        // Lists of streams, topics, properties and so on all have one shape: objects with a few strings and numbers.
        foreach (var list in result.Json.EnumerateObject()
            .Where(property => property.Name != "warnings")
            .Select(property => property.Value))
        {
            if (list.ValueKind == JsonValueKind.Array
                && list.EnumerateArray().FirstOrDefault() is { ValueKind: JsonValueKind.Object } first)
            {
                string[] names =
                [
                    .. first.EnumerateObject()
                        .Where(property => FitsInCell(property.Value))
                        .Select(property => property.Name),
                ];
                var rows = list.EnumerateArray()
                    .Select(item => names.Select(name => TextOf(GetDisplayValue(item, name))).ToArray());
                return (CreateStringColumns([.. names.Select(FormatTitle)]), [.. rows]);
            }
        }

        return null;
    }

    /// <summary>Returns the server's message, followed by any warnings.</summary>
    public static string? MessageOf(SqlResult result)
    {
        var sentences = WarningsOf(result).Prepend(result.Message ?? "");
        var text = string.Join('\n', sentences.Where(sentence => sentence.Length > 0));
        return text.Length > 0 ? text : null;
    }

    /// <summary>
    /// The server's warnings, and one for each listed or described query that is not healthy or has dropped records.
    /// </summary>
    public static IEnumerable<string> WarningsOf(SqlResult result)
    {
        var json = result.Json;
        var source = ResponseParser.GetPropertyOrDefault(json, "sourceDescription");
        JsonElement[] lists =
        [
            ResponseParser.GetPropertyOrDefault(json, "queries"),
            ResponseParser.GetPropertyOrDefault(json, "queryDescriptions"),
            ResponseParser.GetPropertyOrDefault(source, "readQueries"),
            ResponseParser.GetPropertyOrDefault(source, "writeQueries"),
        ];
        var queries = lists.SelectMany(list => ResponseParser.ParseList(list, query => query))
            .Append(ResponseParser.GetPropertyOrDefault(json, "queryDescription"));
        var serverWarnings = ResponseParser.ParseList(
            ResponseParser.GetPropertyOrDefault(json, "warnings"),
            warning => ResponseParser.GetText(warning, "message"));
        var queryWarnings =
            from query in queries
            from problem in new[] { HealthOf(query)?.Reason, DroppedOf(query)?.ToString() }
            where problem is not null
            select $"{ResponseParser.GetText(query, "id")}: {problem}";
        return serverWarnings.Concat(queryWarnings);
    }

    /// <summary>Reads Milena's <c>health</c> extension, which refines a query's or connector's RUNNING state.</summary>
    /// <returns>Null if the extension is absent.</returns>
    public static (string State, string Reason)? HealthOf(JsonElement work)
    {
        if (ResponseParser.GetPropertyOrDefault(work, "health") is not { ValueKind: JsonValueKind.Object } health)
        {
            return null;
        }

        return (ResponseParser.GetText(health, "state"), ResponseParser.GetText(health, "reason"));
    }

    /// <summary>
    /// Returns a property for display. The state from <see cref="HealthOf"/> overrides the ksqlDB state.
    /// </summary>
    public static JsonElement GetDisplayValue(JsonElement item, string name)
    {
        if (name is "state" or "statusCount" && HealthOf(item) is not null)
        {
            return item.GetProperty("health").GetProperty("state");
        }

        return ResponseParser.GetPropertyOrDefault(item, name);
    }

    /// <returns>Null if the query has dropped no record.</returns>
    public static DropReport? DroppedOf(JsonElement query)
    {
        var report = ResponseParser.GetPropertyOrDefault(query, DropJson.Member);
        return report.ValueKind == JsonValueKind.Object ? report.Deserialize(DropJson.Default.DropReport) : null;
    }

    /// <summary>Formats a value for display: strings unquoted, other values as JSON.</summary>
    public static string? TextOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Undefined or JsonValueKind.Null => null,
        JsonValueKind.String => value.GetString(),
        JsonValueKind.Array when value.EnumerateArray().All(item => item.ValueKind == JsonValueKind.String) =>
            string.Join(", ", value.EnumerateArray().Select(item => item.GetString())),
        _ => value.GetRawText(),
    };

    private static bool FitsInCell(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => false,
        JsonValueKind.Array =>
            value.EnumerateArray().All(item => item.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)),
        _ => true,
    };

    private static SqlColumn[] CreateStringColumns(params string[] names) =>
        [.. names.Select(name => new SqlColumn(name, "STRING"))];

    /// <summary>Turns <c>keyFormat</c> into "Key format".</summary>
    private static string FormatTitle(string name) => string.Concat(name.Select(FormatTitleLetter));

    private static string FormatTitleLetter(char letter, int index)
    {
        if (index == 0)
        {
            return char.ToUpperInvariant(letter).ToString();
        }

        return char.IsUpper(letter) ? $" {char.ToLowerInvariant(letter)}" : letter.ToString();
    }
}
