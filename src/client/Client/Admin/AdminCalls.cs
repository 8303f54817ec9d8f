using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Client;

/// <summary>
/// Executes admin calls: groups the entities (such as topics, partitions or groups) by the broker that is responsible
/// for them, and retries the entities that fail with a transient error.
/// </summary>
internal sealed class AdminCalls(ClusterLink cluster)
{
    /// <summary>How long a topic may remain unknown to some brokers after another has created it.</summary>
    private static readonly TimeSpan TopicPropagationTime = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, long> _newTopics = new();

    public AdminRoutes Routes { get; } = new(cluster);

    /// <param name="action">What is done to each entity, for the messages: "create the topic".</param>
    /// <param name="route">Finds the brokers to ask. Called again for each attempt.</param>
    /// <param name="send">Sends a request to one broker, and records the result for each of its entities.</param>
    /// <param name="changes">
    /// Whether the call changes state. A retry may then fail because an earlier attempt succeeded, and the error
    /// message says so.
    /// </param>
    public async Task<Results<TKey, TValue>> ForEachAsync<TKey, TValue>(
        string action, IEnumerable<TKey> keys, AdminRoute<TKey> route, Func<AdminRequest<TKey, TValue>, Task> send,
        CancellationToken cancellation, bool changes = false)
        where TKey : notnull
    {
        var start = cluster.Options.Time.GetTimestamp();
        var pending = new PendingKeys<TKey, TValue>(action, keys, changes, IsRecentlyChangedTopic);
        for (var attempt = 1; pending.Remaining.Count > 0; attempt++)
        {
            var remaining = cluster.Options.CallTimeout - cluster.Options.Time.GetElapsedTime(start);
            if (remaining <= TimeSpan.Zero)
            {
                pending.FailPending(pending.Remaining);
                break;
            }

            if (attempt > 1)
            {
                await cluster.Backoff.WaitAsync(attempt - 1, cancellation).ConfigureAwait(false);
            }

            var timeout = remaining < cluster.Options.RequestTimeout ? remaining : cluster.Options.RequestTimeout;
            await RunAttemptAsync(pending, route, send, isFirst: attempt == 1, timeout, cancellation)
                .ConfigureAwait(false);
        }

        return pending.Results;
    }

    /// <summary>
    /// Executes a call about the whole cluster, or about entities that are known only from the response.
    /// </summary>
    /// <remarks>The call has a single result, which is recorded under the empty string as its key.</remarks>
    /// <exception cref="ClientException">The cluster refuses, or does not respond in time.</exception>
    public async Task<T> ExecuteSingleAsync<T>(
        string action,
        AdminRoute<string> route,
        Func<AdminRequest<string, T>, Task> send,
        CancellationToken cancellation,
        bool changes = false) =>
        (await ForEachAsync(action, [""], route, send, cancellation, changes).ConfigureAwait(false))[""];

    /// <summary>The brokers that are alive now.</summary>
    public Task<IReadOnlyList<int>> ListBrokersAsync(CancellationToken cancellation) =>
        ExecuteSingleAsync<IReadOnlyList<int>>(
            "list the brokers",
            Routes.Any,
            async request =>
            {
                await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
                request.SetResult(key: "", ErrorCode.None, message: null, [.. cluster.View.Brokers.Keys.Order()]);
            },
            cancellation);

    /// <summary>
    /// Asks every broker for data that only it has, such as the groups that it coordinates, and combines the results.
    /// </summary>
    /// <exception cref="ClientException">
    /// A broker does not respond. An incomplete list is not returned, because it would look complete.
    /// </exception>
    public async Task<List<T>> GatherAsync<T>(
        string action, Func<AdminRequest<int, List<T>>, Task> send, CancellationToken cancellation)
    {
        while (true)
        {
            var brokers = await ListBrokersAsync(cancellation).ConfigureAwait(false);
            var results = await ForEachAsync(action, brokers, Routes.Broker<int>(broker => broker), send, cancellation)
                .ConfigureAwait(false);
            // If a broker has left, start over. Other brokers take over its groups and transactions, and their
            // responses may date from before that takeover.
            if (!results.Errors.Values.Any(error => error.Code == ErrorCode.BrokerNotAvailable))
            {
                results.ThrowIfFailed();
                return [.. results.Values.Values.SelectMany(items => items)];
            }
        }
    }

