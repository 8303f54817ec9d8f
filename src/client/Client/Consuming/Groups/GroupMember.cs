using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// A consumer's member id and generation. Replaced as a whole, so that no request mixes old and new values.
/// </summary>
/// <param name="Generation">-1 while the consumer is not a member.</param>
internal sealed record MemberGeneration(string MemberId, int Generation)
{
    public static MemberGeneration None { get; } = new("", -1);
}

/// <summary>Shows the heartbeat loop whether the application still asks for records.</summary>
internal sealed class PollTracker
{
    private volatile bool _isWaiting;

    /// <summary>Counts the calls for records. Written only by the reader.</summary>
    public long PollCount;

    /// <summary>
    /// Whether the reader is waiting for records. That time does not count towards the maximum poll interval.
    /// </summary>
    public bool IsWaiting
    {
        get => _isWaiting;
        set => _isWaiting = value;
    }
}

/// <summary>Membership in a group of the classic protocol: joins, sends heartbeats, and leaves.</summary>
/// <remarks>
/// The reader (the application's call for records) starts a join after it has revoked the necessary partitions. The
/// join and the heartbeats run in the background. The reader can therefore keep reading the partitions that it retains,
/// and heartbeats continue while the application processes a record.
/// </remarks>
internal sealed partial class GroupMember(
    ClusterLink cluster,
    CoordinatorConnection coordinator,
    ConsumerOptions options,
    PollTracker polls,
    Action notifyReader)
    : IGroupMember
{
    private static readonly TimeSpan MaxHeartbeatTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _leaving = CancellationTokenSource.CreateLinkedTokenSource(
        cluster.Closing);
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Consumer");
    private readonly GroupLeader _leader = new(cluster, options);
    private volatile MemberGeneration _generation = MemberGeneration.None;
    private volatile bool _mustJoin = true;
    private volatile bool _isLost;
    private volatile ClientException? _fencingError;
    private CancellationTokenSource? _heartbeatStop;
    private Task _heartbeats = Task.CompletedTask;
    private Task _joining = Task.CompletedTask;
    private (IReadOnlyCollection<TopicPartition> Partitions, int Generation)? _lastAssignment;

    /// <inheritdoc/>
    public MemberGeneration Place => _generation;

    public bool IsCooperative { get; } = options.Assignors.All(assignor => assignor.IsCooperative);

    public bool MustJoin => _mustJoin || _leader.NeedsReassignment;

    public bool IsLost => _isLost;

    public Task<IReadOnlyCollection<TopicPartition>?> JoinAsync(
        IReadOnlyCollection<string> topics, IReadOnlyCollection<TopicPartition> owned)
    {
        var joining = JoinWithRetriesAsync(topics, owned);
        _joining = joining;
        return joining;
    }

    public void Rejoin() => _mustJoin = true;

    /// <inheritdoc/>
    public void Applied(IReadOnlyCollection<TopicPartition> owned, bool hasGivenUp)
    {
        if (hasGivenUp)
        {
            // Join again, because other members wait for the revoked partitions.
            _mustJoin = true;
        }
    }

    public async Task LeaveAsync(CancellationToken cancellation)
    {
        await _leaving.CancelAsync().ConfigureAwait(false);
        // Wait for the join, which may still deliver a member id. The leave request needs that id. Otherwise the group
        // would wait for this member until its session expires.
        await _joining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await StopHeartbeatsAsync().ConfigureAwait(false);
        await SendLeaveAsync("The consumer was closed.", cancellation).ConfigureAwait(false);
    }

    private async Task<IReadOnlyCollection<TopicPartition>?> JoinWithRetriesAsync(
        IReadOnlyCollection<string> topics, IReadOnlyCollection<TopicPartition> owned)
    {
        await StopHeartbeatsAsync().ConfigureAwait(false);
        if (_isLost && owned.Count > 0)
        {
            // The member was removed after the reader last checked IsLost. The reader must drop its positions before
            // joining, because other members may have consumed those partitions since.
            return null;
        }

        // Clear the flags now, so that a rejoin request that arrives during this join causes another join.
        _mustJoin = false;
        _isLost = false;
        try
        {
            for (var attempt = 1; ; attempt++)
            {
                if (_fencingError is { } fenced)
                {
                    throw fenced;
                }

                try
                {
                    if (await TryJoinAsync(topics, owned).ConfigureAwait(false) is { } partitions)
                    {
                        _lastAssignment = (partitions, _generation.Generation);
                        Joined(_logger, coordinator.Group, _generation.Generation, string.Join(", ", partitions));
                        _heartbeatStop = CancellationTokenSource.CreateLinkedTokenSource(_leaving.Token);
                        _heartbeats = RunHeartbeatLoopAsync(_generation, _heartbeatStop.Token);
                        return partitions;
                    }

                    if (_generation == MemberGeneration.None && owned.Count > 0)
                    {
                        _isLost = true;
                        _mustJoin = true;
                        return null;
                    }
                }
                catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
                {
                    coordinator.MarkUnknown();
                    Retried(_logger, coordinator.Group, e.Message);
                    await cluster.Backoff.WaitAsync(attempt, _leaving.Token).ConfigureAwait(false);
                }
            }
        }
        catch
        {
            _mustJoin = true;
            throw;
        }
    }

    private async Task SendLeaveAsync(string reason, CancellationToken cancellation)
    {
        var member = _generation;
        _generation = MemberGeneration.None;
        if (member.MemberId.Length == 0 || options.InstanceId is not null)
        {
            return;
        }

        try
        {
            var request = new LeaveGroupRequest
            {
                GroupId = coordinator.Group,
                Members = [new() { MemberId = member.MemberId, Reason = reason }],
            };
            using var response =
                await coordinator.RequestAsync(ConnectionUse.Group, request, cancellation).ConfigureAwait(false);
        }
        catch (Exception e)
            when (Errors.IsLostConnection(e)
                || e is ClientException or OperationCanceledException or ObjectDisposedException)
        {
            // The group removes the member anyway when its session expires.
            Retried(_logger, coordinator.Group, e.Message);
        }
    }

    /// <returns>Null if the member must join again at once.</returns>
    private async Task<List<TopicPartition>?> TryJoinAsync(
        IReadOnlyCollection<string> topics, IReadOnlyCollection<TopicPartition> owned)
    {
        var request = CreateJoinRequest(topics, owned);
        using var joined = await SendJoinAsync(request).ConfigureAwait(false);
        if (!HandleRebalanceResult(joined.Message.ErrorCode, joined.Message.MemberId))
        {
            return null;
        }

        _generation = new MemberGeneration(joined.Message.MemberId, joined.Message.GenerationId);
        List<SyncGroupRequest.SyncGroupRequestAssignment> assignments = [];
        if (joined.Message.Leader == joined.Message.MemberId)
        {
            // When a static leader rejoins, the broker sets SkipAssignment, because the assignment is unchanged.
            // Compute it anyway, so that this leader resumes watching the topics' partition counts.
            assignments = await _leader.AssignAsync(joined.Message, _leaving.Token).ConfigureAwait(false);
        }
        else
        {
            _leader.Resign();
        }

        var sync = new SyncGroupRequest
        {
            GroupId = coordinator.Group,
            GenerationId = _generation.Generation,
            MemberId = _generation.MemberId,
            GroupInstanceId = options.InstanceId,
            ProtocolType = GroupMessages.ProtocolType,
            ProtocolName = joined.Message.ProtocolName,
            Assignments = joined.Message.SkipAssignment ? [] : assignments,
        };
        using var synced = await SendRebalanceRequestAsync(sync, _leaving.Token).ConfigureAwait(false);
        if (!HandleRebalanceResult(synced.Message.ErrorCode, _generation.MemberId))
        {
            return null;
        }

        return GroupMessages.DecodeAssignment(synced.Message.Assignment);
    }

    private JoinGroupRequest CreateJoinRequest(
        IReadOnlyCollection<string> topics, IReadOnlyCollection<TopicPartition> owned)
    {
        var (memberId, generation) = _generation;
        var protocols = new List<JoinGroupRequest.JoinGroupRequestProtocol>();
        foreach (var assignor in options.Assignors)
        {
            var userData = assignor.UserData(_lastAssignment?.Partitions, _lastAssignment?.Generation ?? -1);
            var subscription = GroupMessages.EncodeSubscription(topics, userData, owned, generation, options.Rack);
            protocols.Add(new() { Name = assignor.Name, Metadata = subscription });
        }

        return new JoinGroupRequest
        {
            GroupId = coordinator.Group,
            SessionTimeoutMs = (int)options.SessionTimeout.TotalMilliseconds,
            RebalanceTimeoutMs = (int)options.MaxWork.TotalMilliseconds,
            MemberId = memberId,
            GroupInstanceId = options.InstanceId,
            ProtocolType = GroupMessages.ProtocolType,
            Protocols = protocols,
        };
    }

    private Task<Wire.Answer<JoinGroupResponse>> SendJoinAsync(JoinGroupRequest request)
    {
        if (request.MemberId.Length == 0 && options.InstanceId is null)
        {
            return JoinWithoutMemberIdAsync(request);
        }

        return SendRebalanceRequestAsync(request, _leaving.Token);
    }

    /// <summary>
    /// Sends the first join request, to which the group responds with a new member id. The group then waits for that
    /// member. If the consumer closes meanwhile, it still waits briefly for the id, which it needs in order to leave.
    /// </summary>
    private async Task<Wire.Answer<JoinGroupResponse>> JoinWithoutMemberIdAsync(JoinGroupRequest request)
    {
        _leaving.Token.ThrowIfCancellationRequested();
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cluster.Closing);
        await using var leaving = _leaving.Token.Register(StartTimeout).ConfigureAwait(false);
        return await SendRebalanceRequestAsync(request, timeout.Token).ConfigureAwait(false);

        void StartTimeout()
        {
            var gracePeriod = coordinator.IsFound ? CoordinatorConnection.ResponseTimeout : TimeSpan.Zero;
            timeout.CancelAfter(gracePeriod);
        }
    }

    private Task<Wire.Answer<T>> SendRebalanceRequestAsync<T>(
        IRequestMessage<T> request, CancellationToken cancellation)
        where T : IResponseMessage =>
        coordinator.RequestLongPollAsync(
            request, options.MaxPollInterval + cluster.Options.RequestTimeout, options.HeartbeatInterval, cancellation);

    /// <returns>False when the member has to join again at once.</returns>
    /// <exception cref="ClientException">It cannot join.</exception>
    private bool HandleRebalanceResult(ErrorCode code, string memberId)
    {
        switch (code)
        {
            case ErrorCode.None:
                return true;
            case ErrorCode.MemberIdRequired:
                _generation = new MemberGeneration(memberId, Generation: -1);
                return false;
            case ErrorCode.RebalanceInProgress:
                return false;
            case ErrorCode.UnknownMemberId or ErrorCode.IllegalGeneration:
                _generation = MemberGeneration.None;
                return false;
            case ErrorCode.FencedInstanceId:
                MarkFenced();
                return false;
            default:
                throw new ClientException(code, $"The group '{coordinator.Group}' refuses this member: {code}.");
        }
    }

    private Task RunHeartbeatLoopAsync(MemberGeneration member, CancellationToken stopping)
    {
        var lastPollCount = polls.PollCount;
        var lastPolledAt = cluster.Options.Time.GetTimestamp();
        var pause = options.HeartbeatInterval;
        var retryBackoff = Min(cluster.Options.RetryBackoffMax, pause);
        // Retry after every error, because the session expires without heartbeats.
        return SupervisedLoop.Restarts(OnHeartbeatFailed)
            .WithBackoff(retryBackoff, retryBackoff, cluster.Options.Time)
            .RunAsync(SendHeartbeatsAsync, stopping);

        void OnHeartbeatFailed(Exception error, TimeSpan _)
        {
            pause = TimeSpan.Zero;
            coordinator.MarkUnknown();
            Retried(_logger, coordinator.Group, error.Message);
        }

        async Task SendHeartbeatsAsync()
        {
            while (true)
            {
                await Task.Delay(pause, cluster.Options.Time, stopping).ConfigureAwait(false);
                if (polls.IsWaiting || Volatile.Read(ref polls.PollCount) != lastPollCount)
                {
                    lastPollCount = Volatile.Read(ref polls.PollCount);
                    lastPolledAt = cluster.Options.Time.GetTimestamp();
                }
                else if (cluster.Options.Time.GetElapsedTime(lastPolledAt) > options.MaxWork)
                {
                    TooSlow(_logger, coordinator.Group, options.MaxWork);
                    await SendLeaveAsync("The application works for longer than max.poll.interval.ms.", stopping)
                        .ConfigureAwait(false);
                    MarkRemoved();
                    return;
                }

                var request = new HeartbeatRequest
                {
                    GroupId = coordinator.Group,
                    GenerationId = member.Generation,
                    MemberId = member.MemberId,
                    GroupInstanceId = options.InstanceId
                };
                var timeout = Min(cluster.Options.RequestTimeout, MaxHeartbeatTimeout);
                using var response = await coordinator.RequestAsync(ConnectionUse.Group, request, stopping, timeout)
                    .ConfigureAwait(false);
                if (!HandleHeartbeatResult(response.Message.ErrorCode))
                {
                    MarkRemoved();
                    return;
                }

                pause = options.HeartbeatInterval;
            }
        }
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    /// <returns>Whether the member still belongs to the group.</returns>
    private bool HandleHeartbeatResult(ErrorCode code)
    {
        switch (code)
        {
            case ErrorCode.None:
                return true;
            case ErrorCode.RebalanceInProgress:
                // Heartbeats continue until the reader has finished its current record and joins.
                _mustJoin = true;
                notifyReader();
                return true;
            case ErrorCode.UnknownMemberId or ErrorCode.IllegalGeneration:
                return false;
            case ErrorCode.FencedInstanceId:
                MarkFenced();
                return false;
            default:
                throw new ClientException(code, $"The coordinator responds with {code} to a heartbeat.");
        }
    }

    /// <summary>Marks the member as removed from the group. Other members may already read its partitions.</summary>
    private void MarkRemoved()
    {
        _generation = MemberGeneration.None;
        _isLost = true;
        _mustJoin = true;
        notifyReader();
    }

    private void MarkFenced() => _fencingError = new ClientException(
        ErrorCode.FencedInstanceId,
        $"Another consumer has taken the place of '{options.InstanceId}' in the group '{coordinator.Group}'. Two that live at once need two names.");

    private async Task StopHeartbeatsAsync()
    {
        if (_heartbeatStop is { } heartbeatStop)
        {
            await heartbeatStop.CancelAsync().ConfigureAwait(false);
            await _heartbeats.ConfigureAwait(false);
            heartbeatStop.Dispose();
            _heartbeatStop = null;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "Group {Group}, generation {Generation}: this member reads {Partitions}")]
    private static partial void Joined(ILogger logger, string group, int generation, string partitions);

    [LoggerMessage(Level = LogLevel.Debug, Message = "Group {Group}: {Reason}")]
    private static partial void Retried(ILogger logger, string group, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Group {Group}: the application has not asked for a record within {MaxPollInterval}, so this member "
            + "leaves, and its uncommitted records are delivered again. A record or batch that always takes this long "
            + "is repeated for ever, and blocks its partition. Set MaxPollInterval (max.poll.interval.ms) above the "
            + "time of the slowest one")]
    internal static partial void TooSlow(ILogger logger, string group, TimeSpan maxPollInterval);
}
