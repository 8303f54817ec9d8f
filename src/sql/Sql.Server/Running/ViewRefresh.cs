using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>Serves REFRESH MATERIALIZED VIEW: waits until a view's topic has the results of all records that existed.</summary>
/// <remarks>It judges by committed offsets, so it works whichever nodes run the query.</remarks>
internal sealed class ViewRefresh(MilenaClient client, Engine engine, ClusterHost host)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly ViewTopics _topics = new(client);
    private readonly HashSet<string> _done = [];

    /// <summary>Waits for the views that it reads first.</summary>
    /// <exception cref="SqlException">There is no such view, or one of the queries does not run.</exception>
    public Task WaitAsync(string name, CancellationToken cancellation) => WaitAsync(Running(name, name), name, cancellation);

    private async Task WaitAsync(Plan plan, string asked, CancellationToken cancellation)
    {
        foreach (var source in plan.Sources.Where(source => source.IsMaintained && _done.Add(source.Name)))
        {
            await WaitAsync(Running(source.Name, asked), asked, cancellation);
        }

        var group = host.GroupOf(plan);
        await WaitForAsync(await _topics.RangesOfAsync(plan.Sources.Select(source => source.Topic).Distinct(), isStable: true, cancellation));

        // Each round moves the results through at least one more repartition topic.
        var inner = plan.Topology.InternalTopics.Keys.Select(topic => $"{group}-{topic}").ToList();
        for (var round = 0; round < inner.Count && plan.Sources.Count > 0; round++)
        {
            await WaitForAsync(await _topics.RangesOfAsync(inner, isStable: false, cancellation));
        }

        // The offsets of a transaction may be visible before its records.
        var written = await _topics.RangesOfAsync([plan.Sink.Topic], isStable: false, cancellation);
        while ((await _topics.RangesOfAsync([plan.Sink.Topic], isStable: true, cancellation))
            .Any(range => range.Value.End < written.GetValueOrDefault(range.Key).End))
        {
            await Task.Delay(PollInterval, cancellation);
        }

        async Task WaitForAsync(Dictionary<TopicPartition, (long From, long End)> ranges)
        {
            while (true)
            {
                var committed = await client.Admin.ListGroupOffsetsAsync(group, cancellation);
                var unread = ranges.ToDictionary(
                    range => range.Key,
                    range => (Math.Max(range.Value.From, committed.TryGetValue(range.Key, out var at) ? at.Offset : 0), range.Value.End));
                // Without offsets the query has not run yet, and lacks its internal topics and such rows as a count of 0.
                if ((ranges.Count == 0 || committed.Count > 0) && !await _topics.HasRecordsAsync(unread, cancellation))
                {
                    return;
                }

                if (Running(plan.Sink.Name, asked).Id != plan.Id)
                {
                    throw new SqlException($"{asked} was dropped meanwhile.");
                }

                await Task.Delay(PollInterval, cancellation);
            }
        }
    }

    /// <param name="asked">The view that the user has named, and may know of.</param>
    private Plan Running(string name, string asked)
    {
        if (name != asked && !engine.Queries.Any(query => query.Sink.Name == name))
        {
            throw new SqlException($"{asked} reads a view whose query was terminated.");
        }

        var plan = engine.FindView(name);
        var state = plan.IsPaused ? "is paused" : host.Queries.GetValueOrDefault(plan.Id) is { HasFailed: true } ? "has failed" : null;
        var subject = name == asked ? $"The query {plan.Id}" : $"The query of a view that {asked} reads";
        if (state is not null)
        {
            throw new SqlException($"{subject} {state}. SHOW QUERIES EXTENDED has the details.");
        }

        return plan;
    }
}
