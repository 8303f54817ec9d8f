using System.Buffers;
using System.Text.Json;

namespace Milena.Client.Sql;

/// <summary>Sends rows to one stream or table in batches.</summary>
internal sealed class Inserts(SqlClient client, Connection connection, string source)
{
    /// <summary>
    /// The maximum number of rows per request. The acknowledgements for that many rows fit into any connection's
    /// buffers, so the server never blocks on writing them while the client is still sending.
    /// </summary>
    private const int MaxRows = 1000;

    private const int MaxBytes = 1 << 20;

    private readonly ArrayBufferWriter<byte> _batch = new();
    private int _rowsInBatch;
    private long _rowsWritten;

    public async Task<long> WriteAsync<T>(IAsyncEnumerable<T> rows, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await using var enumerator = rows.GetAsyncEnumerator(stop.Token);
        while (true)
        {
            var next = enumerator.MoveNextAsync().AsTask();
            var isBatchFull = _rowsInBatch == MaxRows || _batch.WrittenCount >= MaxBytes;
            // Also send if the next row is not ready, so that a slow producer does not delay the buffered rows.
            var shouldSend = isBatchFull || !next.IsCompleted;
            if (_rowsInBatch > 0 && shouldSend)
            {
                try
                {
                    await SendBatchAsync(cancellation);
                }
                catch
                {
                    // The enumerator cannot be disposed while it produces a row, so cancel it and wait.
                    await stop.CancelAsync();
                    await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    throw;
                }
            }

            if (!await next)
            {
                break;
            }

            await AddRowToBatchAsync(enumerator.Current, cancellation);
        }

        if (_rowsInBatch > 0)
        {
            await SendBatchAsync(cancellation);
        }

        return _rowsWritten;
    }

    private async ValueTask AddRowToBatchAsync<T>(T row, CancellationToken cancellation)
    {
        if (!connection.ColumnsBySource.TryGetValue(source, out var fields))
        {
            fields = (await client.DescribeAsJsonAsync(source, cancellation)).GetProperty("fields");
            connection.ColumnsBySource[source] = fields;
        }

        if (_rowsInBatch == 0)
        {
            _batch.Write(Json.Write(writer => writer.WriteString("target", source)).Span);
            _batch.Write("\n"u8);
        }

        using (var writer = new Utf8JsonWriter(_batch, Json.Plain))
        {
            SqlValues.WriteRow(writer, row, fields);
        }

        _batch.Write("\n"u8);
        _rowsInBatch++;
    }

    private async Task SendBatchAsync(CancellationToken cancellation)
    {
        try
        {
            using var response =
                await connection.PostAsync("inserts-stream", _batch.WrittenMemory, Connection.Delimited, cancellation);
            await using var lines = new LineReader(await response.Content.ReadAsStreamAsync(cancellation));
            var acknowledged = 0;
            while (await lines.ReadAsync(cancellation) is { } line)
            {
                var result = Connection.Parse(line);
                if (ResponseParser.GetText(result, "status") != "ok")
                {
                    throw Connection.CreateException(result, FormatRowPrefix(result));
                }

                acknowledged++;
            }

            if (acknowledged < _rowsInBatch)
            {
                throw new SqlClientException(
                    errorCode: 0, $"The server has acknowledged {acknowledged} of {_rowsInBatch} rows.");
            }
        }
        catch (SqlClientException)
        {
            // Forget the cached columns, because they may have changed.
            connection.ColumnsBySource.TryRemove(source, out _);
            throw;
        }

        _rowsWritten += _rowsInBatch;
        _rowsInBatch = 0;
        _batch.ResetWrittenCount();
    }

    /// <summary>
    /// Identifies the rejected row. Converts the server's 0-based index within the batch to a 1-based number across all
    /// batches.
    /// </summary>
    private string FormatRowPrefix(JsonElement result)
    {
        if (result.TryGetProperty("seq", out var sequence) && sequence.TryGetInt64(out var indexInBatch))
        {
            return $"Row {_rowsWritten + indexInBatch + 1}: ";
        }

        return "";
    }
}
