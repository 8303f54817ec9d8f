using System.Data.Common;
using System.Text;
using MySqlConnector;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Sends rows in the order of their records, because the same key may be written and deleted several times.
/// </summary>
internal sealed class RowWriter(Dialect dialect, TableManager tables, Placeholders placeholders)
{
    /// <summary>
    /// The maximum number of statements in one message to the server. Larger batches are barely faster.
    /// </summary>
    private const int MaxStatements = 500;

    /// <summary>The maximum size of a message that contains several statements.</summary>
    private const long MaxBatchBytes = 2 << 20;

    /// <summary>The bytes that a row is assumed to need besides its statement and values, such as separators.</summary>
    private const int RowOverheadBytes = 1024;

    /// <summary>
    /// The largest message that the server accepts, in bytes. The server disconnects a client that sends more, which
    /// would look like an outage.
    /// </summary>
    public long MaxMessageLength { get; set; } = long.MaxValue;

    public async Task WriteAsync(
        DbConnection connection, DbTransaction transaction, IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        var wholeRows = new List<Row>(rows.Count);
        foreach (var row in rows)
        {
            if (await FindPartialUpdateAsync(connection, row, cancellation) is { } update)
            {
                await WriteWholeRowsAsync(connection, transaction, wholeRows, cancellation);
                wholeRows.Clear();
                if (await update.TryUpdateRowAsync(connection, transaction, row, cancellation))
                {
                    continue;
                }
            }

            wholeRows.Add(row);
        }

        await WriteWholeRowsAsync(connection, transaction, wholeRows, cancellation);
    }

    private async ValueTask<PartialUpdate?> FindPartialUpdateAsync(
        DbConnection connection, Row row, CancellationToken cancellation)
    {
        if (row.IsDelete || !row.Values.Any(placeholders.IsPlaceholder))
        {
            return null;
        }

        var (statement, statements) = await FindStatementAsync(connection, row, cancellation);
        if (statement is not null)
        {
            CheckRowSize(MeasureRow(statement, row));
        }

        return statements.PartialUpdate;
    }

    private async Task WriteWholeRowsAsync(
        DbConnection connection, DbTransaction transaction, IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        if (connection.CanCreateBatch)
        {
            await SendInBatchesAsync(connection, transaction, rows, cancellation);
            return;
        }

        var commands = new Dictionary<string, DbCommand>();
        try
        {
            foreach (var row in rows)
            {
                var (statement, statements) = await FindStatementAsync(connection, row, cancellation);
                if (statement is null)
                {
                    continue;
                }

                if (!commands.TryGetValue(statement, out var command))
                {
                    command = connection.CreateCommand();
                    commands[statement] = command;
                    command.CommandText = statement;
                    command.Transaction = transaction;
                }

                command.Parameters.Clear();
                SetValues(command.Parameters, row, statements);
                await command.ExecuteNonQueryAsync(cancellation);
            }
        }
        finally
        {
            foreach (var command in commands.Values)
            {
                await command.DisposeAsync();
            }
        }
    }

    /// <summary>
    /// Adds advice to the server's error about a value that does not fit. Also adds the value if the error names its
    /// column.
    /// </summary>
    public async Task<string> ExplainAsync(
        DbConnection connection, Row row, Exception error, CancellationToken cancellation)
    {
        // SQLSTATE class 22 is "data exception". MySQL reports "Data truncated" with 01000, the state of a warning, and
        // "Incorrect integer value" with HY000, the state of any error.
        if (error is not (DbException { SqlState: ['2', '2', ..] or "01000" }
            or MySqlException { ErrorCode: MySqlErrorCode.TruncatedWrongValueForField }))
        {
            return error.Message;
        }

        var (_, statements) = await FindStatementAsync(connection, row, cancellation);
        foreach (var (column, value) in statements.Columns.Zip(row.Values))
        {
            if (error.Message.Contains($"column '{column.Name}'", StringComparison.Ordinal)
                || error.Message.Contains($".`{column.Name}` at", StringComparison.Ordinal))
            {
                return column.CreateValueError(value, $"{error.Message}.").Message;
            }
        }

        return $"{row.Table} refuses a value: {error.Message}. {ColumnWriter.TypeMismatchAdvice}";
    }

    private async Task SendInBatchesAsync(
        DbConnection connection, DbTransaction transaction, IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        await using var batch = connection.CreateBatch();
        batch.Transaction = transaction;
        var batchBytes = 0L;
        foreach (var row in rows)
        {
            var (statement, statements) = await FindStatementAsync(connection, row, cancellation);
            if (statement is null)
            {
                continue;
            }

            var size = MeasureRow(statement, row);
            CheckRowSize(size);
            var exceedsSizeLimit = batchBytes > 0 && batchBytes + size > Math.Min(MaxBatchBytes, MaxMessageLength);
            if (batch.BatchCommands.Count == MaxStatements || exceedsSizeLimit)
            {
                await batch.ExecuteNonQueryAsync(cancellation);
                batch.BatchCommands.Clear();
                batchBytes = 0;
            }

            var command = batch.CreateBatchCommand();
            command.CommandText = statement;
            SetValues(command.Parameters, row, statements);
            batch.BatchCommands.Add(command);
            batchBytes += size;
        }

        if (batch.BatchCommands.Count > 0)
        {
            await batch.ExecuteNonQueryAsync(cancellation);
        }
    }

    private void CheckRowSize(long size)
    {
        if (size > MaxMessageLength)
        {
            throw new DataException($"The row has {size} bytes, and the server takes {MaxMessageLength} at once.");
        }
    }

    private static long MeasureRow(string statement, Row row) =>
        statement.Length + RowOverheadBytes + row.Values.Sum(GetEscapedSize);

    /// <summary>The size of a value in bytes, including MySQL's escape characters.</summary>
    private static long GetEscapedSize(object? value) => value switch
    {
        string text => Encoding.UTF8.GetByteCount(text) + text.AsSpan().Count('\'') + text.AsSpan().Count('\\'),
        byte[] bytes => bytes.Length + bytes.AsSpan().Count((byte)'\'') + bytes.AsSpan().Count((byte)'\\'),
        _ => 0,
    };

    /// <summary>
    /// Finds the statement for a row. Its table was already prepared before the transaction, because DDL would commit
    /// it.
    /// </summary>
    private async ValueTask<(string? Sql, TableStatements Statements)> FindStatementAsync(
        DbConnection connection, Row row, CancellationToken cancellation)
    {
        var statements = await tables.PrepareAsync(connection, row, cancellation);
        if (statements is null)
        {
            return (null, new TableStatements(Write: null, Delete: null, Columns: []));
        }

        var sql = row.IsDelete ? statements.Delete : statements.Write;
        return (sql, statements);
    }

    private void SetValues(DbParameterCollection parameters, Row row, TableStatements statements)
    {
        var columns = statements.Columns;
        var first = row.IsDelete ? 0 : statements.FirstWritten;
        var count = row.IsDelete ? row.Shape.Keys.Count : columns.Count;
        for (var position = 0; position < count; position++)
        {
            // Add the parameters in statement order. A row lists its keys first, but an UPDATE uses them last.
            var index = (first + position) % count;
            var parameter = dialect.Factory.CreateParameter()!;
            parameter.ParameterName = dialect.ParameterName(index);
            columns[index].Set(parameter, row.Values[index]);
            parameters.Add(parameter);
        }
    }
}
