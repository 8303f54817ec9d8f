using System.Data.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>The statements for rows of one shape.</summary>
/// <param name="Write">
/// The INSERT, upsert or UPDATE. Null for an UPDATE of rows that have only key columns: there is nothing to set.
/// </param>
/// <param name="Delete">The DELETE. Null if the rows have no key.</param>
/// <param name="Columns">In the order of a row's values.</param>
/// <param name="FirstWritten">
/// The index of the row value that is the first parameter of <paramref name="Write"/>. It is not 0 for an UPDATE, in
/// which the keys come last.
/// </param>
internal sealed record TableStatements(
    string? Write, string? Delete, IReadOnlyList<ColumnWriter> Columns, int FirstWritten = 0)
{
    /// <summary>Whether a rollback undoes the statements.</summary>
    public bool HasTransactions { get; init; } = true;

    /// <summary>Null if <see cref="Write"/> never changes an existing row.</summary>
    public PartialUpdate? PartialUpdate { get; init; }
}

/// <summary>
/// Builds and caches the statements for each table. Creates tables and adds columns if the settings allow it.
/// </summary>
internal sealed class TableManager(SinkSettings settings, Dialect dialect, IPluginContext context)
{
    private readonly Dictionary<(TableName Table, RowShape Shape), TableStatements?> _statements = [];

    public void ClearCache() => _statements.Clear();

    /// <returns>Null if the row is a delete and its table does not exist.</returns>
    /// <exception cref="DataException">
    /// The table has no column for one of the row's fields, and the column cannot be added.
    /// </exception>
    /// <exception cref="ConnectException">The table is missing, or cannot be changed.</exception>
    public async ValueTask<TableStatements?> PrepareAsync(
        DbConnection connection, Row row, CancellationToken cancellation)
    {
        if (!_statements.TryGetValue((row.Table, row.Shape), out var statements))
        {
            statements = await PrepareTableAsync(connection, row, cancellation);
            if (statements is not null)
            {
                _statements[(row.Table, row.Shape)] = statements;
            }
        }

        return statements;
    }

    private async Task<TableStatements?> PrepareTableAsync(
        DbConnection connection, Row row, CancellationToken cancellation)
    {
        var (table, columns) = await FindTableAsync(connection, row.Table, cancellation);
        if (columns.Count == 0)
        {
            if (row.IsDelete)
            {
                return null;
            }

            columns = await CreateTableAsync(connection, table, row.Shape, cancellation);
        }

        columns = await AddMissingColumnsAsync(connection, table, row.Shape, columns, cancellation);
        var statements = BuildStatements(table, row.Shape, columns);
        return statements with
        {
            HasTransactions = await dialect.HasTransactionsAsync(connection, table, cancellation),
        };
    }

    /// <summary>
    /// Looks for a table by its exact name, and then by the name that it has if created without quotes.
    /// </summary>
    /// <returns>The given name and no columns if the table is missing.</returns>
    private async Task<(TableName Name, IReadOnlyList<Column> Columns)> FindTableAsync(
        DbConnection connection, TableName table, CancellationToken cancellation)
    {
        var columns = await dialect.ListColumnsAsync(connection, table, cancellation);
        if (columns.Count > 0)
        {
            return (table, columns);
        }

        var folded = dialect.Folded(table);
        if (folded != table)
        {
            columns = await dialect.ListColumnsAsync(connection, folded, cancellation);
        }

        var name = columns.Count > 0 ? folded : table;
        return (name, columns);
    }

    private async Task<IReadOnlyList<Column>> CreateTableAsync(
        DbConnection connection, TableName table, RowShape shape, CancellationToken cancellation)
    {
        if (!settings.Creates)
        {
            throw new ConnectException($"The table {table} is missing. {SinkSettings.AutoCreateKey}=true creates it.");
        }

        List<string> definitions =
        [
            .. shape.Keys.Select(column => BuildColumnDefinition(column, isKey: true)),
            .. shape.Others.Select(column => BuildColumnDefinition(column, isKey: false)),
        ];
        if (shape.Keys.Count > 0)
        {
            var keys = shape.Keys.Select(column => dialect.Quote(column.Name));
            definitions.Add($"PRIMARY KEY ({string.Join(", ", keys)})");
        }

        var statement = $"CREATE TABLE {dialect.Quote(table)} ({string.Join(", ", definitions)})";
        return await ExecuteDdlAsync(connection, table, statement, shape, cancellation);
    }

