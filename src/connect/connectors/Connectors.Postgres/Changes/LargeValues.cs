using Npgsql;
using Npgsql.Replication.PgOutput.Messages;

namespace Milena.Connectors.Postgres;

/// <summary>
/// Queries the unchanged TOAST values that the server omitted from a row whose key is new. Consumers cannot take these
/// values from an earlier record, because none exists for that key.
/// </summary>
/// <remarks>
/// The query may see newer values than the change being processed. In that case, the changes that wrote them come later
/// in the stream.
/// </remarks>
internal sealed class LargeValues(Server server, IPluginContext context) : IAsyncDisposable
{
    /// <summary>
    /// Limits the wait for a commit's visibility to about ten seconds. A limit is needed because the commit may itself
    /// be waiting for this connector as a synchronous standby.
    /// </summary>
    private const int VisibilityTries = 1000;

    private NpgsqlConnection? _connection;
    private bool _isVisible;

    /// <summary>
    /// Fills in the omitted entries of <paramref name="values"/>. Values that cannot be read stay unavailable, and are
    /// reported in the status.
    /// </summary>
    public async Task FillMissingValuesAsync(
        RelationMessage relation,
        CapturedTable table,
        string?[] values,
        uint transaction,
        CancellationToken cancellation)
    {
        if (_connection is null)
        {
            _connection = await server.OpenAsync(cancellation);
            _isVisible = await Visibility.WaitAsync(
                _connection, visibility => visibility.HasEnded(transaction), VisibilityTries, cancellation);
            await Slots.RunAsync(_connection, "SET row_security = off", cancellation);
        }

        try
        {
            if (!_isVisible)
            {
                ReportMissingValues(table, "queries do not see its transaction yet");
            }
            else if (await ReadMissingValuesAsync(_connection, relation, table, values, cancellation) is { } reason)
            {
                ReportMissingValues(table, reason);
            }
        }
        catch (PostgresException e) when (RowQuery.IsMissing(e))
        {
            throw new RetriableException(
                $"{table.SchemaName}.{table.Name} was altered while it was read: {e.MessageText}", e);
        }
        catch (PostgresException e) when (!Server.IsTransient(e))
        {
            ReportMissingValues(table, e.MessageText);
        }
    }

    /// <summary>Closes the connection. Call this at the end of each transaction; the instance stays usable.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_connection is { } connection)
        {
            _connection = null;
            await connection.DisposeAsync();
        }
    }

    /// <returns>
    /// The reason why some values could not be read. Null if all were read, or if the row no longer exists.
    /// </returns>
    private static async Task<string?> ReadMissingValuesAsync(
        NpgsqlConnection connection,
        RelationMessage relation,
        CapturedTable table,
        string?[] values,
        CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(
            $"SELECT CASE relkind WHEN 'p' THEN '' ELSE 'ONLY ' END || oid::regclass FROM pg_catalog.pg_class WHERE oid = '{relation.RelationId}'",
            connection);
        if (await command.ExecuteScalarAsync(cancellation) is not string from)
        {
            return null;
        }

        var currentColumns = await TableCatalog.FindColumnsAsync(
            connection, relation.RelationId, relation.Namespace, relation.RelationName, cancellation);
        var key = Column.GetKeyColumns(currentColumns);
        var keyValues = table.KeyValuesOf(values);
        if (key.Count != keyValues.Length)
        {
            return "the table has another key by now";
        }

        var valueIndexes = new List<int>();
        var columnsToRead = new List<Column>();
        var hasAlteredColumn = false;
        foreach (var (index, sent) in relation.Columns.Index())
        {
            if (!CapturedTable.IsUnavailable(values[index]))
            {
                continue;
            }

            var current = currentColumns.Find(
                column => column.Name == sent.ColumnName && column.Type == sent.DataTypeId);
            if (current is null)
            {
                hasAlteredColumn = true;
                continue;
            }

            valueIndexes.Add(index);
            columnsToRead.Add(current);
        }

        var query = new RowQuery(from, columnsToRead).Where(key, "=", keyValues);
        await foreach (var row in query.ReadAsync(connection, cancellation))
        {
            foreach (var (index, value) in valueIndexes.Zip(row))
            {
                values[index] = value;
            }
        }

        return hasAlteredColumn ? "their column has been altered since" : null;
    }

    private void ReportMissingValues(CapturedTable table, string reason) => context.ReportStatus(
        "large values",
        $"A row of {table.SchemaName}.{table.Name} got a new key, and its record lacks large values: {reason}. "
        + "With REPLICA IDENTITY FULL the server sends them.");
}
