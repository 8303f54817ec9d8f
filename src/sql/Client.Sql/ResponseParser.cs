using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>Converts the server's responses to objects. Servers of other versions may omit members.</summary>
internal static class ResponseParser
{
    /// <exception cref="SqlClientException">The statement has failed.</exception>
    public static SqlResult ParseResult(JsonElement response, Connection connection)
    {
        var statement = GetText(response, "statementText");
        if (!response.TryGetProperty("commandStatus", out var status))
        {
            return new SqlResult(
                GetText(response, "@type"),
                statement,
                GetTextOrNull(response, "message"),
                GetTextOrNull(response, "queryId"),
                response);
        }

        if (GetText(status, "status") == "ERROR")
        {
            throw new SqlClientException(SqlClientException.BadStatement, GetText(status, "message"), statement);
        }

        if (response.TryGetProperty("commandSequenceNumber", out var number) && number.TryGetInt64(out var command))
        {
            connection.RecordExecutedCommand(command);
        }

        return new SqlResult(
            GetText(response, "@type"),
            statement,
            GetText(status, "message"),
            GetTextOrNull(status, "queryId"),
            response);
    }

    public static IReadOnlyList<SqlSource> ParseSources(JsonElement sources) =>
        ParseList(sources, source => new SqlSource(
            GetText(source, "name"),
            GetText(source, "topic"),
            GetText(source, "keyFormat"),
            GetText(source, "valueFormat"),
            source.TryGetProperty("isWindowed", out var isWindowed) && isWindowed.ValueKind == JsonValueKind.True));

    public static IReadOnlyList<SqlTopic> ParseTopics(JsonElement topics) => ParseList(topics, topic =>
    {
        var replicas = ParseList(GetPropertyOrDefault(topic, "replicaInfo"), count => count.GetInt32());
        return new SqlTopic(GetText(topic, "name"), replicas.Count, replicas.DefaultIfEmpty().Min());
    });

    public static IReadOnlyList<SqlRunningQuery> ParseQueries(JsonElement queries) =>
        ParseList(queries, query => new SqlRunningQuery(
            GetText(query, "id"), GetText(query, "queryString"), GetText(query, "queryType"), ParseQueryState(query),
            ParseList(GetPropertyOrDefault(query, "sinks"), sink => sink.ToString())));

    /// <summary>Like ksqlDB, servers report a paused query as RUNNING. Only its status counts show the pause.</summary>
    private static string ParseQueryState(JsonElement query)
    {
        var statusCounts = GetPropertyOrDefault(query, "statusCount");
        var isPaused = GetPropertyOrDefault(statusCounts, "PAUSED").ValueKind == JsonValueKind.Number;
        return isPaused ? "PAUSED" : GetText(query, "state");
    }

    public static SqlSourceDescription ParseSourceDescription(JsonElement source) => new(
        GetText(source, "name"),
        GetText(source, "type"),
        GetText(source, "topic"),
        GetText(source, "keyFormat"),
        GetText(source, "valueFormat"),
        GetTextOrNull(source, "windowType"),
        ParseColumns(GetPropertyOrDefault(source, "fields")),
        ParseList(GetPropertyOrDefault(source, "readQueries"), query => GetText(query, "id")),
        ParseList(GetPropertyOrDefault(source, "writeQueries"), query => GetText(query, "id")));

    public static IReadOnlyList<SqlColumn> ParseColumns(JsonElement fields) =>
        ParseList(
            fields,
            field => new SqlColumn(
                GetText(field, "name"),
                FormatType(GetPropertyOrDefault(field, "schema")),
                GetText(field, "type") == "KEY"));

    public static SqlServerInfo ParseServerInfo(JsonElement response)
    {
        if (response.ValueKind != JsonValueKind.Object || !response.TryGetProperty("KsqlServerInfo", out var info))
        {
            throw new SqlClientException(0, "The server does not say what it is. Is it one for SQL?");
        }

        return new SqlServerInfo(
            GetText(info, "version"),
            GetText(info, "kafkaClusterId"),
            GetText(info, "ksqlServiceId"),
            GetText(info, "serverStatus"));
    }

    /// <summary>Formats a type in SQL syntax.</summary>
    public static string FormatType(JsonElement schema) => GetText(schema, "type") switch
    {
        "ARRAY" => $"ARRAY<{FormatType(GetPropertyOrDefault(schema, "memberSchema"))}>",
        "MAP" => $"MAP<STRING, {FormatType(GetPropertyOrDefault(schema, "memberSchema"))}>",
        "STRUCT" =>
            $"STRUCT<{string.Join(", ", ParseList(GetPropertyOrDefault(schema, "fields"), FormatStructField))}>",
        "DECIMAL" when schema.TryGetProperty("parameters", out var parameters) =>
            $"DECIMAL({GetPropertyOrDefault(parameters, "precision")}, {GetPropertyOrDefault(parameters, "scale")})",
        var type => type,
    };

    /// <returns>Empty if the element is not a list.</returns>
    public static IReadOnlyList<T> ParseList<T>(JsonElement list, Func<JsonElement, T> read) =>
        list.ValueKind == JsonValueKind.Array ? [.. list.EnumerateArray().Select(read)] : [];

    public static JsonElement GetPropertyOrDefault(JsonElement value, string name)
    {
        if (value.ValueKind == JsonValueKind.Object && value.TryGetProperty(name, out var property))
        {
            return property;
        }

        return default;
    }

    /// <returns>An empty string if the property is missing or null.</returns>
    public static string GetText(JsonElement value, string name) => GetTextOrNull(value, name) ?? "";

    private static string? GetTextOrNull(JsonElement value, string name)
    {
        var property = GetPropertyOrDefault(value, name);
        return property.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null ? null : property.ToString();
    }

    private static string FormatStructField(JsonElement field) =>
        $"{SqlNames.QuoteIfNeeded(GetText(field, "name"))} {FormatType(GetPropertyOrDefault(field, "schema"))}";
}
