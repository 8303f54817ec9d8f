using Milena.Sql.Types;

namespace Milena.Sql.PullQueries;

/// <param name="Column">The index of the value in a row.</param>
internal sealed record SortColumn(int Column, bool IsDescending, bool NullsFirst);

/// <summary>Sorts rows, and removes duplicates.</summary>
internal static class Sorting
{
    /// <summary>With a limit, extra rows may accumulate before the surplus is dropped, so that the rows are sorted less often.</summary>
    private const int Spare = 1000;

    /// <exception cref="SqlException">Values of the type have no order.</exception>
    public static void Check(SqlType type)
    {
        if (type is ArrayType or MapType or StructType)
        {
            throw new SqlException($"ORDER BY needs values that have an order, and {type} has none.");
        }
    }

    /// <summary>Sorts rows. The sort is stable.</summary>
    /// <param name="most">How many of the first rows are wanted; null for all.</param>
    public static async IAsyncEnumerable<object?[]> SortAsync(IAsyncEnumerable<object?[]> rows, IReadOnlyList<SortColumn> by, long? most, Run run)
    {
        using var held = run.Hold();
        var kept = new List<(object?[] Row, long Number)>();
        var number = 0L;
        var comparison = new Comparison<(object?[] Row, long Number)>((one, other) =>
            Compare(one.Row, other.Row, by) is var order and not 0 ? order : one.Number.CompareTo(other.Number));
        await foreach (var row in rows)
        {
            held.Add();
            kept.Add((row, number++));
            if (kept.Count - Spare > 2 * most)
            {
                kept.Sort(comparison);
                held.Release(kept.Count - (int)most!.Value);
                kept.RemoveRange((int)most.Value, kept.Count - (int)most.Value);
            }
        }

        kept.Sort(comparison);
        foreach (var (row, _) in kept)
        {
            yield return row;
        }
    }

    /// <summary>Removes duplicates, keeping the first of each.</summary>
    public static async IAsyncEnumerable<object?[]> DistinctAsync(IAsyncEnumerable<object?[]> rows, Run run)
    {
        using var held = run.Hold();
        var seen = new HashSet<Execution.SqlKey>();
        await foreach (var row in rows)
        {
            if (seen.Add(new Execution.SqlKey(row)))
            {
                held.Add();
                yield return row;
            }
        }
    }

    private static int Compare(object?[] one, object?[] other, IReadOnlyList<SortColumn> by)
    {
        foreach (var column in by)
        {
            var order = (one[column.Column], other[column.Column]) switch
            {
                (null, null) => 0,
                (null, _) => column.NullsFirst ? -1 : 1,
                (_, null) => column.NullsFirst ? 1 : -1,
                var (left, right) => column.IsDescending ? Values.Compare(right, left) : Values.Compare(left, right),
            };
            if (order != 0)
            {
                return order;
            }
        }

        return 0;
    }
}
