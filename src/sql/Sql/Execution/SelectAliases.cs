using Milena.Sql.Analysis;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>Finds the expressions that the aliases of a select list stand for in other clauses.</summary>
internal static class SelectAliases
{
    /// <returns>Null if the reference is not an alias.</returns>
    public static Expression? Find(Query query, ColumnReference reference)
    {
        if (reference.Source is not null)
        {
            return null;
        }

        return query.Items.FirstOrDefault(item => item.Alias == reference.Name)?.Value;
    }

    /// <summary>
    /// Replaces the aliases in GROUP BY and PARTITION BY. An input column takes precedence over an alias.
    /// </summary>
    public static Query ResolveInKeys(Query query, IEnumerable<ScopeColumn> columns)
    {
        return query with
        {
            GroupBy = [.. query.GroupBy.Select(ResolveAlias)],
            PartitionBy = [.. query.PartitionBy.Select(ResolveAlias)],
        };

        Expression ResolveAlias(Expression key)
        {
            if (key is not ColumnReference reference || columns.Any(column => column.IsNamedBy(reference)))
            {
                return key;
            }

            return Find(query, reference) ?? key;
        }
    }

    /// <inheritdoc cref="ResolveInKeys(Query, IEnumerable{ScopeColumn})"/>
    public static Query ResolveInKeys(Query query, IEnumerable<Source> sources) =>
        ResolveInKeys(query, sources.SelectMany(source => new SourceInput(source, source.Name).Scope.Columns));
}
