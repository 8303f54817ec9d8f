using Milena.Sql.Dialects;

namespace Milena.Sql.PullQueries;

/// <param name="Column">The index of the value in a row.</param>
internal sealed record SortColumn(int Column, bool IsDescending, bool NullsFirst);

/// <summary>The order of rows by some of their columns.</summary>
/// <param name="compare">Compares values that are not null.</param>
internal sealed class RowOrder(IEnumerable<SortColumn> by, Comparison<object> compare) : IComparer<object?[]>
{
    private readonly SortColumn[] _by = [.. by];

    public int Compare(object?[]? x, object?[]? y)
    {
        foreach (var column in _by)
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
    /// <summary>With a limit, extra rows may accumulate before the surplus is dropped, so that the rows are sorted less often.</summary>
    private const int Spare = 1000;

    /// <exception cref="SqlException">Values of the type have no order.</exception>
    public static void Check(SqlType type, IDialect dialect)
    {
        if (dialect.Rules.OrdersCollections && type is ArrayType or StructType)
        {
            foreach (var inner in type is StructType row ? row.Fields.Select(field => field.Type) : [((ArrayType)type).Item])
            {
                Check(inner, dialect);
            }
        }
        else if (type is ArrayType or MapType or StructType)
        {
            throw SqlError.Of(SqlError.UndefinedFunction, $"ORDER BY needs values that have an order, and {type} has none.");
        }
    }

    /// <summary>Sorts rows. The sort is stable.</summary>
    /// <param name="max">How many of the first rows are wanted; null for all.</param>
    public static async IAsyncEnumerable<object?[]> SortAsync(Relation rows, RowOrder order, long? max, Run run)
    {
        using var held = run.Hold();
        var parts = await Parts.ReduceAsync(rows, KeepAsync, run);
        foreach (var row in parts.SelectMany(part => part).Order(order))
        {
            yield return row;
        }

        async Task<List<object?[]>> KeepAsync(IAsyncEnumerable<object?[]> part)
        {
            var kept = new List<object?[]>();
            var last = default(object?[]);
            await foreach (var row in part)
            {
                if (last is not null && order.Compare(row, last) >= 0)
                {
                    continue;
                }

                held.Add(row);
                kept.Add(row);
                if (kept.Count - Spare > 2 * max)
                {
                    kept = [.. kept.Order(order)];
                    kept[(int)max!.Value..].ForEach(dropped => held.Remove(dropped));
                    kept.RemoveRange((int)max.Value, kept.Count - (int)max.Value);
                    last = kept.LastOrDefault();
                }
            }

            return kept;
        }
    }

    /// <summary>Of the rows that are equal in some columns, keeps the first in an order.</summary>
    public static async IAsyncEnumerable<object?[]> FirstOfEachAsync(Relation rows, int[] columns, RowOrder order, Run run)
    {
        using var held = run.Hold();
        var parts = await Parts.ReduceAsync(rows, ChooseAsync, run);
        var all = parts.Length == 1 ? parts[0] : await ChooseAsync(parts.SelectMany(part => part).ToAsyncEnumerable());
        foreach (var row in all.Order(order))
        {
            yield return row;
        }

        async Task<IEnumerable<object?[]>> ChooseAsync(IAsyncEnumerable<object?[]> part)
        {
            var best = new Dictionary<object?[], object?[]>(RowEqualityComparer.Instance);
            await foreach (var row in part)
            {
                var key = Array.ConvertAll(columns, column => row[column]);
                if (!best.TryGetValue(key, out var known))
                {
                    held.Add(row, Sizes.Of(key));
                    best[key] = row;
                }
                else if (order.Compare(row, known) < 0)
                {
                    held.Grow(Sizes.Of(row) - Sizes.Of(known));
                    best[key] = row;
                }
            }

            return best.Values;
        }
    }

    /// <summary>Removes duplicates, keeping the first of each.</summary>
    public static async IAsyncEnumerable<object?[]> DistinctAsync(IAsyncEnumerable<object?[]> rows, Run run)
    {
        using var held = run.Hold();
        var seen = new HashSet<object?[]>(RowEqualityComparer.Instance);
        await foreach (var row in rows)
        {
            if (seen.Add(row))
            {
                held.Add(row);
                yield return row;
            }
        }
    }
}
