using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>Finds and replaces the columns that expressions name.</summary>
internal static class Names
{
    /// <summary>As <see cref="Replacing.Replace"/>, but leaves alone what looks like a column and is the parameter of a lambda.</summary>
    public static Expression ReplaceColumns(this Expression expression, Func<Expression, Expression?> replace) => expression.Replace(part => part is Lambda lambda
        ? lambda with { Body = lambda.Body.ReplaceColumns(inner => inner is ColumnReference { Source: null } reference && lambda.Parameters.Contains(reference.Name) ? inner : replace(inner)) }
        : replace(part));

    /// <summary>The columns that an expression names.</summary>
    public static List<ColumnReference> ColumnsOf(Expression expression)
    {
        var columns = new List<ColumnReference>();
        expression.ReplaceColumns(part =>
        {
            if (part is ColumnReference column)
            {
                columns.Add(column);
            }

            return null;
        });
        return columns;
    }

    public static bool Has(this Scope scope, ColumnReference reference) => scope.Columns.Any(column => column.Name == reference.Name && (reference.Source is null || column.Source == reference.Source));

    /// <summary>The same for all expressions that mean the same, however they name the columns.</summary>
    public static string TextOf(this Scope scope, Expression expression) =>
        ExpressionText.Of(expression.ReplaceColumns(part => part is ColumnReference reference && scope.TryFind(reference) is { } column ? new ColumnReference(column.Source, column.Name) : null));

    /// <summary>The conditions that AND puts together.</summary>
    public static IEnumerable<Expression> PartsOf(Expression? condition)
    {
        // A long chain leans to the left, and is taken apart without going deeper for each part.
        var parts = new Stack<Expression>();
        while (condition is Binary { Operator: "AND" } both)
        {
            parts.Push(both.Right);
            condition = both.Left;
        }

        return condition is null ? [] : parts.Count == 0 ? [condition] : PartsOf(condition).Concat(parts.SelectMany(PartsOf));
    }
}
