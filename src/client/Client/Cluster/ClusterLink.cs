using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Client;

/// <summary>What a connection is for, where brokers answer in order: a fetch that waits for records must hold up nothing else.</summary>
internal enum ConnectionUse
{
    Calls,
    Producing,
    Fetching,
    Group,

    /// <summary>Joining a group, which waits for all its other members.</summary>
    Joining,
    Administration,
}

/// <summary>A client's ways to the brokers, and what it knows of their topics. One for all producers and consumers of a client.</summary>
internal sealed partial class ClusterLink(ICarrier carrier, IReadOnlyList<BrokerView> bootstrap, ClientOptions options) : IAsyncDisposable
{
    private static readonly TimeSpan ComplainEvery = TimeSpan.FromSeconds(10);

    /// <summary>A broker that started or was cut off may not know of a topic for a moment. One that was known and is missing for longer was deleted.</summary>
    private static readonly TimeSpan DeletedAfter = TimeSpan.FromSeconds(1);

    /// <summary>Topics in use, and whether the brokers may create them: a topic that was there and is gone was deleted, and only a new use brings it back.</summary>
    private readonly ConcurrentDictionary<string, bool> _topics = new();
    private readonly Dictionary<(int Broker, ConnectionUse Use, int Lane), Task<IBrokerConnection>> _connections = [];

    /// <summary>Brokers whose last request failed. Others are asked first: one that is cut off keeps a call for as long as <see cref="ClientOptions.RequestTimeout"/>.</summary>
    private readonly ConcurrentDictionary<int, bool> _silent = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly ILogger _logger = options.Logs.CreateLogger("Milena.Client");
    private readonly Lock _lock = new();
    private ClusterView _view = ClusterView.Empty;
    private Task? _refreshing;
    private bool _isRefreshingWhole;
    private long _refreshedAt;
    private long _refreshes;
    private long? _complainedAt;
    private int _lanes;

    public ClientOptions Options { get; } = options;

    public Backoff Backoff { get; } = new(options);

    public ClusterView View => Volatile.Read(ref _view);

    /// <summary>Changes with each answer about the cluster.</summary>
    public long Refreshes => Volatile.Read(ref _refreshes);

    /// <summary>Cancelled when the client is disposed.</summary>
    public CancellationToken Closing => _closing.Token;

    public bool IsStale => Options.Time.GetElapsedTime(Volatile.Read(ref _refreshedAt)) > Options.MetadataMaxAge;

    /// <summary>A topic with its partitions; it is created at its first use where the brokers do that.</summary>
    /// <exception cref="ClientException">There is no such topic, or no broker, within <see cref="ClientOptions.CallTimeout"/>.</exception>
    /// <param name="calledAt">The timestamp of a call that had to wait for others first, for which the time-out counts; null for now.</param>
    public ValueTask<TopicView> TopicAsync(string topic, CancellationToken cancellation, long? calledAt = null) =>
        View.Topics.TryGetValue(topic, out var known) ? new ValueTask<TopicView>(known) : new ValueTask<TopicView>(FindTopicAsync(topic, isNewUse: true, calledAt, cancellation)!);

    /// <summary>A topic with its partitions, or null where it is deleted. What reads on, or commits how far it has read, must not bring it back.</summary>
    /// <exception cref="ClientException">There never was such a topic, or there is no broker, within <see cref="ClientOptions.CallTimeout"/>.</exception>
    public ValueTask<TopicView?> TopicUnlessDeletedAsync(string topic, CancellationToken cancellation) =>
        View.Topics.TryGetValue(topic, out var known) ? new ValueTask<TopicView?>(known) : new ValueTask<TopicView?>(FindTopicAsync(topic, isNewUse: false, calledAt: null, cancellation));

    /// <summary>Keeps topics in <see cref="View"/> from the next answer on, those too that are yet to come.</summary>
    public void Use(IEnumerable<string> topics)
    {
        foreach (var topic in topics)
        {
            _topics.TryAdd(topic, true);
        }
    }

    /// <summary>The names of all topics that this client may see, without the brokers' own.</summary>
    /// <exception cref="ClientException">No broker answers.</exception>
    public async Task<IReadOnlyList<string>> ListTopicsAsync(CancellationToken cancellation)
    {
        using var answer = await AskAnyAsync<MetadataResponse>(ApiKey.Metadata, new MetadataRequest { Topics = null }, cancellation).ConfigureAwait(false);
        return [.. answer.Message.Topics.Where(topic => topic is { IsInternal: false, Name: not null, ErrorCode: ErrorCode.None }).Select(topic => topic.Name!)];
    }

    /// <summary>A number for connections of one's own, so that the waits of one consumer hold up no other. Given back to <see cref="CloseLaneAsync"/>.</summary>
    public int OpenLane() => Interlocked.Increment(ref _lanes);

