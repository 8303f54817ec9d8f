using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// Membership in a share group (KIP-932). The coordinator sends the assignment in heartbeat responses.
/// </summary>
/// <param name="assigned">Called with the assignment whenever it changes.</param>
/// <param name="failed">Called on a permanent error.</param>
internal sealed partial class ShareMember(
    ClusterLink cluster,
    CoordinatorConnection coordinator,
    string id,
    string? rack,
    Action<IReadOnlyCollection<SharePartitionKey>> assigned,
    Action<Exception> failed)
{
    private const int JoinEpoch = 0;
    private const int LeaveEpoch = -1;

    private readonly CancellationTokenSource _leaving = CancellationTokenSource.CreateLinkedTokenSource(
        cluster.Closing);
    private readonly SemaphoreSlim _heartbeatSignal = new(0);
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.ShareConsumer");
    private volatile IReadOnlyCollection<string> _topics = [];
    private int _epoch;

    /// <summary>
    /// Whether the group may know this member. True from the first heartbeat on, even if its response has not arrived.
    /// </summary>
    private bool _mayBeRegistered;
    private Task _heartbeats = Task.CompletedTask;

    public void Subscribe(IReadOnlyCollection<string> topics)
    {
        _topics = topics;
        if (_heartbeats.IsCompleted)
        {
            _heartbeats = SupervisedLoop.Ends(HandleFatalError).Start(SendHeartbeatsAsync, _leaving.Token);
        }

        _heartbeatSignal.Release();
    }

    public async Task LeaveAsync(CancellationToken cancellation)
    {
        await _leaving.CancelAsync().ConfigureAwait(false);
        await _heartbeats.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var hasNotReachedCoordinator = _epoch == JoinEpoch && !coordinator.IsFound;
        if (!_mayBeRegistered || hasNotReachedCoordinator)
        {
            return;
        }

        try
        {
            var request = new ShareGroupHeartbeatRequest
            {
                GroupId = coordinator.Group,
                MemberId = id,
                MemberEpoch = LeaveEpoch,
            };
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            if (_epoch == JoinEpoch)
            {
                timeout.CancelAfter(CoordinatorConnection.ResponseTimeout);
            }

            using var response =
                await coordinator.RequestAsync(ConnectionUse.Group, request, timeout.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (Errors.IsLostConnection(e)
            || e is ClientException or OperationCanceledException or ObjectDisposedException or NotSupportedException)
        {
            // The group removes this member when its session expires.
            Retried(_logger, coordinator.Group, e.Message);
        }
    }

    private async Task SendHeartbeatsAsync()
    {
        var stopping = _leaving.Token;
        IReadOnlyCollection<string>? lastSentTopics = null;
        var attempt = 0;
        while (!stopping.IsCancellationRequested)
        {
            TimeSpan interval;
            try
            {
                var topics = _topics;
                _mayBeRegistered = true;
                var request = CreateHeartbeatRequest(
                    topics, haveTopicsChanged: !ReferenceEquals(lastSentTopics, topics));
                using var result =
                    await coordinator.RequestAsync(ConnectionUse.Group, request, stopping).ConfigureAwait(false);
                var response = result.Message;
                if (response.ErrorCode is ErrorCode.FencedMemberEpoch or ErrorCode.UnknownMemberId)
                {
                    _epoch = JoinEpoch;
                    assigned([]);
                    continue;
                }

                if (response.ErrorCode != ErrorCode.None)
                {
                    throw new ClientException(response.ErrorCode,
                        $"The share group '{coordinator.Group}' refuses this member: {response.ErrorMessage ?? response.ErrorCode.ToString()}");
                }

                _epoch = response.MemberEpoch;
                lastSentTopics = topics;
                attempt = 0;
                interval = TimeSpan.FromMilliseconds(response.HeartbeatIntervalMs);
                if (response.Assignment is { } assignment
                    && !await TryAcceptAssignmentAsync(assignment, stopping).ConfigureAwait(false))
                {
                    // The assignment has an unknown topic. Join again, so that the coordinator resends the assignment.
                    _epoch = JoinEpoch;
                    interval = cluster.Options.RetryBackoffMax;
                }
            }
            catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
            {
                coordinator.MarkUnknown();
                Retried(_logger, coordinator.Group, e.Message);
                attempt++;
                interval = cluster.Backoff.GetDelay(attempt);
                lastSentTopics = null;
            }

            await ((Task)_heartbeatSignal.WaitAsync(interval, stopping))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private ShareGroupHeartbeatRequest CreateHeartbeatRequest(
        IReadOnlyCollection<string> topics, bool haveTopicsChanged)
    {
        // Null means that a field is unchanged since the last heartbeat.
        var isJoining = _epoch == JoinEpoch;
        List<string>? topicNames = isJoining || haveTopicsChanged ? [.. topics] : null;
        return new ShareGroupHeartbeatRequest
        {
            GroupId = coordinator.Group,
            MemberId = id,
            MemberEpoch = _epoch,
            RackId = isJoining ? rack : null,
            SubscribedTopicNames = topicNames,
        };
    }

    private void HandleFatalError(Exception error)
    {
        // Do not try to leave if the cluster has no share groups: that request would fail in the same way.
        _mayBeRegistered = error is not NotSupportedException;
        if (error is NotSupportedException)
        {
            error = new NotSupportedException("This cluster does not serve share groups (KIP-932).", error);
        }

        failed(error);
    }

    /// <returns>False when the coordinator knows a topic that this client does not know yet.</returns>
    private async Task<bool> TryAcceptAssignmentAsync(
        ShareGroupHeartbeatResponse.AssignmentStruct assignment, CancellationToken stopping)
    {
        // Try the cached metadata first, and then once more after a refresh.
        for (var attempt = 0; attempt < 2; attempt++)
        {
            var names = cluster.View.Topics.Values.Where(topic => topic.Id != Guid.Empty)
                .ToDictionary(topic => topic.Id, topic => topic.Name);
            if (assignment.TopicPartitions.TrueForAll(topic => names.ContainsKey(topic.TopicId)))
            {
                var partitions = assignment.TopicPartitions
                    .SelectMany(topic => topic.Partitions.Select(
                        partition => new SharePartitionKey(
                            topic.TopicId, new TopicPartition(names[topic.TopicId], partition)))).ToList();
                Assigned(
                    _logger,
                    coordinator.Group,
                    _epoch,
                    string.Join(", ", partitions.Select(partition => partition.Partition)));
                assigned(partitions);
                return true;
            }

            await cluster.RefreshAsync(stopping).ConfigureAwait(false);
        }

        return false;
    }

    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "Share group {Group}, member epoch {Epoch}: this member reads {Partitions}")]
    private static partial void Assigned(ILogger logger, string group, int epoch, string partitions);

    [LoggerMessage(Level = LogLevel.Debug, Message = "Share group {Group}: {Reason}")]
    private static partial void Retried(ILogger logger, string group, string reason);
}
