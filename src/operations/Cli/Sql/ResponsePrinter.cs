using System.Text.Json;
using Milena.Client.Sql;
using Milena.Operations.Sql;

namespace Milena.Cli.Sql;

/// <summary>Prints the server's results to statements other than queries.</summary>
internal sealed class ResponsePrinter(Screen screen, OutputFormat format, TableSettings settings)
{
    /// <summary>
    /// For each type of result that is a single list: the list's JSON property, and the table's columns with the property that each shows.
    /// </summary>
    private static readonly Dictionary<string, (string List, (string Header, string Property)[] Columns)> Lists = new()
    {
        ["streams"] = ("streams",
            [("Stream", "name"), ("Topic", "topic"), ("Key format", "keyFormat"), ("Value format", "valueFormat"), ("Windowed", "isWindowed")]),
        ["tables"] = ("tables",
            [("Table", "name"), ("Topic", "topic"), ("Key format", "keyFormat"), ("Value format", "valueFormat"), ("Windowed", "isWindowed")]),
        ["kafka_topics"] = ("topics", [("Topic", "name"), ("Replicas of each partition", "replicaInfo")]),
        ["kafka_topics_extended"] = ("topics",
            [("Topic", "name"), ("Replicas of each partition", "replicaInfo"), ("Consumers", "consumerCount"), ("Groups", "consumerGroupCount")]),
        ["queries"] =
            ("queries", [("Query", "id"), ("Type", "queryType"), ("State", "statusCount"), ("Writes", "sinks"), ("Statement", "queryString")]),
        ["properties"] = ("properties", [("Property", "name"), ("Scope", "scope"), ("Value", "value")]),
        ["function_names"] = ("functions", [("Function", "name"), ("Category", "category"), ("Type", "type")]),
        ["connector_list"] = ("connectors", [("Connector", "name"), ("Type", "type"), ("Class", "className"), ("State", "state")]),
        ["connector_plugins_list"] = ("connectorsPlugins", [("Class", "className"), ("Type", "type"), ("Version", "version")]),
        ["variables"] = ("variables", [("Variable", "name"), ("Value", "value")]),
    };

    public void Write(SqlResult result, IEnumerable<string> shownWarnings)
    {
        if (format == OutputFormat.Json)
        {
            screen.WriteData(JsonSerializer.Serialize(result.Json));
            return;
        }

        if (Lists.TryGetValue(result.Type, out var list))
        {
            WriteList(ResponseParser.PropertyOf(result.Json, list.List), list.Columns);
        }
        else
        {
            WriteOther(result);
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
            screen.WriteData(string.Join('\n', rows.Prepend(headers).Select(RowPrinter.CsvOf)));
            return;
        }

        var table = new TextTable(headers, new bool[headers.Count], rows, screen.Width, fills: false, settings);
        screen.WriteLine(table.Head);
        foreach (var row in rows)
        {
            screen.WriteLine(table.Row(row));
        }
    }

