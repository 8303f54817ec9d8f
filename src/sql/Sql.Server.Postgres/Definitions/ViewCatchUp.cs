using System.Diagnostics;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Definitions;

/// <summary>Waits until a view may be shown to readers in place of another relation.</summary>
internal static class ViewCatchUp
{
    private const int MaxRounds = 5;

    /// <summary>The time for two restarts of a failed query, as a multiple of its first backoff.</summary>
    private const int FailureToleranceInBackoffs = 4;

    private static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(500);

    /// <summary>A refresh ignores the records that arrive meanwhile, so a long one is followed by another.</summary>
    /// <exception cref="SqlException">The view's query, or one that feeds it, does not run.</exception>
    public static async Task WaitAsync(SqlNode node, string view, CancellationToken cancellation)
    {
        for (var round = 0; round < MaxRounds; round++)
        {
            var start = Stopwatch.GetTimestamp();
            await RefreshAsync(node, view, cancellation);
            if (Stopwatch.GetElapsedTime(start) < MaxLag)
            {
                return;
            }
        }
    }

    private static async Task RefreshAsync(SqlNode node, string view, CancellationToken cancellation)
    {
        // The user need not be allowed to read the view's topic.
        var service = new UserPermissions(null);
        var tolerance = FailureToleranceInBackoffs * node.Options.MinRetryBackoff;
        var failing = new Stopwatch();
        while (true)
        {
            try
            {
                await node.SubmitAsync(new RefreshView(view), new Dictionary<string, string>(), service, cancellation);
                return;
            }
            catch (ClientException e) when (e.IsRetriable)
            {
                // Another node has died, and its partitions are moving.
                await Task.Delay(RetryBackoff, cancellation);
            }
            catch (SqlException) when (failing.Elapsed < tolerance && IsBehindFailure(node, view))
            {
                // The death of a node can also fail a query, which then restarts by itself.
                failing.Start();
                await Task.Delay(RetryBackoff, cancellation);
            }
            catch (SqlException e) when (FindOwnFailure(node, view) is { } failure)
            {
                // A staged query is dropped next, so the user cannot look its error up.
                throw new SqlException($"The query of {StagedNames.GetFinalName(view)} has failed: {failure}", e);
            }
        }
    }

    private static bool IsBehindFailure(SqlNode node, string view)
    {
        var catalog = node.Engine.Catalog;
        var failures = node.Failures;
        var failed = catalog.Queries.Where(query => failures.ContainsKey(query.Id)).Select(query => query.Sink.Name);
        return catalog.ListWithDependents(failed).Contains(view);
    }

    /// <summary>Only for a staged view, whose user may read all that its error could quote.</summary>
    private static string? FindOwnFailure(SqlNode node, string view)
    {
        var query = node.Engine.Queries.FirstOrDefault(plan => plan.Sink.Name == view && StagedNames.IsStaged(view));
        return query is null ? null : node.Failures.GetValueOrDefault(query.Id)?.ErrorMessage;
    }
}
