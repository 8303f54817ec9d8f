using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Entities;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>What this node knows about each query: the state of its own part, and which other nodes run the query.</summary>
/// <param name="address">The address at which clients reach this node.</param>
/// <param name="findCoordinatorProblem">See <see cref="SqlOptions.FindCoordinatorProblem"/>.</param>
internal sealed class QueryView(
    string address, ClusterHost host, ReaderQueries readers, Func<Catalog> catalog, PeerNodes others, AdminClient admin,
    Func<string, string?> findCoordinatorProblem) : IQueryView
{
    private const string Running = "RUNNING";
    private const string Error = "ERROR";

    /// <summary>The queries that read a deleted topic, by id. They do not fail, since the topic may come back, and would look healthy.</summary>
    private volatile IReadOnlyDictionary<string, QueryError> _starved = new Dictionary<string, QueryError>();

    /// <summary>What the last refresh has found for each query, by id; null for a healthy one.</summary>
    private volatile Dictionary<string, WorkHealth?> _health = [];

    public IReadOnlyList<Plan> PushQueries => readers.Running;

    /// <summary>The errors of a node's failed queries that are waiting to restart, by query id.</summary>
    public static IReadOnlyDictionary<string, QueryError> FailuresOf(ClusterHost host) =>
        host.Queries.Where(query => query.Value is { HasFailed: true, LastError: not null })
            .ToDictionary(query => query.Key, query => ErrorOf(query.Value.LastError!.Value));

    public async Task RefreshAsync(CancellationToken cancellation)
    {
        var plans = catalog().Queries;
        try
        {
            // Requests for a group without a coordinator would last until their timeout.
            await others.RefreshAsync([.. plans.Where(HasCoordinator)], cancellation);
            var read = plans.SelectMany(plan => plan.Sources.Select(source => (plan.Id, source.Topic))).ToList();
            var topics = await admin.DescribeTopicsAsync(plans.SelectMany(TopicsOf).Distinct(), cancellation: cancellation);
            var leaderless = topics.Values.Values.Where(topic => topic.Partitions.Any(partition => partition.Leader is null))
                .Select(topic => topic.Name)
                .ToHashSet();
            _health = plans.ToDictionary(plan => plan.Id, plan => leaderless.Overlaps(TopicsOf(plan)) ? WorkHealth.Leaderless : null);
            _starved = read.Where(entry => topics.Errors.GetValueOrDefault(entry.Topic)?.Code == ErrorCode.UnknownTopicOrPartition)
                .DistinctBy(entry => entry.Id)
                .ToDictionary(
                    entry => entry.Id,
                    entry => ErrorOf((DateTimeOffset.UtcNow, $"The topic {entry.Topic} does not exist. Create it again, or terminate the query.")));
        }
        catch (ClientException)
        {
            // If the cluster does not respond, this node still reports its own part.
            _health = plans.ToDictionary(plan => plan.Id, _ => WorkHealth.Unknown("The brokers do not respond."));
        }
    }

    public QueryStatus? StatusOf(string query)
    {
        if (host.Queries.GetValueOrDefault(query) is { } running)
        {
            // UNRESPONSIVE is a node that runs other queries, but not this one, and reports no failure. Its part is about to start, or
            // the node does not respond.
            var byNode = others.Known.Keys.Union(others.Failures.Keys).ToDictionary(
                node => node,
                node => others.Known.GetValueOrDefault(node)?.ContainsKey(query) == true ? Running
                    : others.Failures.GetValueOrDefault(node)?.ContainsKey(query) == true ? Error
                    : "UNRESPONSIVE");
            var starved = _starved.GetValueOrDefault(query);
            byNode[address] = running.HasFailed || starved is not null ? Error : Running;
            var own = starved ?? (running.LastError is { } error ? ErrorOf(error) : null);
            var elsewhere = others.Failures.Where(node => node.Value.ContainsKey(query))
                .Select(node => node.Value[query] with { ErrorMessage = $"{node.Key}: {node.Value[query].ErrorMessage}" });
            var dropped = others.Dropped.Select(node => node.GetValueOrDefault(query)).OfType<DropReport>();
            var stall = running.IsStalled ? WorkHealth.Stalled : null;
            return new QueryStatus(
                byNode,
                running.ApplicationId,
                own is null ? [.. elsewhere] : [own, .. elsewhere],
                DropReport.Sum([running.Drops.Counter.Report(), .. dropped]),
                byNode.ContainsValue(Error)
                    ? null
                    : WorkHealth.Unknown(findCoordinatorProblem(running.ApplicationId)) ?? _health.GetValueOrDefault(query) ?? stall);
        }

        return catalog().Queries.FirstOrDefault(plan => plan.Id == query) is { IsPaused: true } paused
            ? new QueryStatus(
                others.Known.Keys.Union(others.Failures.Keys).Append(address).ToDictionary(node => node, _ => "PAUSED"), host.GroupOf(paused), [])
            : readers.DroppedBy(query) is { } report ? new QueryStatus(new Dictionary<string, string> { [address] = Running }, "", [], report) : null;
    }

    public async Task<ILookup<string, HostStatistic>> CountRecordsAsync(CancellationToken cancellation)
    {
        await RefreshAsync(cancellation);
        return (await others.StatisticsAsync(cancellation)).Prepend(TopicStatistics.Of(host.Queries.Values, address))
            .SelectMany(node => node).SelectMany(topic => topic.Value, (topic, count) => (topic.Key, count))
            .ToLookup(entry => entry.Key, entry => entry.count);
    }

    public async Task<IReadOnlyList<TaskMetadata>> TasksOfAsync(string query, CancellationToken cancellation)
    {
        var partitions = others.Known.Values.Append(others.Own).SelectMany(node => node.GetValueOrDefault(query) ?? []).Distinct().ToList();
        if (partitions.Count == 0 || catalog().Queries.FirstOrDefault(candidate => candidate.Id == query) is not { } plan || !HasCoordinator(plan))
        {
            return [];
        }

        var committed = await admin.ListGroupOffsetsAsync(host.GroupOf(plan), cancellation);
        // The client would retry a partition without a leader until its timeout, and hold up the states of all other queries.
        var topics = await admin.DescribeTopicsAsync(partitions.Select(partition => partition.Topic).Distinct(), cancellation: cancellation);
        var led = partitions.Intersect(topics.Values.Values.SelectMany(topic => topic.Partitions
            .Where(partition => partition.Leader is not null)
            .Select(partition => new TopicPartition(topic.Name, partition.Partition))));
        var ends = await admin.ListOffsetsAsync(led.ToDictionary(partition => partition, _ => OffsetSpec.Latest), cancellation: cancellation);
        var names = plan.Topology.NamesFor(host.GroupOf(plan));
        return
        [
            .. from part in Subtopology.Of(plan.Topology)
               from partition in partitions
               where part.Sources.Any(source => source.Reads(partition.Topic, names))
               orderby part.Id, partition.Partition
               let offset = new TaskOffset(
                   new TaskPartition(partition.Topic, partition.Partition),
                   ends.Values.TryGetValue(partition, out var end) ? end.Offset ?? -1 : -1,
                   committed.TryGetValue(partition, out var position) ? position.Offset : -1)
               group offset by new TaskId(part.Id, partition.Partition) into task
               select new TaskMetadata(task.Key.ToString(), [.. task], TimeCurrentIdlingStarted: null),
        ];
    }

    private bool HasCoordinator(Plan plan) => findCoordinatorProblem(host.GroupOf(plan)) is null;

    private static IEnumerable<string> TopicsOf(Plan plan) => plan.Sources.Append(plan.Sink).Select(source => source.Topic);

    private static QueryError ErrorOf((DateTimeOffset At, string Message) error) => new(error.At.ToUnixTimeMilliseconds(), error.Message, "UNKNOWN");
}