    private void WriteOther(SqlResult result)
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
                    [.. json.GetProperty("types").EnumerateObject().Select(type => new[] { type.Name, ResponseParser.TypeOf(type.Value) })]);
                break;
            case "connector_description":
                WriteProperties(ResponseParser.PropertyOf(json, "status"));
                break;
            default:
                screen.WriteLine(result switch
                {
                    { Message: { } message } => message,
                    { Type: "connector_info" } => $"Created connector {ResponseParser.TextOf(ResponseParser.PropertyOf(json, "info"), "name")}",
                    { Type: "drop_connector" } => $"Dropped connector {ResponseParser.TextOf(json, "connectorName")}",
                    { Type: "terminate_query" } => $"Terminated query {result.QueryId}",
                    { Type: "assert_topic" } => $"Topic {ResponseParser.TextOf(json, "topicName")} {Exists(json)}.",
                    { Type: "assert_schema" } =>
                        $"Schema {ResponseParser.TextOf(json, "subject")} {ResponseParser.TextOf(json, "id")} {Exists(json)}.",
                    // A type of result that this program does not know yet.
                    _ => json.GetRawText(),
                });
                break;
        }
    }

    private static string Exists(JsonElement json) => ResponseParser.TextOf(json, "exists") == "False" ? "does not exist" : "exists";

    private static void WriteEach(JsonElement list, Action<JsonElement> write)
    {
        foreach (var element in list.EnumerateArray())
        {
            write(element);
        }
    }

    private void WriteSource(JsonElement source)
    {
        var window = ResponseParser.TextOf(source, "windowType");
        var windowNote = window.Length > 0 ? $" with {window} windows" : "";
        screen.WriteLine($"{ResponseParser.TextOf(source, "type")} {ResponseParser.TextOf(source, "name")}{windowNote}");
        WriteColumns(source);
        if (ResponseParser.TextOf(source, "extended") != "True")
        {
            return;
        }

        screen.WriteLine();
        WriteProperties(
            source, "topic", "partitions", "replication", "keyFormat", "valueFormat", "timestamp", "statement", "statistics", "errorStats");
        foreach (var (list, title) in new[] { ("readQueries", "Read by"), ("writeQueries", "Written by") })
        {
            if (ResponseParser.PropertyOf(source, list) is { ValueKind: JsonValueKind.Array } queries && queries.GetArrayLength() > 0)
            {
                screen.WriteLine($"\n{title}:");
                WriteList(queries, Lists["queries"].Columns);
            }
        }
    }

    private void WriteQuery(JsonElement query)
    {
        WriteProperties(query, "id", "queryType", "state", "statementText", "sources", "sinks", "consumerGroupId", "overriddenProperties");
        WriteColumns(query);
        foreach (var (property, title) in new[] { ("executionPlan", "Execution plan"), ("topology", "Topology") })
        {
            if (ResponseParser.TextOf(query, property) is { Length: > 0 } content)
            {
                screen.WriteLine($"\n{title}:\n{content}");
            }
        }

        foreach (var error in ResponseParser.ListOf(ResponseParser.PropertyOf(query, "queryErrors"), error => error))
        {
            var time = "";
            if (ResponseParser.PropertyOf(error, "timestamp") is { ValueKind: JsonValueKind.Number } timestamp)
            {
                time = DateTimeOffset.FromUnixTimeMilliseconds(timestamp.GetInt64()).ToString("u");
            }

            screen.WriteLine($"{time} {ResponseParser.TextOf(error, "type")} error: {ResponseParser.TextOf(error, "errorMessage")}");
        }
    }

    private void WriteFunction(JsonElement function)
    {
        WriteProperties(function, "name", "type", "author", "version", "description");
        foreach (var variant in ResponseParser.ListOf(ResponseParser.PropertyOf(function, "functions"), variant => variant))
        {
            var arguments = ResponseParser.ListOf(ResponseParser.PropertyOf(variant, "arguments"), argument => argument);
            var parameters = string.Join(", ", arguments.Select(FormatParameter));
            screen.WriteLine(
                $"\n{ResponseParser.TextOf(function, "name")}({parameters}) returns {ResponseParser.TextOf(variant, "returnType")}");
            WriteDescriptionUnlessEmpty(ResponseParser.TextOf(variant, "description"));
            foreach (var argument in arguments)
            {
                WriteDescriptionUnlessEmpty(
                    $"{ResponseParser.TextOf(argument, "name")}: {ResponseParser.TextOf(argument, "description")}");
            }
        }
    }

    private static string FormatParameter(JsonElement argument)
    {
        var ellipsis = ResponseParser.TextOf(argument, "isVariadic") == "True" ? "..." : "";
        return $"{ResponseParser.TextOf(argument, "name")} {ResponseParser.TextOf(argument, "type")}{ellipsis}".Trim();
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
        var columns = ResponseParser.ColumnsOf(ResponseParser.PropertyOf(description, "fields"));
        var rows = columns.Select(column => new[] { column.Name, column.Type, column.IsKey ? "KEY" : "" });
        WriteTable(["Column", "Type", "Key"], [.. rows]);
    }

    private void WriteList(JsonElement list, (string Header, string Property)[] columns)
    {
        WriteTable([.. columns.Select(column => column.Header)], ResponseParser.ListOf(list, FormatRow));

        IReadOnlyList<string> FormatRow(JsonElement element) =>
            [.. columns.Select(column => TextOf(SqlResponses.ShownOf(element, column.Property)))];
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
            if (TextOf(SqlResponses.ShownOf(description, name)) is { Length: > 0 } text)
            {
                screen.WriteLine($"{name,-20} {text}");
            }
        }
    }

    private static string TextOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Undefined or JsonValueKind.Null => "",
        JsonValueKind.True => "true",
        JsonValueKind.False => "false",
        JsonValueKind.Array => string.Join(", ", value.EnumerateArray().Select(TextOf)),
        JsonValueKind.Object => string.Join(", ", value.EnumerateObject().Select(property => $"{property.Name}: {TextOf(property.Value)}")),
        _ => value.ToString(),
    };
}
