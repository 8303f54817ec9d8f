using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>Runs streaming SQL queries, statements and inserts on a Milena or ksqlDB server.</summary>
/// <remarks>
/// One client can serve a whole application, from any number of threads. Wherever it takes SQL, an interpolated string
/// inserts values safely: see <see cref="SqlStatement"/>. Calls fail with <see cref="SqlClientException"/> if the
/// server refuses them, and with <see cref="HttpRequestException"/> if it cannot be reached.
/// </remarks>
public sealed class SqlClient : IDisposable
{
    internal const string DialectProperty = "milena.dialect";
    internal const string PostgresValue = "postgres";

    private readonly Connection _connection;
    private readonly ImmutableDictionary<string, string> _properties;

    /// <summary>Creates a client that owns its HTTP connection.</summary>
    /// <param name="server">
    /// For example <c>http://localhost:8088</c>. It may contain a user name and a password.
    /// </param>
    /// <exception cref="ArgumentException">The string is not an HTTP address.</exception>
    public SqlClient(string server)
        : this(new Connection(Connection.Open(server), isOwned: true), ImmutableDictionary<string, string>.Empty)
    {
    }

    /// <summary>
    /// A client that uses the application's HTTP client, for authentication, certificates, or with
    /// <c>AddHttpClient</c>. The HTTP client is not disposed.
    /// </summary>
    /// <param name="http">An HTTP client whose <see cref="HttpClient.BaseAddress"/> is the server's address.</param>
    public SqlClient(HttpClient http)
        : this(new Connection(http, isOwned: false), ImmutableDictionary<string, string>.Empty)
    {
    }

    private SqlClient(Connection connection, ImmutableDictionary<string, string> properties)
    {
        _connection = connection;
        _properties = properties;
    }

    /// <summary>The dialect of this client's queries and statements: see <see cref="WithDialect"/>.</summary>
    public SqlDialect Dialect => ParseDialect(_properties.Where(IsDialect).Select(pair => pair.Value).LastOrDefault());

    /// <inheritdoc cref="Connection.CloseTimeout"/>
    internal TimeSpan CloseTimeout
    {
        get => _connection.CloseTimeout;
        init => _connection.CloseTimeout = value;
    }

    /// <summary>
    /// A client that sends a setting, such as <c>auto.offset.reset</c>, with every request. It shares this client's
    /// connection and lifetime.
    /// </summary>
    public SqlClient With(string property, string value) => new(_connection, _properties.SetItem(property, value));

    /// <summary>
    /// A client whose queries and statements are in this dialect. It shares this client's connection and lifetime.
    /// </summary>
    /// <remarks>
    /// In PostgreSQL's dialect, each call is a session and a transaction of its own. ksqlDB refuses such a call
    /// before it runs anything.
    /// </remarks>
    public SqlClient WithDialect(SqlDialect dialect)
    {
        // ksqlDB refuses the property with any value.
        var others = _properties.RemoveRange(_properties.Where(IsDialect).Select(pair => pair.Key));
        return new(_connection, dialect == SqlDialect.Postgres ? others.Add(DialectProperty, PostgresValue) : others);
    }

    /// <summary>
    /// The rows of a <c>SELECT</c>. With <c>EMIT CHANGES</c> they continue until the loop is left or
    /// <paramref name="cancellation"/> is canceled, which ends the query on the server. For the rows that are deleted
    /// from a table, use <see cref="OpenChangesAsync"/>.
    /// </summary>
    public async IAsyncEnumerable<SqlRow> QueryAsync(
        SqlStatement sql, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await using var query = await OpenQueryAsync(sql, cancellation);
        await foreach (var row in query.WithCancellation(cancellation))
        {
            yield return row;
        }
    }

    /// <summary>
    /// The rows of a <c>SELECT</c> as objects, or as values if it has one column: see <see cref="SqlRow.To{T}"/>.
    /// </summary>
    public async IAsyncEnumerable<T> QueryAsync<T>(
        SqlStatement sql, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await foreach (var row in QueryAsync(sql, cancellation))
        {
            yield return row.To<T>();
        }
    }

    /// <summary>Begins a <c>SELECT</c>, and returns when its columns are known. The caller disposes it.</summary>
    public Task<SqlQuery> OpenQueryAsync(SqlStatement sql, CancellationToken cancellation = default) =>
        StartQueryAsync(sql, Connection.Delimited, cancellation);

