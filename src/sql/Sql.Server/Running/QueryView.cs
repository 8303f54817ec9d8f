using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Server.Entities;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>Reports the status of queries by combining this node's state with that of the other nodes.</summary>
/// <param name="address">The address at which clients reach this node.</param>
/// <param name="findCoordinatorProblem">See <see cref="SqlOptions.FindCoordinatorProblem"/>.</param>
internal sealed class QueryView(
    string address, ClusterHost host, ReaderQueries readers, Func<Catalog> catalog, PeerNodes others, AdminClient admin,
    Func<string, string?> findCoordinatorProblem) : IQueryView
{
    private const string Running = "RUNNING";
    private const string Error = "ERROR";

    /// <summary>
    /// Errors for the queries whose input topic was deleted, by query ID. Such a query keeps running because the topic
    /// may be recreated, so without this error it would appear healthy.
    /// </summary>
    private volatile IReadOnlyDictionary<string, QueryError> _missingTopicErrors = new Dictionary<string, QueryError>();

    /// <summary>The health problem found by the last refresh, by query ID; null for a healthy query.</summary>
    private volatile Dictionary<string, WorkHealth?> _health = [];

    public IReadOnlyList<Plan> PushQueries => readers.Running;

    /// <summary>The errors of a node's failed queries that are waiting to restart, by query id.</summary>
    public static IReadOnlyDictionary<string, QueryError> FailuresOf(ClusterHost host) =>
        host.Queries.Where(query => query.Value is { HasFailed: true, LastError: not null })
            .ToDictionary(query => query.Key, query => ToQueryError(query.Value.LastError!.Value));

    public async Task RefreshAsync(CancellationToken cancellation)
    {
        var plans = catalog().Queries;
        try
        {
            // Skip groups without a coordinator, because requests for them would block until they time out.
            await others.RefreshAsync([.. plans.Where(HasCoordinator)], cancellation);
            var inputs = plans.SelectMany(plan => plan.Sources.Select(source => (plan.Id, source.Topic))).ToList();
            var topics =
                await admin.DescribeTopicsAsync(plans.SelectMany(ListTopics).Distinct(), cancellation: cancellation);
            var leaderless = topics.Values.Values.Where(
                topic => topic.Partitions.Any(partition => partition.Leader is null))
                .Select(topic => topic.Name)
                .ToHashSet();
            _health = plans.ToDictionary(
                plan => plan.Id, plan => leaderless.Overlaps(ListTopics(plan)) ? WorkHealth.Leaderless : null);
            _missingTopicErrors = inputs.Where(
                entry => topics.Errors.GetValueOrDefault(entry.Topic)?.Code == ErrorCode.UnknownTopicOrPartition)
                .DistinctBy(entry => entry.Id)
                .ToDictionary(
                    entry => entry.Id,
                    entry => ToQueryError(
                        (DateTimeOffset.UtcNow,
                            $"The topic {entry.Topic} does not exist. Create it again, or terminate the query.")));
        }
        catch (ClientException)
        {
            // The cluster is unreachable. Mark health as unknown, so that this node can still report its local state.
            _health = plans.ToDictionary(plan => plan.Id, _ => WorkHealth.Unknown("The brokers do not respond."));
        }
    }

    public QueryStatus? StatusOf(string query)
    {
        if (host.Queries.GetValueOrDefault(query) is { } running)
        {
            return GetRunningStatus(query, running);
        }

        if (catalog().Queries.FirstOrDefault(plan => plan.Id == query) is { IsPaused: true } paused)
        {
            var byNode = ListPeers().Append(address).ToDictionary(node => node, _ => "PAUSED");
            return new QueryStatus(byNode, host.GroupOf(paused), Errors: []);
        }

        if (readers.DroppedBy(query) is { } pushQueryDrops)
        {
            var byNode = new Dictionary<string, string> { [address] = Running };
            return new QueryStatus(byNode, Group: "", Errors: [], pushQueryDrops);
        }

        return null;
    }

    public async Task<ILookup<string, HostStatistic>> CountRecordsAsync(CancellationToken cancellation)
    {
        await RefreshAsync(cancellation);
        var peerStatistics = await others.StatisticsAsync(cancellation);
        var localStatistics = TopicStatistics.Of(host.Queries.Values, address);
        var entries =
            from node in peerStatistics.Prepend(localStatistics)
            from topic in node
            from statistic in topic.Value
            select (Topic: topic.Key, Statistic: statistic);
        return entries.ToLookup(entry => entry.Topic, entry => entry.Statistic);
    }

    public async Task<IReadOnlyList<TaskMetadata>> TasksOfAsync(string query, CancellationToken cancellation)
    {
        var partitions = others.PeerAssignments.Values.Append(others.LocalAssignments)
            .SelectMany(node => node.GetValueOrDefault(query) ?? [])
            .Distinct()
            .ToList();
        var plan = catalog().Queries.FirstOrDefault(candidate => candidate.Id == query);
        if (partitions.Count == 0 || plan is null || !HasCoordinator(plan))
        {
            return [];
        }

        var committed = await admin.ListGroupOffsetsAsync(host.GroupOf(plan), cancellation);
        // Request end offsets only for partitions that have a leader. The client would retry any other partition until
        // it times out, which would delay the whole response.
        var topics = await admin.DescribeTopicsAsync(
            partitions.Select(partition => partition.Topic).Distinct(), cancellation: cancellation);
        var partitionsWithLeader = topics.Values.Values.SelectMany(topic => topic.Partitions
            .Where(partition => partition.Leader is not null)
            .Select(partition => new TopicPartition(topic.Name, partition.Partition)));
        var specs = partitions.Intersect(partitionsWithLeader)
            .ToDictionary(partition => partition, _ => OffsetSpec.Latest);
        var ends = await admin.ListOffsetsAsync(specs, cancellation: cancellation);
        var names = plan.Topology.CreateTopicNames(host.GroupOf(plan));
        var tasks =
            from subtopology in Subtopology.SplitTopology(plan.Topology)
            from partition in partitions
            where subtopology.Sources.Any(source => source.Reads(partition.Topic, names))
            orderby subtopology.Id, partition.Partition
            group GetTaskOffset(partition) by new TaskId(subtopology.Id, partition.Partition);
        return
        [
            .. tasks.Select(task => new TaskMetadata(task.Key.ToString(), [.. task], TimeCurrentIdlingStarted: null)),
        ];

        TaskOffset GetTaskOffset(TopicPartition partition)
        {
            var endOffset = ends.Values.TryGetValue(partition, out var end) ? end.Offset : null;
            var committedOffset = committed.TryGetValue(partition, out var position) ? position.Offset : -1;
            return new TaskOffset(
                new TaskPartition(partition.Topic, partition.Partition), endOffset ?? -1, committedOffset);
        }
    }

    private QueryStatus GetRunningStatus(string query, PersistentQuery running)
    {
        var byNode = ListPeers().ToDictionary(node => node, node => GetPeerState(node, query));
        var missingTopicError = _missingTopicErrors.GetValueOrDefault(query);
        byNode[address] = running.HasFailed || missingTopicError is not null ? Error : Running;

        var errors = new List<QueryError>();
        if (missingTopicError is not null)
        {
            errors.Add(missingTopicError);
        }
        else if (running.LastError is { } lastError)
        {
            errors.Add(ToQueryError(lastError));
        }

        foreach (var (node, failures) in others.Failures)
        {
            if (failures.TryGetValue(query, out var failure))
            {
                errors.Add(failure with { ErrorMessage = $"{node}: {failure.ErrorMessage}" });
            }
        }

        var peerDrops = others.Dropped.Select(node => node.GetValueOrDefault(query)).OfType<DropReport>();
        var drops = DropReport.Sum([running.Drops.Counter.Report(), .. peerDrops]);
        var health = byNode.ContainsValue(Error) ? null : FindHealthProblem(query, running);
        return new QueryStatus(byNode, running.ApplicationId, errors, drops, health);
    }

    private IEnumerable<string> ListPeers() => others.PeerAssignments.Keys.Union(others.Failures.Keys);

    private string GetPeerState(string node, string query)
    {
        if (others.PeerAssignments.GetValueOrDefault(node)?.ContainsKey(query) == true)
        {
            return Running;
        }

        if (others.Failures.GetValueOrDefault(node)?.ContainsKey(query) == true)
        {
            return Error;
        }

        // The node runs other queries but not this one, and reports no failure. Either the query is about to start
        // there, or the node is not responding.
        return "UNRESPONSIVE";
    }

    private WorkHealth? FindHealthProblem(string query, PersistentQuery running)
    {
        if (findCoordinatorProblem(running.ApplicationId) is { } coordinatorProblem)
        {
            return WorkHealth.Unknown(coordinatorProblem);
        }

        if (_health.GetValueOrDefault(query) is { } problem)
        {
            return problem;
        }

        if (running.IsStalled)
        {
            return WorkHealth.Stalled;
        }

        return running.Guard.Health ?? running.Guard.FindLeftoverRows() ?? running.MisplacedKeys.Health;
    }

    private bool HasCoordinator(Plan plan) => findCoordinatorProblem(host.GroupOf(plan)) is null;

    private static IEnumerable<string> ListTopics(Plan plan) =>
        plan.Sources.Append(plan.Sink).Select(source => source.Topic);

    private static QueryError ToQueryError((DateTimeOffset At, string Message) error) =>
        new(error.At.ToUnixTimeMilliseconds(), error.Message, "UNKNOWN");
}
