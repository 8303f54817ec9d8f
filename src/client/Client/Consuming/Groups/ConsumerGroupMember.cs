using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>This consumer's place in a group of the newer protocol (KIP-848): the coordinator shares out, and tells each member in the answers to its heartbeats.</summary>
/// <remarks>
/// Nobody waits for anybody. The member gives up what the coordinator wants for others, says so, and gets what others have given up. Its epoch says which assignment it has come to.
/// </remarks>
internal sealed partial class ConsumerGroupMember(ClusterLink cluster, GroupCoordinator coordinator, ConsumerOptions options, ReaderPulse pulse, Action news) : IGroupMember
{
    private const int Joining = 0;
    private const int Leaving = -1;
    private const int LeavingForAWhile = -2;

    private readonly CancellationTokenSource _leaving = CancellationTokenSource.CreateLinkedTokenSource(cluster.Closing);
    private readonly SemaphoreSlim _due = new(0);
    private readonly string _id = Guid.NewGuid().ToString();
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Consumer");
    private volatile GroupPlace _place = GroupPlace.None;
    private volatile TaskCompletionSource<IReadOnlyCollection<TopicPartition>> _target = New();
    private volatile IReadOnlyCollection<TopicPartition> _owned = [];
    private volatile IReadOnlyCollection<string> _topics = [];
    private volatile bool _mustJoin = true;
    private volatile bool _isLost;

    /// <summary>Whether the group may have this member. It does from the first heartbeat on, whose answer need not have come.</summary>
    private volatile bool _mayBelong;
    private Task _heartbeats = Task.CompletedTask;

    public GroupPlace Place => _place;

    public bool IsCooperative => true;

    public bool MustJoin => _mustJoin;

    public bool IsLost => _isLost;

    public async Task<IReadOnlyCollection<TopicPartition>?> JoinAsync(IReadOnlyCollection<string> topics, IReadOnlyCollection<TopicPartition> owned)
    {
        (_mustJoin, _isLost, _topics, _owned) = (false, false, topics, owned);
        if (_heartbeats.IsCompleted)
        {
            _heartbeats = SupervisedLoop.Ends(Fail).RunAsync(BeatAsync, _leaving.Token);
        }
        else
        {
            _due.Release();
        }

        try
        {
            var target = _target.Task;
            await Task.WhenAny(target, _heartbeats).WaitAsync(_leaving.Token).ConfigureAwait(false);
            if (!target.IsCompleted)
            {
                // The group has put this member out, and without heartbeats no share comes any more: the next round begins anew.
                (_isLost, _mustJoin) = (true, true);
                return null;
            }

            // What the coordinator said before it heard of other topics is out of date.
            return [.. (await target.ConfigureAwait(false)).Where(partition => topics.Contains(partition.Topic))];
        }
        catch
        {
            _mustJoin = true;
            _target = _target.Task.IsFaulted ? New() : _target;
            throw;
        }
    }

    /// <summary>The coordinator shares out, and knows by itself when to.</summary>
    public void Rejoin()
    {
    }

    public void Applied(IReadOnlyCollection<TopicPartition> owned, bool hasGivenUp)
    {
        _owned = owned;
        _due.Release();
    }

    public async Task LeaveAsync(CancellationToken cancellation)
    {
        await _leaving.CancelAsync().ConfigureAwait(false);
        await ((Task)_heartbeats).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await SayGoodbyeAsync(options.InstanceId is null ? Leaving : LeavingForAWhile, cancellation).ConfigureAwait(false);
    }

