using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>UNION, INTERSECT and EXCEPT of two queries. The result has the column names of the first.</summary>
internal static class SetOperation
{
    /// <exception cref="SqlException">
    /// The queries differ in column count, or have incompatible column types.
    /// </exception>
    public static Relation Of(Relation first, Relation next, SetOperator operation, FunctionCatalog functions, Run run)
    {
        var (left, right) = CastToCommonTypes(first, next, operation, functions);
        return Relation.Of(left.Selectable, () => operation switch
        {
            SetOperator.UnionAll => left.Read().Concat(right.Read()),
            SetOperator.Union => RowSorter.DistinctAsync(left.Read().Concat(right.Read()), run),
            SetOperator.Intersect or SetOperator.Except =>
                IntersectOrExceptAsync(RowSorter.DistinctAsync(left.Read(), run), right.Read(), operation, run),
            _ => IntersectOrExceptAsync(left.Read(), right.Read(), operation, run),
        });
    }

    /// <summary>Casts the columns of both queries to their common types.</summary>
    /// <exception cref="SqlException">
    /// The queries differ in column count, or have incompatible column types.
    /// </exception>
    public static (Relation First, Relation Next) CastToCommonTypes(
        Relation first, Relation next, SetOperator operation, FunctionCatalog functions)
    {
        var name = operation.ToString().ToUpperInvariant().Replace("ALL", "", StringComparison.Ordinal);
        if (first.Selectable.Count != next.Selectable.Count)
        {
            throw SqlError.Of(
                SqlError.SyntaxError,
                $"{name} needs as many columns on both sides, and there are {first.Selectable.Count} and {next.Selectable.Count}.");
        }

        var pairs = first.Selectable.Select(
            (column, index) =>
                UnifyColumn(column.Name, CompileColumn(first, index), CompileColumn(next, index))).ToList();
        var columns = first.Selectable.Zip(pairs, (column, pair) => column with { Type = pair.Type }).ToList();
        return (CastSide(first, 0), CastSide(next, 1));

        (SqlType Type, Compiled[] Values) UnifyColumn(string column, Compiled left, Compiled right) =>
            functions.Dialect.Unify(left, right, name)
                ?? throw new SqlException(
                    $"{name} needs one type for each column, and {column} is {left.Type} and {right.Type}.");

        Relation CastSide(Relation rows, int side)
        {
            if (rows.Selectable.Select(column => column.Type).SequenceEqual(pairs.Select(pair => pair.Type)))
            {
                return rows.Map(columns, part => part);
            }

            var casts = pairs.ConvertAll(pair => pair.Values[side]).ToArray();
            return rows.Map(columns, part => part.Select(row => Array.ConvertAll(casts, cast => cast.Evaluate(row))));
        }
    }

    private static Compiled CompileColumn(Relation rows, int index) =>
        rows.Untyped?.GetValueOrDefault(index) ?? new Compiled(rows.Selectable[index].Type, row => row[index]);

    /// <summary>
    /// Returns the left rows that match a right row (INTERSECT), or that match none (EXCEPT). Each right row is
    /// matched at most once.
    /// </summary>
    private static async IAsyncEnumerable<object?[]> IntersectOrExceptAsync(
        IAsyncEnumerable<object?[]> leftRows, IAsyncEnumerable<object?[]> rightRows, SetOperator operation, Run run)
    {
        using var reservation = run.OpenReservation();
        var counts = new Dictionary<object?[], long>(RowEqualityComparer.Instance);
        await foreach (var row in rightRows)
        {
            var previousCount = counts.GetValueOrDefault(row);
            counts[row] = previousCount + 1;
            if (previousCount == 0)
            {
                reservation.Add(row);
            }
        }

        var keepsMatches = operation is SetOperator.Intersect or SetOperator.IntersectAll;
        await foreach (var row in leftRows)
        {
            var hasMatch = counts.GetValueOrDefault(row) > 0;
            if (hasMatch)
            {
                counts[row]--;
            }

            if (hasMatch == keepsMatches)
            {
                yield return row;
            }
        }
    }
}
