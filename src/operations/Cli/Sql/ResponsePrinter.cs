using System.Text.Json;
using Milena.Client.Sql;
using Milena.Operations.Records;
using Milena.Operations.Sql;

namespace Milena.Cli.Sql;

/// <summary>Prints the server's results to statements other than queries.</summary>
internal sealed class ResponsePrinter(Screen screen, OutputFormat format, TableSettings settings)
{
    /// <summary>
    /// For each type of result that is a single list: the list's JSON property, and the table's columns with the
    /// property that each shows.
    /// </summary>
    private static readonly Dictionary<string, (string List, (string Header, string Property)[] Columns)> ListLayouts = new()
    {
        ["streams"] = ("streams",
            [
                ("Stream", "name"),
                ("Topic", "topic"),
                ("Key format", "keyFormat"),
                ("Value format", "valueFormat"),
                ("Windowed", "isWindowed"),
            ]),
        ["tables"] = ("tables",
            [
                ("Table", "name"),
                ("Topic", "topic"),
                ("Key format", "keyFormat"),
                ("Value format", "valueFormat"),
                ("Windowed", "isWindowed"),
            ]),
        ["kafka_topics"] = ("topics", [("Topic", "name"), ("Replicas of each partition", "replicaInfo")]),
        ["kafka_topics_extended"] = ("topics",
            [
                ("Topic", "name"),
                ("Replicas of each partition", "replicaInfo"),
                ("Consumers", "consumerCount"),
                ("Groups", "consumerGroupCount"),
            ]),
        ["queries"] =
            ("queries",
                [
                    ("Query", "id"),
                    ("Type", "queryType"),
                    ("State", "statusCount"),
                    ("Writes", "sinks"),
                    ("Statement", "queryString"),
                ]),
        ["properties"] = ("properties", [("Property", "name"), ("Scope", "scope"), ("Value", "value")]),
        ["function_names"] = ("functions", [("Function", "name"), ("Category", "category"), ("Type", "type")]),
        ["connector_list"] = ("connectors",
            [("Connector", "name"), ("Type", "type"), ("Class", "className"), ("State", "state")]),
        ["connector_plugins_list"] = ("connectorsPlugins",
            [("Class", "className"), ("Type", "type"), ("Version", "version")]),
        ["variables"] = ("variables", [("Variable", "name"), ("Value", "value")]),
    };

    public void Write(SqlResult result, IEnumerable<string> shownWarnings)
    {
        if (format == OutputFormat.Json)
        {
            screen.WriteData(JsonSerializer.Serialize(result.Json));
            return;
        }

        if (ListLayouts.TryGetValue(result.Type, out var list))
        {
            WriteList(ResponseParser.GetPropertyOrDefault(result.Json, list.List), list.Columns);
        }
        else
        {
            WriteNonListResult(result);
        }

        foreach (var warning in SqlResponses.WarningsOf(result).Except(shownWarnings))
        {
            screen.WriteError($"Warning: {warning}");
        }
    }

    public void WriteTable(IReadOnlyList<string> headers, IReadOnlyList<IReadOnlyList<string>> rows)
    {
        if (format == OutputFormat.Csv)
        {
            screen.WriteData(string.Join('\n', rows.Prepend(headers).Select(new CsvFormatter().FormatLine)));
            return;
        }

        var table = new TextTable(headers, new bool[headers.Count], rows, screen.Width, fills: false, settings);
        screen.WriteLine(table.Head);
        foreach (var row in rows)
        {
            screen.WriteLine(table.FormatRow(row));
        }
    }

    private void WriteNonListResult(SqlResult result)
    {
        var json = result.Json;
        switch (result.Type)
        {
            case "sourceDescription":
                WriteSource(json.GetProperty("sourceDescription"));
                break;
            case "source_descriptions":
                WriteEach(json.GetProperty("sourceDescriptions"), WriteSource);
                break;
            case "queryDescription":
                WriteQuery(json.GetProperty("queryDescription"));
                break;
            case "query_descriptions":
                WriteEach(json.GetProperty("queryDescriptions"), WriteQuery);
                break;
            case "describe_function":
                WriteFunction(json);
                break;
            case "type_list":
                WriteTable(
                    ["Type", "Is"],
                    [
                        .. json.GetProperty("types")
                            .EnumerateObject()
                            .Select(type => new[] { type.Name, ResponseParser.FormatType(type.Value) }),
                    ]);
                break;
            case "connector_description":
                WriteProperties(ResponseParser.GetPropertyOrDefault(json, "status"));
                break;
            default:
                screen.WriteLine(result switch
                {
                    { Message: { } message } => message,
                    { Type: "connector_info" } => $"Created connector {ResponseParser.GetText(ResponseParser.GetPropertyOrDefault(json, "info"), "name")}",
                    { Type: "drop_connector" } => $"Dropped connector {ResponseParser.GetText(json, "connectorName")}",
                    { Type: "terminate_query" } => $"Terminated query {result.QueryId}",
                    { Type: "assert_topic" } =>
                        $"Topic {ResponseParser.GetText(json, "topicName")} {FormatExistence(json)}.",
                    { Type: "assert_schema" } =>
                        $"Schema {ResponseParser.GetText(json, "subject")} {ResponseParser.GetText(json, "id")} {FormatExistence(json)}.",
                    // A type of result that this program does not know yet.
                    _ => json.GetRawText(),
                });
                break;
        }
    }

    private static string FormatExistence(JsonElement json) =>
        ResponseParser.GetText(json, "exists") == "False" ? "does not exist" : "exists";