    /// <summary>
    /// As <see cref="OpenQueryAsync"/>, but <c>EMIT CHANGES</c> also returns the rows that are deleted from a table,
    /// with <see cref="SqlRow.IsDeleted"/>. Select the key columns to tell which they are.
    /// </summary>
    /// <exception cref="SqlClientException">The server is ksqlDB.</exception>
    public Task<SqlQuery> OpenChangesAsync(SqlStatement sql, CancellationToken cancellation = default) =>
        StartQueryAsync(sql, Connection.Changes, cancellation);

    /// <summary>Ends a query that this or another client has begun.</summary>
    /// <param name="id">
    /// See <see cref="SqlQuery.Id"/>. To end a persistent query (<c>CREATE … AS SELECT</c>), use the statement
    /// <c>TERMINATE</c>.
    /// </param>
    public Task CloseQueryAsync(string id, CancellationToken cancellation = default) =>
        _connection.CloseQueryAsync(id, cancellation);

    /// <summary>
    /// Returns the output lines of <c>PRINT 'topic'</c>. As with a push query, lines keep arriving until the caller
    /// stops reading.
    /// </summary>
    public async IAsyncEnumerable<string> PrintAsync(
        SqlStatement sql, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        // Use the older query path, because not every server supports PRINT at /query-stream.
        var request = Json.Write(writer =>
        {
            writer.WriteString("ksql", sql.ToString());
            WriteProperties(writer, "streamsProperties");
        });
        using var response = await _connection.PostAsync("query", request, Connection.KsqlJson, cancellation);
        await using var lines = new LineReader(await response.Content.ReadAsStreamAsync(cancellation));
        while (await lines.ReadAsync(cancellation) is { } line)
        {
            yield return Encoding.UTF8.GetString(line);
        }
    }

    /// <summary>
    /// Runs statements other than queries, such as <c>CREATE</c>, <c>DROP</c>, <c>INSERT</c>, <c>SHOW</c> and
    /// <c>DESCRIBE</c>.
    /// </summary>
    /// <returns>
    /// One response per statement, except for statements that have none, such as <c>INSERT INTO … VALUES</c>.
    /// </returns>
    public async Task<IReadOnlyList<SqlResult>> ExecuteAsync(SqlStatement sql, CancellationToken cancellation = default)
    {
        CheckValues(sql);
        var request = Json.Write(writer =>
        {
            writer.WriteString("ksql", sql.ToString());
            WriteProperties(writer, "streamsProperties");
            if (_connection.LastCommand >= 0)
            {
                writer.WriteNumber("commandSequenceNumber", _connection.LastCommand);
            }
        });
        using var response = await _connection.PostAsync("ksql", request, Connection.KsqlJson, cancellation);
        var responses = await Connection.ReadJsonAsync(response, cancellation);
        return [.. responses.EnumerateArray().Select(result => ResponseParser.ParseResult(result, _connection))];
    }

    /// <summary>Writes a row into a stream or table, and returns when it is in the topic.</summary>
    /// <param name="source">The name of the stream or table. It is case-insensitive unless it is in backticks.</param>
    /// <param name="row">
    /// A dictionary, or an object with a property for each column. Names are matched ignoring case and underscores.
    /// </param>
    public Task InsertAsync<T>(string source, T row, CancellationToken cancellation = default) =>
        InsertAllAsync(source, [row], cancellation);

    /// <summary>Writes many rows, in their order.</summary>
    /// <inheritdoc cref="InsertAllAsync{T}(string, IAsyncEnumerable{T}, CancellationToken)"/>
    public Task<long> InsertAllAsync<T>(string source, IEnumerable<T> rows, CancellationToken cancellation = default) =>
        InsertAllAsync(source, rows.ToAsyncEnumerable(), cancellation);

    /// <summary>
    /// Writes rows in order as they arrive, until the sequence ends. Rows that are available at the same time are sent
    /// together.
    /// </summary>
    /// <returns>The number of rows written.</returns>
    /// <exception cref="SqlClientException">A row was rejected. The rows before it have been written.</exception>
    public Task<long> InsertAllAsync<T>(
        string source, IAsyncEnumerable<T> rows, CancellationToken cancellation = default) =>
        new Inserts(this, _connection, source).WriteAsync(rows, cancellation);

    /// <summary>All streams.</summary>
    public async Task<IReadOnlyList<SqlSource>> ListStreamsAsync(CancellationToken cancellation = default) =>
        ResponseParser.ParseSources(await ExecuteAndGetPropertyAsync("LIST STREAMS;", "streams", cancellation));

