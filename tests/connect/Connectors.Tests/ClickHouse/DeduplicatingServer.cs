using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.ClickHouse;

/// <summary>
/// A mock of a server with deduplication tokens, which Debian's lacks. Its tables have one column, <c>id</c>, and a
/// constraint against negative values.
/// </summary>
internal sealed class DeduplicatingServer
{
    private readonly HashSet<(string Table, string? Token)> _tokens = [];

    public string Engine { get; set; } = "MergeTree ORDER BY id SETTINGS non_replicated_deduplication_window = 100";

    /// <summary>The rows of all tables but <c>milena_offsets</c>.</summary>
    public List<long> Ids { get; } = [];

    public List<JsonNode> Offsets { get; } = [];

    public TestResponse Respond(TestRequest request)
    {
        var table = Regex.Match(request.Body, @"(?:INTO|FROM) `?([\w.]+)").Groups[1].Value;
        if (request.Body.StartsWith("INSERT", StringComparison.Ordinal))
        {
            return InsertRows(table, request);
        }

        string[][] data = table switch
        {
            "system.settings" => [["insert_deduplication_token", ""]],
            "system.columns" => [["id", "Int64"]],
            "system.tables" => [[Engine.Split(' ')[0], Engine]],
            "system.merge_tree_settings" => [["0"]],
            "milena_offsets" => SelectNewestOffsets(request.Body),
            _ => [["1"]],
        };
        return new TestResponse(JsonSerializer.Serialize(new { data }));
    }

    private string[][] SelectNewestOffsets(string query)
    {
        var columns = Regex.Match(query, "SELECT (.*) FROM").Groups[1].Value.Split(", ");
        var conditions = Regex.Matches(query, @"(?:WHERE|AND) (\w+) = '?(\w+)");
        var newest = Offsets
            .Where(row => conditions.All(condition => $"{row[condition.Groups[1].Value]}" == condition.Groups[2].Value))
            .MaxBy(row => (long)row["version"]!);
        return newest is null ? [] : [[.. columns.Select(column => $"{newest[column]}")]];
    }

    private TestResponse InsertRows(string table, TestRequest request)
    {
        var rows = request.Body.Split('\n')[1..^1].Select(line => JsonNode.Parse(line)!).ToList();
        if (rows.Exists(row => (long?)row["id"] < 0))
        {
            return new TestResponse("Code: 469. DB::Exception: Constraint is violated", 500);
        }

        var isNew = _tokens.Add((table, request.Query("insert_deduplication_token")));
        if (isNew && table == "milena_offsets")
        {
            Offsets.AddRange(rows);
        }
        else if (isNew)
        {
            Ids.AddRange(rows.Select(row => (long)row["id"]!));
        }

        return new TestResponse("");
    }
}
