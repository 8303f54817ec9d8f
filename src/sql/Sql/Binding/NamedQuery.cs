namespace Milena.Sql.Binding;

/// <summary>A query with WITH. Each named query can read the earlier ones.</summary>
internal sealed record WithNode(IReadOnlyList<NamedQuery> Queries, LogicalNode Body)
    : LogicalNode(Body.Scope, Body.Selectable);

/// <summary>A query of WITH, which any number of <see cref="NamedQueryNode"/>s read.</summary>
/// <param name="isFixed">False if the rows differ on each read, as those of a recursion do.</param>
/// <param name="definingScope">The outer columns of the query whose WITH clause defines the rows.</param>
internal sealed class NamedQuery(LogicalNode plan, bool isFixed, OuterColumns? definingScope)
{
    private readonly List<OuterColumns> _readerScopes = [];

    public LogicalNode Plan => plan;

    public int ReaderCount { get; private set; }

    /// <summary>Whether the same rows are read more than once. Valid once the whole query is bound.</summary>
    public bool IsReused => isFixed && (ReaderCount > 1 || _readerScopes.Exists(outer => outer.IsUsed));

    /// <param name="outer">The outer columns of the subquery that reads the rows; null outside of a subquery.</param>
    public NamedQueryNode AddReader(OuterColumns? outer)
    {
        ReaderCount++;
        if (outer is not null)
        {
            _readerScopes.Add(outer);
            if (!isFixed)
            {
                outer.MarkRowsChanging(definingScope);
            }
        }

        return new NamedQueryNode(this);
    }
}
