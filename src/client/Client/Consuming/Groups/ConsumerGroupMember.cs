using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Membership in a group of the newer protocol (KIP-848). The coordinator computes the assignments, and sends them in
/// heartbeat responses.
/// </summary>
/// <remarks>
/// Members do not wait for each other. A member revokes the partitions that the coordinator wants to move, reports
/// that, and receives partitions that other members have revoked. The member epoch identifies the assignment that it
/// has reached.
/// </remarks>
internal sealed partial class ConsumerGroupMember(
    ClusterLink cluster,
    CoordinatorConnection coordinator,
    ConsumerOptions options,
    PollTracker polls,
    Action notifyReader) : IGroupMember
{
    private const int JoinEpoch = 0;
    private const int LeaveEpoch = -1;
    private const int StaticLeaveEpoch = -2;

    private readonly CancellationTokenSource _leaving = CancellationTokenSource.CreateLinkedTokenSource(
        cluster.Closing);
    private readonly SemaphoreSlim _heartbeatSignal = new(0);
    private readonly string _memberId = Guid.NewGuid().ToString();
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Consumer");
    private volatile MemberGeneration _generation = MemberGeneration.None;
    private volatile TaskCompletionSource<IReadOnlyCollection<TopicPartition>> _targetAssignment = CreatePendingAssignment();
    private volatile IReadOnlyCollection<TopicPartition> _owned = [];
    private volatile IReadOnlyCollection<string> _topics = [];
    private volatile bool _mustJoin = true;
    private volatile bool _isLost;

    /// <summary>
    /// Whether the group may know this member. True from the first heartbeat on, even if its response has not arrived.
    /// </summary>
    private volatile bool _mayBeRegistered;
    private Task _heartbeats = Task.CompletedTask;

    public MemberGeneration Place => _generation;

    public bool IsCooperative => true;

    public bool MustJoin => _mustJoin;

    public bool IsLost => _isLost;

    public async Task<IReadOnlyCollection<TopicPartition>?> JoinAsync(
        IReadOnlyCollection<string> topics, IReadOnlyCollection<TopicPartition> owned)
    {
        _mustJoin = false;
        _topics = topics;
        _owned = owned;
        // A removed member stays marked as lost until the consumer has dropped its positions. They may be stale,
        // because other members may have consumed those partitions since.
        if (owned.Count == 0)
        {
            _isLost = false;
        }

        if (_heartbeats.IsCompleted && !_isLost)
        {
            _heartbeats = SupervisedLoop.Ends(HandleFatalError).RunAsync(SendHeartbeatsAsync, _leaving.Token);
        }
        else
        {
            _heartbeatSignal.Release();
        }

        try
        {
            var target = _targetAssignment.Task;
            await Task.WhenAny(target, _heartbeats).WaitAsync(_leaving.Token).ConfigureAwait(false);
            if (!target.IsCompleted)
            {
                // The group has removed this member. Heartbeats have stopped, so no assignment will arrive. Tell the
                // caller to join again.
                _isLost = true;
                _mustJoin = true;
                return null;
            }

            // Drop topics that are no longer subscribed: the assignment may be older than the last subscription change.
            var assignment = await target.ConfigureAwait(false);
            return [.. assignment.Where(partition => topics.Contains(partition.Topic))];
        }
        catch
        {
            _mustJoin = true;
            if (_targetAssignment.Task.IsFaulted)
            {
                _targetAssignment = CreatePendingAssignment();
            }

            throw;
        }
    }

    /// <summary>Does nothing, because the coordinator decides when to rebalance.</summary>
    public void Rejoin()
    {
    }

    public void Applied(IReadOnlyCollection<TopicPartition> owned, bool hasGivenUp)
    {
        _owned = owned;
        _heartbeatSignal.Release();
    }

    public async Task LeaveAsync(CancellationToken cancellation)
    {
        await _leaving.CancelAsync().ConfigureAwait(false);
        await ((Task)_heartbeats).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var epoch = options.InstanceId is null ? LeaveEpoch : StaticLeaveEpoch;
        await SendLeaveAsync(epoch, cancellation).ConfigureAwait(false);
    }

    private static TaskCompletionSource<IReadOnlyCollection<TopicPartition>> CreatePendingAssignment() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// Sends heartbeats with the changed fields until the member is removed or leaves. Permanent errors are thrown by
    /// <see cref="JoinAsync"/>.
    /// </summary>
    private async Task SendHeartbeatsAsync()
    {
        var stopping = _leaving.Token;
        var lastSent = default(SentState);
        var interval = TimeSpan.Zero;
        HashSet<(Guid Topic, int Partition)>? acceptedAssignment = null;
        var lastPollCount = polls.PollCount;
        var lastPolledAt = cluster.Options.Time.GetTimestamp();
        var attempt = 0;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                // Leave the group if the application has not polled within the maximum poll interval.
                if (polls.IsWaiting || Volatile.Read(ref polls.PollCount) != lastPollCount)
                {
                    lastPollCount = Volatile.Read(ref polls.PollCount);
                    lastPolledAt = cluster.Options.Time.GetTimestamp();
                }
                else if (cluster.Options.Time.GetElapsedTime(lastPolledAt) > options.MaxWork)
                {
                    GroupMember.TooSlow(_logger, coordinator.Group, options.MaxWork);
                    // Drop the partitions before leaving: other members may get them before the response arrives.
                    DropAssignment();
                    await SendLeaveAsync(LeaveEpoch, stopping).ConfigureAwait(false);
                    MarkRemoved();
                    return;
                }

                var current = new SentState(_topics, _owned);
                _mayBeRegistered = true;
                using var response = await coordinator.RequestAsync(
                    ConnectionUse.Group, CreateHeartbeatRequest(current, lastSent), stopping).ConfigureAwait(false);
                if (response.Message.ErrorCode is ErrorCode.FencedMemberEpoch or ErrorCode.UnknownMemberId)
                {
                    MarkRemoved();
                    return;
                }

                ThrowIfRejected(response.Message);
                _generation = new MemberGeneration(
                    response.Message.MemberId ?? _memberId, response.Message.MemberEpoch);
                lastSent = current;
                attempt = 0;
                interval = TimeSpan.FromMilliseconds(response.Message.HeartbeatIntervalMs);
                var assigned = response.Message.Assignment?.TopicPartitions
                    .SelectMany(topic => topic.Partitions, (topic, partition) => (topic.TopicId, partition))
                    .ToHashSet();
                // The coordinator repeats an assignment until this member has reported it.
                var isNew = assigned is not null && acceptedAssignment?.SetEquals(assigned) != true;
                if (isNew
                    && await TryAcceptAssignmentAsync(response.Message.Assignment!, stopping).ConfigureAwait(false))
                {
                    acceptedAssignment = assigned;
                }
                else if (isNew)
                {
                    // The assignment has an unknown topic. Send a full heartbeat next, so that the coordinator responds
                    // with the full assignment again.
                    lastSent = default;
                    interval = cluster.Options.RetryBackoffMax;
                }
            }
            catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
            {
                // The coordinator may or may not have received the heartbeat, so send all fields again.
                coordinator.MarkUnknown();
                Retried(_logger, coordinator.Group, e.Message);
                attempt++;
                interval = cluster.Backoff.GetDelay(attempt);
                lastSent = default;
            }

            await ((Task)_heartbeatSignal.WaitAsync(interval, stopping))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void HandleFatalError(Exception error)
    {
        MarkRemoved();
        if (error is NotSupportedException)
        {
            var advice = $"Leave {nameof(ConsumerOptions.GroupProtocol)} at {GroupProtocol.Classic}.";
            error = new NotSupportedException(
                $"This cluster does not serve groups of the newer protocol (KIP-848). {advice}", error);
        }

        _targetAssignment.TrySetException(error);
    }

    private readonly record struct SentState(
        IReadOnlyCollection<string>? Topics, IReadOnlyCollection<TopicPartition>? Owned);

    private ConsumerGroupHeartbeatRequest CreateHeartbeatRequest(SentState current, SentState reported)
    {
        var epoch = _generation.Generation < 0 ? JoinEpoch : _generation.Generation;
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = coordinator.Group,
            MemberId = _memberId,
            MemberEpoch = epoch,
            InstanceId = options.InstanceId,

            // Null and -1 mean that a field is unchanged since the last heartbeat.
            RackId = null,
            RebalanceTimeoutMs = -1,
            SubscribedTopicNames = null,
            TopicPartitions = null,
        };

        var isFullHeartbeat = reported == default;
        if (isFullHeartbeat)
        {
            request.RackId = options.Rack;
            request.RebalanceTimeoutMs = (int)options.MaxWork.TotalMilliseconds;
        }

        if (!ReferenceEquals(current.Topics, reported.Topics))
        {
            request.SubscribedTopicNames = [.. current.Topics!];
        }

        if (!ReferenceEquals(current.Owned, reported.Owned))
        {
            var owned = epoch == JoinEpoch ? [] : current.Owned!;
            request.TopicPartitions = [.. owned.GroupBy(partition => partition.Topic).Select(ToOwnedTopic)];
        }

        return request;
    }

    private ConsumerGroupHeartbeatRequest.TopicPartitionsStruct ToOwnedTopic(IGrouping<string, TopicPartition> topic) =>
        new()
        {
            TopicId = cluster.View.Topics.GetValueOrDefault(topic.Key)?.Id ?? Guid.Empty,
            Partitions = [.. topic.Select(partition => partition.Partition)],
        };

    /// <returns>False when the coordinator knows a topic that this client does not know yet.</returns>
    private async Task<bool> TryAcceptAssignmentAsync(
        ConsumerGroupHeartbeatResponse.AssignmentStruct assignment, CancellationToken stopping)
    {
        var names = GetTopicNamesById();
        if (assignment.TopicPartitions.Exists(topic => !names.ContainsKey(topic.TopicId)))
        {
            await cluster.RefreshAsync(stopping).ConfigureAwait(false);
            names = GetTopicNamesById();
            if (assignment.TopicPartitions.Exists(topic => !names.ContainsKey(topic.TopicId)))
            {
                return false;
            }
        }

        var target = assignment.TopicPartitions.SelectMany(
            topic =>
                topic.Partitions.Select(partition => new TopicPartition(names[topic.TopicId], partition))).ToList();
        Assigned(_logger, coordinator.Group, _generation.Generation, string.Join(", ", target));
        if (!_targetAssignment.TrySetResult(target))
        {
            var next = CreatePendingAssignment();
            next.SetResult(target);
            _targetAssignment = next;
            _mustJoin = true;
        }

        notifyReader();
        return true;
    }

    private Dictionary<Guid, string> GetTopicNamesById() =>
        cluster.View.Topics.Values.Where(topic => topic.Id != Guid.Empty)
            .ToDictionary(topic => topic.Id, topic => topic.Name);

    private void ThrowIfRejected(ConsumerGroupHeartbeatResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            throw new ClientException(
                response.ErrorCode,
                $"The group '{coordinator.Group}' refuses this member: {response.ErrorMessage ?? response.ErrorCode.ToString()}");
        }
    }

    /// <summary>Marks the member as removed from the group. Other members may already read its partitions.</summary>
    private void MarkRemoved()
    {
        _generation = MemberGeneration.None;
        _mayBeRegistered = false;
        DropAssignment();
    }

    private void DropAssignment()
    {
        if (_targetAssignment.Task.IsCompletedSuccessfully)
        {
            _targetAssignment = CreatePendingAssignment();
        }

        _isLost = true;
        _mustJoin = true;
        notifyReader();
    }

    private async Task SendLeaveAsync(int epoch, CancellationToken cancellation)
    {
        var hasNotReachedCoordinator = _generation == MemberGeneration.None && !coordinator.IsFound;
        if (!_mayBeRegistered || hasNotReachedCoordinator)
        {
            return;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        if (_generation == MemberGeneration.None)
        {
            timeout.CancelAfter(CoordinatorConnection.ResponseTimeout);
        }

        _generation = MemberGeneration.None;
        _mayBeRegistered = false;
        try
        {
            var request = new ConsumerGroupHeartbeatRequest
            {
                GroupId = coordinator.Group,
                MemberId = _memberId,
                MemberEpoch = epoch,
                InstanceId = options.InstanceId
            };
            using var response =
                await coordinator.RequestAsync(ConnectionUse.Group, request, timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (Errors.IsLostConnection(e)
            || e is ClientException or OperationCanceledException or ObjectDisposedException or NotSupportedException)
        {
            Retried(_logger, coordinator.Group, e.Message);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "Group {Group}, member epoch {Epoch}: this member is to read {Partitions}")]
    private static partial void Assigned(ILogger logger, string group, int epoch, string partitions);

    [LoggerMessage(Level = LogLevel.Debug, Message = "Group {Group}: {Reason}")]
    private static partial void Retried(ILogger logger, string group, string reason);
}
