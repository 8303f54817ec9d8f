namespace Milena.Connectors.MySql;

/// <summary>
/// Recognizes MariaDB's sequences, whose steps are logged as rows of a table. The catalog alone cannot decide, because
/// a sequence may be gone when its rows are read.
/// </summary>
internal static class Sequences
{
    private const string FirstColumn = "next_not_cached_value";

    /// <param name="current">The table that has this name now, if there is one.</param>
    public static bool IsSequence(TableMap map, TableDefinition? current)
    {
        if (!HasSequenceLayout(map.StoredColumns))
        {
            return false;
        }

        if (!map.HasNames)
        {
            return current is null;
        }

        var isCopyOfSequence = current?.Columns is [{ Name: FirstColumn }, ..];
        return map.ReadFirstColumnName() == FirstColumn && !isCopyOfSequence;
    }

    /// <summary>
    /// A sequence has four values of its own integer type, then its increment, cache size, cycle flag and cycle count.
    /// </summary>
    private static bool HasSequenceLayout(IReadOnlyList<StoredColumn> columns)
    {
        var type = columns[0].Kind;
        ColumnKind[] layout =
            [type, type, type, type, ColumnKind.BigInt, ColumnKind.BigInt, ColumnKind.TinyInt, ColumnKind.BigInt];
        return type <= ColumnKind.BigInt
            && columns.Select(column => column.Kind).SequenceEqual(layout)
            && !columns.Any(column => column.IsOptional);
    }
}
