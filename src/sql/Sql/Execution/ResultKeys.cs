using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// Finds the result columns that form the key: those that select the expressions by which records are partitioned.
/// </summary>
internal static class ResultKeys
{
    /// <param name="keyCandidates">The query must select one expression from each list.</param>
    /// <param name="keyRole">What error messages call these expressions.</param>
    /// <exception cref="SqlException">A part of the key is not selected, or is selected twice.</exception>
    public static (List<ResultItem> Keys, List<ResultItem> Values) SplitKeysAndValues(
        List<ResultItem> items, IReadOnlyList<IReadOnlyList<Expression>> keyCandidates, Input input, string keyRole)
    {
        var keys = new List<ResultItem>();
        var itemTexts = items.ConvertAll(item => ExpressionText.Of(input.QualifyColumns(item.Value)));
        foreach (var candidates in keyCandidates)
        {
            keys.Add(FindKeyItem(candidates));
        }

        return (keys, [.. items.Except(keys)]);

        ResultItem FindKeyItem(IReadOnlyList<Expression> candidates)
        {
            foreach (var candidate in candidates)
            {
                var matches = items
                    .Where((_, index) => itemTexts[index] == ExpressionText.Of(input.QualifyColumns(candidate)))
                    .ToList();
                if (matches.Count == 1)
                {
                    return matches[0];
                }

                if (matches.Count > 1)
                {
                    var names = matches.Select(item => item.Name).Order(StringComparer.Ordinal);
                    throw CreateDuplicateKeyError(
                        $"({DescribeKey(candidate, input)}) as {string.Join(" and ", names)}");
                }
            }

            throw CreateMissingKeyError(keyCandidates, input, keyRole);
        }
    }

    public static SqlException CreateDuplicateKeyError(string keyDescription) => new(
        $"The query selects the key {keyDescription}, but a result has each key column once. For a copy in the value, wrap the others in AS_VALUE.");

    /// <param name="keyCandidates">The query must select one expression from each list.</param>
    /// <param name="keyRole">What error messages call these expressions.</param>
    public static SqlException CreateMissingKeyError(
        IReadOnlyList<IReadOnlyList<Expression>> keyCandidates, Input input, string keyRole)
    {
        if (keyCandidates is [{ Count: > 1 } alternatives])
        {
            return CreateMissingKeyError([.. alternatives.Select(FormatExpression)], keyRole, "or");
        }

        return CreateMissingKeyError(
            [.. keyCandidates.Select(candidates => FormatExpression(candidates[0]))], keyRole, "and");

        string FormatExpression(Expression expression)
        {
            // Only joins have several columns of one name, so other queries need no qualifier.
            if (input.Sources.Count == 1 && expression is ColumnReference column)
            {
                return ExpressionText.Of(new ColumnReference(null, column.Name));
            }

            return ExpressionText.Of(expression);
        }
    }

    private static SqlException CreateMissingKeyError(IReadOnlyList<string> names, string keyRole, string conjunction)
    {
        var plural = "";
        var list = names[0];
        if (names.Count > 1)
        {
            plural = "s";
            list = $"{string.Join(", ", names.SkipLast(1))} {conjunction} {names[^1]}";
        }

        var needsAll = conjunction == "and";
        var keyPlural = needsAll ? plural : "";
        var example = needsAll ? string.Join(", ", names) : names[0];
        return new SqlException(
            $"The result needs its key{keyPlural}, so SELECT has to name the {keyRole}{plural} {list}, as in SELECT "
                + $"{example}, …");
    }

    private static string DescribeKey(Expression expression, Input input)
    {
        if (input.QualifyColumns(expression) is not ColumnReference column)
        {
            return ExpressionText.Of(expression);
        }

        var hasSourcePrefix = input is JoinedInput && column.Source is not null;
        return hasSourcePrefix ? $"`{column.Source}_{column.Name}`" : $"`{column.Name}`";
    }
}
