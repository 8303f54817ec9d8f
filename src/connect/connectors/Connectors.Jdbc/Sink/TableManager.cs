using System.Data.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>The statements for rows of one shape.</summary>
/// <param name="Write">The INSERT, upsert or UPDATE. Null for an UPDATE of rows that have only key columns: there is nothing to set.</param>
/// <param name="Delete">The DELETE. Null if the rows have no key.</param>
/// <param name="Columns">In the order of a row's values.</param>
/// <param name="FirstWritten">The value whose parameter stands first in <paramref name="Write"/>: an UPDATE has the keys last.</param>
internal sealed record TableStatements(string? Write, string? Delete, IReadOnlyList<ColumnWriter> Columns, int FirstWritten = 0)
{
    /// <summary>Whether a rollback undoes the statements.</summary>
    public bool HasTransactions { get; init; } = true;
}

/// <summary>Builds and caches the statements for each table. Creates tables and adds columns if the settings allow it.</summary>
internal sealed class TableManager(SinkSettings settings, Dialect dialect, IPluginContext context)
{
    private readonly Dictionary<(TableName Table, RowShape Shape), TableStatements?> _statements = [];

    public void Forget() => _statements.Clear();

    /// <returns>Null if the row is a delete and its table does not exist.</returns>
    /// <exception cref="DataException">The row has a field for which the table has no column, and can get none.</exception>
    /// <exception cref="ConnectException">The table is missing, or cannot be changed.</exception>
    public async ValueTask<TableStatements?> PrepareAsync(DbConnection connection, Row row, CancellationToken cancellation)
    {
        if (!_statements.TryGetValue((row.Table, row.Shape), out var statements))
        {
            statements = await MakeAsync(connection, row, cancellation);
            if (statements is not null)
            {
                _statements[(row.Table, row.Shape)] = statements;
            }
        }

        return statements;
    }

    private async Task<TableStatements?> MakeAsync(DbConnection connection, Row row, CancellationToken cancellation)
    {
        var table = row.Table;
        var shape = row.Shape;
        var columns = await dialect.ListColumnsAsync(connection, table, cancellation);
        if (columns.Count == 0 && dialect.Folded(table) is var folded && folded != table
            && await dialect.ListColumnsAsync(connection, folded, cancellation) is { Count: > 0 } found)
        {
            table = folded;
            columns = found;
        }

        if (columns.Count == 0)
        {
            if (row.IsDelete)
            {
                return null;
            }

            if (!settings.Creates)
            {
                throw new ConnectException($"The table {table} is missing. {SinkSettings.CreatesKey}=true creates it.");
            }

            var keys = shape.Keys.Count == 0 ? "" : $", PRIMARY KEY ({string.Join(", ", shape.Keys.Select(column => dialect.Quote(column.Name)))})";
            columns = await ChangeAsync(
                connection, table,
                $"CREATE TABLE {dialect.Quote(table)} "
                + $"({string.Join(", ", shape.Keys.Select(column => Define(column, isKey: true))
                    .Concat(shape.Others.Select(column => Define(column, isKey: false))))}{keys})",
                shape, cancellation);
        }

        if (Missing(columns, shape) is { Count: > 0 } missing)
        {
            if (!settings.Evolves)
            {
                throw new DataException(
                    $"The table {table} has no column {string.Join(", ", missing.Select(column => column.Name))}. "
                    + $"{SinkSettings.EvolvesKey}=true adds what is missing, and {SinkSettings.FieldsKey} leaves fields out.");
            }

            if (missing.FirstOrDefault(column => shape.Keys.Contains(column)) is { } key)
            {
                throw new ConnectException($"The table {table} has no column {key.Name}, and a primary key is never changed.");
            }

            // Every new column is nullable, because existing rows have no value for it.
            foreach (var column in missing)
            {
                columns = await ChangeAsync(
                    connection, table,
                    $"ALTER TABLE {dialect.Quote(table)} ADD {Define(column with { Schema = column.Schema.Optional() }, isKey: false)}",
                    new RowShape([], [column]),
                    cancellation);
            }
        }

        return Write(table, shape, columns) with { HasTransactions = await dialect.HasTransactionsAsync(connection, table, cancellation) };
    }

    private TableStatements Write(TableName table, RowShape shape, IReadOnlyList<Column> columns)
    {
        var keys = shape.Keys.Select(column => dialect.Quote(Find(columns, column.Name)!.Name)).ToList();
        var others = shape.Others.Select(column => dialect.Quote(Find(columns, column.Name)!.Name)).ToList();
        var values = Enumerable.Range(0, keys.Count + others.Count).Select(dialect.Marker).ToList();
        var name = dialect.Quote(table);
        var where = string.Join(" AND ", keys.Select((column, index) => $"{column} = {values[index]}"));
        var write = settings.Insert switch
        {
            InsertMode.Insert => Dialect.Insert(name, keys.Concat(others), values),
            InsertMode.Upsert => dialect.Upsert(name, keys, others, values),
            _ => others.Count == 0
                ? null
                : $"UPDATE {name} SET {string.Join(", ", others.Zip(values[keys.Count..], (column, value) => $"{column} = {value}"))} WHERE {where}",
        };
        var writers = shape.All.Select(field => new ColumnWriter(dialect, table, Find(columns, field.Name)!, field.Schema, settings.Clock, context));
        return new TableStatements(
            write, keys.Count == 0 ? null : $"DELETE FROM {name} WHERE {where}", [.. writers], settings.Insert == InsertMode.Update ? keys.Count : 0);
    }

    private async Task<IReadOnlyList<Column>> ChangeAsync(
        DbConnection connection, TableName table, string statement, RowShape shape, CancellationToken cancellation)
    {
        try
        {
            await using var command = connection.CreateCommand();
            command.CommandText = statement;
            await command.ExecuteNonQueryAsync(cancellation);
        }
        catch (DbException e) when (!dialect.IsTransient(e))
        {
            // Another task may have made the same change at the same time.
            var existing = await dialect.ListColumnsAsync(connection, table, cancellation);
            if (existing.Count > 0 && Missing(existing, shape).Count == 0)
            {
                return existing;
            }

            var message = $"The table {table} cannot be changed: {Reasons.Of(e)} ({statement})";
            throw dialect.IsDataError(e) ? new DataException(message, e) : new ConnectException(message, e);
        }

        return await dialect.ListColumnsAsync(connection, table, cancellation);
    }

    private string Define(SinkColumn column, bool isKey)
    {
        var type = (column.Schema.Name == DebeziumTypes.VariableDecimal ? dialect.VariableDecimalColumn : null)
            ?? dialect.ColumnFor(DebeziumTypes.ForNewColumn(column.Schema), isKey, DebeziumTypes.HasMicroseconds(column.Schema))
            ?? throw new DataException($"{dialect.Name} has no type for the field '{column.Name}' ({column.Schema}).");
        return $"{dialect.Quote(column.Name)} {type}{(isKey || !column.Schema.IsOptional ? " NOT NULL" : dialect.NullableColumn)}";
    }

    private static IReadOnlyList<SinkColumn> Missing(IReadOnlyList<Column> columns, RowShape shape) =>
        [.. shape.All.Where(column => Find(columns, column.Name) is null)];

    private static Column? Find(IReadOnlyList<Column> columns, string name) =>
        columns.FirstOrDefault(column => column.Name == name)
        ?? columns.FirstOrDefault(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
}
