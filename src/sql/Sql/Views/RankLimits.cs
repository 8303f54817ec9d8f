using Milena.Sql.Parsing;

namespace Milena.Sql.Views;

/// <summary>The column of ROW_NUMBER, RANK or DENSE_RANK.</summary>
/// <param name="Number">The ranking's sequence number in planning order, which identifies it in both passes.</param>
/// <param name="Through">The named queries of WITH through which the column is selected.</param>
internal sealed record RankColumn(int Number, IReadOnlyList<NamedView> Through);

/// <summary>A named query of WITH.</summary>
internal sealed class NamedView(ViewNode node)
{
    public ViewNode Node => node;

    public int ReaderCount { get; set; }
}

/// <summary>
/// Finds rankings that an outer WHERE limits to their first rows, as in <c>WHERE row_num &lt;= 3</c>.
/// </summary>
/// <remarks>
/// A query is planned twice: the first pass collects the conditions, and the second plans these rankings as top-N
/// steps.
/// </remarks>
internal sealed class RankLimits
{
    private readonly List<(RankColumn Column, long Limit)> _candidateLimits = [];
    private Dictionary<int, long> _limits = [];
    private int _rankingCount;

    public RankColumn NewColumn() => new(_rankingCount++, []);

    public long? FindLimit(RankColumn column) => _limits.TryGetValue(column.Number, out var limit) ? limit : null;

    /// <summary>Notes a condition that limits a ranking.</summary>
    /// <returns>Whether the ranking's limit makes the condition true for all rows.</returns>
    public bool TryAbsorbCondition(Expression condition, ViewNode node)
    {
        if (FindRankRange(condition) is not { } range
            || node.Facts[node.Scope.Find(range.Column)].Rank is not { } column)
        {
            return false;
        }

        _candidateLimits.Add((column, Math.Max(0, range.High)));
        return range.Low <= 1 && FindLimit(column) is { } limit && limit <= range.High;
    }

    /// <summary>
    /// Ends the first pass. A ranking in a named query with several readers is not limited, because another reader may
    /// need all rows.
    /// </summary>
    /// <returns>Whether any ranking is limited, so that a second pass is needed.</returns>
    public bool CompleteFirstPass()
    {
        var withSingleReader = _candidateLimits.Where(
            candidate => candidate.Column.Through.All(view => view.ReaderCount == 1));
        _limits = withSingleReader.GroupBy(candidate => candidate.Column.Number)
            .ToDictionary(ranking => ranking.Key, ranking => ranking.Min(candidate => candidate.Limit));
        _rankingCount = 0;
        return _limits.Count > 0;
    }

    /// <returns>
    /// The inclusive range of ranks that the condition allows. Low is <see cref="long.MaxValue"/> if a top-N cannot
    /// replace the condition, which then still has to be evaluated.
    /// </returns>
    private static (ColumnReference Column, long Low, long High)? FindRankRange(Expression condition) =>
        condition switch
        {
            Binary { Operator: "<=", Left: ColumnReference column } test when AsInteger(test.Right) is { } high =>
                (column, 1, high),
            Binary { Operator: "<", Left: ColumnReference column } test
                when AsInteger(test.Right) is { } exclusiveHigh =>
                (column, 1, exclusiveHigh - 1),
            Binary { Operator: "=", Left: ColumnReference column } test when AsInteger(test.Right) is { } only =>
                (column, only, only),
            Binary { Operator: ">=" or ">" or "=", Left: Literal, Right: ColumnReference } test =>
                FindRankRange(new Binary(test.Operator.Replace('>', '<'), test.Right, test.Left)),
            Between { Value: ColumnReference column } test when AsInteger(test.High) is { } high =>
                (column, AsInteger(test.Low) ?? long.MaxValue, high),
            In { Value: ColumnReference column } test when test.Values.All(value => AsInteger(value) is not null) =>
                (column, long.MaxValue, test.Values.Max(AsInteger)!.Value),
            _ => null,
        };

    private static long? AsInteger(Expression value) => value switch
    {
        Literal { Value: int number } => number,
        Literal { Value: long number } => number,
        _ => null,
    };
}
