using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Server.Recovery;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Gives the engine access to the cluster's topics, and runs this node's part of each persistent query.
/// </summary>
/// <remarks>
/// The methods block until the cluster responds, because the engine is synchronous. Statements run on threads where
/// blocking is allowed.
/// </remarks>
/// <param name="address">The address at which other nodes reach this node.</param>
internal sealed partial class ClusterHost(
    MilenaClient client,
    ISchemaRegistry schemas,
    SqlOptions options,
    string address,
    ProcessingLog? processingLog,
    SharedCatalog catalog,
    ILoggerFactory logs) : IStreamHost, IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, PersistentQuery> _queries = [];

    /// <summary>
    /// For each query ID, a task that completes when this node's most recently stopped instance of the query has shut
    /// down.
    /// </summary>
    private readonly ConcurrentDictionary<string, Task> _stopTasks = [];
    private readonly TopicWriters _writers = new(client, options);
    private readonly ILogger _logger = logs.CreateLogger("Milena.Sql");
    private readonly QueryCleanup _cleanup = new(client, schemas, logs.CreateLogger("Milena.Sql"));

    /// <summary>
    /// Topics that replayed ksqlDB statements need. Their creation is deferred, because many of them have been deleted
    /// since.
    /// </summary>
    private readonly Dictionary<string, (int Partitions, int? Replicas, IReadOnlyDictionary<string, string> Settings)> _deferredTopics = [];
    private bool _hasCaughtUp;

    public ISchemaRegistry Schemas => schemas;

    public TopicWriters Writers => _writers;

    /// <summary>The persistent queries on this node, by query ID.</summary>
    public IReadOnlyDictionary<string, PersistentQuery> Queries => _queries;

    /// <summary>
    /// One task per stopped query, which completes when this node no longer reads or writes for that query.
    /// </summary>
    public ICollection<Task> StopTasks => _stopTasks.Values;

    public string GroupOf(Plan plan) => options.GroupOf(plan);

    public int? PartitionsOf(string topic)
    {
        var found = WaitForResult(client.Admin.DescribeTopicsAsync([topic]));
        if (found.Errors.Values.FirstOrDefault() is not { } error)
        {
            return found[topic].Partitions.Count;
        }

        if (error.Code != ErrorCode.UnknownTopicOrPartition)
        {
            throw error;
        }

        return _deferredTopics.TryGetValue(topic, out var deferred) ? deferred.Partitions : null;
    }

    public TopicSample SampleTopic(string topic) => WaitForResult(new SourceTopics(client).SampleAsync(topic));

    public bool MayExpireRecords(string topic) => WaitForResult(new SourceTopics(client).MayExpireRecordsAsync(topic));

    public bool TryCompactTopic(string topic) => WaitForResult(new SourceTopics(client).TryCompactAsync(topic));

    public void CreateTopic(string topic, int partitions, int? replicas, IReadOnlyDictionary<string, string> settings)
    {
        if (!_hasCaughtUp)
        {
            _deferredTopics[topic] = (partitions, replicas, settings);
            return;
        }

        try
        {
            WaitForResult(client.Admin.CreateTopicAsync(topic, partitions, replicas, settings));
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAlreadyExists)
        {
            // Another node or program has created the topic since the check.
        }
        catch (ClientException e) when (!e.IsRetriable)
        {
            throw new SqlException($"The topic '{topic}' cannot be created: {e.Message}");
        }
    }

    public void DeleteTopic(string topic) => DeleteTopic(topic, FindTopicId(topic) ?? Guid.Empty);

    /// <summary>Deletes the topic with this id. A later topic with the same name is not affected.</summary>
    public void DeleteTopic(string topic, Guid id) => _cleanup.DeleteTopicAsync(topic, id).GetAwaiter().GetResult();

    /// <summary>Returns a topic's ID; null if the topic does not exist.</summary>
    public Guid? FindTopicId(string topic)
    {
        var descriptions = WaitForResult(client.Admin.DescribeTopicsAsync([topic])).Values;
        return descriptions.TryGetValue(topic, out var description) ? description.Id : null;
    }

    /// <summary>
    /// Refreshes the cached metadata if this node has used the topic before, because the topic may have been recreated.
    /// </summary>
    public void RefreshTopicMetadata(string topic)
    {
        try
        {
            if (client.Cluster.View.Topics.ContainsKey(topic))
            {
                client.Cluster.RefreshAsync(CancellationToken.None).GetAwaiter().GetResult();
            }
        }
        catch (ClientException e) when (!e.IsRetriable)
        {
            // Only log the error. The other nodes apply the statement, so this node must apply it too.
            NotLookedAt(_logger, topic, e.Message);
        }
    }

    /// <summary>
    /// Cancels the deletion of a topic that an earlier statement dropped, because a later statement uses the topic.
    /// </summary>
    public void CancelDeletion(string topic) => _cleanup.CancelTopicDeletion(topic);

    /// <summary>
    /// Remembers a topic that a replayed statement dropped, so that an unfinished deletion is completed.
    /// </summary>
    public void OnTopicDropped(string topic, Guid id)
    {
        _cleanup.RememberDroppedTopic(topic, id);
        _writers.Forget(topic);
    }

    public void Start(Plan plan)
    {
        var previousRun = _stopTasks.GetValueOrDefault(plan.Id, Task.CompletedTask);
        _writers.Add(plan);
        var guard = new QueryGuard(plan, client, options, catalog, IsChecking, _logger);
        var query = new PersistentQuery(
            plan, previousRun, _writers, guard, client, options, address, processingLog, catalog.Changes.Notify, logs);
        _queries[plan.Id] = query;
        if (_hasCaughtUp)
        {
            query.Start();
        }
    }

    public void Stop(string query)
    {
        if (_queries.TryRemove(query, out var ended))
        {
            _stopTasks[query] = ended.DisposeAsync().AsTask();
        }
    }

    public void Forget(Plan plan)
    {
        _writers.Release(plan.Id);
        var group = options.GroupOf(plan);
        var hasUnknownTopics = plan.View is not null && (plan.Outdated is not null || plan.Problem is not null);
        _cleanup.CleanUpQuery(group, hasUnknownTopics ? null : [.. plan.ListInternalTopics(group)]);
        if (options.StateDirectory is { } directory)
        {
            _stopTasks[plan.Id] = DeleteStateAsync(
                _stopTasks.GetValueOrDefault(plan.Id, Task.CompletedTask), directory, group);
        }

        // A query without saved start offsets was taken over from ksqlDB, so also clean up ksqlDB's group and topics.
        if (plan.Begins is null)
        {
            var previousGroup = options.GetKsqlGroup(plan);
            if (previousGroup != group)
            {
                _cleanup.CleanUpQuery(previousGroup, [.. plan.ListInternalTopics(previousGroup)]);
            }
        }
    }

    /// <summary>Stops the query. Its consumer group keeps its offsets.</summary>
    public void Pause(string query)
    {
        Stop(query);
        _writers.Release(query);
    }

    public void Resume(Plan plan) => Start(plan);

    /// <summary>
    /// Creates the topics and starts the queries that remain after all earlier statements are replayed. This is
    /// deferred because later statements undo many earlier ones.
    /// </summary>
    /// <param name="topics">The topics of the existing streams and tables.</param>
    /// <exception cref="ClientException">The cluster does not respond. The call may be repeated.</exception>
    public void OnCaughtUp(IEnumerable<string> topics)
    {
        _hasCaughtUp = true;
        foreach (var topic in topics.Distinct().Where(_deferredTopics.ContainsKey))
        {
            var (partitions, replicas, settings) = _deferredTopics[topic];
            try
            {
                CreateTopic(topic, partitions, replicas, settings);
            }
            catch (SqlException e)
            {
                // Continue, because the other topics are still needed.
                NotCreated(_logger, e.Message);
            }
        }

        _deferredTopics.Clear();
        _cleanup.OnCaughtUp(topics);
        foreach (var query in _queries.Values)
        {
            query.Start();
        }
    }

    public void Write(string topic, byte[]? key, byte[]? value, long timestampMs) =>
        client.SendAsync(topic, key, value, timestamp: DateTimeOffset.FromUnixTimeMilliseconds(timestampMs))
            .AsTask()
            .GetAwaiter()
            .GetResult();

    /// <summary>Assigns a new query its id and its start offsets.</summary>
    /// <param name="number">The number of the query's statement.</param>
    public async Task<AddQuery> AssignIdAndStartOffsetsAsync(
        AddQuery query, long number, CancellationToken cancellation)
    {
        var topicsReadFromEnd = QueryOptions.FindTopicsReadFromEnd(query);
        // The suffix keeps IDs unique across mirrored clusters. The source cluster may have a query with the same name
        // and number, and its consumer group may have been copied here.
        var suffix = query.Id is null && options.IdentitySlot() is { } slot ? $"_M{slot}" : "";
        // The id is saved, so that the query keeps its group and state if the command topic is copied and its records
        // get other offsets.
        return query with
        {
            Id = query.IdAt(number) + suffix,
            Begins = await FetchLastStableOffsetsAsync(topicsReadFromEnd, cancellation),
        };
    }

    /// <summary>
    /// Fetches the last stable offset of each partition. Starting there includes the records of open transactions,
    /// which become visible only after the query is created.
    /// </summary>
    private async Task<IReadOnlyDictionary<string, TopicStart>> FetchLastStableOffsetsAsync(
        IEnumerable<string> topics, CancellationToken cancellation)
    {
        var found = await client.Admin.DescribeTopicsAsync([.. topics], cancellation: cancellation);
        found.ThrowIfFailed();
        await using var consumer = client.CreateConsumer<byte[], byte[]>(null, QueryOptions.Reading);
        var partitions = found.Values.SelectMany(topic =>
            Enumerable.Range(0, topic.Value.Partitions.Count).Select(index => new TopicPartition(topic.Key, index)));
        var ends = await consumer.EndOffsetsAsync(partitions, cancellation);
        var starts = new Dictionary<string, TopicStart>();
        foreach (var topic in ends.GroupBy(end => end.Key.Topic))
        {
            var offsets = topic.OrderBy(end => end.Key.Partition).Select(end => end.Value);
            starts.Add(topic.Key, new TopicStart([.. offsets], found[topic.Key].Id));
        }

        return starts;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_queries.Values.Select(query => query.DisposeAsync().AsTask()));
        await Task.WhenAll(_stopTasks.Values);
        await _cleanup.DisposeAsync();
    }

    /// <param name="ending">
    /// Completes when the query has ended. The state is deleted only then, because a query writes its state to disk as
    /// it ends.
    /// </param>
    private async Task DeleteStateAsync(Task ending, string directory, string group)
    {
        await ending;
        try
        {
            UnescapedStateFolders.Rename(directory, group, stores: []);
            new StateFolder(directory, group).DeleteAll();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            StateStays(_logger, e.Message);
        }
    }

    private bool IsChecking(Plan query) => _queries.GetValueOrDefault(query.Id) is { IsChecking: true };

    private static T WaitForResult<T>(Task<T> response) => response.GetAwaiter().GetResult();

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The partitions of the topic {Topic} cannot be looked up again: {Reason}")]
    private static partial void NotLookedAt(ILogger log, string topic, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The state of a query that has ended stays on this node's disk: {Reason}")]
    private static partial void StateStays(ILogger log, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "An earlier statement needs a topic that is missing. {Reason}")]
    private static partial void NotCreated(ILogger log, string reason);
}
