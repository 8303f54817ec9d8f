using Milena.Sql.Analysis;
using Milena.Sql.Dialects;

namespace Milena.Sql.PullQueries;

/// <summary>
/// Compares by keys where equal values have several forms, such as 1.0 and 1 in jsonb. Sorts by keys where the form
/// has another order than the value, such as 10 and 9 in jsonb.
/// </summary>
/// <remarks>A key is never shown.</remarks>
internal static class ValueKeys
{
    public static bool HasSeveralForms(SqlType? type, IDialect dialect) => FindConversion(type, dialect) is not null;

    /// <returns>The same instance if its values are their own keys.</returns>
    public static Compiled ConvertToKey(Compiled value, IDialect dialect)
    {
        if (FindConversion(value.Type, dialect) is not { } toKey)
        {
            return value;
        }

        return new Compiled(value.Type, row => value.Evaluate(row) is { } found ? toKey(found) : null);
    }

    /// <summary>Finds the function that selects the keys of some columns from a row.</summary>
    /// <returns>Null if the values of these columns are their own keys.</returns>
    public static Func<object?[], object?[]>? FindSelector(
        IReadOnlyList<int> columns, Func<int, SqlType?> getType, IDialect dialect)
    {
        if (!columns.Any(column => HasSeveralForms(getType(column), dialect)))
        {
            return null;
        }

        Compiled[] keys =
            [.. columns.Select(column => ConvertToKey(new Compiled(getType(column), row => row[column]), dialect))];
        return row => Parts.EvaluateAll(keys, row);
    }

    public static bool HasSortKey(SqlType? type, IDialect dialect) => FindSortConversion(type, dialect) is not null;

    /// <returns>The same instance if its values are their own sort keys.</returns>
    public static Compiled ConvertToSortKey(Compiled value, IDialect dialect)
    {
        if (FindSortConversion(value.Type, dialect) is not var (keyType, toKey))
        {
            return value;
        }

        return new Compiled(keyType, row => value.Evaluate(row) is { } found ? toKey(found) : null);
    }

    /// <summary>As <see cref="FindSelector"/>, for sort keys.</summary>
    public static Func<object?[], object?[]>? FindSortKeySelector(
        IReadOnlyList<int> columns, Func<int, SqlType?> getType, IDialect dialect)
    {
        if (!columns.Any(column => HasSortKey(getType(column), dialect)))
        {
            return null;
        }

        var values = columns.Select(column => new Compiled(getType(column), row => row[column]));
        Compiled[] keys = [.. values.Select(value => ConvertToSortKey(value, dialect))];
        return row => Parts.EvaluateAll(keys, row);
    }

    /// <summary>Creates the comparer for rows that have a value of each type.</summary>
    public static IEqualityComparer<object?[]> CreateComparer(IEnumerable<SqlType?> types, IDialect dialect)
    {
        var columnTypes = types.ToList();
        var selectKeys = FindSelector([.. Enumerable.Range(0, columnTypes.Count)], columnTypes.ElementAt, dialect);
        return selectKeys is null ? RowEqualityComparer.Instance : new KeyComparer(selectKeys);
    }

    private static Func<object, object?>? FindConversion(SqlType? type, IDialect dialect) =>
        type is null ? null : dialect.FindKeyConversion(type);

    private static SortKeyConversion? FindSortConversion(SqlType? type, IDialect dialect) =>
        type is null ? null : dialect.FindSortKeyConversion(type);

    private sealed class KeyComparer(Func<object?[], object?[]> selectKeys) : IEqualityComparer<object?[]>
    {
        /// <remarks>Most equal rows have the same form, and so need no conversion.</remarks>
        public bool Equals(object?[]? x, object?[]? y) =>
            RowEqualityComparer.Instance.Equals(x, y)
            || RowEqualityComparer.Instance.Equals(selectKeys(x!), selectKeys(y!));

        public int GetHashCode(object?[] obj) => RowEqualityComparer.Instance.GetHashCode(selectKeys(obj));
    }
}
