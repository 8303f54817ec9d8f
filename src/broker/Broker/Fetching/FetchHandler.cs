using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;

namespace Milena.Broker.Fetching;

/// <summary>
/// Serves records from the local logs. A fetch that finds too little waits until its partitions change, or until a later request on the connection
/// would be blocked by it.
/// </summary>
public sealed class FetchHandler(BrokerContext broker, FetchSessions sessions) : ApiHandler<FetchRequest>(
    ApiKey.Fetch, new(4, 18), [new(Operation.Read, ResourceType.Topic), new(Operation.ClusterAction, ResourceType.Cluster)])
{
    /// <summary>From this version a fetch names topics by id.</summary>
    private const short TopicIdVersion = 13;

    private const short LeaderHintVersion = 12;

    /// <summary>From this version a consumer may be sent to another replica, and be served by it (KIP-392).</summary>
    private const short AnyReplicaVersion = 11;

    private readonly bool _selectsByRack = !string.IsNullOrEmpty(broker.Settings.Find("replica.selector.class"));

    private readonly FetchReader _reader = new(broker);

    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, FetchRequest request)
    {
        var follower = FetchingFollower.Of(request, context.ApiVersion);
        // Any client can claim to be a follower. Only an authorized request with the broker's registered epoch may replace that broker's session, and
        // counts as a sign of life.
        var isRegistered = follower is not null && broker.Image.Brokers.TryGetValue(follower.BrokerId, out var registration)
            && registration.Epoch == follower.BrokerEpoch
            && context.WouldAllow(Operation.ClusterAction, Resource.Cluster);
        var plan = sessions.Plan(request, context.ApiVersion >= TopicIdVersion, follower?.BrokerId, mayHaveSession: follower is null || isRegistered);
        if (plan.Error != ErrorCode.None)
        {
            return Answer(new FetchResponse { ErrorCode = plan.Error });
        }

        if (isRegistered)
        {
            broker.Replicas.HeardOf(follower!.BrokerId);
        }

        var maxBytes = Math.Min(request.MaxBytes, broker.Settings.GetInt("fetch.max.bytes"));
        var limits = new FetchLimits(
            context,
            Math.Min(request.MinBytes, maxBytes),
            maxBytes,
            request.IsolationLevel == 1,
            context.ApiVersion >= TopicIdVersion,
            follower)
        {
            Ready = plan.Ready,
            // Before version 11, clients read only from the leader.
            AnyReplica = context.ApiVersion >= AnyReplicaVersion,
            Rack = context.ApiVersion >= AnyReplicaVersion && request.RackId.Length > 0 && _selectsByRack ? request.RackId : null,
        };
        IFetchScope scope = plan.Ready is { } ready
            ? new PartitionsWithNews(ready)
            : new NamedPartitions(plan.Partitions, () => _reader.ReplicasOf(plan.Partitions, limits), follower is not null);
        scope.Look();
        var result = _reader.Read(scope.Partitions, limits, isFirstLook: true);
        var mayWait = request.MaxWaitMs > 0 && (plan.Ready is not null || plan.Partitions.Count > 0);
        if (!mayWait || (IsEnough(limits, plan, result) && (plan.Ready is null || plan.Ready.Gathering.Left(result, out _) <= TimeSpan.Zero)))
        {
            using (scope)
            {
                return Answer(Respond(plan, result, context, limits));
            }
        }

        result.Dispose();
        return WaitAsync(context, request, plan, limits, scope);
    }

    private async ValueTask<IResponseMessage?> WaitAsync(
        RequestContext context, FetchRequest request, FetchPlan plan, FetchLimits limits, IFetchScope scope)
    {
        var started = broker.Time.GetTimestamp();
        var maxWait = TimeSpan.FromMilliseconds(request.MaxWaitMs);
        using var end = scope;
        var (client, hurries) = (context.Connection, context.Connection.Hurries);
        using var hurry = client.OnHurry(scope.News.Wake);
        scope.Listen();
        while (true)
        {
            scope.Look();
            var result = _reader.Read(scope.Partitions, limits, isFirstLook: false);
            var left = maxWait - broker.Time.GetElapsedTime(started);
            var wakes = true;
            // Hurried fetches keep the gathering pause too: a follower that gets thousands of partitions one by one hurries its fetches thousands of
            // times.
            var more = client.Hurries != hurries || IsEnough(limits, plan, result)
                ? plan.Ready?.Gathering.Left(result, out wakes) ?? TimeSpan.Zero
                : left;
            if (more <= TimeSpan.Zero || left <= TimeSpan.Zero || client.Closed.IsCancellationRequested)
            {
                return Respond(plan, result, context, limits);
            }

            result.Dispose();
            // Wake up early when a throttle may release records, but not during a gathering pause, which ends in a response anyway.
            var pause = wakes && result.LookAgainIn < more ? result.LookAgainIn : more;
            pause = pause < left ? pause : left;
            await (wakes ? WokenOrLateAsync(scope.News, pause, client.Closed) : LateAsync(pause, client.Closed));
        }
    }

    private static bool IsEnough(in FetchLimits limits, in FetchPlan plan, FetchReadResult result) =>
        result.Bytes + result.WithheldBytes >= limits.MinBytes || result.HasErrors || result.HasBetter || result.HasTiered || result.HasLaterSegment
        || (result.HasNews && plan.SessionId != 0);

    private async Task WokenOrLateAsync(FetchWait wait, TimeSpan left, CancellationToken closed)
    {
        try
        {
            await wait.Woken.WaitAsync(left, broker.Time, closed);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            // Both exceptions end the wait, and the caller reads once more.
            return;
        }
    }

    private async Task LateAsync(TimeSpan pause, CancellationToken closed) =>
        // A closed connection ends the pause; the caller checks for that.
        await Task.Delay(pause, broker.Time, closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private FetchResponse Respond(FetchPlan plan, FetchReadResult result, RequestContext context, in FetchLimits limits)
    {
        _reader.CountSent(result, isToFollower: limits.Follower is not null);
        var response = new FetchResponse { SessionId = plan.SessionId };
        FetchResponse.FetchableTopicResponse? topic = null;
        foreach (var (state, data) in result.Partitions)
        {
            var mustTell = state.MustTell(data);
            if (plan.Incremental && !mustTell)
            {
                data.Records.Dispose();
                continue;
            }

            if (topic is null || topic.TopicId != state.Key.TopicId || topic.Topic != state.Key.Topic)
            {
                topic = new() { TopicId = state.Key.TopicId, Topic = state.Key.Topic };
                response.Responses.Add(topic);
            }

            if (context.ApiVersion < LeaderHintVersion)
            {
                data.CurrentLeader = new();
            }

            topic.Partitions.Add(data);
            if (state.IsOutrun)
            {
                // Close the connection: this broker's leader information is stale, and the client might keep asking it.
                context.ClosesBecause =
                    "a consumer is to look for another leader: it has come further than the log here, "
                        + "and this broker hears nothing of the metadata quorum";
            }

            if (data.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch && data.CurrentLeader.LeaderId >= 0)
            {
                AddEndPoint(response, data.CurrentLeader.LeaderId, context);
            }
        }

        plan.Ready?.Gathering.Answered(result.Bytes);
        if (plan is { Incremental: true, Ready: null } && result.Bytes > 0)
        {
            sessions.ServedRecords(plan.SessionId, result.Partitions.Where(one => !one.Data.Records.IsEmpty).Select(one => one.State));
        }

        return response;
    }

    private void AddEndPoint(FetchResponse response, int leader, RequestContext context)
    {
        if (context.ApiVersion >= 16
            && response.NodeEndpoints.All(node => node.NodeId != leader)
            && broker.EndPointOf(leader, context.Connection.ListenerName) is { } endPoint)
        {
            response.NodeEndpoints.Add(
                new() { NodeId = leader, Host = endPoint.Host, Port = endPoint.Port, Rack = broker.Image.Brokers[leader].Rack });
        }
    }
}

