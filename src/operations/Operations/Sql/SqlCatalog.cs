using System.Collections.ObjectModel;
using System.Text.Json;
using Milena.Client.Sql;
using Milena.Platform;

namespace Milena.Operations.Sql;

/// <summary>A stream or table.</summary>
/// <param name="Statement">The statement that created it.</param>
public sealed record CatalogSource(
    string Name,
    bool IsTable,
    string Topic,
    string KeyFormat,
    string ValueFormat,
    bool IsWindowed,
    IReadOnlyList<SqlColumn> Columns,
    string Statement)
{
    /// <summary>The name as written in a statement, quoted if necessary.</summary>
    public string InSql => SqlNames.QuoteIfNeeded(Name);
}

/// <summary>A persistent query: it runs on the servers until it is terminated.</summary>
/// <param name="State">Such as <c>RUNNING</c>, <c>PAUSED</c> or <c>ERROR</c>.</param>
/// <param name="Reads">The streams and tables that the query reads.</param>
/// <param name="Writes">The streams and tables that the query writes.</param>
/// <param name="Group">The query's consumer group.</param>
/// <param name="Failure">The query's most recent failure, if any.</param>
public sealed record CatalogQuery(
    string Id,
    string Statement,
    string State,
    IReadOnlyList<string> Reads,
    IReadOnlyList<string> Writes,
    string? Group,
    QueryFailure? Failure)
{
    public bool HasFailed => State is "ERROR" or "UNRESPONSIVE";

    /// <summary>Why its state is <c>RETRYING</c>, <c>STALLED</c> or <c>UNKNOWN</c>; otherwise null.</summary>
    public string? Reason { get; init; }

    /// <summary>The records that the query dropped on all nodes, if any. Always null for ksqlDB.</summary>
    public DropReport? Dropped { get; init; }

    /// <summary>The server settings that the query overrides.</summary>
    public IReadOnlyDictionary<string, string> Settings { get; init; } = ReadOnlyDictionary<string, string>.Empty;
}

/// <param name="Time">Null if the server does not report it.</param>
public sealed record QueryFailure(string Message, DateTimeOffset? Time);

/// <summary>The streams, tables and persistent queries of a SQL server.</summary>
public sealed record SqlCatalog(IReadOnlyList<CatalogSource> Sources, IReadOnlyList<CatalogQuery> Queries)
{
    public static SqlCatalog Empty { get; } = new([], []);

    /// <exception cref="SqlClientException">The server refuses the request.</exception>
    public static async Task<SqlCatalog> LoadAsync(SqlClient sql, CancellationToken cancellation = default)
    {
        var results =
            await sql.ExecuteAsync("SHOW STREAMS EXTENDED; SHOW TABLES EXTENDED; SHOW QUERIES EXTENDED;", cancellation);
        var sources = results.SelectMany(
            result => ResponseParser.ParseList(
                ResponseParser.GetPropertyOrDefault(result.Json, "sourceDescriptions"), ParseSource));
        return new SqlCatalog(
            [.. sources.OrderBy(source => source.Name, StringComparer.Ordinal)],
            ParsePersistentQueries(results.Select(result => result.Json)));
    }

    /// <summary>The statements that create the server's custom types, ordered by name.</summary>
    public static async Task<IReadOnlyList<string>> LoadTypesAsync(SqlClient sql, CancellationToken cancellation) =>
    [
        .. (await sql.ExecuteAsync("SHOW TYPES;", cancellation))
            .SelectMany(result => ResponseParser.GetPropertyOrDefault(result.Json, "types").EnumerateObject())
            .OrderBy(type => type.Name, StringComparer.Ordinal)
            .Select(
                type => $"CREATE TYPE {SqlNames.QuoteIfNeeded(type.Name)} AS {ResponseParser.FormatType(type.Value)};"),
    ];

    /// <returns>A warning if the setting has no effect on a statement; otherwise null.</returns>
    /// <exception cref="SqlClientException">The server does not take the setting.</exception>
    public static Task<string?> CheckSettingAsync(SqlClient sql, string name, CancellationToken cancellation) =>
        sql.CheckPropertyAsync(name, cancellation);

