using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>SQL over streams: queries, statements and inserts, on a server of Milena or ksqlDB.</summary>
/// <remarks>
/// One client serves a whole application, from any number of threads. Wherever it takes SQL, an interpolated string puts in values safely: see <see cref="SqlStatement"/>.
/// Calls fail with <see cref="SqlClientException"/> if the server refuses them, and with <see cref="HttpRequestException"/> if it cannot be reached.
/// </remarks>
public sealed class SqlClient : IDisposable
{
    private readonly Connection _connection;
    private readonly ImmutableDictionary<string, string> _properties;

    /// <summary>A client with a connection of its own.</summary>
    /// <param name="server">Such as <c>http://localhost:8088</c>. A user and a password may stand in it.</param>
    /// <exception cref="ArgumentException">This is no address of HTTP.</exception>
    public SqlClient(string server)
        : this(new Connection(Connection.Open(server), isOwned: true), ImmutableDictionary<string, string>.Empty)
    {
    }

    /// <summary>A client that uses the application's own, for authentication, certificates, or with <c>AddHttpClient</c>. It is not disposed.</summary>
    /// <param name="http">Has the server as its <see cref="HttpClient.BaseAddress"/>.</param>
    public SqlClient(HttpClient http)
        : this(new Connection(http, isOwned: false), ImmutableDictionary<string, string>.Empty)
    {
    }

    private SqlClient(Connection connection, ImmutableDictionary<string, string> properties) => (_connection, _properties) = (connection, properties);

    /// <summary>The same client, with a setting for all that it is asked, such as <c>auto.offset.reset</c>. It ends with this one.</summary>
    public SqlClient With(string property, string value) => new(_connection, _properties.SetItem(property, value));

    /// <summary>The rows of a <c>SELECT</c>. With <c>EMIT CHANGES</c> they go on until the loop is left or <paramref name="cancellation"/> comes, which ends the query on the server.</summary>
    public async IAsyncEnumerable<SqlRow> QueryAsync(SqlStatement sql, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await using var query = await OpenQueryAsync(sql, cancellation);
        await foreach (var row in query.WithCancellation(cancellation))
        {
            yield return row;
        }
    }

    /// <summary>The rows of a <c>SELECT</c> as objects, or as values if it has one column: see <see cref="SqlRow.To{T}"/>.</summary>
    public async IAsyncEnumerable<T> QueryAsync<T>(SqlStatement sql, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await foreach (var row in QueryAsync(sql, cancellation))
        {
            yield return row.To<T>();
        }
    }

    /// <summary>Begins a <c>SELECT</c>, and returns when its columns are known. The caller disposes it.</summary>
    public Task<SqlQuery> OpenQueryAsync(SqlStatement sql, CancellationToken cancellation = default) => SqlQuery.OpenAsync(_connection, QueryOf(sql), cancellation);

    /// <summary>Ends a query that this or another client has begun.</summary>
    /// <param name="id">See <see cref="SqlQuery.Id"/>. The queries of <c>CREATE … AS SELECT</c> end with the statement <c>TERMINATE</c>.</param>
    public Task CloseQueryAsync(string id, CancellationToken cancellation = default) => _connection.CloseQueryAsync(id, cancellation);