    private static void WriteEach(JsonElement list, Action<JsonElement> write)
    {
        foreach (var element in list.EnumerateArray())
        {
            write(element);
        }
    }

    private void WriteSource(JsonElement source)
    {
        var window = ResponseParser.GetText(source, "windowType");
        var windowNote = window.Length > 0 ? $" with {window} windows" : "";
        screen.WriteLine(
            $"{ResponseParser.GetText(source, "type")} {ResponseParser.GetText(source, "name")}{windowNote}");
        WriteColumns(source);
        if (ResponseParser.GetText(source, "extended") != "True")
        {
            return;
        }

        screen.WriteLine();
        WriteProperties(
            source, "topic", "partitions", "replication", "keyFormat", "valueFormat", "timestamp", "statement",
            "statistics", "errorStats");
        foreach (var (list, title) in new[] { ("readQueries", "Read by"), ("writeQueries", "Written by") })
        {
            if (ResponseParser.GetPropertyOrDefault(source, list) is { ValueKind: JsonValueKind.Array } queries
                && queries.GetArrayLength() > 0)
            {
                screen.WriteLine($"\n{title}:");
                WriteList(queries, ListLayouts["queries"].Columns);
            }
        }
    }

    private void WriteQuery(JsonElement query)
    {
        WriteProperties(
            query, "id", "queryType", "state", "statementText", "sources", "sinks", "consumerGroupId",
            "overriddenProperties");
        WriteColumns(query);
        foreach (var (property, title) in new[] { ("executionPlan", "Execution plan"), ("topology", "Topology") })
        {
            if (ResponseParser.GetText(query, property) is { Length: > 0 } content)
            {
                screen.WriteLine($"\n{title}:\n{content}");
            }
        }

        foreach (var error in ResponseParser.ParseList(
            ResponseParser.GetPropertyOrDefault(query, "queryErrors"), error => error))
        {
            var time = "";
            if (ResponseParser.GetPropertyOrDefault(error, "timestamp")
                is { ValueKind: JsonValueKind.Number } timestamp)
            {
                time = DateTimeOffset.FromUnixTimeMilliseconds(timestamp.GetInt64()).ToString("u");
            }

            screen.WriteLine(
                $"{time} {ResponseParser.GetText(error, "type")} error: {ResponseParser.GetText(error, "errorMessage")}");
        }
    }

    private void WriteFunction(JsonElement function)
    {
        WriteProperties(function, "name", "type", "author", "version", "description");
        foreach (var variant in ResponseParser.ParseList(
            ResponseParser.GetPropertyOrDefault(function, "functions"), variant => variant))
        {
            var arguments = ResponseParser.ParseList(
                ResponseParser.GetPropertyOrDefault(variant, "arguments"), argument => argument);
            var parameters = string.Join(", ", arguments.Select(FormatParameter));
            screen.WriteLine(
                $"\n{ResponseParser.GetText(function, "name")}({parameters}) returns {ResponseParser.GetText(variant, "returnType")}");
            WriteDescriptionUnlessEmpty(ResponseParser.GetText(variant, "description"));
            foreach (var argument in arguments)
            {
                WriteDescriptionUnlessEmpty(
                    $"{ResponseParser.GetText(argument, "name")}: {ResponseParser.GetText(argument, "description")}");
            }
        }
    }

    private static string FormatParameter(JsonElement argument)
    {
        var ellipsis = ResponseParser.GetText(argument, "isVariadic") == "True" ? "..." : "";
        return $"{ResponseParser.GetText(argument, "name")} {ResponseParser.GetText(argument, "type")}{ellipsis}".Trim();
    }

    private void WriteDescriptionUnlessEmpty(string text)
    {
        if (text.Trim().TrimEnd(':').Length > 0 && !text.EndsWith(": ", StringComparison.Ordinal))
        {
            screen.WriteLine($"  {text}");
        }
    }

    private void WriteColumns(JsonElement description)
    {
        var columns = ResponseParser.ParseColumns(ResponseParser.GetPropertyOrDefault(description, "fields"));
        var rows = columns.Select(column => new[] { column.Name, column.Type, column.IsKey ? "KEY" : "" });
        WriteTable(["Column", "Type", "Key"], [.. rows]);
    }

    private void WriteList(JsonElement list, (string Header, string Property)[] columns)
    {
        WriteTable([.. columns.Select(column => column.Header)], ResponseParser.ParseList(list, FormatRow));

        IReadOnlyList<string> FormatRow(JsonElement element) =>
            [.. columns.Select(column => FormatValue(SqlResponses.GetDisplayValue(element, column.Property)))];
    }

    /// <param name="names">The properties to write, in this order; all if empty.</param>
    private void WriteProperties(JsonElement description, params string[] names)
    {
        if (names.Length == 0)
        {
            names = [.. description.EnumerateObject().Select(property => property.Name)];
        }

        foreach (var name in names)
        {
            if (FormatValue(SqlResponses.GetDisplayValue(description, name)) is { Length: > 0 } text)
            {
                screen.WriteLine($"{name,-20} {text}");
            }
        }
    }

    private static string FormatValue(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Undefined or JsonValueKind.Null => "",
        JsonValueKind.True => "true",
        JsonValueKind.False => "false",
        JsonValueKind.Array => string.Join(", ", value.EnumerateArray().Select(FormatValue)),
        JsonValueKind.Object => string.Join(
            ", ", value.EnumerateObject().Select(property => $"{property.Name}: {FormatValue(property.Value)}")),
        _ => value.ToString(),
    };
}
