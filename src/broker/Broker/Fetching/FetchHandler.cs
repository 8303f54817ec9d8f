using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;

namespace Milena.Broker.Fetching;

/// <summary>
/// Serves records from the local logs. A fetch that finds too little waits until its partitions change, or until a
/// later request on the connection would be blocked by it.
/// </summary>
public sealed class FetchHandler(BrokerContext broker, FetchSessions sessions) : ApiHandler<FetchRequest>(
    ApiKey.Fetch,
    new(4, 18),
    [new(Operation.Read, ResourceType.Topic), new(Operation.ClusterAction, ResourceType.Cluster)])
{
    /// <summary>From this version a consumer may be sent to another replica, and be served by it (KIP-392).</summary>
    private const short AnyReplicaVersion = 11;

    private const short LeaderHintVersion = 12;
    private const short TopicIdVersion = 13;
    private const short NodeEndpointsVersion = 16;
    private const sbyte ReadCommittedLevel = 1;

    /// <summary>A larger request counts against the memory limits while it waits: its partitions take memory.</summary>
    private const int MaxReleasedRequestBytes = 1024;

    private readonly bool _isRackAwareFetchEnabled =
        !string.IsNullOrEmpty(broker.Settings.Find("replica.selector.class"));
    private readonly FetchReader _reader = new(broker);

    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, FetchRequest request)
    {
        var follower = FetchingFollower.Of(request, context.ApiVersion);
        var isRegistered = follower is not null && IsRegistered(follower, context);
        var plan = sessions.Plan(
            request,
            context.ApiVersion >= TopicIdVersion,
            follower?.BrokerId,
            mayHaveSession: follower is null || isRegistered);
        if (plan.Error != ErrorCode.None)
        {
            return ResponseTo(new FetchResponse { ErrorCode = plan.Error });
        }

        if (isRegistered)
        {
            broker.Replicas.RecordFetchFrom(follower!.BrokerId, TimeSpan.FromMilliseconds(request.DiskSyncMs));
        }

        var limits = CreateLimits(context, request, follower, plan);
        var scope = CreateScope(plan, limits);
        var hasPartitions = plan.Ready is not null || plan.Partitions.Count > 0;
        var maxWait = hasPartitions ? TimeSpan.FromMilliseconds(request.MaxWaitMs) : TimeSpan.Zero;
        scope.BeginRead();
        var firstAttempt = new Attempt(maxWait, IsFirst: true, IsHurried: false);
        var result = ReadIfDue(plan, ApplyQuota(limits), scope, firstAttempt, out _);
        if (result is null && isRegistered && maxWait > broker.Replicas.Settings.MaxWait)
        {
            return WaitForIdleFollowerAsync(plan, limits, scope, maxWait);
        }

        if (result is null)
        {
            return WaitForRecordsAsync(plan, limits, scope, maxWait);
        }

        using (scope)
        {
            return ResponseTo(BuildResponse(plan, limits, result));
        }
    }

    private IFetchScope CreateScope(in FetchPlan plan, in FetchLimits limits)
    {
        if (plan.Ready is { } ready)
        {
            return new ChangedPartitions(ready);
        }

        return new NamedPartitions(plan.Partitions, _reader, limits);
    }

    /// <summary>
    /// Any client can claim to be a follower. Only an authorized request with the broker's registered epoch may replace
    /// that broker's session, and counts as a sign of life.
    /// </summary>
    private bool IsRegistered(FetchingFollower follower, RequestContext context) =>
        broker.Image.Brokers.TryGetValue(follower.BrokerId, out var registration)
        && registration.Epoch == follower.BrokerEpoch
        && context.WouldAllow(Operation.ClusterAction, Resource.Cluster);

    private FetchLimits CreateLimits(
        RequestContext context, FetchRequest request, FetchingFollower? follower, in FetchPlan plan)
    {
        var maxBytes = Math.Min(request.MaxBytes, broker.Settings.GetInt("fetch.max.bytes"));
        var anyReplica = context.ApiVersion >= AnyReplicaVersion;
        var prefersRack = anyReplica && request.RackId.Length > 0 && _isRackAwareFetchEnabled;
        var isReadCommitted = request.IsolationLevel == ReadCommittedLevel;
        return new FetchLimits(context, Math.Min(request.MinBytes, maxBytes), maxBytes, isReadCommitted, follower)
        {
            Ready = plan.Ready,
            AnyReplica = anyReplica,
            Rack = prefersRack ? request.RackId : null,
        };
    }

    /// <summary>Called before each read, because other consumers may use a shared quota while this one waits.</summary>
    private FetchLimits ApplyQuota(in FetchLimits limits)
    {
        if (limits.Follower is not null || broker.FindFetchAllowance(limits.Client) is not { } allowance)
        {
            return limits;
        }

        if (allowance > 0 && allowance >= limits.MaxBytes)
        {
            return limits;
        }

        return limits with
        {
            MinBytes = Math.Min(limits.MinBytes, allowance),
            MaxBytes = allowance,
            IsLimitedByQuota = true,
        };
    }

    /// <summary>
    /// Reads the records if the response is due. If the fetch might wait even though records exist, their size is
    /// measured first, to avoid a read whose result would be discarded.
    /// </summary>
    /// <returns>Null if the fetch must wait.</returns>
    private FetchReadResult? ReadIfDue(
        in FetchPlan plan, in FetchLimits limits, IFetchScope scope, Attempt attempt, out Wait wait)
    {
        wait = default;
        if (attempt.Remaining <= TimeSpan.Zero || limits.IsOverQuota)
        {
            return _reader.Read(scope.Partitions, limits, attempt.IsFirst);
        }

        var mayWaitWithRecords = limits.MinBytes > 1 || plan.Ready is { Linger.WouldPause: true };
        var result = _reader.Read(scope.Partitions, limits with { OnlyMeasures = mayWaitWithRecords }, attempt.IsFirst);
        wait = ComputeNextWait(plan, limits, result, attempt);
        if (wait.IsOver && result.HasUnreadRecords)
        {
            result.Dispose();
            result = _reader.Read(scope.Partitions, limits, isFirstRead: false);
            if (result.Bytes == 0)
            {
                // The measured range may be empty because of compaction. Wait again, because an empty response would
                // make the client fetch again immediately.
                wait = ComputeNextWait(plan, limits, result, attempt);
            }
        }

        if (wait.IsOver)
        {
            return result;
        }

        result.Dispose();
        return null;
    }

    /// <summary>Whether the result has enough bytes, or something that makes waiting for more useless.</summary>
    private static bool IsSatisfied(in FetchPlan plan, in FetchLimits limits, FetchReadResult result)
    {
        var hasEnoughBytes = result.Bytes + result.WithheldBytes >= limits.MinBytes;
        var cannotGrow = result.HasTiered || result.HasLaterSegment;
        var hasNewSessionOffsets = result.HasNewOffsets && plan.SessionId != 0;
        var isUrgent = result.HasErrors || result.HasPreferredReplica || hasNewSessionOffsets;
        return hasEnoughBytes || cannotGrow || isUrgent;
    }

    private static Wait ComputeNextWait(
        in FetchPlan plan, in FetchLimits limits, FetchReadResult result, Attempt attempt)
    {
        var waitTime = attempt.Remaining;
        var endsOnChange = true;
        // The linger delay (see FetchLinger) applies even when a later request is waiting. A follower that is assigned
        // thousands of partitions one at a time interrupts its fetch for each of them.
        if (attempt.IsHurried || IsSatisfied(plan, limits, result))
        {
            waitTime = plan.Ready?.Linger.GetRemainingDelay(result, out endsOnChange) ?? TimeSpan.Zero;
        }

        // Wake up early if the replication throttle expires sooner. A linger delay is not shortened, because a response
        // follows it anyway.
        if (endsOnChange && result.ThrottleTime < waitTime)
        {
            waitTime = result.ThrottleTime;
        }

        if (waitTime > attempt.Remaining)
        {
            waitTime = attempt.Remaining;
        }

        return new Wait(waitTime, endsOnChange);
    }

    private async ValueTask<IResponseMessage?> WaitForIdleFollowerAsync(
        FetchPlan plan, FetchLimits limits, IFetchScope scope, TimeSpan maxWait)
    {
        var follower = limits.Follower!.BrokerId;
        var dueAt = broker.Replicas.BeginLongFetchOf(follower, maxWait);
        try
        {
            return await WaitForRecordsAsync(plan, limits, scope, maxWait);
        }
        finally
        {
            broker.Replicas.EndLongFetchOf(follower, dueAt);
        }
    }

    private async ValueTask<IResponseMessage?> WaitForRecordsAsync(
        FetchPlan plan, FetchLimits limits, IFetchScope scope, TimeSpan maxWait)
    {
        if (limits.Client.RequestBytes <= MaxReleasedRequestBytes)
        {
            // Thousands of waiting fetches would exhaust the pool of small buffers.
            limits.Client.ReleaseBytes();
        }

        var started = broker.Time.GetTimestamp();
        using var ownedScope = scope;
        var connection = limits.Client.Connection;
        var initialWakeCount = connection.WakeCount;
        using var wakeSubscription = connection.OnWake(scope.Changed.Wake);
        scope.Subscribe();
        while (true)
        {
            scope.BeginRead();
            var isClosed = connection.Closed.IsCancellationRequested;
            var remaining = isClosed ? TimeSpan.Zero : maxWait - broker.Time.GetElapsedTime(started);
            var attempt = new Attempt(remaining, IsFirst: false, IsHurried: connection.WakeCount != initialWakeCount);
            if (ReadIfDue(plan, ApplyQuota(limits), scope, attempt, out var wait) is { } result)
            {
                return BuildResponse(plan, limits, result);
            }

            // The next iteration checks the deadline and the connection itself.
            using var timedWait = BeginWait(scope, wait, connection.Closed);
            await timedWait.Ended;
        }
    }

    private TimedWait BeginWait(IFetchScope scope, Wait wait, CancellationToken connectionClosed)
    {
        // .NET does not wait for a part of a millisecond, so the caller would spin until the fetch's deadline.
        var minDelay = TimeSpan.FromMilliseconds(1);
        var delay = wait.Time < minDelay ? minDelay : wait.Time;
        var signal = wait.EndsOnChange ? scope.Changed : new FetchWait();
        return signal.BeginWait(delay, broker.Time, connectionClosed);
    }

    private FetchResponse BuildResponse(in FetchPlan plan, in FetchLimits limits, FetchReadResult result)
    {
        _reader.CountSent(result, isToFollower: limits.Follower is not null);
        var response = new FetchResponse { SessionId = plan.SessionId };
        foreach (var (state, data) in result.Partitions)
        {
            var shouldInclude = !plan.Incremental || state.HasUpdate(data);
            state.MarkSent(data);
            if (shouldInclude)
            {
                AddPartition(response, state, data, limits.Client);
            }
            else
            {
                data.Records.Dispose();
            }
        }

        plan.Ready?.Linger.OnResponse(result.Bytes);
        if (plan is { Incremental: true, Ready: null } && result.Bytes > 0)
        {
            var servedPartitions = result.Partitions
                .Where(read => !read.Data.Records.IsEmpty)
                .Select(read => read.State);
            sessions.MoveServedPartitionsToEnd(plan.SessionId, servedPartitions);
        }

        return response;
    }

    private void AddPartition(
        FetchResponse response, FetchPartitionState state, FetchResponse.PartitionData data, RequestContext context)
    {
        if (response.Responses is not [.., var topic]
            || topic.TopicId != state.Key.TopicId
            || topic.Topic != state.Key.Topic)
        {
            topic = new() { TopicId = state.Key.TopicId, Topic = state.Key.Topic };
            response.Responses.Add(topic);
        }

        topic.Partitions.Add(data);
        if (context.ApiVersion < LeaderHintVersion)
        {
            data.CurrentLeader = new();
        }

        var isLeaderStale = data.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch;
        if (isLeaderStale && data.CurrentLeader.LeaderId >= 0)
        {
            AddLeaderEndPoint(response, data.CurrentLeader.LeaderId, context);
        }

        if (state.IsAheadOfIsolatedBroker)
        {
            // Close the connection: this broker's leader information is stale, and the client might keep asking it.
            context.CloseReason = "a consumer is to look for another leader: it has come further than the log here, "
                + "and this broker hears nothing of the metadata quorum";
        }
    }

    private void AddLeaderEndPoint(FetchResponse response, int leader, RequestContext context)
    {
        if (context.ApiVersion >= NodeEndpointsVersion
            && response.NodeEndpoints.All(node => node.NodeId != leader)
            && broker.EndPointOf(leader, context.Connection.ListenerName) is { } endPoint)
        {
            response.NodeEndpoints.Add(
                new()
                {
                    NodeId = leader,
                    Host = endPoint.Host,
                    Port = endPoint.Port,
                    Rack = broker.Image.Brokers[leader].Rack,
                });
        }
    }

    /// <summary>One try to serve a fetch.</summary>
    /// <param name="Remaining">What is left of the time that the client allows.</param>
    /// <param name="IsHurried">A later request of the connection waits for this fetch.</param>
    private readonly record struct Attempt(TimeSpan Remaining, bool IsFirst, bool IsHurried);

    /// <summary>
    /// How long a fetch waits before its next attempt, and whether a change of its partitions ends that wait.
    /// </summary>
    private readonly record struct Wait(TimeSpan Time, bool EndsOnChange)
    {
        public bool IsOver => Time <= TimeSpan.Zero;
    }
}