    /// <summary>The server's settings that have a value.</summary>
    public static async Task<IReadOnlyDictionary<string, string>> LoadSettingsAsync(
        SqlClient sql, CancellationToken cancellation) =>
        (await sql.ExecuteAsync("SHOW PROPERTIES;", cancellation))
            .SelectMany(
                result => ResponseParser.ParseList(
                    ResponseParser.GetPropertyOrDefault(result.Json, "properties"), property => property))
            .Select(
                property =>
                    (Name: ResponseParser.GetText(property, "name"), Value: ResponseParser.GetText(property, "value")))
            .Where(property => property.Value.Length > 0)
            .DistinctBy(property => property.Name)
            .ToDictionary();

    /// <inheritdoc cref="LoadAsync"/>
    public static async Task<IReadOnlyList<CatalogQuery>> LoadQueriesAsync(
        SqlClient sql, CancellationToken cancellation = default) =>
        ParsePersistentQueries(
            (await sql.ExecuteAsync("SHOW QUERIES EXTENDED;", cancellation)).Select(result => result.Json));

    private static List<CatalogQuery> ParsePersistentQueries(IEnumerable<JsonElement> results) =>
    [
        .. results.SelectMany(
            result => ResponseParser.ParseList(
                ResponseParser.GetPropertyOrDefault(result, "queryDescriptions"), query => query))
            .Where(query => ResponseParser.GetText(query, "queryType") == "PERSISTENT")
            .Select(ParseQuery)
            .OrderBy(query => query.Id, StringComparer.Ordinal),
    ];

    private static CatalogSource ParseSource(JsonElement source) => new(
        ResponseParser.GetText(source, "name"),
        ResponseParser.GetText(source, "type") == "TABLE",
        ResponseParser.GetText(source, "topic"),
        ResponseParser.GetText(source, "keyFormat"),
        ResponseParser.GetText(source, "valueFormat"),
        ResponseParser.GetText(source, "windowType").Length > 0,
        ResponseParser.ParseColumns(ResponseParser.GetPropertyOrDefault(source, "fields")),
        ResponseParser.GetText(source, "statement"));

    private static CatalogQuery ParseQuery(JsonElement query) => new(
        ResponseParser.GetText(query, "id"),
        ResponseParser.GetText(query, "statementText"),
        ParseState(query),
        ResponseParser.ParseList(ResponseParser.GetPropertyOrDefault(query, "sources"), source => source.ToString()),
        ResponseParser.ParseList(ResponseParser.GetPropertyOrDefault(query, "sinks"), sink => sink.ToString()),
        ResponseParser.GetText(query, "consumerGroupId") is { Length: > 0 } group ? group : null,
        ResponseParser.ParseList(ResponseParser.GetPropertyOrDefault(query, "queryErrors"), ParseFailure)
            .MaxBy(failure => failure.Time))
    {
        Settings = ParseOverriddenSettings(query),
        Dropped = SqlResponses.DroppedOf(query),
        Reason = SqlResponses.HealthOf(query)?.Reason,
    };

    private static string ParseState(JsonElement query)
    {
        if (IsPaused(query))
        {
            return "PAUSED";
        }

        return SqlResponses.HealthOf(query)?.State ?? ResponseParser.GetText(query, "state");
    }

    private static Dictionary<string, string> ParseOverriddenSettings(JsonElement query)
    {
        if (ResponseParser.GetPropertyOrDefault(query, "overriddenProperties")
            is not { ValueKind: JsonValueKind.Object } settings)
        {
            return [];
        }

        return settings.EnumerateObject().ToDictionary(setting => setting.Name, setting => setting.Value.ToString());
    }

    /// <summary>
    /// Checks the per-node states, because the overall state of a paused query is RUNNING, as in ksqlDB.
    /// </summary>
    private static bool IsPaused(JsonElement query) =>
        ResponseParser.GetPropertyOrDefault(query, "ksqlHostQueryStatus") is { ValueKind: JsonValueKind.Object } nodes
            && nodes.EnumerateObject().Any(node => node.Value.ValueEquals("PAUSED"));

    private static QueryFailure ParseFailure(JsonElement failure)
    {
        var message = ResponseParser.GetText(failure, "errorMessage");
        if (ResponseParser.GetPropertyOrDefault(failure, "timestamp") is not { ValueKind: JsonValueKind.Number } time)
        {
            return new(message, null);
        }

        return new(message, DateTimeOffset.FromUnixTimeMilliseconds(time.GetInt64()));
    }
}
