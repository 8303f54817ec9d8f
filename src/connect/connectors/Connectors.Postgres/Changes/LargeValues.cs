using Npgsql;

namespace Milena.Connectors.Postgres;

/// <summary>
/// Queries unchanged TOAST values that the server has omitted: see <see cref="RowChange.FindValuesToQuery"/>.
/// </summary>
/// <remarks>
/// The query may see newer values than the change being processed. In that case, the changes that wrote them come later
/// in the stream.
/// </remarks>
/// <param name="allowsPlaceholders">False if no record may have a placeholder that can be avoided.</param>
internal sealed class LargeValues(Server server, IPluginContext context, bool allowsPlaceholders) : IAsyncDisposable
{
    private const string RowIsGone = "the row has been deleted since, or has another key";

    /// <summary>
    /// Limits the wait for a commit's visibility to about ten seconds. A limit is needed because the commit may itself
    /// be waiting for this connector as a synchronous standby.
    /// </summary>
    private const int VisibilityTries = 1000;

    private const int MaxIdleMs = 1000;

    private NpgsqlConnection? _connection;
    private long _lastUse;
    private uint? _transaction;
    private bool _isVisible;

    /// <summary>
    /// Fills in the values of the new row. Values that cannot be read stay unavailable, and are reported in the status.
    /// </summary>
    /// <returns>
    /// The change. If its row is gone and placeholders are not allowed: a delete, which would follow anyway.
    /// </returns>
    public async ValueTask<RowChange> FillMissingValuesAsync(
        RowChange change, uint transaction, CancellationToken cancellation)
    {
        var positions = change.FindValuesToQuery(allowsPlaceholders);
        if (positions.Count == 0)
        {
            return change;
        }

        var connection = await WaitForTransactionAsync(transaction, cancellation);
        var table = change.Table;
        try
        {
            var reason = _isVisible
                ? await ReadMissingValuesAsync(connection, change, positions, cancellation)
                : "queries do not see its transaction yet";
            if (reason == RowIsGone && !allowsPlaceholders)
            {
                change = change with { Operation = "d", Before = change.Before ?? change.After, After = null };
            }
            else if (reason is not null)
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

        _lastUse = Environment.TickCount64;
        return change;
    }

    /// <summary>An idle connection would delay the server's shutdown, and the server may time it out.</summary>
    public ValueTask CloseIdleConnectionAsync() =>
        _connection is not null && Environment.TickCount64 - _lastUse > MaxIdleMs ? DisposeAsync() : default;

    /// <summary>Closes the connection. The instance stays usable.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_connection is { } connection)
        {
            _connection = null;
            await connection.DisposeAsync();
        }
    }

    private async Task<NpgsqlConnection> WaitForTransactionAsync(uint transaction, CancellationToken cancellation)
    {
        if (_connection is null)
        {
            _connection = await server.OpenAsync(cancellation);
            await Slots.RunAsync(_connection, "SET row_security = off", cancellation);
        }

        if (_transaction != transaction)
        {
            _isVisible = await Visibility.WaitAsync(
                _connection, visibility => visibility.HasEnded(transaction), VisibilityTries, cancellation);
            _transaction = transaction;
        }

        return _connection;
    }

    /// <returns>The reason why some values could not be read; null if there is nothing to report.</returns>
    private async Task<string?> ReadMissingValuesAsync(
        NpgsqlConnection connection, RowChange change, IReadOnlyList<int> positions, CancellationToken cancellation)
    {
        var relation = change.Relation;
        var values = change.After!;

        // A placeholder does no harm in a row that is gone. Any other substitute looks like a real value.
        var lacksPlaceholder = change.Table.FindOmittedValues(values, allowsPlaceholders: true).Count > 0;
        var keyValues = change.Table.KeyValuesOf(values);
        if (keyValues.Length == 0)
        {
            return "the row has no key";
        }

        await using var command = new NpgsqlCommand(
            $"SELECT CASE relkind WHEN 'p' THEN '' ELSE 'ONLY ' END || oid::regclass FROM pg_catalog.pg_class WHERE oid = '{relation.RelationId}'",
            connection);
        if (await command.ExecuteScalarAsync(cancellation) is not string from)
        {
            return lacksPlaceholder ? "the table has been dropped since" : null;
        }

        var currentColumns = await TableCatalog.FindColumnsAsync(
            connection, relation.RelationId, relation.Namespace, relation.RelationName, cancellation);
        var key = Column.GetKeyColumns(currentColumns);
        if (key.Count != keyValues.Length)
        {
            return "the table has another key by now";
        }

        var valueIndexes = new List<int>();
        var columnsToRead = new List<Column>();
        var hasAlteredColumn = false;
        foreach (var index in positions)
        {
            var sent = relation.Columns[index];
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
        if (await query.ReadAsync(connection, cancellation).FirstOrDefaultAsync(cancellation) is not { } row)
        {
            return lacksPlaceholder || !allowsPlaceholders ? RowIsGone : null;
        }

        foreach (var (index, value) in valueIndexes.Zip(row))
        {
            values[index] = value;
        }

        return hasAlteredColumn ? "their column has been altered since" : null;
    }

    private void ReportMissingValues(CapturedTable table, string reason) => context.ReportDataLoss(
        "large values",
        $"A record of {table.SchemaName}.{table.Name} has a placeholder, null, 0 or nothing in place of large values: "
        + $"{reason}. With REPLICA IDENTITY FULL the server sends them.");
}
