using System.Collections.Frozen;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Milena.Cli.Diagnostics;

/// <summary>Removes the texts that can quote a record from the parts of a debug bundle.</summary>
/// <remarks>
/// A record's value cannot be recognized in a text. So this class lists what stays: a new member of a status, a new
/// log category and a plug-in's output are left out until they are listed here.
/// </remarks>
internal static partial class RecordTexts
{
    public const string Findings = "verdict.jsonl";
    public const string ConnectorStatus = "connectors/status.json";
    public const string SqlCatalog = "sql/catalog.json";
    public const string Logs = "logs/";
    public const string Metrics = "metrics/";

    private const string LeftOut = "(left out)";

    /// <summary>The members of statuses and of the SQL catalog that hold names, states and statements.</summary>
    private static readonly FrozenSet<string> NameMembers =
    [
        "name", "type", "state", "worker_id", "version", "since", "time", "id", "group", "topic", "inSql", "keyFormat",
        "valueFormat", "statement", "reads", "writes",
    ];

    /// <summary>The log categories of code that does not interpret the keys and values of clients' records.</summary>
    private static readonly string[] CategoriesWithoutRecords =
    [
        "Milena.Coordinators", "Milena.Metadata", "Milena.Network", "Milena.Replication", "Milena.Security",
        "Milena.Storage",
    ];

    /// <summary>The log categories whose messages begin with their own words, and may then quote an error.</summary>
    private static readonly string[] CategoriesWithCauses =
        ["Milena.Broker", "Milena.Http", "Milena.Mirroring", "Milena.Mirrors", "Milena.Node"];

    /// <summary>A text entry of a node's log. A service manager may have put its own prefix before it.</summary>
    [GeneratedRegex(@"(?<head>\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z [A-Za-z]+ +(?<category>\S+):) (?<message>.*)")]
    private static partial Regex LogEntry { get; }

    [GeneratedRegex(@"   at [\w.`<>|+\[\],]+(?=\()")]
    private static partial Regex StackFrame { get; }

    [GeneratedRegex(@"(?<=: |---> )(?:[A-Z]\w*\.){1,10}\w*Exception\b")]
    private static partial Regex ExceptionType { get; }

    /// <param name="part">The name of the part in the bundle.</param>
    public static string RemoveFrom(string part, string text) => part switch
    {
        Findings => MapLines(text, ShortenFinding),
        ConnectorStatus or SqlCatalog => KeepNames(JsonNode.Parse(text), member: "")?.ToJsonString() ?? text,
        _ when part.StartsWith(Logs, StringComparison.Ordinal) => MapLines(text, FilterLogLine),
        _ when part.StartsWith(Metrics, StringComparison.Ordinal) => MapLines(text, FilterMetricsLine),
        _ => text,
    };

    /// <param name="map">Returns null for a line that is dropped.</param>
    private static string MapLines(string text, Func<string, string?> map) => string.Concat(
        text.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
            .Select(map)
            .OfType<string>()
            .Select(line => $"{line}\n"));

    /// <summary>Findings and log messages quote an error after a colon, or in a later sentence.</summary>
    private static string KeepFirstClause(string text)
    {
        var clause = text.Split([": ", ". "], count: 2, StringSplitOptions.None)[0];
        return clause.Length == text.Length ? text : $"{clause}: {LeftOut}";
    }

    private static string ShortenFinding(string line)
    {
        var finding = JsonNode.Parse(line)!;
        finding["problem"] = KeepFirstClause($"{finding["problem"]}");
        return finding.ToJsonString();
    }

    /// <summary>The metric <c>milena_alert</c> still names each alert.</summary>
    private static string? FilterMetricsLine(string line) =>
        line.StartsWith("milena_alert_info", StringComparison.Ordinal) ? null : line;

    /// <param name="member">The name of the member that holds the node, or its array.</param>
    private static JsonNode? KeepNames(JsonNode? node, string member) => node switch
    {
        // A plug-in chooses the names of its notes. The members of the root are connectors, with any names.
        JsonObject { Parent.Parent: not null } when member == "notes" => LeftOut,
        JsonObject { Parent.Parent: not null } when member == "settings" => node.DeepClone(),
        JsonObject members =>
            new JsonObject(members.Select(child => KeyValuePair.Create(child.Key, KeepNames(child.Value, child.Key)))),
        JsonArray items => new JsonArray([.. items.Select(item => KeepNames(item, member))]),
        JsonValue value when value.GetValueKind() == JsonValueKind.String && !NameMembers.Contains(member) => LeftOut,
        _ => node?.DeepClone(),
    };

    private static string? FilterLogLine(string line)
    {
        var lines = ConvertJsonEntry(line).Split('\n').Select(FilterTextLine).OfType<string>().ToList();
        return lines.Count == 0 ? null : string.Join('\n', lines);
    }

    /// <summary>Returns an entry of the JSON format in the text format, and any other line as it is.</summary>
    private static string ConvertJsonEntry(string line)
    {
        var start = line.IndexOf("{\"time\":", StringComparison.Ordinal);
        if (start < 0 || LogEntry.IsMatch(line.AsSpan(0, start)))
        {
            return line;
        }

        try
        {
            var entry = JsonNode.Parse(line[start..])!;
            var text = $"{entry["time"]} {entry["level"]} {entry["category"]}: {entry["message"]}"
                .ReplaceLineEndings(" ");
            return entry["exception"] is { } exception ? $"{text}: {exception}" : text;
        }
        catch (Exception e) when (e is JsonException or ArgumentException)
        {
            // It is no entry, or an incomplete one.
            return "";
        }
    }

    private static string? FilterTextLine(string line)
    {
        var entry = LogEntry.Match(line);
        if (!entry.Success)
        {
            var frame = StackFrame.Match(line);
            return frame.Success ? frame.Value : null;
        }

        var category = entry.Groups["category"].Value;
        if (IsWithinAny(category, CategoriesWithoutRecords))
        {
            return entry.Value;
        }

        var message = entry.Groups["message"].Value;
        var kept = IsWithinAny(category, CategoriesWithCauses) ? KeepFirstClause(message) : LeftOut;
        return $"{entry.Groups["head"].Value} {kept} {ExceptionType.Match(message).Value}".TrimEnd();
    }

    private static bool IsWithinAny(string category, string[] parents) =>
        parents.Any(parent => category == parent || category.StartsWith($"{parent}.", StringComparison.Ordinal));
}