/// <param name="Client">The client's request context. The client sees only what it may read.</param>
/// <param name="MinBytes">
/// An answer with less waits for as long as the client lets it. Never above <paramref name="MaxBytes"/>, or every answer would wait.
/// </param>
/// <param name="MaxBytes">The limit for all partitions together. The first batch is returned even if it is larger (KIP-74).</param>
/// <param name="Committed">Only what is below the last stable offset.</param>
/// <param name="Follower">The fetching follower, which may read the whole log; null for a consumer.</param>
public readonly record struct FetchLimits(
    RequestContext Client, int MinBytes, int MaxBytes, bool Committed, bool ByTopicId, FetchingFollower? Follower = null)
{
    private readonly bool _anyReplica;

    /// <summary>Whether the response's version has the field <c>SnapshotId</c>.</summary>
    public bool CarriesSnapshotId => Client.ApiVersion >= 12;

    /// <summary>True if a follower may serve this fetch. Always false for a follower's own fetch.</summary>
    public bool AnyReplica
    {
        get => _anyReplica && Follower is null;
        init => _anyReplica = value;
    }

    /// <summary>Consumers need a permission for each topic; followers one for all of them.</summary>
    public bool MayRead(string topic) =>
        Follower is null ? Client.Allows(Operation.Read, Resource.Topic(topic)) : Client.Allows(Operation.ClusterAction, Resource.Cluster);

    /// <summary>The changed partitions of a follower's session; null outside of such a session.</summary>
    public ReadyPartitions? Ready { get; init; }

    /// <summary>The rack of a consumer that wants to be redirected to a replica in that rack; otherwise null.</summary>
    public string? Rack { get; init; }
}

