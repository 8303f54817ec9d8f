using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// Chooses the planner for a query that uses only ksqlDB's clauses. <see cref="Planner"/> is preferred, and the view
/// planner is the fallback.
/// </summary>
internal static class ViewRouting
{
    /// <param name="isPush">Whether it is a push query.</param>
    /// <returns>
    /// The limitation of <see cref="Planner"/> that requires the view planner. Null if <see cref="Planner"/> can run
    /// the query, or will report an ordinary user error.
    /// </returns>
    public static SqlException? FindPlannerLimitation(
        Query query, Catalog catalog, FunctionCatalog functions, bool isPush)
    {
        var sourceNames = query.Joins.Select(join => join.Source.Name).Prepend(query.From.Name);
        var sources = sourceNames.Select(name => catalog.Sources.GetValueOrDefault(name)).OfType<Source>().ToList();
        var hasUnknownSource = sources.Count <= query.Joins.Count;
        if (hasUnknownSource)
        {
            return null;
        }

        if (sources.Find(HasNoUsableKey) is { } table)
        {
            return CreateNoUsableKeyError(table);
        }

        if (query.Items.Any(item => item.IsAll) && sources.Find(HasSystemColumnNames) is { } view)
        {
            return new SqlException(
                $"{view.Name} has a column with the name of a system column. Select its columns by name.");
        }

        var isGlobalAggregate = query is { GroupBy: [], Window: null }
            && query.Items.SelectMany(item => item.Value?.All ?? []).Any(functions.IsAggregate);
        // An alias in HAVING must not send a join to the view planner. That would change the join's meaning from a
        // lookup to a join that updates earlier results.
        var hasAlias = query.Joins.Count == 0 && HasAliasInHaving(query);
        if (query.PartitionBy.Count > 0 || query.Emits == "FINAL")
        {
            return null;
        }

        var mayNeedViewPlanner = isGlobalAggregate || hasAlias || HasGeneralJoin(query, sources);
        if (!mayNeedViewPlanner)
        {
            return null;
        }

        try
        {
            new Planner(catalog.Find, functions).Plan(query, isForReader: isPush);
            return null;
        }
        catch (SqlException e) when (!FailureClassifier.IsTransient(e) && e.State != SqlError.OutOfMemory)
        {
            return e;
        }
    }

    /// <summary>Whether the rows of a table cannot be found by the values of its key columns.</summary>
    public static bool HasNoUsableKey(Source source) =>
        source is { IsTable: true } and ({ Keys.Count: 0 } or { KeyFormat: ExactColumns.Format });

    public static SqlException CreateNoUsableKeyError(Source table) => new(
        $"{table.Name} has no key by which a stream could look it up, so a query that reads it gives a table. Write CREATE TABLE … AS, or "
            + "CREATE MATERIALIZED VIEW.");

    private static bool HasAliasInHaving(Query query) => query.Having is { } having
        && having.All.OfType<ColumnReference>().Any(column => query.Items.Any(item => item.Alias == column.Name));

    /// <summary>
    /// Whether the source is a view with a column named like a system column, such as ROWTIME or WINDOWSTART.
    /// <see cref="Planner"/> would omit that column from <c>SELECT *</c>.
    /// </summary>
    private static bool HasSystemColumnNames(Source source) => source.IsMaintained
        && source.Keys.Concat(source.Values)
            .Any(column => QueryRules.IsPseudocolumn(column.Name) || QueryRules.IsWindowBound(column.Name));

    /// <summary>Whether any join is something other than a windowed stream join or a primary key lookup.</summary>
    private static bool HasGeneralJoin(Query query, List<Source> sources)
    {
        var hasSelfJoin = sources.DistinctBy(source => source.Name).Count() < sources.Count;
        if (hasSelfJoin)
        {
            return true;
        }

        foreach (var (index, join) in query.Joins.Index())
        {
            if (join.On is not Binary { Operator: "=" } equality)
            {
                return true;
            }

            var right = sources[index + 1];
            var isWindowedJoin = !right.IsTable && join.Before is not null;
            var isLookup = IsPrimaryKey(equality.Left, right, join.Source.Known)
                || IsPrimaryKey(equality.Right, right, join.Source.Known);
            if (!isWindowedJoin && !isLookup)
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsPrimaryKey(Expression expression, Source source, string sourceAlias)
    {
        if (expression is not ColumnReference column || source is not { IsTable: true, Keys: [var key] })
        {
            return false;
        }

        var refersToSource = column.Source is null || column.Source == sourceAlias;
        return refersToSource && key.Name == column.Name;
    }
}
