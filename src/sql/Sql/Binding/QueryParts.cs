using Milena.Sql.Parsing;

namespace Milena.Sql.Binding;

/// <summary>Walks the syntax tree of a query.</summary>
internal static class QueryParts
{
    /// <summary>Enumerates the root and all queries, sources and expressions below it.</summary>
    public static IEnumerable<object> Of(object root)
    {
        var pending = new Stack<object>([root]);
        while (pending.TryPop(out var part))
        {
            StatementBudget.Step();
            yield return part;
            foreach (var inner in GetChildren(part).OfType<object>())
            {
                pending.Push(inner);
            }
        }
    }

    /// <summary>
    /// Whether a query or FROM item reads a stream, table or named query. If not, its rows depend only on the outer
    /// row.
    /// </summary>
    public static bool ReadsSources(object root) =>
        Of(root)
            .Any(part =>
                part is SourceReference { Query: null, Function: null, Values: null, Joined: null, IsNone: false });

    /// <summary>Whether an item of FROM within a query has this unqualified name.</summary>
    public static bool ReadsName(QueryExpression query, string name) =>
        Of(query).Any(part => part is SourceReference { Schema: null } source && source.Name == name);

    private static IEnumerable<object?> GetChildren(object part) => part switch
    {
        QueryExpression query =>
        [
            .. query.With.Select(named => named.Query),
            .. query.Branches.Select(branch => (object?)branch.Select ?? branch.Nested),
            .. query.OrderBy.Select(ordering => ordering.Value),
            query.LimitValue,
            query.OffsetValue,
        ],
        Query select =>
        [
            .. select.Items.Select(item => item.Value),
            new JoinedSources(select.From, select.Joins),
            select.Where,
            .. select.GroupBy,
            select.Having,
            .. select.DistinctOn,
        ],
        JoinedSources joined =>
            [joined.From, .. joined.Joins.SelectMany(join => new object[] { join.Source, join.On })],
        SourceReference source =>
            [source.Query, source.Function, source.Joined, .. source.Values?.SelectMany(row => row) ?? []],
        SubQuery inner => [inner.Value, inner.Query],
        _ => ((Expression)part).Parts,
    };
}