/// <summary>A broker that fetches as a follower.</summary>
/// <param name="BrokerEpoch">The follower's broker epoch; -1 before version 15, which followers do not use.</param>
public sealed record FetchingFollower(int BrokerId, long BrokerEpoch)
{
    private const short EpochVersion = 15;

    /// <returns>Null for a consumer. A debugging consumer counts as an ordinary one.</returns>
    public static FetchingFollower? Of(FetchRequest request, short version)
    {
        var id = version >= EpochVersion ? request.ReplicaState.ReplicaId : request.ReplicaId;
        return id >= 0 ? new FetchingFollower(id, version >= EpochVersion ? request.ReplicaState.ReplicaEpoch : -1) : null;
    }
}

/// <summary>The result of one read of the partitions. A caller that does not send it must dispose it.</summary>
public sealed class FetchReadResult : IDisposable
{
    public List<(FetchPartitionState State, FetchResponse.PartitionData Data)> Partitions { get; } = [];

    public long Bytes { get; set; }

    /// <summary>Bytes that are readable but did not fit. They count toward the fetch's minimum, because waiting would not make them fit.</summary>
    public long WithheldBytes { get; set; }

    /// <summary>A partition was read in an older segment. A read never crosses segments, so waiting for more is useless.</summary>
    public bool HasLaterSegment { get; set; }

    public bool HasErrors { get; set; }

    /// <summary>A replica is closer to the consumer, which must learn that at once.</summary>
    public bool HasBetter { get; set; }

    /// <summary>The result has tiered records. They are loaded piece by piece and only on request, so waiting for more is useless.</summary>
    public bool HasTiered { get; set; }

    /// <summary>
    /// The follower's high watermark or log start offset is out of date. It must learn the new one soon, because it may become the leader.
    /// </summary>
    public bool HasNews { get; set; }

    /// <summary>The time until a throttle may release records; the maximum value if nothing is throttled.</summary>
    public TimeSpan LookAgainIn { get; set; } = TimeSpan.MaxValue;

    public void Dispose()
    {
        foreach (var (_, data) in Partitions)
        {
            data.Records.Dispose();
        }
    }
}