    /// <summary>The lines of <c>PRINT 'topic'</c>, which go on as those of a query do.</summary>
    public async IAsyncEnumerable<string> PrintAsync(SqlStatement sql, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        // The older path for queries: not every server prints at the other one.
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

    /// <summary>Runs statements that are no queries, such as <c>CREATE</c>, <c>DROP</c>, <c>INSERT</c>, <c>SHOW</c> and <c>DESCRIBE</c>.</summary>
    /// <returns>An answer for each, except for those that have none, such as <c>INSERT INTO … VALUES</c>.</returns>
    public async Task<IReadOnlyList<SqlResult>> ExecuteAsync(SqlStatement sql, CancellationToken cancellation = default)
    {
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
        var answers = await Connection.JsonOfAsync(response, cancellation);
        return [.. answers.EnumerateArray().Select(answer => Answers.ResultOf(answer, _connection))];
    }

    /// <summary>Writes a row into a stream or table, and returns when it is in the topic.</summary>
    /// <param name="source">Its name. Capitals do not matter, unless it stands in back-ticks.</param>
    /// <param name="row">An object with a property for each column, whatever its capitals and underscores, or a dictionary.</param>
    public Task InsertAsync<T>(string source, T row, CancellationToken cancellation = default) => InsertAllAsync(source, [row], cancellation);

    /// <summary>Writes many rows, in their order.</summary>
    /// <inheritdoc cref="InsertAllAsync{T}(string, IAsyncEnumerable{T}, CancellationToken)"/>
    public Task<long> InsertAllAsync<T>(string source, IEnumerable<T> rows, CancellationToken cancellation = default) => InsertAllAsync(source, rows.ToAsyncEnumerable(), cancellation);

    /// <summary>Writes rows as they come, in their order, until there are no more. Those that are there at the same time travel together.</summary>
    /// <returns>How many were written.</returns>
    /// <exception cref="SqlClientException">A row was refused. Those before it are written.</exception>
    public Task<long> InsertAllAsync<T>(string source, IAsyncEnumerable<T> rows, CancellationToken cancellation = default) => new Inserts(this, _connection, source).WriteAsync(rows, cancellation);

    /// <summary>All streams.</summary>
    public async Task<IReadOnlyList<SqlSource>> ListStreamsAsync(CancellationToken cancellation = default) => Answers.SourcesOf(await AskAsync("LIST STREAMS;", "streams", cancellation));

    /// <summary>All tables.</summary>
    public async Task<IReadOnlyList<SqlSource>> ListTablesAsync(CancellationToken cancellation = default) => Answers.SourcesOf(await AskAsync("LIST TABLES;", "tables", cancellation));

    /// <summary>The topics of the cluster.</summary>
    public async Task<IReadOnlyList<SqlTopic>> ListTopicsAsync(CancellationToken cancellation = default) => Answers.TopicsOf(await AskAsync("LIST TOPICS;", "topics", cancellation));

    /// <summary>The queries that run.</summary>
    public async Task<IReadOnlyList<SqlRunningQuery>> ListQueriesAsync(CancellationToken cancellation = default) => Answers.QueriesOf(await AskAsync("LIST QUERIES;", "queries", cancellation));

    /// <summary>A stream or table with its columns.</summary>
    /// <param name="source">Its name. Capitals do not matter, unless it stands in back-ticks.</param>
    public async Task<SqlSourceDescription> DescribeAsync(string source, CancellationToken cancellation = default) =>
        Answers.DescriptionOf(await DescribeAsJsonAsync(source, cancellation));

    /// <summary>The server's version, and the cluster that it works for.</summary>
    public async Task<SqlServerInfo> GetServerInfoAsync(CancellationToken cancellation = default) => Answers.InfoOf(await _connection.GetAsync("info", cancellation));

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();

    /// <exception cref="SqlClientException">The server has no such setting, or does not let it be changed.</exception>
    internal Task CheckPropertyAsync(string property, CancellationToken cancellation) => _connection.GetAsync($"is_valid_property/{Uri.EscapeDataString(property)}", cancellation);

    internal Task<JsonElement> DescribeAsJsonAsync(string source, CancellationToken cancellation) => AskAsync($"DESCRIBE {SqlNames.InStatement(source)};", "sourceDescription", cancellation);

    private async Task<JsonElement> AskAsync(string sql, string property, CancellationToken cancellation) =>
        await ExecuteAsync(sql, cancellation) is [var only] && only.Json.TryGetProperty(property, out var answer)
            ? answer
            : throw new SqlClientException(0, $"The server answers {sql} without {property}.");

    private ReadOnlyMemory<byte> QueryOf(SqlStatement sql) => Json.Write(writer =>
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
