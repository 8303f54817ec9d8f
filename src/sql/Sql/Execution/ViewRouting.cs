using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>
/// Chooses the planner for a query that uses only ksqlDB's clauses. <see cref="Planner"/> is preferred, and the view
/// planner takes what exceeds <see cref="JoinLimits"/> or <see cref="AggregationLimits"/>.
/// </summary>
internal static class ViewRouting
{
    /// <param name="isPush">Whether it is a push query.</param>
    /// <returns>
    /// Why the query needs the view planner, as a clause that follows "because". Null if <see cref="Planner"/> can run
    /// the query, or will report an ordinary user error.
    /// </returns>
    /// <exception cref="SqlException">The query is invalid for both planners.</exception>
    public static string? FindPlannerLimitation(Query query, Catalog catalog, FunctionCatalog functions, bool isPush)
    {
        var sources = FindSources(query, catalog);
        var hasUnknownSource = sources.Count <= query.Joins.Count;
        if (hasUnknownSource)
        {
            return null;
        }

        if (sources.Exists(HasNoUsableKey))
        {
            return "it reads a table that has no key to look rows up by";
        }

        if (FindViewWithHiddenColumns(query, sources) is not null)
        {
            return "* includes a column with the name of a system column";
        }

        if (query.PartitionBy.Count > 0 || query.Emits == "FINAL")
        {
            return null;
        }

        if (JoinLimits.FindGeneralJoin(query, sources) is { } limitation)
        {
            return limitation;
        }

        var isGlobalAggregate = query is { GroupBy: [], Window: null }
            && query.Items.SelectMany(item => item.Value?.All ?? []).Any(functions.IsAggregate);
        // An alias in HAVING must not send a join to the view planner. That would change the join's meaning from a
        // lookup to a join that updates earlier results.
        var hasAlias = query.Joins.Count == 0 && HasAliasInHaving(query);
        return isGlobalAggregate || hasAlias ? FindAggregationLimitation(query, sources, functions, isPush) : null;
    }

    /// <summary>
    /// Reports a limitation in ksqlDB's terms. That helps if the view planner gives another kind of result than the
    /// statement names, because the user then meant ksqlDB's kind of query.
    /// </summary>
    /// <exception cref="SqlException">The persistent query has a limitation.</exception>
    public static void CheckLimitations(Query query, Catalog catalog, FunctionCatalog functions)
    {
        var sources = FindSources(query, catalog);
        if (sources.Find(HasNoUsableKey) is { } table)
        {
            throw CreateNoUsableKeyError(table);
        }

        if (FindViewWithHiddenColumns(query, sources) is { } view)
        {
            throw new SqlException(
                $"{view.Name} has a column with the name of a system column. Select its columns by name.");
        }

        new Planner(catalog.Find, functions).Plan(query);
    }

    /// <summary>Whether the rows of a table cannot be found by the values of its key columns.</summary>
    public static bool HasNoUsableKey(Source source) =>
        source is { IsTable: true } and ({ Keys.Count: 0 } or { KeyFormat: ExactColumns.Format });

    public static SqlException CreateNoUsableKeyError(Source table)
    {
        var advice = table.IsPostgresTable
            ? Source.KsqlTableAdvice
            : "Write CREATE TABLE … AS, or CREATE MATERIALIZED VIEW.";
        return new SqlException(
            $"{table.Name} has no key by which a stream could look it up, so a query that reads it gives a table. "
                + advice);
    }

    /// <returns>The sources that exist, in the order of the query.</returns>
    private static List<Source> FindSources(Query query, Catalog catalog)
    {
        var names = query.Joins.Select(join => join.Source.Name).Prepend(query.From.Name);
        return [.. names.Select(name => catalog.Sources.GetValueOrDefault(name)).OfType<Source>()];
    }

    private static string? FindAggregationLimitation(
        Query query, List<Source> sources, FunctionCatalog functions, bool isPush)
    {
        Input input = new SourceInput(sources[0], query.From.Known);
        foreach (var (index, join) in query.Joins.Index())
        {
            var right = new SourceInput(sources[index + 1], join.Source.Known);
            if (JoinLimits.FindInKeyedJoin(input, right, join, functions) is { } limitation)
            {
                return limitation;
            }

            var prefix = index == query.Joins.Count - 1 ? "" : "L_";
            input = new JoinedInput(input, right, join, prefix, functions, alignsStreamToTable: true);
        }

        return new AggregationLimits(query, input, functions).Find(isPush);
    }

    private static bool HasAliasInHaving(Query query) => query.Having is { } having
        && having.All.OfType<ColumnReference>().Any(column => query.Items.Any(item => item.Alias == column.Name));

    /// <summary>
    /// Finds a view with a column named like a system column, such as ROWTIME or WINDOWSTART, which
    /// <see cref="Planner"/> would omit from <c>SELECT *</c>.
    /// </summary>
    private static Source? FindViewWithHiddenColumns(Query query, List<Source> sources) =>
        query.Items.Any(item => item.IsAll) ? sources.Find(HasSystemColumnNames) : null;

    private static bool HasSystemColumnNames(Source source) => source.IsMaintained
        && source.Keys.Concat(source.Values)
            .Any(column => QueryRules.IsPseudocolumn(column.Name) || QueryRules.IsWindowBound(column.Name));
}
