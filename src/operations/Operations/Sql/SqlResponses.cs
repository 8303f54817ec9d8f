using System.Text.Json;
using Milena.Client.Sql;
using Milena.Model;
using Milena.Platform;

namespace Milena.Operations.Sql;

/// <summary>Results of statements that are no queries, as tables and sentences.</summary>
internal static class SqlResponses
{
    private static readonly string[] Described = ["sourceDescription", "queryDescription"];

    /// <returns>Null where the result has none.</returns>
    public static (IReadOnlyList<SqlColumn> Columns, IReadOnlyList<IReadOnlyList<string?>> Rows)? TableOf(SqlResult result)
    {
        foreach (var name in Described)
        {
            if (ResponseParser.PropertyOf(result.Json, name) is { ValueKind: JsonValueKind.Object } described)
            {
                var rows = ResponseParser.ColumnsOf(ResponseParser.PropertyOf(described, "fields"))
                    .Select(column => new[] { column.Name, column.Type, column.IsKey ? "KEY" : "" });
                return (Texts("Column", "Type", "Key"), [.. rows]);
            }
        }

        // Lists of streams, topics, properties and so on all have one shape: objects with a few strings and numbers.
        foreach (var list in result.Json.EnumerateObject().Where(property => property.Name != "warnings").Select(property => property.Value))
        {
            if (list.ValueKind == JsonValueKind.Array && list.EnumerateArray().FirstOrDefault() is { ValueKind: JsonValueKind.Object } first)
            {
                string[] names = [.. first.EnumerateObject().Where(property => IsShort(property.Value)).Select(property => property.Name)];
                var rows = list.EnumerateArray().Select(item => names.Select(name => TextOf(ShownOf(item, name))).ToArray());
                return (Texts([.. names.Select(TitleOf)]), [.. rows]);
            }
        }

        return null;
    }

    /// <summary>What the server says, with its warnings.</summary>
    public static string? MessageOf(SqlResult result)
    {
        var sentences = WarningsOf(result).Prepend(result.Message ?? "");
        var text = string.Join('\n', sentences.Where(sentence => sentence.Length > 0));
        return text.Length > 0 ? text : null;
    }

    /// <summary>The server's warnings, and one for each listed or described query that is not healthy or has dropped records.</summary>
    public static IEnumerable<string> WarningsOf(SqlResult result)
    {
        var json = result.Json;
        var source = ResponseParser.PropertyOf(json, "sourceDescription");
        JsonElement[] lists =
        [
            ResponseParser.PropertyOf(json, "queries"), ResponseParser.PropertyOf(json, "queryDescriptions"),
            ResponseParser.PropertyOf(source, "readQueries"), ResponseParser.PropertyOf(source, "writeQueries"),
        ];
        var queries = lists.SelectMany(list => ResponseParser.ListOf(list, query => query))
            .Append(ResponseParser.PropertyOf(json, "queryDescription"));
        var serverWarnings = ResponseParser.ListOf(
            ResponseParser.PropertyOf(json, "warnings"), warning => ResponseParser.TextOf(warning, "message"));
        var queryWarnings =
            from query in queries
            from problem in new[] { HealthOf(query)?.Reason, DroppedOf(query)?.ToString() }
            where problem is not null
            select $"{ResponseParser.TextOf(query, "id")}: {problem}";
        return serverWarnings.Concat(queryWarnings);
    }

    /// <summary>What Milena's server adds to a query or connector that ksqlDB's members call RUNNING.</summary>
    /// <returns>Null if those members say all.</returns>
    public static (string State, string Reason)? HealthOf(JsonElement work)
    {
        if (ResponseParser.PropertyOf(work, "health") is not { ValueKind: JsonValueKind.Object } health)
        {
            return null;
        }

        return (ResponseParser.TextOf(health, "state"), ResponseParser.TextOf(health, "reason"));
    }

    /// <summary>A member as people are shown it: the state of <see cref="HealthOf"/> replaces ksqlDB's.</summary>
    public static JsonElement ShownOf(JsonElement item, string name)
    {
        if (name is "state" or "statusCount" && HealthOf(item) is not null)
        {
            return item.GetProperty("health").GetProperty("state");
        }

        return ResponseParser.PropertyOf(item, name);
    }

    /// <returns>Null if the query has dropped no record.</returns>
    public static DropReport? DroppedOf(JsonElement query)
    {
        var report = ResponseParser.PropertyOf(query, DropJson.Member);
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

    private static bool IsShort(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => false,
        JsonValueKind.Array => value.EnumerateArray().All(item => item.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)),
        _ => true,
    };

    private static SqlColumn[] Texts(params string[] names) => [.. names.Select(name => new SqlColumn(name, "STRING"))];

    /// <summary>Turns <c>keyFormat</c> into "Key format".</summary>
    private static string TitleOf(string name) => string.Concat(name.Select(FormatTitleLetter));

    private static string FormatTitleLetter(char letter, int index)
    {
        if (index == 0)
        {
            return char.ToUpperInvariant(letter).ToString();
        }

        return char.IsUpper(letter) ? $" {char.ToLowerInvariant(letter)}" : letter.ToString();
    }
}
