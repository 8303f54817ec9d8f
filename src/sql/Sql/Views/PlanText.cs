using Milena.Sql.Analysis;
using Milena.Sql.Binding;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>The texts of EXPLAIN.</summary>
internal static class PlanText
{
    private const int MaxExpressionLength = 200;

    /// <summary>Formats an expression, replacing generated names, which start with '$', with readable labels.</summary>
    public static string Of(Expression expression, Scope scope)
    {
        var text = ExpressionText.Of(expression.ReplaceColumns(part => part switch
        {
            ColumnReference { Name: ['$', ..] } column =>
                new ColumnReference(null, scope.TryFind(column)?.Label ?? "value"),
            ColumnReference { Source: ['$', ..] } column => column with { Source = null },
            SubqueryValue { Subquery.IsJoined: true } => new ColumnReference(null, "subquery"),
            _ => null,
        }));
        return text.Length > MaxExpressionLength ? $"{CodePoints.Substring(text, 0, MaxExpressionLength)}…" : text;
    }

    /// <returns>Such as " by a, b"; empty for no expressions.</returns>
    public static string FormatClause(string word, IEnumerable<Expression> expressions, ViewNode node)
    {
        var texts = expressions.Select(expression => Of(expression, node.Scope)).ToList();
        return texts.Count > 0 ? $" {word} {string.Join(", ", texts)}" : "";
    }

    /// <summary>A line for each step, indented below the step that reads it.</summary>
    public static List<string> FormatTree(ViewNode root)
    {
        var lines = new List<string>();
        var seen = new HashSet<ViewNode>();
        AddLines(root, 0);
        return lines;

        void AddLines(ViewNode node, int depth)
        {
            if (node.Title is not null)
            {
                var line = new string(' ', 2 * depth) + node.Title;
                var isFirstVisit = seen.Add(node);
                if (!isFirstVisit)
                {
                    lines.Add($"{line} (shared with the step above)");
                    return;
                }

                lines.Add(node.StateDescription is null ? line : $"{line} [state: {node.StateDescription}]");
                depth++;
            }

            foreach (var input in node.Inputs)
            {
                AddLines(input, depth);
            }
        }
    }

    public static List<string> CollectWarnings(ViewNode root)
    {
        var warnings = new List<string>();
        var seen = new HashSet<ViewNode> { root };
        var pending = new Stack<ViewNode>([root]);
        while (pending.TryPop(out var node))
        {
            if (node.Warning is { } warning && !warnings.Contains(warning))
            {
                warnings.Add(warning);
            }

            foreach (var input in node.Inputs)
            {
                if (seen.Add(input))
                {
                    pending.Push(input);
                }
            }
        }

        return warnings;
    }
}
