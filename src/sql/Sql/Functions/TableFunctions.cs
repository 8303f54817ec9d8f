namespace Milena.Sql.Functions;

/// <summary>
/// Table functions, which turn one row into several. Each returns an array, and each item of the array becomes a row.
/// </summary>
internal static class TableFunctions
{
    private const int MaxColumns = 20;

    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define("EXPLODE", "A row for each item of an array.", FunctionKind.Table)
            .AddOverload("items ARRAY<T> -> ARRAY<T>", arguments => arguments[0]);
        catalog.Define(
            "CUBE_EXPLODE", "A row for each way to replace some of the items of an array by null.", FunctionKind.Table)
            .AddOverload(
                "columns ARRAY<T> -> ARRAY<ARRAY<T>>",
                arguments => BuildCube(CollectionFunctions.AsList(arguments[0])));
    }

    /// <summary>
    /// Builds all combinations in binary counting order, where 1 stands for the item and 0 for null. An item that is
    /// already null adds no combinations.
    /// </summary>
    private static List<object?> BuildCube(List<object?> columns)
    {
        if (columns.Count > MaxColumns)
        {
            throw new ArgumentException($"CUBE_EXPLODE takes at most {MaxColumns} columns, and not {columns.Count}.");
        }

        var rows = new List<object?> { new List<object?>() };
        foreach (var column in columns)
        {
            // Each column at most doubles the number of rows.
            var rowBytes = (3 * Sizes.Entry) + (IntPtr.Size * columns.Count);
            CallGuard.Reserve(2L * rows.Count * rowBytes);
            rows = [.. rows.Cast<List<object?>>().SelectMany(row => ExtendRow(row, column))];
        }

        return rows;
    }

    private static List<object?>[] ExtendRow(List<object?> row, object? column)
    {
        List<object?> withNull = [.. row, null];
        if (column is null)
        {
            return [withNull];
        }

        List<object?> withColumn = [.. row, column];
        return [withNull, withColumn];
    }
}
