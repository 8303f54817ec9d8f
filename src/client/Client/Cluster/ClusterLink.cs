using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>
/// The purpose of a connection. Brokers respond in order, so each purpose has its own connection: a waiting fetch must
/// not block other requests.
/// </summary>
internal enum ConnectionUse
{
    /// <summary>Short requests that a broker answers immediately, such as metadata requests.</summary>
    Calls,
    Producing,
    Fetching,

    /// <summary>Fetching partitions that the request in flight on <see cref="Fetching"/> does not name.</summary>
    ExtraFetching,
    Group,

    /// <summary>Joining a group: the response waits for all other members.</summary>
    Joining,
    Administration,
    KeyAppends,
    KeyReads,
}

/// <summary>
/// A client's connections to the brokers, and its cached metadata. Shared by all producers and consumers of the client.
/// </summary>
internal sealed partial class ClusterLink(
    ITransport transport, IReadOnlyList<BrokerView> bootstrap, ClientOptions options) : IAsyncDisposable
{
    /// <summary>
    /// A known topic counts as deleted after it has been missing this long. A broker that has just started or was cut
    /// off may briefly not know it.
    /// </summary>
    private static readonly TimeSpan MissingTopicGracePeriod = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The topics in use, and whether brokers may auto-create each. The flag is cleared once a topic is found, so that
    /// a refresh does not recreate it after a deletion. <see cref="GetTopicAsync"/> sets the flag again.
    /// </summary>
    private readonly ConcurrentDictionary<string, bool> _autoCreateByTopic = new();

    /// <summary>The ids of the topics whose deletion is no reason for a warning.</summary>
    private readonly ConcurrentDictionary<string, Guid> _expectedDeletions = new();
    private readonly Dictionary<(int Broker, ConnectionUse Use, int Lane), Task<IBrokerConnection>> _connections = [];

    /// <summary>
    /// Brokers whose last request failed. They are asked last, because an unreachable broker blocks a call for
    /// <see cref="ClientOptions.RequestTimeout"/>.
    /// </summary>
    private readonly ConcurrentDictionary<int, bool> _unresponsiveBrokers = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly ILogger _logger = options.Logs.CreateLogger("Milena.Client");
    private readonly Lock _lock = new();
    private ClusterView _view = ClusterView.Empty;
    private Task? _refreshTask;
    private bool _isFullRefresh;
    private long _refreshedAt;
    private Outages? _outages;
    private int _lastLaneId;

    public ClientOptions Options { get; } = options;

    /// <summary>False if the transport belongs to another link, which disposes it.</summary>
    private bool OwnsTransport { get; init; } = true;

    public Backoff Backoff { get; } =
        new(options.RetryBackoff, options.RetryBackoffMax) { Jitter = 0.2, Time = options.Time };

    public Outages Outages =>
        LazyInitializer.EnsureInitialized(
            ref _outages, () => new Outages(() => View, bootstrap, Options.Time, _logger));

    public ClusterView View => Volatile.Read(ref _view);

    /// <summary>Cancelled when the client is disposed.</summary>
    public CancellationToken Closing => _closing.Token;

    public bool IsStale => Options.Time.GetElapsedTime(Volatile.Read(ref _refreshedAt)) > Options.MetadataMaxAge;

    /// <summary>
    /// Another link to the same cluster over the same transport, with connections and metadata of its own.
    /// </summary>
    public ClusterLink WithOptions(ClientOptions other) => new(transport, bootstrap, other) { OwnsTransport = false };

    /// <summary>A topic with its partitions. The first use creates it, if the brokers auto-create topics.</summary>
    /// <exception cref="ClientException">
    /// There is no such topic, or no broker, within <see cref="ClientOptions.CallTimeout"/>.
    /// </exception>
    /// <param name="calledAt">
    /// The timestamp from which the timeout is measured, if the caller was queued behind other calls. Null for now.
    /// </param>
    public ValueTask<TopicView> GetTopicAsync(string topic, CancellationToken cancellation, long? calledAt = null)
    {
        if (View.Topics.TryGetValue(topic, out var cached))
        {
            return new ValueTask<TopicView>(cached);
        }

        return new ValueTask<TopicView>(FindTopicAsync(topic, isNewUse: true, calledAt, cancellation)!);
    }

    /// <summary>
    /// A topic with its partitions, or null if it was deleted. Never creates it again: fetching or committing must not
    /// restore a deleted topic.
    /// </summary>
    /// <exception cref="ClientException">
    /// There never was such a topic, or there is no broker, within <see cref="ClientOptions.CallTimeout"/>.
    /// </exception>
    public ValueTask<TopicView?> GetTopicUnlessDeletedAsync(string topic, CancellationToken cancellation)
    {
        if (View.Topics.TryGetValue(topic, out var cached))
        {
            return new ValueTask<TopicView?>(cached);
        }

        return new ValueTask<TopicView?>(FindTopicAsync(topic, isNewUse: false, calledAt: null, cancellation));
    }

    /// <summary>A topic with its partitions. Never creates it.</summary>
    /// <exception cref="ClientException">
    /// There is no such topic, or no broker within <see cref="ClientOptions.CallTimeout"/>.
    /// </exception>
    public async ValueTask<TopicView> GetExistingTopicAsync(string topic, CancellationToken cancellation)
    {
        if (View.Topics.TryGetValue(topic, out var known))
        {
            return known;
        }

        var isAdded = _autoCreateByTopic.TryAdd(topic, false);
        if (await FindTopicAsync(topic, isNewUse: false, calledAt: null, cancellation, mayCreate: false)
            .ConfigureAwait(false) is { } found)
        {
            return found;
        }

        if (isAdded)
        {
            _autoCreateByTopic.TryRemove(new KeyValuePair<string, bool>(topic, false));
        }

        throw new ClientException(ErrorCode.UnknownTopicOrPartition, $"The topic '{topic}' does not exist.");
    }

    /// <summary>
    /// Includes topics in <see cref="View"/> from the next refresh on, also topics that are created later.
    /// </summary>
    public void TrackTopics(IEnumerable<string> topics)
    {
        foreach (var topic in topics)
        {
            _autoCreateByTopic.TryAdd(topic, true);
        }
    }

    /// <summary>Notes that the application is done with a topic, which is about to be deleted.</summary>
    /// <remarks>The topic stays tracked: a consumer that is still closing must not create it again.</remarks>
    public void ExpectDeletion(string topic)
    {
        if (View.Topics.TryGetValue(topic, out var known))
        {
            _expectedDeletions[topic] = known.Id;
        }
    }

    /// <summary>The names of all topics that this client may see, except internal topics.</summary>
    /// <exception cref="ClientException">No broker responds.</exception>
    public async Task<IReadOnlyList<string>> ListTopicsAsync(CancellationToken cancellation)
    {
        using var response = await QueryAnyAsync<MetadataResponse>(
            ApiKey.Metadata, new MetadataRequest { Topics = null }, cancellation).ConfigureAwait(false);
        return [.. response.Message.Topics.Where(
            topic => topic is { IsInternal: false, Name: not null, ErrorCode: ErrorCode.None })
            .Select(topic => topic.Name!)];
    }

    /// <summary>
    /// Allocates a lane: a separate set of connections, so that one consumer's waiting requests do not block another's.
    /// End it with <see cref="CloseLaneAsync"/>.
    /// </summary>
    public int OpenLane() => Interlocked.Increment(ref _lastLaneId);

    /// <summary>Closes the connections that were opened for a lane. Their pending requests fail.</summary>
    public async Task CloseLaneAsync(int lane)
    {
        List<Task<IBrokerConnection>> connections = [];
        lock (_lock)
        {
            foreach (var key in _connections.Keys.Where(key => key.Lane == lane).ToList())
            {
                _connections.Remove(key, out var connection);
                connections.Add(connection!);
            }
        }

        // Do not wait for connections that are still opening: to an unreachable machine, that takes until
        // RequestTimeout.
        var connectionsByCompletion = connections.ToLookup(connection => connection.IsCompleted);
        _ = CloseConnectionsAsync(connectionsByCompletion[false]);
        await CloseConnectionsAsync(connectionsByCompletion[true]).ConfigureAwait(false);
    }

    /// <summary>Refreshes the metadata of the topics in use. Concurrent calls share one request.</summary>
    /// <exception cref="ClientException">No broker responds.</exception>
    public Task RefreshAsync(CancellationToken cancellation) => RefreshAsync(isFullRefresh: true, cancellation);

    /// <summary>Sends a request to one broker, without retries.</summary>
    /// <exception cref="IOException">It cannot be reached, or the connection is lost.</exception>
    /// <exception cref="TimeoutException">It did not respond in time.</exception>
    public async Task<Answer<T>> RequestAsync<T>(
        int broker,
        ConnectionUse use,
        ApiKey key,
        IRequestMessage request,
        CancellationToken cancellation,
        TimeSpan? timeout = null,
        int lane = 0)
        where T : IResponseMessage
    {
        try
        {
            var connection = await ConnectAsync(broker, use, cancellation, lane).ConfigureAwait(false);
            var response = await connection.AskAsync<T>(key, request, timeout ?? Options.RequestTimeout, cancellation)
                .ConfigureAwait(false);
            _unresponsiveBrokers.TryRemove(broker, out _);
            return response;
        }
        catch (Exception e) when (Errors.IsLostConnection(e))
        {
            MarkUnresponsive(broker);
            throw;
        }
    }

    /// <summary>Notes that a broker did not respond. Requests that any broker can serve then try it last.</summary>
    public void MarkUnresponsive(int broker) => _unresponsiveBrokers[broker] = true;

    /// <summary>The known brokers in random order, with unresponsive brokers at the end.</summary>
    public IEnumerable<BrokerView> GetCandidateBrokers()
    {
        var known = View.Brokers.Values.ToArray();
        Random.Shared.Shuffle(known);
        return known.OrderBy(broker => _unresponsiveBrokers.ContainsKey(broker.Id));
    }

    /// <summary>Sends a request to one broker after another until one of them responds.</summary>
    /// <exception cref="ClientException">No broker responds, or all reject the authentication.</exception>
    public async Task<Answer<T>> QueryAnyAsync<T>(ApiKey key, IRequestMessage request, CancellationToken cancellation)
        where T : IResponseMessage
    {
        Exception? lastError = null;
        var allRefusedLogin = true;
        foreach (var broker in GetCandidateBrokers().Concat(bootstrap))
        {
            try
            {
                return await RequestAsync<T>(broker.Id, ConnectionUse.Calls, key, request, cancellation)
                    .ConfigureAwait(false);
            }
            catch (Exception e) when (Errors.IsLostConnection(e))
            {
                lastError = e;
                allRefusedLogin &= e is LoginRefusedException;
            }
        }

        if (allRefusedLogin && lastError is LoginRefusedException rejected)
        {
            // Report an error that is not retried: a retry would fail too, and may lock the user out.
            throw new ClientException(ErrorCode.SaslAuthenticationFailed, rejected.Message, rejected);
        }

        var addresses = string.Join(", ", bootstrap.Select(broker => $"{broker.Host}:{broker.Port}"));
        var reason = lastError?.Message.Replace($"{addresses} cannot be reached: ", "", StringComparison.Ordinal);
        throw new ClientException(
            ErrorCode.NetworkException, $"No broker responds at {addresses}: {reason}", lastError);
    }

    /// <summary>The connection to a broker for one use. Opens a new one if there is no working connection.</summary>
    public Task<IBrokerConnection> ConnectAsync(
        int broker, ConnectionUse use, CancellationToken cancellation, int lane = 0)
    {
        if (!transport.RespondsInOrder)
        {
            // No request blocks another, so one connection serves all uses.
            use = ConnectionUse.Calls;
            lane = 0;
        }

        var key = (broker, use, lane);
        Task<IBrokerConnection>? connection;
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_closing.IsCancellationRequested, typeof(MilenaClient));
            if (!_connections.TryGetValue(key, out connection) || !IsOpenOrOpening(connection))
            {
                connection = OpenConnectionAsync(broker);
                _connections[key] = connection;
            }
        }

        return connection.WaitAsync(cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        Task<IBrokerConnection>[] connections;
        lock (_lock)
        {
            if (_closing.IsCancellationRequested)
            {
                return;
            }

            _closing.Cancel();
            connections = [.. _connections.Values];
        }

        await CloseConnectionsAsync(connections).ConfigureAwait(false);
        if (OwnsTransport)
        {
            await transport.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static bool IsOpenOrOpening(Task<IBrokerConnection> connection)
    {
        if (!connection.IsCompleted)
        {
            return true;
        }

        return connection.IsCompletedSuccessfully && !connection.Result.IsClosed;
    }

    private static async Task CloseConnectionsAsync(IEnumerable<Task<IBrokerConnection>> connections)
    {
        foreach (var connection in connections)
        {
            try
            {
                var established = await connection.ConfigureAwait(false);
                await established.DisposeAsync().ConfigureAwait(false);
            }
            catch (Exception e) when (Errors.IsLostConnection(e) || e is OperationCanceledException)
            {
                // The connection was never established, so there is nothing to close.
            }
        }
    }

    private Task<IBrokerConnection> OpenConnectionAsync(int broker)
    {
        var address = View.Brokers.GetValueOrDefault(broker) ?? bootstrap.FirstOrDefault(view => view.Id == broker)
            ?? throw new IOException($"Broker {broker} is no part of the cluster now.");
        var connecting = transport.ConnectAsync(
            address.Host, address.Port, Options.ClientId, Options.RequestTimeout, _closing.Token);
        _ = Outages.WatchAsync(address, connecting, _closing.Token);
        return connecting;
    }

    /// <param name="isNewUse">
    /// Whether a deleted topic may be auto-created again. If false, the result is null for a deleted topic.
    /// </param>
    /// <param name="mayCreate">Whether a topic that this client has not used before may be auto-created.</param>
    private async Task<TopicView?> FindTopicAsync(
        string topic, bool isNewUse, long? calledAt, CancellationToken cancellation, bool mayCreate = true)
    {
        var start = calledAt ?? Options.Time.GetTimestamp();
        if (calledAt is not null && Options.Time.GetElapsedTime(start) >= Options.CallTimeout)
        {
            // The calls that this one waited for have already used up the timeout looking for the topic.
            throw new ClientException(View.Problems.GetValueOrDefault(topic, ErrorCode.NetworkException),
                $"The topic '{topic}' was not found within {Options.CallTimeout}.");
        }

        for (var attempt = 1; ; attempt++)
        {
            ClientException problem;
            try
            {
                if (isNewUse || !_autoCreateByTopic.ContainsKey(topic))
                {
                    _autoCreateByTopic[topic] = mayCreate;
                }

                await RefreshAsync(isFullRefresh: false, cancellation).ConfigureAwait(false);
                if (View.Topics.TryGetValue(topic, out var found))
                {
                    return found;
                }

                var code = View.Problems.GetValueOrDefault(topic, ErrorCode.UnknownTopicOrPartition);
                if (!isNewUse && code == ErrorCode.UnknownTopicOrPartition && IsConsideredDeleted(topic, start))
                {
                    return null;
                }

                problem = new ClientException(code, $"The topic '{topic}' cannot be used: {code}.");
            }
            catch (ClientException e)
            {
                problem = e;
            }

            if (!problem.IsRetriable || Options.Time.GetElapsedTime(start) >= Options.CallTimeout)
            {
                _autoCreateByTopic.TryRemove(topic, out _);
                throw problem;
            }

            await Backoff.WaitAsync(attempt, cancellation).ConfigureAwait(false);
        }
    }

    private bool IsConsideredDeleted(string topic, long missingSince) =>
        _autoCreateByTopic.TryGetValue(topic, out var mayAutoCreate)
        && !mayAutoCreate
        && Options.Time.GetElapsedTime(missingSince) >= MissingTopicGracePeriod;

    /// <param name="isFullRefresh">
    /// False requests only the topics that are not known yet. Otherwise an application with thousands of topics would
    /// fetch them all for each new topic.
    /// </param>
    private Task RefreshAsync(bool isFullRefresh, CancellationToken cancellation)
    {
        Task refreshing;
        isFullRefresh |= View.Brokers.Count == 0;
        lock (_lock)
        {
            var runningRefresh = _refreshTask is { IsCompleted: false } ? _refreshTask : Task.CompletedTask;
            var needsWiderRefresh = isFullRefresh && !_isFullRefresh;
            if (runningRefresh.IsCompleted || needsWiderRefresh)
            {
                _refreshTask = FetchMetadataAsync(runningRefresh, isFullRefresh);
                _isFullRefresh = isFullRefresh;
            }

            refreshing = _refreshTask!;
        }

        return refreshing.WaitAsync(cancellation);
    }

    /// <param name="previousRefresh">
    /// The previous refresh. It must finish first, because each refresh builds on the current view.
    /// </param>
    private async Task FetchMetadataAsync(Task previousRefresh, bool isFullRefresh)
    {
        await previousRefresh.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var topics = _autoCreateByTopic.Where(topic => isFullRefresh || !View.Topics.ContainsKey(topic.Key));
        var view = await FetchClusterViewAsync([.. topics]).ConfigureAwait(false);
        foreach (var topic in view.Topics.Keys)
        {
            // The topic exists now. If it is deleted, later refreshes must not create it again.
            _autoCreateByTopic.TryUpdate(topic, newValue: false, comparisonValue: true);
        }

        foreach (var (topic, problem) in view.Problems)
        {
            if (View.Topics.TryGetValue(topic, out var known) && !_expectedDeletions.TryRemove(new(topic, known.Id)))
            {
                Missing(_logger, topic, problem);
            }
        }

        view = view.KeepNewerLeaders(View);
        if (isFullRefresh)
        {
            Volatile.Write(ref _view, view);
            Volatile.Write(ref _refreshedAt, Options.Time.GetTimestamp());
        }
        else
        {
            Volatile.Write(ref _view, View.MergeWith(view));
        }
    }

    /// <param name="topics">
    /// The topics, each with whether brokers may auto-create it. That flag applies to a whole request, so up to two
    /// requests are sent.
    /// </param>
    private async Task<ClusterView> FetchClusterViewAsync(KeyValuePair<string, bool>[] topics)
    {
        ClusterView? view = null;
        var namesByAutoCreate = topics.ToLookup(topic => topic.Value && Options.AllowTopicCreation, topic => topic.Key);
        foreach (var names in namesByAutoCreate.OrderBy(names => names.Key))
        {
            var partialView = await RequestMetadataAsync(names, mayCreate: names.Key).ConfigureAwait(false);
            view = view?.MergeWith(partialView) ?? partialView;
        }

        if (view is not null)
        {
            return view;
        }

        // Without topics, the response still lists the brokers.
        return await RequestMetadataAsync([], mayCreate: false).ConfigureAwait(false);

        async Task<ClusterView> RequestMetadataAsync(IEnumerable<string> names, bool mayCreate)
        {
            var request = new MetadataRequest
            {
                AllowAutoTopicCreation = mayCreate,
                IncludeKeyPartitioning = true,
                Topics = [.. names.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })]
            };
            using var response =
                await QueryAnyAsync<MetadataResponse>(ApiKey.Metadata, request, _closing.Token).ConfigureAwait(false);
            return ClusterView.FromResponse(response.Message);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The topic {Topic} is in use and no longer known to the cluster: {Problem}")]
    private static partial void Missing(ILogger logger, string topic, ErrorCode problem);
}