    /// <summary>Closes the connections that were opened for a lane; what still waits on them fails.</summary>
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

        // To a machine that is gone, one may be under way for as long as RequestTimeout.
        var isThere = connections.ToLookup(connection => connection.IsCompleted);
        _ = CloseAsync(isThere[false]);
        await CloseAsync(isThere[true]).ConfigureAwait(false);
    }

    /// <summary>Asks a broker for the topics in use. Calls that come together cost one request.</summary>
    /// <exception cref="ClientException">No broker answers.</exception>
    public Task RefreshAsync(CancellationToken cancellation) => RefreshAsync(isWhole: true, cancellation);

    /// <summary>Asks one broker, once.</summary>
    /// <exception cref="IOException">It cannot be reached, or the connection is lost.</exception>
    /// <exception cref="TimeoutException">It did not answer in time.</exception>
    public async Task<Answer<T>> AskAsync<T>(int broker, ConnectionUse use, ApiKey key, IRequestMessage request, CancellationToken cancellation, TimeSpan? timeout = null, int lane = 0)
        where T : IResponseMessage
    {
        try
        {
            var connection = await ConnectAsync(broker, use, cancellation, lane).ConfigureAwait(false);
            var answer = await connection.AskAsync<T>(key, request, timeout ?? Options.RequestTimeout, cancellation).ConfigureAwait(false);
            _silent.TryRemove(broker, out _);
            return answer;
        }
        catch (Exception e) when (Errors.IsLostConnection(e))
        {
            Doubt(broker);
            throw;
        }
    }

    /// <summary>A broker did not answer. Where any will do, others are asked before it.</summary>
    public void Doubt(int broker) => _silent[broker] = true;

    /// <summary>Asks any broker that answers.</summary>
    /// <exception cref="ClientException">None does, or all refuse the login.</exception>
    public async Task<Answer<T>> AskAnyAsync<T>(ApiKey key, IRequestMessage request, CancellationToken cancellation)
        where T : IResponseMessage
    {
        Exception? last = null;
        var isRefused = true;
        var known = View.Brokers.Values.ToArray();
        Random.Shared.Shuffle(known);
        foreach (var broker in known.OrderBy(broker => _silent.ContainsKey(broker.Id)).Concat(bootstrap))
        {
            try
            {
                return await AskAsync<T>(broker.Id, ConnectionUse.Calls, key, request, cancellation).ConfigureAwait(false);
            }
            catch (Exception e) when (Errors.IsLostConnection(e))
            {
                last = e;
                isRefused &= e is LoginRefusedException;
            }
        }

        if (isRefused && last is LoginRefusedException refused)
        {
            // Trying again changes nothing, and may lock the user out.
            throw new ClientException(ErrorCode.SaslAuthenticationFailed, refused.Message, refused);
        }

        var problem = new ClientException(ErrorCode.NetworkException, $"No broker answers at {string.Join(", ", bootstrap.Select(broker => $"{broker.Host}:{broker.Port}"))}: {last?.Message}", last);
        Complain(problem);
        throw problem;
    }

    /// <summary>The connection to a broker for one use, opened where there is none that works.</summary>
    public Task<IBrokerConnection> ConnectAsync(int broker, ConnectionUse use, CancellationToken cancellation, int lane = 0)
    {
        Task<IBrokerConnection> connection;
        (use, lane) = carrier.AnswersInOrder ? (use, lane) : (ConnectionUse.Calls, 0);
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_closing.IsCancellationRequested, typeof(MilenaClient));
            var isGood = _connections.TryGetValue((broker, use, lane), out var known) && !(known.IsCompleted && (!known.IsCompletedSuccessfully || known.Result.IsClosed));
            connection = isGood ? known! : _connections[(broker, use, lane)] = OpenAsync(broker);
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

        await CloseAsync(connections).ConfigureAwait(false);
        await carrier.DisposeAsync().ConfigureAwait(false);
    }

    private static async Task CloseAsync(IEnumerable<Task<IBrokerConnection>> connections)
    {
        foreach (var connection in connections)
        {
            try
            {
                await (await connection.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
            }
            catch (Exception e) when (Errors.IsLostConnection(e) || e is OperationCanceledException)
            {
                // It never was one.
            }
        }
    }

    /// <summary>Calls try again for a minute and more before they fail, and consumers for good: the log tells meanwhile why nothing happens.</summary>
    private void Complain(ClientException problem)
    {
        lock (_lock)
        {
            if (_complainedAt is { } before && Options.Time.GetElapsedTime(before) < ComplainEvery)
            {
                return;
            }

            _complainedAt = Options.Time.GetTimestamp();
        }

        Unreachable(_logger, problem.Message);
    }

    private Task<IBrokerConnection> OpenAsync(int broker)
    {
        var address = View.Brokers.GetValueOrDefault(broker) ?? bootstrap.FirstOrDefault(one => one.Id == broker)
            ?? throw new IOException($"Broker {broker} is no part of the cluster now.");
        return carrier.ConnectAsync(address.Host, address.Port, Options.ClientId, Options.RequestTimeout, _closing.Token);
    }

    /// <param name="isNewUse">Whether a topic that was deleted may be created again. Null is returned only where it may not.</param>
    private async Task<TopicView?> FindTopicAsync(string topic, bool isNewUse, long? calledAt, CancellationToken cancellation)
    {
        var start = calledAt ?? Options.Time.GetTimestamp();
        if (calledAt is not null && Options.Time.GetElapsedTime(start) >= Options.CallTimeout)
        {
            // Those before it have looked all the while.
            throw new ClientException(View.Problems.GetValueOrDefault(topic, ErrorCode.NetworkException), $"The topic '{topic}' was not found within {Options.CallTimeout}.");
        }

        for (var attempt = 1; ; attempt++)
        {
            ClientException problem;
            try
            {
                if (isNewUse || !_topics.ContainsKey(topic))
                {
                    _topics[topic] = true;
                }

                await RefreshAsync(isWhole: false, cancellation).ConfigureAwait(false);
                if (View.Topics.TryGetValue(topic, out var found))
                {
                    return found;
                }

                var code = View.Problems.GetValueOrDefault(topic, ErrorCode.UnknownTopicOrPartition);
                if (!isNewUse && code == ErrorCode.UnknownTopicOrPartition && _topics.TryGetValue(topic, out var mayCreate) && !mayCreate && Options.Time.GetElapsedTime(start) >= DeletedAfter)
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
                _topics.TryRemove(topic, out _);
                throw problem;
            }

            await Backoff.WaitAsync(attempt, cancellation).ConfigureAwait(false);
        }
    }

    /// <param name="isWhole">False asks for topics alone that are not known yet: an application that sends to thousands would hear of all of them with each new one.</param>
    private Task RefreshAsync(bool isWhole, CancellationToken cancellation)
    {
        Task refreshing;
        isWhole |= View.Brokers.Count == 0;
        lock (_lock)
        {
            var underWay = _refreshing is { IsCompleted: false } ? _refreshing : Task.CompletedTask;
            if (underWay.IsCompleted || (isWhole && !_isRefreshingWhole))
            {
                (_refreshing, _isRefreshingWhole) = (FetchMetadataAsync(underWay, isWhole), isWhole);
            }

            refreshing = _refreshing!;
        }

        return refreshing.WaitAsync(cancellation);
    }

    /// <param name="before">The one before, since each builds upon what is known.</param>
    private async Task FetchMetadataAsync(Task before, bool isWhole)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var view = await ViewAsync([.. _topics.Where(topic => isWhole || !View.Topics.ContainsKey(topic.Key))]).ConfigureAwait(false);
        foreach (var topic in view.Topics.Keys)
        {
            _topics.TryUpdate(topic, false, true);
        }

        foreach (var (topic, problem) in view.Problems)
        {
            if (View.Topics.ContainsKey(topic))
            {
                Missing(_logger, topic, problem);
            }
        }

        view = view.KeepingNewer(View);
        Volatile.Write(ref _view, isWhole ? view : View.With(view));
        if (isWhole)
        {
            Volatile.Write(ref _refreshedAt, Options.Time.GetTimestamp());
        }

        Interlocked.Increment(ref _refreshes);
    }

    /// <param name="topics">With whether the brokers may create them, which one request can only say of all that it names.</param>
    private async Task<ClusterView> ViewAsync(KeyValuePair<string, bool>[] topics)
    {
        ClusterView? view = null;
        foreach (var some in topics.ToLookup(topic => topic.Value && Options.AllowTopicCreation, topic => topic.Key).OrderBy(some => some.Key))
        {
            var later = await AskAsync(some, some.Key).ConfigureAwait(false);
            view = view?.With(later) ?? later;
        }

        return view ?? await AskAsync([], false).ConfigureAwait(false);

        async Task<ClusterView> AskAsync(IEnumerable<string> names, bool mayCreate)
        {
            var request = new MetadataRequest { AllowAutoTopicCreation = mayCreate, Topics = [.. names.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })] };
            using var answer = await AskAnyAsync<MetadataResponse>(ApiKey.Metadata, request, _closing.Token).ConfigureAwait(false);
            return ClusterView.Of(answer.Message);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Reason}")]
    private static partial void Unreachable(ILogger logger, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The topic {Topic} is in use and no longer known to the cluster: {Problem}")]
    private static partial void Missing(ILogger logger, string topic, ErrorCode problem);
}
