namespace Milena.Connectors.SqlServer;

/// <summary>A captured column.</summary>
/// <param name="Ordinal">The column's 1-based bit position in the update mask.</param>
/// <param name="IsLarge">Whether the server leaves its old value out if an update has not changed it.</param>
internal sealed record Column(string Name, int Ordinal, ServerType Type, bool IsOptional, bool IsLarge, string? Default)
{
    /// <summary>Whether the column was dropped from the source table. It still exists in the change table.</summary>
    public bool IsDropped { get; init; }
}

/// <summary>The columns that are read of a table or of its change table, and the schemas of their records.</summary>
internal sealed class TableShape
{
    private readonly CapturedTable _table;
    private readonly Lazy<CapturedTable> _withNulls;
    private readonly ColumnTypes _types;

    /// <param name="keys">The names of the primary key's columns, in its order.</param>
    public TableShape(
        SqlServerSettings settings, SourceTable table, IReadOnlyList<Column> columns, IReadOnlyList<string> keys)
    {
        Columns = columns;
        _types = new ColumnTypes(settings);
        Key = [.. keys.Select(key => columns.Single(column => column.Name == key))];
        var captured = columns.Select(ToCapturedColumn).ToList();
        _table = CreateTable(captured);
        _withNulls = new(() => CreateTable(captured.Select(MakeOptionalUnlessKey)));

        CapturedColumn ToCapturedColumn(Column column, int index) =>
            new(column.Name, index, _types.ResolveType(column.Type), column.IsOptional, column.Default);

        CapturedColumn MakeOptionalUnlessKey(CapturedColumn column) =>
            keys.Contains(column.Name) ? column : column with { IsOptional = true };

        CapturedTable CreateTable(IEnumerable<CapturedColumn> fields)
        {
            var keyColumns = keys.Select(key => captured.Single(column => column.Name == key));
            return new CapturedTable(settings, Origin.SourceSchema, table.Schema, table.Name, fields, [.. keyColumns]);
        }
    }

    public IReadOnlyList<Column> Columns { get; }

    /// <summary>The columns of the primary key, in its order.</summary>
    public IReadOnlyList<Column> Key { get; }

    /// <summary>The query for all rows of the table itself, which has the alias <c>c</c>.</summary>
    public string BuildSelectQuery(SourceTable table) =>
        $"SELECT {string.Join(", ", GetSelectExpressions().DefaultIfEmpty("NULL"))} FROM {Session.Quote(table.Schema)}.{Session.Quote(table.Name)} AS c";

    /// <summary>The expressions for all columns, of a table with the alias <c>c</c>.</summary>
    public IEnumerable<string> GetSelectExpressions() =>
        Columns.Select(
            column => column.IsDropped
                ? "NULL"
                : _types.BuildSelectExpression($"c.{Session.Quote(column.Name)}", column.Type));

    /// <summary>
    /// Chooses the schemas for a change. A column that is NOT NULL now may be null in an older change. Such a change
    /// gets a schema in which all non-key fields are optional.
    /// </summary>
    public CapturedTable GetTableFor(string?[] row, string?[]? old = null)
    {
        for (var i = 0; i < Columns.Count; i++)
        {
            if (Columns[i].IsOptional)
            {
                continue;
            }

            var wasNull = old is not null && old[i] is null;
            if (row[i] is null || wasNull)
            {
                return _withNulls.Value;
            }
        }

        return _table;
    }
}
