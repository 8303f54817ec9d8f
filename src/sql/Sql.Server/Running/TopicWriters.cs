using System.Collections.Concurrent;
using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Tracks which persistent queries write, or once wrote, to each topic, so that windows and joins over a topic can wait
/// for those queries to catch up. Thread-safe.
/// </summary>
/// <remarks>
/// Every node applies all statements, so every node knows all writers. A terminated query stays listed, because its
/// records remain in the topic.
/// </remarks>
internal sealed class TopicWriters(MilenaClient client, SqlOptions options)
{
    /// <summary>The writers, by query ID and output topic.</summary>
    private readonly ConcurrentDictionary<(string Query, string Topic), Writer> _writers = [];
    private readonly ChangeSignal _changed = new();

    /// <summary>Registers a query as a writer of its output topic. Call this before the query starts.</summary>
    public void Add(Plan plan)
    {
        var running =
            new UpstreamWriter(options.GroupOf(plan), plan.Topology, KeepsTimes: plan.Sink.TimeColumn is null);
        _writers[(plan.Id, plan.Sink.Topic)] = new Writer(
            [.. plan.Sources.Select(source => source.Topic)], plan.Sink.TimeColumn, running);
        _changed.Notify();
    }

    /// <summary>
    /// Marks a paused or terminated query as not running, so that downstream windows stop waiting for its unprocessed
    /// input.
    /// </summary>
    public void Release(string query)
    {
        foreach (var (key, writer) in _writers.Where(entry => entry.Key.Query == query))
        {
            _writers[key] = writer with { Running = null };
        }

        // Stopping a query may break a cycle. The remaining queries of that cycle must then start waiting for their
        // writers.
        _changed.Notify();
    }

    /// <summary>Removes the stopped writers of a deleted topic.</summary>
    public void Forget(string topic)
    {
        foreach (var entry in _writers.Where(entry => entry.Key.Topic == topic && entry.Value.Running is null))
        {
            _writers.TryRemove(entry);
        }
    }

    /// <summary>
    /// Finds the input streams for whose writers a query's windows and joins must wait: those in which the output of
    /// several tasks is interleaved.
    /// </summary>
    /// <remarks>
    /// A single task preserves the order of its input, so its output is treated like that of any ordinary producer.
    /// </remarks>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task<Upstream> UpstreamOfAsync(Plan plan, CancellationToken cancellation)
    {
        var streams = plan.Sources.Where(source => !source.IsTable).ToList();
        var topics = new Dictionary<string, bool>();
        foreach (var topic in TimedTopic.FindAll(plan.Topology, streams.Select(source => source.Topic))
            .Where(topic => topic.Sink is null))
        {
            // Skip topics that this query itself feeds, because queries in a cycle would wait for each other forever.
            if (!IsFedBy(topic.Name, plan.Sink.Topic, []) && await MustWaitAsync(plan, topic.Name, cancellation))
            {
                // Store whether this query's event time equals the record timestamp. It does if the stream has no
                // TIMESTAMP column, or if every writer takes its record timestamps from that same column.
                var column = streams.First(source => source.Topic == topic.Name).TimeColumn;
                topics[topic.Name] = column is null
                    || ListWriters(topic.Name).TrueForAll(writer => writer.TimeColumn == column);
            }
        }

        return new Upstream(topics, FindRunningWriters);
    }

    /// <summary>Completes when a new or ended writer has changed the topics that a query waits for.</summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task WhenOutdatedAsync(Plan plan, Upstream upstream, CancellationToken cancellation)
    {
        while (true)
        {
            var changed = _changed.Next();
            var current = await UpstreamOfAsync(plan, cancellation);
            if (!current.Topics.ToHashSet().SetEquals(upstream.Topics))
            {
                return;
            }

            await changed.WaitAsync(cancellation);
        }
    }

    private async Task<bool> MustWaitAsync(Plan plan, string topic, CancellationToken cancellation)
    {
        // A partition must not count as idle only because its records wait in the input of a single task.
        var mayTakeForIdle = plan.View?.IdleTimeout is not null && ListWriters(topic).Count > 0;
        return mayTakeForIdle || await HasInterleavedWritersAsync(topic, [], cancellation);
    }

    private List<Writer> ListWriters(string topic) =>
        [.. _writers.Where(entry => entry.Key.Topic == topic).Select(entry => entry.Value)];

    /// <returns>Null if no query has written the topic.</returns>
    private List<UpstreamWriter>? FindRunningWriters(string topic)
    {
        var writers = ListWriters(topic);
        if (writers.Count == 0)
        {
            return null;
        }

        return [.. writers.Select(writer => writer.Running).OfType<UpstreamWriter>()];
    }

    private bool IsFedBy(string topic, string upstreamTopic, HashSet<string> visited)
    {
        if (topic == upstreamTopic)
        {
            return true;
        }

        if (!visited.Add(topic))
        {
            return false;
        }

        var sources = ListWriters(topic)
            .Where(writer => writer.Running is not null)
            .SelectMany(writer => writer.Sources);
        return sources.Any(source => IsFedBy(source, upstreamTopic, visited));
    }

    /// <param name="visited">The topics already visited. INSERT INTO can create cycles.</param>
    private async Task<bool> HasInterleavedWritersAsync(
        string topic, HashSet<string> visited, CancellationToken cancellation)
    {
        if (!visited.Add(topic))
        {
            return false;
        }

        var writers = ListWriters(topic);
        if (writers is not [var writer])
        {
            return writers.Count > 1;
        }

        var found = await client.Admin.DescribeTopicsAsync([.. writer.Sources.Distinct()], cancellation: cancellation);
        if (found.Errors.Values.FirstOrDefault(error => error.Code != ErrorCode.UnknownTopicOrPartition) is { } failure)
        {
            throw failure;
        }

        foreach (var source in writer.Sources)
        {
            // Assume that a deleted topic had several partitions.
            var hasOnePartition = found.Values.TryGetValue(source, out var description)
                && description.Partitions.Count <= 1;
            if (!hasOnePartition || await HasInterleavedWritersAsync(source, visited, cancellation))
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
