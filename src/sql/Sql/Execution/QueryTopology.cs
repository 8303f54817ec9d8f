namespace Milena.Sql.Execution;

/// <summary>Builds the topology of a persistent query.</summary>
internal static class QueryTopology
{
    /// <param name="planned">What ksqlDB's planner has already made of the query; null to plan it now.</param>
    /// <exception cref="SqlException">This node cannot plan the query.</exception>
    public static Plan Build(Plan query, Catalog catalog, PlannedQuery? planned = null)
    {
        // The catalog's sources may have got further columns or other names since the query was created.
        var original = query.Inputs!.Restore(catalog);
        var functions = query.Settings.Functions;
        if (query.View is { } saved)
        {
            var view = PlannedView.Of(saved.Query, original, functions, saved.ToOptions());
            return query with { Topology = view.Write(query.Sink), Steps = view.Steps };
        }

        // The topology may retain the callback, and a full catalog would keep earlier queries from being collected.
        var sources = new Catalog { Sources = original.Sources };
        var planner = new Planner(
            sources.Find, functions, partitionsOf: null, query.AlignsStreamToTable, query.AlwaysRepartitions)
        {
            Repartitioning = query.Repartitioning,
        };
        planned ??= planner.Plan(query.Query, query.CreatesSink ? null : query.Sink, firstSource: query.FirstSource);
        planned.Write(query.Sink);
        return query with { Topology = planned.Builder.Build() };
    }

    /// <summary>Plans a query again, which only a rebuild permits: it changes the layout of the state.</summary>
    public static Plan Replan(Plan query, Catalog catalog)
    {
        var mayChange = query.Problem is null && (query.View is not null || query.AlwaysRepartitions);
        return mayChange ? Build(query with { FirstSource = null }, catalog) : query;
    }
}
