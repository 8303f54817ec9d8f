using Milena.Client;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Implements REFRESH MATERIALIZED VIEW: waits until the view reflects all input records that existed when the refresh
/// began. It waits through a rebuild.
/// </summary>
internal sealed class ViewRefresh(MilenaClient client, Engine engine, ClusterHost host)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly HashSet<string> _visitedViews = [];

    /// <summary>Waits until the view is up to date, after first waiting for any views that it reads.</summary>
    /// <exception cref="SqlException">There is no such view, or one of the queries does not run.</exception>
    public Task WaitAsync(string name, CancellationToken cancellation) =>
        WaitAsync(GetRunningQuery(name, name), name, cancellation);

    private async Task WaitAsync(Plan plan, string requestedView, CancellationToken cancellation)
    {
        foreach (var source in plan.Sources.Where(source => source.IsMaintained))
        {
            if (_visitedViews.Add(source.Name))
            {
                await WaitAsync(GetRunningQuery(source.Name, requestedView), requestedView, cancellation);
            }
        }

        while (true)
        {
            var current = GetRunningQuery(plan.Sink.Name, requestedView);
            if (current.Id != plan.Id)
            {
                throw new SqlException($"{requestedView} was dropped meanwhile.");
            }

            if (await TryCatchUpAsync(current, cancellation))
            {
                return;
            }

            await Task.Delay(PollInterval, cancellation);
        }
    }

    /// <returns>False if the query does not run with a sound state, or has changed meanwhile.</returns>
    private async Task<bool> TryCatchUpAsync(Plan plan, CancellationToken cancellation)
    {
        var running = host.Queries.GetValueOrDefault(plan.Id);
        if (running is null || !IsSteady())
        {
            return false;
        }

        var progress = new QueryProgress(client, plan, host.GroupOf(plan), PollInterval, IsSteady);
        try
        {
            return await running.Guard.VerifyStateAsync(cancellation)
                && await progress.TryCatchUpAsync(cancellation)
                && IsSteady();
        }
        catch (ClientException) when (!IsSteady())
        {
            // A rebuild deletes the internal topics that were being watched.
            return false;
        }

        bool IsSteady() => running is { HasFailed: false, IsChecking: false, Guard.Health: null }
            && engine.Queries.Any(query => ReferenceEquals(query, plan));
    }

    /// <param name="requestedView">
    /// The view named in the statement. Errors mention only this view, because the user may not be allowed to see the
    /// views that it reads.
    /// </param>
    private Plan GetRunningQuery(string name, string requestedView)
    {
        if (name != requestedView && !engine.Queries.Any(query => query.Sink.Name == name))
        {
            throw new SqlException($"{requestedView} reads a view whose query was terminated.");
        }

        var plan = engine.FindView(name);
        if (plan.IsPaused || host.Queries.GetValueOrDefault(plan.Id) is { HasFailed: true })
        {
            var state = plan.IsPaused ? "is paused" : "has failed";
            var subject = name == requestedView
                ? $"The query {plan.Id}"
                : $"The query of a view that {requestedView} reads";
            throw new SqlException($"{subject} {state}. SHOW QUERIES EXTENDED has the details.");
        }

        return plan;
    }
}