    private async Task<IReadOnlyList<Column>> AddMissingColumnsAsync(
        DbConnection connection,
        TableName table,
        RowShape shape,
        IReadOnlyList<Column> columns,
        CancellationToken cancellation)
    {
        var missing = FindMissingColumns(columns, shape);
        if (missing.Count > 0 && !settings.Evolves)
        {
            throw new DataException(
                $"The table {table} has no column {string.Join(", ", missing.Select(column => column.Name))}. "
                + $"{SinkSettings.AutoEvolveKey}=true adds what is missing, and {SinkSettings.FieldsKey} leaves fields out.");
        }

        if (missing.FirstOrDefault(column => shape.Keys.Contains(column)) is { } key)
        {
            throw new ConnectException(
                $"The table {table} has no column {key.Name}, and a primary key is never changed.");
        }

        // Every new column is nullable, because existing rows have no value for it.
        foreach (var column in missing)
        {
            var definition = BuildColumnDefinition(column with { Schema = column.Schema.Optional() }, isKey: false);
            var statement = $"ALTER TABLE {dialect.Quote(table)} ADD {definition}";
            columns = await ExecuteDdlAsync(connection, table, statement, new RowShape([], [column]), cancellation);
        }

        return columns;
    }

    private TableStatements BuildStatements(TableName table, RowShape shape, IReadOnlyList<Column> columns)
    {
        var keys = shape.Keys.Select(column => dialect.Quote(FindColumn(columns, column.Name)!.Name)).ToList();
        var nonKeys = shape.Others.Select(column => dialect.Quote(FindColumn(columns, column.Name)!.Name)).ToList();
        var values = Enumerable.Range(0, keys.Count + nonKeys.Count).Select(dialect.Marker).ToList();
        var name = dialect.Quote(table);
        var where = string.Join(" AND ", keys.Select((column, index) => $"{column} = {values[index]}"));
        var assignments = nonKeys.Zip(values[keys.Count..], (column, value) => $"{column} = {value}");
        var write = settings.Insert switch
        {
            InsertMode.Insert => Dialect.Insert(name, keys.Concat(nonKeys), values),
            InsertMode.Upsert => dialect.Upsert(name, keys, nonKeys, values),
            _ when nonKeys.Count == 0 => null,
            _ => $"UPDATE {name} SET {string.Join(", ", assignments)} WHERE {where}",
        };
        var writers = shape.All.Select(
            field => new ColumnWriter(
                dialect, table, FindColumn(columns, field.Name)!, field.Schema, settings, context)).ToList();
        var delete = keys.Count == 0 ? null : $"DELETE FROM {name} WHERE {where}";
        var firstWritten = settings.Insert == InsertMode.Update ? keys.Count : 0;
        var updatesRows = settings.Insert != InsertMode.Insert && keys.Count > 0;
        return new TableStatements(write, delete, writers, firstWritten)
        {
            PartialUpdate = updatesRows ? new PartialUpdate(dialect, table, writers, settings.Placeholders) : null,
        };
    }

    private async Task<IReadOnlyList<Column>> ExecuteDdlAsync(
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
            if (existing.Count > 0 && FindMissingColumns(existing, shape).Count == 0)
            {
                return existing;
            }

            var message = $"The table {table} cannot be changed: {Reasons.Describe(e)} ({statement})";
            if (dialect.IsDataError(e))
            {
                throw new DataException(message, e);
            }

            throw new ConnectException(message, e);
        }

        return await dialect.ListColumnsAsync(connection, table, cancellation);
    }

    private string BuildColumnDefinition(SinkColumn column, bool isKey)
    {
        var schema = column.Schema;
        var type = schema.Name == DebeziumTypes.VariableDecimal ? dialect.VariableDecimalColumn : null;
        type ??= dialect.ColumnFor(DebeziumTypes.ForNewColumn(schema), isKey, DebeziumTypes.HasMicroseconds(schema));
        if (type is null)
        {
            throw new DataException($"{dialect.Name} has no type for the field '{column.Name}' ({schema}).");
        }

        var nullability = isKey || !schema.IsOptional ? " NOT NULL" : dialect.NullableColumn;
        return $"{dialect.Quote(column.Name)} {type}{nullability}";
    }

    private static IReadOnlyList<SinkColumn> FindMissingColumns(IReadOnlyList<Column> columns, RowShape shape) =>
        [.. shape.All.Where(column => FindColumn(columns, column.Name) is null)];

    private static Column? FindColumn(IReadOnlyList<Column> columns, string name) =>
        columns.FirstOrDefault(column => column.Name == name)
        ?? columns.FirstOrDefault(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
}
