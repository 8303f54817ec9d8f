using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Views;

/// <summary>The texts of EXPLAIN.</summary>
internal static class PlanText
{
    private const int MaxExpressionLength = 200;

    /// <summary>An expression, with labels in place of the names that planners make up.</summary>
    public static string Of(Expression expression, ViewNode node)
    {
        var text = ExpressionText.Of(expression.ReplaceColumns(part => part switch
        {
            ColumnReference { Name: ['$', ..] } column => new ColumnReference(null, node.Scope.TryFind(column)?.Label ?? "value"),
            ColumnReference { Source: ['$', ..] } column => column with { Source = null },
            Computed { Text: ['$', ..] } => new ColumnReference(null, "subquery"),
            _ => null,
        }));
        return text.Length > MaxExpressionLength ? $"{CodePoints.Part(text, 0, MaxExpressionLength)}…" : text;
    }

    /// <returns>Such as " by a, b"; empty for no expressions.</returns>
    public static string List(string word, IEnumerable<Expression> expressions, ViewNode node) =>
        expressions.Select(expression => Of(expression, node)).ToList() is { Count: > 0 } texts ? $" {word} {string.Join(", ", texts)}" : "";

    /// <summary>A line for each step, indented below the step that reads it.</summary>
    public static List<string> Lines(ViewNode root)
    {
        var lines = new List<string>();
        var seen = new HashSet<ViewNode>();
        Add(root, 0);
        return lines;

        void Add(ViewNode node, int depth)
        {
            var isNew = node.Title is null || seen.Add(node);
            if (node.Title is not null)
            {
                var note = !isNew ? " (shared with the step above)" : node.State is null ? "" : $" [state: {node.State}]";
                lines.Add($"{new string(' ', 2 * depth)}{node.Title}{note}");
            }

            foreach (var input in isNew ? node.Inputs : [])
            {
                Add(input, node.Title is null ? depth : depth + 1);
            }
        }
    }

    public static List<string> Warnings(ViewNode root)
    {
        var warnings = new List<string>();
        var seen = new HashSet<ViewNode> { root };
        for (var waiting = new Stack<ViewNode>([root]); waiting.TryPop(out var node);)
        {
            warnings.AddRange(node.Warning is { } warning && !warnings.Contains(warning) ? [warning] : []);
            foreach (var input in node.Inputs.Where(seen.Add))
            {
                waiting.Push(input);
            }
        }

        return warnings;
    }
}
