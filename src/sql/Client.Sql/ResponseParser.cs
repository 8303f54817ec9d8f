using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>Converts the server's responses to objects. Servers of other versions may omit members.</summary>
internal static class ResponseParser
{
    /// <exception cref="SqlClientException">The statement has failed.</exception>
    public static SqlResult ResultOf(JsonElement response, Connection connection)
    {
        var statement = TextOf(response, "statementText");
        if (!response.TryGetProperty("commandStatus", out var status))
        {
            return new SqlResult(TextOf(response, "@type"), statement, TextOrNull(response, "message"), TextOrNull(response, "queryId"), response);
        }

        if (TextOf(status, "status") == "ERROR")
        {
            throw new SqlClientException(SqlClientException.BadStatement, TextOf(status, "message"), statement);
        }

        if (response.TryGetProperty("commandSequenceNumber", out var number) && number.TryGetInt64(out var command))
        {
            connection.Executed(command);
        }

        return new SqlResult(TextOf(response, "@type"), statement, TextOf(status, "message"), TextOrNull(status, "queryId"), response);
    }

    public static IReadOnlyList<SqlSource> SourcesOf(JsonElement sources) => ListOf(sources, source => new SqlSource(
        TextOf(source, "name"),
        TextOf(source, "topic"),
        TextOf(source, "keyFormat"),
        TextOf(source, "valueFormat"),
        source.TryGetProperty("isWindowed", out var isWindowed) && isWindowed.ValueKind == JsonValueKind.True));

    public static IReadOnlyList<SqlTopic> TopicsOf(JsonElement topics) => ListOf(topics, topic =>
    {
        var replicas = ListOf(PropertyOf(topic, "replicaInfo"), count => count.GetInt32());
        return new SqlTopic(TextOf(topic, "name"), replicas.Count, replicas.DefaultIfEmpty().Min());
    });

    public static IReadOnlyList<SqlRunningQuery> QueriesOf(JsonElement queries) => ListOf(queries, query => new SqlRunningQuery(
        TextOf(query, "id"), TextOf(query, "queryString"), TextOf(query, "queryType"), StateOf(query),
        ListOf(PropertyOf(query, "sinks"), sink => sink.ToString())));

    /// <summary>Like ksqlDB, servers report a paused query as RUNNING. Only its status counts show the pause.</summary>
    private static string StateOf(JsonElement query)
    {
        var statusCounts = PropertyOf(query, "statusCount");
        var isPaused = PropertyOf(statusCounts, "PAUSED").ValueKind == JsonValueKind.Number;
        return isPaused ? "PAUSED" : TextOf(query, "state");
    }

    public static SqlSourceDescription DescriptionOf(JsonElement source) => new(
        TextOf(source, "name"),
        TextOf(source, "type"),
        TextOf(source, "topic"),
        TextOf(source, "keyFormat"),
        TextOf(source, "valueFormat"),
        TextOrNull(source, "windowType"),
        ColumnsOf(PropertyOf(source, "fields")),
        ListOf(PropertyOf(source, "readQueries"), query => TextOf(query, "id")),
        ListOf(PropertyOf(source, "writeQueries"), query => TextOf(query, "id")));

    public static IReadOnlyList<SqlColumn> ColumnsOf(JsonElement fields) =>
        ListOf(fields, field => new SqlColumn(TextOf(field, "name"), TypeOf(PropertyOf(field, "schema")), TextOf(field, "type") == "KEY"));

    public static SqlServerInfo InfoOf(JsonElement response)
    {
        if (response.ValueKind != JsonValueKind.Object || !response.TryGetProperty("KsqlServerInfo", out var info))
        {
            throw new SqlClientException(0, "The server does not say what it is. Is it one for SQL?");
        }

        return new SqlServerInfo(
            TextOf(info, "version"), TextOf(info, "kafkaClusterId"), TextOf(info, "ksqlServiceId"), TextOf(info, "serverStatus"));
    }

    /// <summary>A type as SQL writes it.</summary>
    public static string TypeOf(JsonElement schema) => TextOf(schema, "type") switch
    {
        "ARRAY" => $"ARRAY<{TypeOf(PropertyOf(schema, "memberSchema"))}>",
        "MAP" => $"MAP<STRING, {TypeOf(PropertyOf(schema, "memberSchema"))}>",
        "STRUCT" => $"STRUCT<{string.Join(", ", ListOf(PropertyOf(schema, "fields"), FormatStructField))}>",
        "DECIMAL" when schema.TryGetProperty("parameters", out var parameters) =>
            $"DECIMAL({PropertyOf(parameters, "precision")}, {PropertyOf(parameters, "scale")})",
        var type => type,
    };

    /// <returns>Empty if the element is not a list.</returns>
    public static IReadOnlyList<T> ListOf<T>(JsonElement list, Func<JsonElement, T> read) =>
        list.ValueKind == JsonValueKind.Array ? [.. list.EnumerateArray().Select(read)] : [];

    public static JsonElement PropertyOf(JsonElement value, string name)
    {
        if (value.ValueKind == JsonValueKind.Object && value.TryGetProperty(name, out var property))
        {
            return property;
        }

        return default;
    }

    /// <returns>Empty where there is none.</returns>
    public static string TextOf(JsonElement value, string name) => TextOrNull(value, name) ?? "";

    private static string? TextOrNull(JsonElement value, string name)
    {
        var property = PropertyOf(value, name);
        return property.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null ? null : property.ToString();
    }

    private static string FormatStructField(JsonElement field) =>
        $"{SqlNames.Quoted(TextOf(field, "name"))} {TypeOf(PropertyOf(field, "schema"))}";
}
