using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>A query whose rows can be read. Disposing it ends it on the server.</summary>
public sealed class SqlQuery : IAsyncEnumerable<SqlRow>, IAsyncDisposable
{
    private readonly Connection _connection;
    private readonly HttpResponseMessage _response;
    private readonly LineReader _lines;
    private bool _hasEnded;

    private SqlQuery(Connection connection, HttpResponseMessage response, LineReader lines, JsonElement header)
    {
        _connection = connection;
        _response = response;
        _lines = lines;
        Id = header.TryGetProperty("queryId", out var id) ? id.GetString() : null;
        var names = header.GetProperty("columnNames").EnumerateArray();
        var types = header.GetProperty("columnTypes").EnumerateArray();
        Columns = [.. names.Zip(types, (name, type) => new SqlColumn(name.GetString()!, type.GetString()!))];
    }

    /// <summary>Raised with each new <see cref="Warning"/>, while the rows are read.</summary>
    public event Action<string>? Warned;

    /// <summary>
    /// Says that the query has dropped records because of errors, or reads a view whose rows may be wrong or out of
    /// date. Null if neither holds. The message is final once all rows have been read. ksqlDB sends no warnings.
    /// </summary>
    public string? Warning { get; private set; }

    /// <summary>
    /// The server's note if the query has another dialect or other joins than its text suggests; otherwise null.
    /// </summary>
    public string? Notice => _response.Headers.TryGetValues("Milena-Notice", out var notices) ? notices.First() : null;

    /// <summary>Whether the query itself has dropped records, rather than only a view that it reads.</summary>
    internal bool HasDroppedRecords { get; private set; }

    /// <summary>The id by which the server knows the query while it runs.</summary>
    public string? Id { get; }

    /// <summary>The columns of the rows.</summary>
    public IReadOnlyList<SqlColumn> Columns { get; }

    /// <summary>Enumerates the rows as they arrive. They can be enumerated only once.</summary>
    /// <exception cref="SqlClientException">The query has failed.</exception>
    public async IAsyncEnumerator<SqlRow> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        while (await _lines.ReadAsync(cancellationToken) is { } line)
        {
            var json = Connection.Parse(line);
            if (json.ValueKind == JsonValueKind.Array)
            {
                yield return new SqlRow(Columns, [.. json.EnumerateArray()]);
            }
            else if (json.TryGetProperty("deleted", out var values))
            {
                yield return new SqlRow(Columns, [.. values.EnumerateArray()]) { IsDeleted = true };
            }
            else if (json.TryGetProperty("message", out _))
            {
                _hasEnded = true;
                throw Connection.CreateException(json);
            }
            else if (json.TryGetProperty("warning", out var warning))
            {
                Warning = warning.ToString();
                HasDroppedRecords = ResponseParser.GetText(json, "droppedRecords") != "0";
                Warned?.Invoke(Warning);
            }

            // Other objects are control messages for ksqlDB's own clients.
        }

        _hasEnded = true;
    }

    /// <summary>Ends the query, also on the server.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!_hasEnded && Id is not null)
        {
            _hasEnded = true;
            using var timeout = new CancellationTokenSource(_connection.CloseTimeout);
            try
            {
                await _connection.CloseQueryAsync(Id, timeout.Token);
            }
            catch (Exception e) when (e is SqlClientException or HttpRequestException or OperationCanceledException)
            {
                // The query has ended meanwhile, or ends with its connection, which is closed next.
            }
        }

        _response.Dispose();
        await _lines.DisposeAsync();
    }

    internal static async Task<SqlQuery> OpenAsync(
        Connection connection, ReadOnlyMemory<byte> request, string mediaType, CancellationToken cancellation)
    {
        var response = await connection.PostAsync("query-stream", request, mediaType, cancellation);
        var lines = new LineReader(await response.Content.ReadAsStreamAsync(cancellation));
        try
        {
            if (mediaType == Connection.Changes && response.Content.Headers.ContentType?.MediaType != mediaType)
            {
                throw new SqlClientException(0, "The server does not report deleted rows. Only Milena does.");
            }

            if (await lines.ReadAsync(cancellation) is not { } line)
            {
                throw new SqlClientException(0, "The server has ended the query without a response.");
            }

            var header = Connection.Parse(line);
            if (!header.TryGetProperty("columnNames", out _))
            {
                throw Connection.CreateException(header);
            }

            return new SqlQuery(connection, response, lines, header);
        }
        catch
        {
            response.Dispose();
            await lines.DisposeAsync();
            throw;
        }
    }
}
