using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.PullQueries;

/// <summary>UNION, INTERSECT and EXCEPT of two queries. The result has the column names of the first.</summary>
internal static class SetOperation
{
    /// <exception cref="SqlException">Their columns do not fit.</exception>
    public static Relation Of(Relation first, Relation next, SetOperator operation, Run run)
    {
        if (first.Selectable.Count != next.Selectable.Count)
        {
            throw new SqlException(
                $"{NameOf(operation)} needs as many columns on both sides, and there are {first.Selectable.Count} and {next.Selectable.Count}.");
        }

        var columns = first.Selectable.Zip(next.Selectable, (one, other) => one with
        {
            Type = Casts.Common(one.Type, other.Type)
                ?? throw new SqlException($"{NameOf(operation)} needs one type for each column, and {one.Name} is {one.Type} and {other.Type}."),
        }).ToList();
        return Relation.Of(columns, () =>
        {
            var (rows, others) = (Cast(first, columns), Cast(next, columns));
            return operation switch
            {
                SetOperator.UnionAll => rows.Concat(others),
                SetOperator.Union => Sorting.DistinctAsync(rows.Concat(others), run),
                _ => ChooseAsync(rows, others, operation == SetOperator.Intersect, run),
            };
        });
    }

    private static string NameOf(SetOperator operation) => operation == SetOperator.UnionAll ? "UNION" : operation.ToString().ToUpperInvariant();

    /// <summary>The distinct rows that are in the other set (INTERSECT), or that are not (EXCEPT).</summary>
    private static async IAsyncEnumerable<object?[]> ChooseAsync(
        IAsyncEnumerable<object?[]> rows, IAsyncEnumerable<object?[]> others, bool areIn, Run run)
    {
        using var held = run.Hold();
        var known = new HashSet<SqlKey>();
        await foreach (var row in Sorting.DistinctAsync(others, run))
        {
            held.Add();
            known.Add(new SqlKey(row));
        }

        await foreach (var row in Sorting.DistinctAsync(rows, run))
        {
            if (known.Contains(new SqlKey(row)) == areIn)
            {
                yield return row;
            }
        }
    }

    private static IAsyncEnumerable<object?[]> Cast(Relation rows, List<ScopeColumn> columns)
    {
        var casts = rows.Selectable.Zip(columns, (from, to) => from.Type == to.Type ? null : Casts.Find(from.Type, to.Type)).ToArray();
        return Array.TrueForAll(casts, cast => cast is null)
            ? rows.Read()
            : rows.Read().Select(row => row.Select((value, index) => value is null || casts[index] is null ? value : casts[index]!(value)).ToArray());
    }
}
