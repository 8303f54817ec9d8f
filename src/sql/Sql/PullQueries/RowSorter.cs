using Milena.Sql.Dialects;

namespace Milena.Sql.PullQueries;

/// <param name="Column">The index of the value in a row.</param>
internal sealed record SortColumn(int Column, bool IsDescending, bool NullsFirst);

/// <summary>The order of rows by some of their columns.</summary>
/// <param name="compare">Compares values that are not null.</param>
internal sealed class RowOrder(IEnumerable<SortColumn> columns, Comparison<object> compare) : IComparer<object?[]>
{
    private readonly SortColumn[] _columns = [.. columns];

    public int Compare(object?[]? x, object?[]? y)
    {
        foreach (var column in _columns)
        {
            var order = (x![column.Column], y![column.Column]) switch
            {
                (null, null) => 0,
                (null, _) => column.NullsFirst ? -1 : 1,
                (_, null) => column.NullsFirst ? 1 : -1,
                var (left, right) => column.IsDescending ? compare(right, left) : compare(left, right),
            };
            if (order != 0)
            {
                return order;
            }
        }

        return 0;
    }
}

/// <summary>Sorts rows, and removes duplicates.</summary>
internal static class RowSorter
{
    /// <summary>
    /// With a limit, extra rows may accumulate before the surplus is dropped, so that the rows are sorted less often.
    /// </summary>
    private const int SpareRows = 1000;

    /// <exception cref="SqlException">Values of the type have no order.</exception>
    public static void CheckIsSortable(SqlType type, IDialect dialect)
    {
        switch (type)
        {
            case ArrayType array when dialect.Rules.OrdersCollections:
                CheckIsSortable(array.Item, dialect);
                break;
            case StructType row when dialect.Rules.OrdersCollections:
                foreach (var field in row.Fields)
                {
                    CheckIsSortable(field.Type, dialect);
                }

                break;
            case ArrayType or MapType or StructType:
                throw SqlError.Of(
                    SqlError.UndefinedFunction, $"ORDER BY needs values that have an order, and {type} has none.");
        }
    }

    /// <summary>Sorts rows. The sort is stable.</summary>
    /// <param name="max">How many of the first rows are wanted; null for all.</param>
    public static async IAsyncEnumerable<object?[]> SortAsync(Relation rows, RowOrder order, long? max, Run run)
    {
        using var reservation = run.OpenReservation();
        var parts = await Parts.ReduceAsync(rows, CollectCandidatesAsync, run);
        foreach (var row in parts.SelectMany(part => part).Order(order))
        {
            yield return row;
        }

        async Task<List<object?[]>> CollectCandidatesAsync(IAsyncEnumerable<object?[]> part)
        {
            var candidates = new List<object?[]>();
            // After the first trim, a row has to sort before this one to be among the wanted rows.
            var cutoff = default(object?[]);
            await foreach (var row in part)
            {
                if (cutoff is not null && order.Compare(row, cutoff) >= 0)
                {
                    continue;
                }

                reservation.Add(row);
                candidates.Add(row);
                if (max is { } limit && candidates.Count - SpareRows > 2 * limit)
                {
                    var wantedCount = (int)limit;
                    candidates = [.. candidates.Order(order)];
                    candidates[wantedCount..].ForEach(dropped => reservation.Remove(dropped));
                    candidates.RemoveRange(wantedCount, candidates.Count - wantedCount);
                    cutoff = candidates.LastOrDefault();
                }
            }

            return candidates;
        }
    }

    /// <summary>
    /// DISTINCT ON: among rows with equal values in the given columns, keeps the row that sorts first.
    /// </summary>
    public static async IAsyncEnumerable<object?[]> FirstOfEachAsync(
        Relation rows, int[] columns, RowOrder order, Run run)
    {
        using var reservation = run.OpenReservation();
        var parts = await Parts.ReduceAsync(rows, SelectFirstRowsAsync, run);
        var firstRows = parts[0];
        if (parts.Length > 1)
        {
            firstRows = await SelectFirstRowsAsync(parts.SelectMany(part => part).ToAsyncEnumerable());
        }

        foreach (var row in firstRows.Order(order))
        {
            yield return row;
        }

        async Task<IEnumerable<object?[]>> SelectFirstRowsAsync(IAsyncEnumerable<object?[]> part)
        {
            var firstByKey = new Dictionary<object?[], object?[]>(RowEqualityComparer.Instance);
            await foreach (var row in part)
            {
                var key = Array.ConvertAll(columns, column => row[column]);
                if (!firstByKey.TryGetValue(key, out var previousFirst))
                {
                    reservation.Add(row, Sizes.Of(key));
                    firstByKey[key] = row;
                }
                else if (order.Compare(row, previousFirst) < 0)
                {
                    reservation.Grow(Sizes.Of(row) - Sizes.Of(previousFirst));
                    firstByKey[key] = row;
                }
            }

            return firstByKey.Values;
        }
    }

    /// <summary>Removes duplicates, keeping the first of each.</summary>
    public static async IAsyncEnumerable<object?[]> DistinctAsync(
        IAsyncEnumerable<object?[]> rows, IEqualityComparer<object?[]> comparer, Run run)
    {
        using var reservation = run.OpenReservation();
        var seen = new HashSet<object?[]>(comparer);
        await foreach (var row in rows)
        {
            if (seen.Add(row))
            {
                reservation.Add(row);
                yield return row;
            }
        }
    }
}
