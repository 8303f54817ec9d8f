using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>Plans an existing query again, which only a rebuild permits: it changes the layout of the state.</summary>
internal static class QueryTopology
{
    public static Plan Replan(Plan query, Catalog catalog)
    {
        if (query.Problem is not null)
        {
            return query;
        }

        // The catalog's sources may have got further columns or other names since the query was created.
        var original = query.Inputs!.Restore(catalog);
        if (query.View is { } saved)
        {
            var view = PlannedView.Of(saved.Query, original, query.Settings.Functions, saved.ToOptions());
            return query with { Topology = view.Write(query.Sink), Steps = view.Steps };
        }

        if (!query.AlwaysRepartitions)
        {
            return query;
        }

        return query with { Topology = BuildRepartitioned(query, original), FirstSource = null };
    }

    private static Topology BuildRepartitioned(Plan query, Catalog catalog)
    {
        var planner = new Planner(
            catalog.Find, query.Settings.Functions, movesStreams: query.MovesStreams, alwaysRepartitions: true)
        {
            Repartitioning = query.Repartitioning,
        };
        var planned = planner.Plan(query.Query, into: null);
        planned.Write(query.Sink);
        return planned.Builder.Build();
    }
}
