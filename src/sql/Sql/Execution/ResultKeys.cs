using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>Finds the result columns that form the key: those that select the expressions by which records are partitioned.</summary>
internal static class ResultKeys
{
    /// <param name="wanted">The query must select one expression from each list.</param>
    /// <param name="what">What error messages call these expressions.</param>
    /// <exception cref="SqlException">A part of the key is missing, or there twice.</exception>
    public static (List<ResultItem> Keys, List<ResultItem> Values) Divide(
        List<ResultItem> items, IReadOnlyList<IReadOnlyList<Expression>> wanted, Input input, string what)
    {
        var keys = new List<ResultItem>();
        var texts = items.ConvertAll(item => ExpressionText.Of(input.Plain(item.Value)));
        foreach (var expressions in wanted)
        {
            var (expression, found) = expressions.Select(candidate =>
                    (candidate, items.Where((_, index) => texts[index] == ExpressionText.Of(input.Plain(candidate))).ToList()))
                .FirstOrDefault(entry => entry.Item2.Count > 0);
            if (found is null)
            {
                throw Missing(wanted, input, what);
            }

            if (found.Count > 1)
            {
                throw Twice(
                    $"({NameOf(expression, input)}) as {string.Join(" and ", found.Select(item => item.Name).Order(StringComparer.Ordinal))}");
            }

            keys.Add(found[0]);
        }

        return (keys, [.. items.Except(keys)]);
    }

    public static SqlException Twice(string which) => new(
        $"The query selects the key {which}, but a result has each key column once. For a copy in the value, wrap the others in AS_VALUE.");

    /// <param name="wanted">The query must select one expression from each list.</param>
    /// <param name="what">What error messages call these expressions.</param>
    public static SqlException Missing(IReadOnlyList<IReadOnlyList<Expression>> wanted, Input input, string what)
    {
        // Only joins have several columns of one name.
        string TextOf(Expression expression) =>
            ExpressionText.Of(input.Sources.Count == 1 && expression is ColumnReference column ? new ColumnReference(null, column.Name) : expression);
        return wanted is [{ Count: > 1 } viable]
            ? Missing([.. viable.Select(TextOf)], what, "or")
            : Missing([.. wanted.Select(items => TextOf(items[0]))], what, "and");
    }

    private static SqlException Missing(IReadOnlyList<string> names, string what, string conjunction)
    {
        var isAll = conjunction == "and";
        var plural = names.Count > 1 ? "s" : "";
        var list = names.Count > 1 ? $"{string.Join(", ", names.SkipLast(1))} {conjunction} {names[^1]}" : names[0];
        return new SqlException(
            $"The result needs its key{(isAll ? plural : "")}, so SELECT has to name the {what}{plural} {list}, as in SELECT "
                + $"{(isAll ? string.Join(", ", names) : names[0])}, …");
    }

    private static string NameOf(Expression expression, Input input) => input.Plain(expression) is ColumnReference column
        ? $"`{(input is JoinedInput && column.Source is not null ? $"{column.Source}_{column.Name}" : column.Name)}`" : ExpressionText.Of(expression);
}
