using System.Data.Common;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Jdbc;

/// <summary>Sends rows in their order: a key may come several times, written and deleted.</summary>
internal sealed class RowWriter(Dialect dialect, TableKeeper tables)
{
    /// <summary>Statements in one message to the server. More gain little.</summary>
    private const int MostStatements = 500;

    /// <summary>Bytes in one message, where it has several statements.</summary>
    private const long MostContent = 2 << 20;

    /// <summary>For the separators of one row.</summary>
    private const int Overhead = 1024;

    /// <summary>What the server takes at once. It cuts the connection of a client that sends more, which looks as if it were away.</summary>
    public long LongestMessage { get; set; } = long.MaxValue;

    public async Task WriteAsync(DbConnection connection, DbTransaction transaction, IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        if (connection.CanCreateBatch)
        {
            await SendAsync(connection, transaction, rows, cancellation);
            return;
        }

        var commands = new Dictionary<string, DbCommand>();
        try
        {
            foreach (var row in rows)
            {
                if (await StatementOfAsync(connection, row, cancellation) is not ({ } statement, var columns))
                {
                    continue;
                }

                if (!commands.TryGetValue(statement, out var command))
                {
                    command = commands[statement] = connection.CreateCommand();
                    (command.CommandText, command.Transaction) = (statement, transaction);
                }

                command.Parameters.Clear();
                SetValues(command.Parameters, row, columns);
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

    /// <summary>Adds the cure to the server's error about a value that does not fit, and the value where the error names its column.</summary>
    public async Task<Exception> ExplainAsync(DbConnection connection, Row row, Exception error, CancellationToken cancellation)
    {
        // The class 22 is SQL's "data exception". MySQL's "Data truncated" keeps the state of a warning.
        if (error is not DbException { SqlState: ['2', '2', ..] or "01000" })
        {
            return error;
        }

        var (_, columns) = await StatementOfAsync(connection, row, cancellation);
        foreach (var (column, value) in columns.Zip(row.Values))
        {
            if (error.Message.Contains($"column '{column.Name}'", StringComparison.Ordinal)
                || error.Message.Contains($".`{column.Name}` at", StringComparison.Ordinal))
            {
                return column.Refuse(value, $"{error.Message}.", error);
            }
        }

        return new DataException($"{row.Table} refuses a value: {error.Message}. {ColumnWriter.Cure}", error);
    }

    private async Task SendAsync(DbConnection connection, DbTransaction transaction, IReadOnlyList<Row> rows, CancellationToken cancellation)
    {
        await using var batch = connection.CreateBatch();
        batch.Transaction = transaction;
        var content = 0L;
        foreach (var row in rows)
        {
            if (await StatementOfAsync(connection, row, cancellation) is not ({ } statement, var columns))
            {
                continue;
            }

            var size = statement.Length + Overhead + row.Values.Sum(SizeOf);
            if (size > LongestMessage)
            {
                throw new DataException($"The row has {size} bytes, and the server takes {LongestMessage} at once.");
            }

            if (batch.BatchCommands.Count == MostStatements || (content > 0 && content + size > Math.Min(MostContent, LongestMessage)))
            {
                await batch.ExecuteNonQueryAsync(cancellation);
                batch.BatchCommands.Clear();
                content = 0;
            }

            var command = batch.CreateBatchCommand();
            command.CommandText = statement;
            SetValues(command.Parameters, row, columns);
            batch.BatchCommands.Add(command);
            content += size;
        }

        if (batch.BatchCommands.Count > 0)
        {
            await batch.ExecuteNonQueryAsync(cancellation);
        }
    }

    /// <summary>The bytes of a value, with those that MySQL's quotes need.</summary>
    private static long SizeOf(object? value) => value switch
    {
        string text => Encoding.UTF8.GetByteCount(text) + text.AsSpan().Count('\'') + text.AsSpan().Count('\\'),
        byte[] bytes => bytes.Length + bytes.AsSpan().Count((byte)'\'') + bytes.AsSpan().Count((byte)'\\'),
        _ => 0,
    };

    /// <summary>The tables have been prepared before the transaction, which their changes would end.</summary>
    private async ValueTask<(string? Sql, IReadOnlyList<ColumnWriter> Columns)> StatementOfAsync(
        DbConnection connection, Row row, CancellationToken cancellation) =>
        await tables.PrepareAsync(connection, row, cancellation) is { } statements
            ? (row.IsDelete ? statements.Delete : statements.Write, statements.Columns)
            : (null, []);

    private void SetValues(DbParameterCollection parameters, Row row, IReadOnlyList<ColumnWriter> columns)
    {
        for (var index = 0; index < (row.IsDelete ? row.Shape.Keys.Count : columns.Count); index++)
        {
            var parameter = dialect.Factory.CreateParameter()!;
            parameter.ParameterName = $"@p{index}";
            columns[index].Set(parameter, row.Values[index]);
            parameters.Add(parameter);
        }
    }
}