    private static TaskCompletionSource<IReadOnlyCollection<TopicPartition>> New() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Says what is new until the member is lost or leaves. What the group refuses for good is thrown by <see cref="JoinAsync"/>.</summary>
    private async Task BeatAsync()
    {
        var stopping = _leaving.Token;
        var (told, every) = (default(Told), TimeSpan.Zero);
        var (reads, readAt) = (pulse.Reads, cluster.Options.Time.GetTimestamp());
        for (var attempt = 0; !stopping.IsCancellationRequested;)
        {
            try
            {
                if (pulse.IsWaiting || Volatile.Read(ref pulse.Reads) != reads)
                {
                    (reads, readAt) = (Volatile.Read(ref pulse.Reads), cluster.Options.Time.GetTimestamp());
                }
                else if (cluster.Options.Time.GetElapsedTime(readAt) > options.MaxPollInterval)
                {
                    TooSlow(_logger, coordinator.Group, options.MaxPollInterval);
                    await SayGoodbyeAsync(Leaving, stopping).ConfigureAwait(false);
                    Lose();
                    return;
                }

                var now = new Told(_topics, _owned);
                _mayBelong = true;
                using var answer = await coordinator.AskAsync<ConsumerGroupHeartbeatResponse>(ConnectionUse.Group, ApiKey.ConsumerGroupHeartbeat, RequestOf(now, told), stopping).ConfigureAwait(false);
                if (answer.Message.ErrorCode is ErrorCode.FencedMemberEpoch or ErrorCode.UnknownMemberId)
                {
                    Lose();
                    return;
                }

                Check(answer.Message);
                _place = new GroupPlace(answer.Message.MemberId ?? _id, answer.Message.MemberEpoch);
                (told, attempt, every) = (now, 0, TimeSpan.FromMilliseconds(answer.Message.HeartbeatIntervalMs));
                if (answer.Message.Assignment is { } assignment && !await TryTakeAsync(assignment, stopping).ConfigureAwait(false))
                {
                    // A member that tells everything is told everything.
                    (told, every) = (default, cluster.Options.RetryBackoffMax);
                }
            }
            catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
            {
                // The coordinator may have heard it or not: it is told everything again.
                coordinator.Forget();
                Retried(_logger, coordinator.Group, e.Message);
                (told, every) = (default, cluster.Backoff.After(++attempt));
            }

            await ((Task)_due.WaitAsync(every, stopping)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Fail(Exception error)
    {
        Lose();
        var advice = $"Leave {nameof(ConsumerOptions.GroupProtocol)} at {GroupProtocol.Classic}.";
        _target.TrySetException(error is NotSupportedException
            ? new NotSupportedException($"This cluster does not serve groups of the newer protocol (KIP-848). {advice}", error)
            : error);
    }

    private readonly record struct Told(IReadOnlyCollection<string>? Topics, IReadOnlyCollection<TopicPartition>? Owned);

    private ConsumerGroupHeartbeatRequest RequestOf(Told now, Told before)
    {
        var isFirst = before == default;
        var epoch = _place.Generation < 0 ? Joining : _place.Generation;
        return new ConsumerGroupHeartbeatRequest
        {
            GroupId = coordinator.Group,
            MemberId = _id,
            MemberEpoch = epoch,
            InstanceId = options.InstanceId,
            RackId = isFirst ? options.Rack : null,
            RebalanceTimeoutMs = isFirst ? (int)options.MaxPollInterval.TotalMilliseconds : -1,
            SubscribedTopicNames = ReferenceEquals(now.Topics, before.Topics) ? null : [.. now.Topics!],
            TopicPartitions = ReferenceEquals(now.Owned, before.Owned)
                ? null
                : [.. (epoch == Joining ? [] : now.Owned!).GroupBy(partition => partition.Topic).Select(topic => new ConsumerGroupHeartbeatRequest.TopicPartitionsStruct
                {
                    TopicId = cluster.View.Topics.GetValueOrDefault(topic.Key)?.Id ?? Guid.Empty, Partitions = [.. topic.Select(partition => partition.Partition)],
                })],
        };
    }

    /// <returns>False when the coordinator knows a topic that this client does not know yet.</returns>
    private async Task<bool> TryTakeAsync(ConsumerGroupHeartbeatResponse.AssignmentStruct assignment, CancellationToken stopping)
    {
        var names = NamesOf();
        if (assignment.TopicPartitions.Exists(topic => !names.ContainsKey(topic.TopicId)))
        {
            await cluster.RefreshAsync(stopping).ConfigureAwait(false);
            names = NamesOf();
            if (assignment.TopicPartitions.Exists(topic => !names.ContainsKey(topic.TopicId)))
            {
                return false;
            }
        }

        var target = assignment.TopicPartitions.SelectMany(topic => topic.Partitions.Select(partition => new TopicPartition(names[topic.TopicId], partition))).ToList();
        Assigned(_logger, coordinator.Group, _place.Generation, string.Join(", ", target));
        if (!_target.TrySetResult(target))
        {
            var next = New();
            next.SetResult(target);
            _target = next;
            _mustJoin = true;
        }

        news();
        return true;
    }

    private Dictionary<Guid, string> NamesOf() => cluster.View.Topics.Values.Where(topic => topic.Id != Guid.Empty).ToDictionary(topic => topic.Id, topic => topic.Name);

    private void Check(ConsumerGroupHeartbeatResponse answer)
    {
        if (answer.ErrorCode != ErrorCode.None)
        {
            throw new ClientException(answer.ErrorCode, $"The group '{coordinator.Group}' refuses this member: {answer.ErrorMessage ?? answer.ErrorCode.ToString()}");
        }
    }

    /// <summary>Others may read its partitions already.</summary>
    private void Lose()
    {
        (_place, _mayBelong) = (GroupPlace.None, false);
        if (_target.Task.IsCompletedSuccessfully)
        {
            _target = New();
        }

        (_isLost, _mustJoin) = (true, true);
        news();
    }

    private async Task SayGoodbyeAsync(int epoch, CancellationToken cancellation)
    {
        if (!_mayBelong || (_place == GroupPlace.None && !coordinator.IsFound))
        {
            return;
        }

        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        if (_place == GroupPlace.None)
        {
            patience.CancelAfter(GroupCoordinator.AnswerWithin);
        }

        (_place, _mayBelong) = (GroupPlace.None, false);
        try
        {
            var request = new ConsumerGroupHeartbeatRequest { GroupId = coordinator.Group, MemberId = _id, MemberEpoch = epoch, InstanceId = options.InstanceId };
            using var answer = await coordinator.AskAsync<ConsumerGroupHeartbeatResponse>(ConnectionUse.Group, ApiKey.ConsumerGroupHeartbeat, request, patience.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException or OperationCanceledException or ObjectDisposedException or NotSupportedException)
        {
            Retried(_logger, coordinator.Group, e.Message);
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "Group {Group}, member epoch {Epoch}: this member is to read {Partitions}")]
    private static partial void Assigned(ILogger logger, string group, int epoch, string partitions);

    [LoggerMessage(Level = LogLevel.Debug, Message = "Group {Group}: {Reason}")]
    private static partial void Retried(ILogger logger, string group, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Group {Group}: no record was asked for within {MaxPollInterval}, so this member leaves until the next one is")]
    private static partial void TooSlow(ILogger logger, string group, TimeSpan maxPollInterval);
}