    /// <summary>The partitions of all topics that this client may see.</summary>
    public Task<IReadOnlyList<TopicPartition>> ListPartitionsAsync(CancellationToken cancellation) =>
        ExecuteSingleAsync<IReadOnlyList<TopicPartition>>(
            "list the partitions",
            Routes.Any,
            async request =>
            {
                var topics = await Routes.FindTopicsAsync(names: null, cancellation).ConfigureAwait(false);
                var partitions = topics.Values.SelectMany(
                    topic => topic.Partitions.Select(
                        partition => new TopicPartition(topic.Name!, partition.PartitionIndex)));
                request.SetResult(key: "", ErrorCode.None, message: null, [.. partitions]);
            },
            cancellation);

    /// <summary>
    /// Makes later calls retry "unknown topic" errors for this topic for a while, because not all brokers know it yet.
    /// </summary>
    public void OnTopicChanged(string topic)
    {
        foreach (var (known, changedAt) in _newTopics)
        {
            if (cluster.Options.Time.GetElapsedTime(changedAt) > TopicPropagationTime)
            {
                _newTopics.TryRemove(known, out _);
            }
        }

        _newTopics[topic] = cluster.Options.Time.GetTimestamp();
    }

    /// <summary>Undoes <see cref="OnTopicChanged"/>: the topic is about to be deleted.</summary>
    public void OnTopicDeleting(string topic) => _newTopics.TryRemove(topic, out _);

    private async Task RunAttemptAsync<TKey, TValue>(
        PendingKeys<TKey, TValue> pending,
        AdminRoute<TKey> route,
        Func<AdminRequest<TKey, TValue>, Task> send,
        bool isFirst,
        TimeSpan timeout,
        CancellationToken cancellation)
        where TKey : notnull
    {
        IEnumerable<BrokerBatch<TKey>> batches;
        try
        {
            // Refresh the metadata before a retry: the last attempt may have failed because a leader, coordinator or
            // broker has changed.
            if (!isFirst || cluster.View.Brokers.Count == 0 || cluster.IsStale)
            {
                await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
            }

            batches = await route(pending, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
        {
            pending.Postpone(pending.Remaining, e.Message, wasSent: false);
            return;
        }

        await Task.WhenAll(batches.Select(batch => SendBatchAsync(pending, batch, send, timeout, cancellation)))
            .ConfigureAwait(false);
    }

    private async Task SendBatchAsync<TKey, TValue>(
        PendingKeys<TKey, TValue> pending,
        BrokerBatch<TKey> batch,
        Func<AdminRequest<TKey, TValue>, Task> send,
        TimeSpan timeout,
        CancellationToken cancellation)
        where TKey : notnull
    {
        AdminRequest<TKey, TValue>? request = null;
        var keys = batch.Keys.ToHashSet();
        try
        {
            var connection = await cluster.ConnectAsync(batch.Broker, batch.Use, cancellation).ConfigureAwait(false);
            request = new AdminRequest<TKey, TValue>(
                pending, batch.Keys, batch.Broker, connection, timeout, cancellation);
            pending.BeginAttempt(keys);
            await send(request).ConfigureAwait(false);
            pending.EndAttempt(keys, batch.Broker);
        }
        catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
        {
            if (e is not ClientException)
            {
                cluster.MarkUnresponsive(batch.Broker);
            }

            pending.Postpone(keys, e.Message, wasSent: request is { WasSent: true });
        }
        catch (Exception e)
            when (e is NotSupportedException or InvalidOperationException and not ObjectDisposedException)
        {
            // InvalidOperationException means that the request has a field that the negotiated version cannot carry.
            pending.FailPending(
                keys, ErrorCode.UnsupportedVersion, $"Broker {batch.Broker} cannot do that: {e.Message}");
        }
    }

    private bool IsRecentlyChangedTopic<TKey>(TKey key)
    {
        var topic = key switch
        {
            string name => name,
            TopicPartition partition => partition.Topic,
            Replica replica => replica.Partition.Topic,
            ConfigResource { Type: ConfigResourceType.Topic } resource => resource.Name,
            _ => null,
        };
        return topic is not null
            && _newTopics.TryGetValue(topic, out var changedAt)
            && cluster.Options.Time.GetElapsedTime(changedAt) <= TopicPropagationTime;
    }
}