    /// <summary>All tables.</summary>
    public async Task<IReadOnlyList<SqlSource>> ListTablesAsync(CancellationToken cancellation = default) =>
        ResponseParser.ParseSources(await ExecuteAndGetPropertyAsync("LIST TABLES;", "tables", cancellation));

    /// <summary>The topics of the cluster.</summary>
    public async Task<IReadOnlyList<SqlTopic>> ListTopicsAsync(CancellationToken cancellation = default) =>
        ResponseParser.ParseTopics(await ExecuteAndGetPropertyAsync("LIST TOPICS;", "topics", cancellation));

    /// <summary>Lists the running queries.</summary>
    public async Task<IReadOnlyList<SqlRunningQuery>> ListQueriesAsync(CancellationToken cancellation = default) =>
        ResponseParser.ParseQueries(await ExecuteAndGetPropertyAsync("LIST QUERIES;", "queries", cancellation));

    /// <summary>A stream or table with its columns.</summary>
    /// <param name="source">The name of the stream or table. It is case-insensitive unless it is in backticks.</param>
    public async Task<SqlSourceDescription> DescribeAsync(string source, CancellationToken cancellation = default) =>
        ResponseParser.ParseSourceDescription(await DescribeAsJsonAsync(source, cancellation));

    /// <summary>Returns the server's version and the id of its cluster.</summary>
    public async Task<SqlServerInfo> GetServerInfoAsync(CancellationToken cancellation = default) =>
        ResponseParser.ParseServerInfo(await _connection.GetAsync("info", cancellation));

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();

    /// <param name="value">The value of <see cref="DialectProperty"/>; null if it is not set.</param>
    internal static SqlDialect ParseDialect(string? value) =>
        value?.ToLowerInvariant() is null or "ksql" ? SqlDialect.Ksql : SqlDialect.Postgres;

    /// <summary>Whether <see cref="ExecuteAsync"/> has failed because its statement must run as a query.</summary>
    /// <remarks>In PostgreSQL's dialect, the first word does not tell: think of INSERT … RETURNING.</remarks>
    internal bool IsRefusedForItsRows(SqlClientException error) =>
        Dialect == SqlDialect.Postgres && error.ErrorCode == Connection.QueryEndpointErrorCode;

    /// <returns>A warning if the setting has no effect; ksqlDB sends none.</returns>
    /// <exception cref="SqlClientException">The server has no such setting, or does not let it be changed.</exception>
    internal async Task<string?> CheckPropertyAsync(string property, CancellationToken cancellation)
    {
        var response = await _connection.GetAsync(
            $"is_valid_property/{Uri.EscapeDataString(property)}?warning=true", cancellation);
        if (response.ValueKind == JsonValueKind.Object && response.TryGetProperty("warning", out var warning))
        {
            return warning.GetString();
        }

        return null;
    }

    internal Task<JsonElement> DescribeAsJsonAsync(string source, CancellationToken cancellation) =>
        ExecuteAndGetPropertyAsync(
            $"DESCRIBE {SqlNames.QuoteForStatement(source)};", "sourceDescription", cancellation);

    private async Task<JsonElement> ExecuteAndGetPropertyAsync(
        string sql, string property, CancellationToken cancellation)
    {
        var results = await ExecuteAsync(sql, cancellation);
        if (results is not [var result] || !result.Json.TryGetProperty(property, out var response))
        {
            throw new SqlClientException(0, $"The server responds to {sql} without {property}.");
        }

        return response;
    }

    private static bool IsDialect(KeyValuePair<string, string> property) =>
        property.Key.Equals(DialectProperty, StringComparison.OrdinalIgnoreCase);

    private async Task<SqlQuery> StartQueryAsync(SqlStatement sql, string mediaType, CancellationToken cancellation)
    {
        CheckValues(sql);
        return await SqlQuery.OpenAsync(_connection, BuildQueryRequest(sql), mediaType, cancellation);
    }

    private void CheckValues(SqlStatement sql)
    {
        if (Dialect == SqlDialect.Postgres)
        {
            sql.CheckValuesAreSafeInPostgres();
        }
    }

    private ReadOnlyMemory<byte> BuildQueryRequest(SqlStatement sql) => Json.Write(writer =>
    {
        writer.WriteString("sql", sql.ToString());
        WriteProperties(writer, "properties");
    });

    private void WriteProperties(Utf8JsonWriter writer, string name)
    {
        writer.WriteStartObject(name);
        foreach (var (property, value) in _properties)
        {
            writer.WriteString(property, value);
        }

        writer.WriteEndObject();
    }
}
