using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.PullQueries;

/// <summary>Finds and replaces the columns that expressions name.</summary>
internal static class Names
{
    /// <summary>
    /// As <see cref="ExpressionRewriter.Replace"/>, but skips references to lambda parameters, which look like columns.
    /// </summary>
    public static Expression ReplaceColumns(this Expression expression, Func<Expression, Expression?> replace) =>
        expression.Replace(part =>
        {
            if (part is not Lambda lambda)
            {
                return replace(part);
            }

            var body = lambda.Body.ReplaceColumns(inner => IsParameterOf(lambda, inner) ? inner : replace(inner));
            return lambda with { Body = body };
        });

    /// <summary>The columns that an expression names.</summary>
    public static List<ColumnReference> GetColumnReferences(Expression expression)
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

    public static bool HasColumn(this Scope scope, ColumnReference reference) =>
        scope.Columns.Any(column => column.IsNamedBy(reference));

    /// <summary>A text that is the same for equivalent expressions, however they qualify their columns.</summary>
    public static string GetCanonicalText(this Scope scope, Expression expression) =>
        ExpressionText.Of(scope.QualifyColumns(expression));

    /// <summary>A text that is the same for windows that differ only in their frames.</summary>
    public static string GetWindowText(this Scope scope, Over over) =>
        scope.GetCanonicalText(new Call("", []) { Over = over with { Frame = null } });

    /// <summary>The same expression, with the source of each column in its name.</summary>
    public static Expression QualifyColumns(this Scope scope, Expression expression) =>
        expression.ReplaceColumns(part =>
        {
            if (part is not ColumnReference reference || scope.TryFind(reference) is not { } column)
            {
                return null;
            }

            return reference with { Source = column.Source };
        });

    /// <summary>Splits a condition at its ANDs.</summary>
    public static IEnumerable<Expression> SplitConjunction(Expression? condition)
    {
        // A long chain of ANDs is a left-deep tree. Use a loop, to avoid one level of recursion per part.
        var parts = new Stack<Expression>();
        while (condition is Binary { Operator: "AND" } conjunction)
        {
            parts.Push(conjunction.Right);
            condition = conjunction.Left;
        }

        if (condition is null)
        {
            return [];
        }

        if (parts.Count == 0)
        {
            return [condition];
        }

        return SplitConjunction(condition).Concat(parts.SelectMany(SplitConjunction));
    }

    private static bool IsParameterOf(Lambda lambda, Expression expression) =>
        expression is ColumnReference { Source: null } reference && lambda.Parameters.Contains(reference.Name);
}
