using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;
using Milena.Sql.Views;

namespace Milena.Sql.Server.Migrations;

/// <summary>Has the views of release 0.4.0 rebuilt, with the layout and the meaning of a new view.</summary>
/// <remarks>
/// Such a view has a task for each partition, and counts a key twice that is in two of them. It also differs in the
/// equality and order of jsonb, the alternatives of regular expressions, the missing rows of outer joins, and the
/// aggregates of outer columns. Here it is only marked as outdated. The ordinary rebuild does the rest, so it survives
/// a kill, runs on any node, and stops if input is gone. Its first step ends the mark.
/// </remarks>
internal static partial class OldViews
{
    /// <summary>The <see cref="SavedView.Version"/> of release 0.4.0.</summary>
    public const int Version = 1;

    private static readonly OutdatedState OldState =
        new("release 0.4.0 has computed its rows, by rules that can give wrong results", CanKeepState: false);

    public static AddQuery Convert(AddQuery query, Engine engine)
    {
        if (CanContinue(query, engine))
        {
            return query;
        }

        var idleTimeout = query.View!.Grace is null ? (TimeSpan?)null : ViewProperties.DefaultIdleTimeout;
        return query with { View = query.View with { IdleTimeout = idleTimeout }, Outdated = OldState };
    }

    /// <summary>A file saves no plans, so only its group shows that release 0.4.0 has started a view.</summary>
    /// <param name="number">The number of the view's statement.</param>
    /// <returns>The view with the id of that group; null if the group has no offsets.</returns>
    public static async Task<AddQuery?> FindInFileAsync(
        AddQuery query,
        int number,
        Engine engine,
        AdminClient admin,
        SqlOptions options,
        CancellationToken cancellation)
    {
        if (query.View is not { Layout: ViewLayout.SingleTask } view)
        {
            return null;
        }

        var id = StatementsFile.CreateViewId(query, number, $"{Version}", view.Partitions.Values);
        var group = options.GroupOf(new Plan(id, new Streams.Topology(), query.Sink, []) { Query = query.Query });
        var offsets = await admin.ListGroupOffsetsAsync(group, cancellation);
        return offsets.Count == 0 ? null : Convert(query with { Id = id }, engine);
    }

    /// <summary>
    /// A view that only filters and maps streams has the same tasks as before, and no state. It continues at its
    /// offsets, so that its consumers get no row twice, and its input may have expired.
    /// </summary>
    private static bool CanContinue(AddQuery query, Engine engine)
    {
        var view = query.View!;
        if (query.Sink.IsTable || (view.Query.IsPostgres && ChangedFeature().IsMatch(view.Query.Text)))
        {
            return false;
        }

        try
        {
            var functions = query.Settings.With(engine.Settings.Known).Functions;
            var planned = PlannedView.Of(view.Query, engine.Catalog with { Schemas = [] }, functions, view.ToOptions());
            var builder = new Streams.StreamsBuilder();
            planned.Plan.Build(builder);
            return builder.Topology.Stores.Count == 0 && !planned.Sources.Any(source => source.IsMaintained);
        }
        catch (SqlException e) when (!FailureClassifier.IsTransient(e))
        {
            // The error is reported when the view itself is planned.
            return false;
        }
    }

    /// <summary>
    /// Matches the functions and operators that make jsonb, or return what a pattern has matched. A substring of a
    /// column from a number has no pattern.
    /// </summary>
    [GeneratedRegex(
        """jsonb|->(?!>)|#>(?!>)|\bregexp_|\bsubstring\s*\((?!\s*[\w.:"]+\s*(,|\sfrom\s)\s*\d)""",
        RegexOptions.IgnoreCase)]
    private static partial Regex ChangedFeature();
}
