using Milena.Sql.Analysis;
using Milena.Sql.Dialects;
using Milena.Sql.Parsing;

namespace Milena.Sql.Binding;

/// <summary>One side of a set operation.</summary>
/// <param name="Casts">Computes each column of the result from a row of <paramref name="Rows"/>.</param>
internal sealed record SetOperand(LogicalNode Rows, Compiled[] Casts);

/// <summary>UNION, INTERSECT or EXCEPT of two queries. The result has the column names of the first.</summary>
internal sealed record SetOperationNode(
    SetOperator Operator, SetOperand First, SetOperand Next, IReadOnlyList<ScopeColumn> Columns)
    : LogicalNode(new Scope(Columns), Columns)
{
    /// <exception cref="SqlException">
    /// The queries differ in column count, or have incompatible column types.
    /// </exception>
    public static SetOperationNode Of(SetOperator operation, LogicalNode first, LogicalNode next, IDialect dialect)
    {
        var name = operation.ToString().ToUpperInvariant().Replace("ALL", "", StringComparison.Ordinal);
        if (first.Selectable.Count != next.Selectable.Count)
        {
            throw SqlError.Of(
                SqlError.SyntaxError,
                $"{name} needs as many columns on both sides, and there are {first.Selectable.Count} "
                    + $"and {next.Selectable.Count}.");
        }

        var pairs = first.Selectable.Select(UnifyColumn).ToList();
        return new SetOperationNode(
            operation,
            new SetOperand(first, [.. pairs.Select(pair => pair.Values[0])]),
            new SetOperand(next, [.. pairs.Select(pair => pair.Values[1])]),
            [.. first.Selectable.Zip(pairs, (column, pair) => column with { Type = pair.Type })]);

        (SqlType Type, Compiled[] Values) UnifyColumn(ScopeColumn column, int index)
        {
            var left = CompileColumn(first, index);
            var right = CompileColumn(next, index);
            return dialect.Unify(left, right, name)
                ?? throw new SqlException(
                    $"{name} needs one type for each column, and {column.Name} is {left.Type} and {right.Type}.");
        }
    }

    private static Compiled CompileColumn(LogicalNode rows, int index) =>
        rows.Untyped?.GetValueOrDefault(index) ?? new Compiled(rows.Selectable[index].Type, row => row[index]);
}
