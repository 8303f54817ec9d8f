using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Implements REFRESH MATERIALIZED VIEW: waits until the view reflects all input records that existed when the refresh
/// began.
/// </summary>
/// <remarks>Progress is read from committed offsets, so it does not matter which nodes run the query.</remarks>
internal sealed class ViewRefresh(MilenaClient client, Engine engine, ClusterHost host)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly ViewTopics _topics = new(client);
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

        var group = host.GroupOf(plan);
        var sourceTopics = plan.Sources.Select(source => source.Topic).Distinct();
        var sourceRanges = await _topics.FetchOffsetRangesAsync(sourceTopics, isStable: true, cancellation);
        await WaitUntilProcessedAsync(plan, sourceRanges, requestedView, cancellation);

        // Records may pass through several repartition topics in sequence. Each iteration waits for at least one more
        // hop, so one iteration per internal topic is enough.
        var internalTopics = plan.Topology.InternalTopics.Keys.Select(topic => $"{group}-{topic}").ToList();
        for (var round = 0; round < internalTopics.Count && plan.Sources.Count > 0; round++)
        {
            var ranges = await _topics.FetchOffsetRangesAsync(internalTopics, isStable: false, cancellation);
            await WaitUntilProcessedAsync(plan, ranges, requestedView, cancellation);
        }

        // A transaction's committed offsets may become visible before its output records do.
        await WaitForOpenTransactionsAsync(plan.Sink.Topic, cancellation);
    }

    /// <summary>Waits until the query's committed offsets have passed all records in the ranges.</summary>
    private async Task WaitUntilProcessedAsync(
        Plan plan,
        Dictionary<TopicPartition, (long From, long End)> ranges,
        string requestedView,
        CancellationToken cancellation)
    {
        var group = host.GroupOf(plan);
        while (true)
        {
            var committed = await client.Admin.ListGroupOffsetsAsync(group, cancellation);
            var unread = new Dictionary<TopicPartition, (long From, long End)>();
            foreach (var (partition, range) in ranges)
            {
                var committedOffset = committed.TryGetValue(partition, out var position) ? position.Offset : 0;
                unread[partition] = (Math.Max(range.From, committedOffset), range.End);
            }

            // No committed offsets means that the query has not run yet. Keep waiting even if the input is empty,
            // because the query must still create its internal topics and initial rows, such as a count of 0.
            var hasRun = ranges.Count == 0 || committed.Count > 0;
            if (hasRun && !await _topics.HasRecordsAsync(unread, cancellation))
            {
                return;
            }

            if (GetRunningQuery(plan.Sink.Name, requestedView).Id != plan.Id)
            {
                throw new SqlException($"{requestedView} was dropped meanwhile.");
            }

            await Task.Delay(PollInterval, cancellation);
        }
    }

    /// <summary>Waits until the last stable offsets of a topic have reached its current end offsets.</summary>
    private async Task WaitForOpenTransactionsAsync(string topic, CancellationToken cancellation)
    {
        var written = await _topics.FetchOffsetRangesAsync([topic], isStable: false, cancellation);
        while (true)
        {
            var stable = await _topics.FetchOffsetRangesAsync([topic], isStable: true, cancellation);
            if (stable.All(range => range.Value.End >= written.GetValueOrDefault(range.Key).End))
            {
                return;
            }

            await Task.Delay(PollInterval, cancellation);
        }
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
