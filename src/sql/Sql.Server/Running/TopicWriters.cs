using System.Collections.Concurrent;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>The persistent queries that write or have written each topic. Windows and joins over such a topic wait for them. Thread-safe.</summary>
/// <remarks>Every node applies all statements, so every node knows all writers. An ended query is kept, because its records are.</remarks>
internal sealed class TopicWriters(MilenaClient client, SqlOptions options)
{
    /// <summary>By query id and topic.</summary>
    private readonly ConcurrentDictionary<(string Query, string Topic), Writer> _writers = [];
    private readonly ChangeSignal _changed = new();

    /// <summary>Call it before the query starts.</summary>
    public void Add(Plan plan)
    {
        var running = new UpstreamWriter(options.GroupOf(plan), plan.Topology, KeepsTimes: plan.Sink.TimeColumn is null);
        _writers[(plan.Id, plan.Sink.Topic)] = new Writer([.. plan.Sources.Select(source => source.Topic)], plan.Sink.TimeColumn, running);
        _changed.Notify();
    }

    /// <summary>Call it for a query that was paused or terminated. No window waits for its unread input.</summary>
    public void Release(string query)
    {
        foreach (var (key, writer) in _writers.Where(entry => entry.Key.Query == query))
        {
            _writers[key] = writer with { Running = null };
        }

        // That may have opened a loop, whose other queries now wait for their writers.
        _changed.Notify();
    }

    /// <summary>Call it for a topic that is deleted.</summary>
    public void Forget(string topic)
    {
        foreach (var entry in _writers.Where(entry => entry.Key.Topic == topic && entry.Value.Running is null))
        {
            _writers.TryRemove(entry);
        }
    }

    /// <summary>Finds the streams before a query's windows and joins in whose partitions the results of several tasks meet.</summary>
    /// <remarks>The results of a single task are in the order of its input, so a query judges them like the records of a producer.</remarks>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<Upstream> UpstreamOfAsync(Plan plan, CancellationToken cancellation)
    {
        var streams = plan.Sources.Where(source => !source.IsTable).ToList();
        var topics = new Dictionary<string, bool>();
        foreach (var topic in TimedTopic.Of(plan.Topology, streams.Select(source => source.Topic)).Where(topic => topic.Sink is null))
        {
            // The queries of a loop would wait for each other for ever.
            if (!IsFedBy(topic.Name, plan.Sink.Topic, []) && await IsMixedAsync(topic.Name, [], cancellation))
            {
                // A query gives its results the time of their TIMESTAMP column as timestamp.
                var column = streams.First(source => source.Topic == topic.Name).TimeColumn;
                topics[topic.Name] = column is null || Of(topic.Name).TrueForAll(writer => writer.TimeColumn == column);
            }
        }

        return new Upstream(topics, RunningOf);
    }

    /// <summary>Completes when a new or ended writer has changed the topics that a query waits for.</summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task WhenOutdatedAsync(Plan plan, Upstream upstream, CancellationToken cancellation)
    {
        while (true)
        {
            var changed = _changed.Next();
            if (!(await UpstreamOfAsync(plan, cancellation)).Topics.ToHashSet().SetEquals(upstream.Topics))
            {
                return;
            }

            await changed.WaitAsync(cancellation);
        }
    }

    private List<Writer> Of(string topic) => [.. _writers.Where(entry => entry.Key.Topic == topic).Select(entry => entry.Value)];

    private List<UpstreamWriter>? RunningOf(string topic) =>
        Of(topic) is [_, ..] all ? [.. all.Select(writer => writer.Running).OfType<UpstreamWriter>()] : null;

    private bool IsFedBy(string topic, string earlier, HashSet<string> seen) => topic == earlier
        || (seen.Add(topic) && Of(topic).Where(writer => writer.Running is not null).SelectMany(writer => writer.Sources)
            .Any(source => IsFedBy(source, earlier, seen)));

    /// <param name="seen">The topics that were looked at, since INSERT INTO may close a loop.</param>
    private async Task<bool> IsMixedAsync(string topic, HashSet<string> seen, CancellationToken cancellation)
    {
        var writers = seen.Add(topic) ? Of(topic) : [];
        if (writers is not [var only])
        {
            return writers.Count > 1;
        }

        var found = await client.Admin.DescribeTopicsAsync([.. only.Sources.Distinct()], cancellation: cancellation);
        if (found.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition) is { } failure)
        {
            throw failure;
        }

        foreach (var source in only.Sources)
        {
            // A topic that is gone may have had several partitions.
            if (!found.Values.TryGetValue(source, out var read) || read.Partitions.Count > 1 || await IsMixedAsync(source, seen, cancellation))
            {
                return true;
            }
        }

        return false;
    }

    /// <param name="Sources">The topics that the query reads.</param>
    /// <param name="Running">Null if the query is paused or terminated.</param>
    private sealed record Writer(IReadOnlyList<string> Sources, string? TimeColumn, UpstreamWriter? Running);
}
