using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Finds the coordinator of a group or transactional id, and sends requests to it. The coordinator may change at any
/// time.
/// </summary>
internal sealed partial class CoordinatorConnection(
    ClusterLink cluster, string group, int lane, CoordinatorKind kind = CoordinatorKind.Group)
{
    private const int UnknownBroker = -1;

    /// <summary>
    /// The number of consecutive failed lookups after which a warning is logged. A normal leader election, or the
    /// creation of the coordinators' internal topic, causes fewer failures than this.
    /// </summary>
    private const int FailedLookupsBeforeWarning = 30;

    private volatile int _coordinatorId = UnknownBroker;
    private int _failedLookups;

    /// <summary>
    /// How long a closing consumer waits for the coordinator's first response. A live broker responds at once, and an
    /// unreachable machine never does.
    /// </summary>
    public static TimeSpan ResponseTimeout { get; } = TimeSpan.FromSeconds(5);

    public string Group => group;

    /// <summary>Whether the coordinator was found, so that it may have received a request.</summary>
    public bool IsFound => _coordinatorId != UnknownBroker;

    private string Subject =>
        kind == CoordinatorKind.Group ? $"the group '{group}'" : $"the transactional id '{group}'";

    /// <summary>Makes the next request look up the coordinator again.</summary>
    public void MarkUnknown() => _coordinatorId = UnknownBroker;

    /// <summary>Sends a request to the coordinator, without retries.</summary>
    /// <exception cref="ClientException">No broker reports a coordinator for the group.</exception>
    public async Task<Wire.Answer<T>> RequestAsync<T>(
        ConnectionUse use, IRequestMessage<T> request, CancellationToken cancellation, TimeSpan? timeout = null)
        where T : IResponseMessage
    {
        var broker = await LocateAsync(cancellation).ConfigureAwait(false);
        var key = (ApiKey)ApiCatalog.KeyOf(request);
        return await cluster.RequestAsync<T>(broker, use, key, request, cancellation, timeout, lane)
            .ConfigureAwait(false);
    }

    /// <summary>The newest version of an API that the coordinator and this client know.</summary>
    /// <exception cref="NotSupportedException">They have none in common.</exception>
    public async Task<short> GetApiVersionAsync(ApiKey key, CancellationToken cancellation)
    {
        var broker = await LocateAsync(cancellation).ConfigureAwait(false);
        var connection =
            await cluster.ConnectAsync(broker, ConnectionUse.Group, cancellation, lane).ConfigureAwait(false);
        return connection.VersionOf(key);
    }

    /// <summary>
    /// Like <see cref="RequestAsync"/>, for a request that waits for other members. Watches for a new coordinator,
    /// because an unreachable one would block for minutes.
    /// </summary>
    /// <param name="checkInterval">How often to check whether the coordinator has changed.</param>
    /// <exception cref="IOException">Another broker is the coordinator now.</exception>
    public async Task<Wire.Answer<T>> RequestLongPollAsync<T>(
        IRequestMessage<T> request, TimeSpan timeout, TimeSpan checkInterval, CancellationToken cancellation)
        where T : IResponseMessage
    {
        using var requestCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var pending = RequestAsync(ConnectionUse.Joining, request, requestCancellation.Token, timeout);
        while (true)
        {
            var nextCheck = Task.Delay(checkInterval, cluster.Options.Time, cancellation);
            var completed = await Task.WhenAny(pending, nextCheck).ConfigureAwait(false);
            if (completed == pending)
            {
                break;
            }

            cancellation.ThrowIfCancellationRequested();
            var broker = _coordinatorId;
            if (broker == UnknownBroker)
            {
                continue;
            }

            var found = await TryFindCoordinatorAsync(cancellation).ConfigureAwait(false);
            if (found is not null && found != broker)
            {
                await requestCancellation.CancelAsync().ConfigureAwait(false);
                await ((Task)pending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                throw new IOException($"Broker {found} coordinates the group now, not {broker}.");
            }
        }

        return await pending.ConfigureAwait(false);
    }

    /// <summary>
    /// Retries a call after temporary errors, until the call timeout. Other errors are thrown at once.
    /// </summary>
    public async Task<T> RetryAsync<T>(Func<Task<T>> call, CancellationToken cancellation)
    {
        var start = cluster.Options.Time.GetTimestamp();
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await call().ConfigureAwait(false);
            }
            catch (Exception e) when (Errors.IsLostConnection(e)
                || e is ClientException { IsRetriable: true } or ClientException { Code: ErrorCode.StaleMemberEpoch })
            {
                // A stale member epoch is retried too, because the next heartbeat updates it.
                MarkUnknown();
                if (cluster.Options.Time.GetElapsedTime(start) >= cluster.Options.CallTimeout)
                {
                    throw e as ClientException
                        ?? new ClientException(
                            ErrorCode.NetworkException,
                            $"The coordinator of {Subject} does not respond: {e.Message}",
                            e);
                }

                await cluster.Backoff.WaitAsync(attempt, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns the coordinator's broker id, and looks it up if it is not cached.</summary>
    public async Task<int> LocateAsync(CancellationToken cancellation)
    {
        var known = _coordinatorId;
        if (known != UnknownBroker)
        {
            return known;
        }

        var found = await FindCoordinatorAsync(cancellation).ConfigureAwait(false);
        _coordinatorId = found;
        return found;
    }

    private async Task<int?> TryFindCoordinatorAsync(CancellationToken cancellation)
    {
        try
        {
            return await FindCoordinatorAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
        {
            return null;
        }
    }

    private async Task<int> FindCoordinatorAsync(CancellationToken cancellation)
    {
        var request = new FindCoordinatorRequest { KeyType = (sbyte)kind, CoordinatorKeys = [group] };
        using var response = await cluster.QueryAnyAsync<FindCoordinatorResponse>(
            ApiKey.FindCoordinator, request, cancellation)
            .ConfigureAwait(false);
        var found = response.Message.Coordinators.Single();
        if (found.ErrorCode != ErrorCode.CoordinatorNotAvailable)
        {
            Volatile.Write(ref _failedLookups, 0);
        }
        else if (Interlocked.Increment(ref _failedLookups) == FailedLookupsBeforeWarning)
        {
            var topic = kind == CoordinatorKind.Group ? "offsets.topic" : "transaction.state.log";
            NoCoordinator(cluster.Options.Logs.CreateLogger("Milena.Client"), Subject, $"{topic}.replication.factor");
        }

        if (found.ErrorCode != ErrorCode.None)
        {
            throw new ClientException(found.ErrorCode, $"There is no coordinator for {Subject}: {found.ErrorCode}.");
        }

        if (!cluster.View.Brokers.ContainsKey(found.NodeId))
        {
            await cluster.RefreshAsync(cancellation).ConfigureAwait(false);
        }

        return found.NodeId;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The cluster has no coordinator for {Subject}, and the client keeps asking. Check that it has as many brokers as {Setting} says")]
    private static partial void NoCoordinator(ILogger log, string subject, string setting);
}
