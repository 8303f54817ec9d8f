using Milena.Coordinators.Groups.Classic;
using Milena.Coordinators.Groups.Consumer;
using Milena.Coordinators.Groups.Offsets;
using Milena.Coordinators.Groups.Sharing;
using Milena.Coordinators.Groups.Streams;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Groups;

/// <summary>
/// The groups of one partition of <c>__consumer_offsets</c>, of all kinds, and their committed offsets.
/// </summary>
/// <remarks>
/// State changes when a request is handled, before its records are committed; the response waits for the commit. If an
/// append fails, the runtime therefore drops the instance, serves parked requests (<see cref="Unload"/>) and replays
/// the log into a new instance. State between two generations (rejoined members, issued member ids) is not recorded:
/// after a change of leader, a group is back in its last recorded generation, and its members learn that from their
/// heartbeats.
/// </remarks>
public sealed class GroupCoordinator : ICoordinator
{
    private readonly GroupTable _groups = new();
    private readonly Func<MetadataImage> _cluster;
    private readonly IReadOnlyList<IGroupKind> _kinds;
    private readonly ShareGroups _shareGroups;
    private readonly Dictionary<short, IGroupKind> _kindsByKey;
    private readonly OffsetReplay _offsetReplay;
    private readonly OffsetCommits _offsetCommits;
    private readonly OffsetFetcher _offsetFetcher;
    private readonly OffsetCopyHandler _offsetCopyHandler;
    private readonly OffsetExpiry _expiry;
    private readonly GroupAdmin _admin;
    private DateTimeOffset? _monotonicTime;

    /// <param name="newGuid">The source of member ids; seeded in tests.</param>
    /// <param name="cluster">Returns the latest metadata for each step. If null, no topics are assigned.</param>
    public GroupCoordinator(GroupSettings settings, Func<Guid> newGuid, Func<MetadataImage>? cluster = null)
    {
        _cluster = cluster ?? (() => MetadataImage.Empty);
        _shareGroups = new ShareGroups(settings.Share, _groups, settings.MaxBatchBytes);
        // Order matters: the consumer and streams handlers may convert an empty group to a classic group, so they
        // must see a request before the classic handler does.
        _kinds =
        [
            new ConsumerGroups(settings, _groups, newGuid),
            new StreamsGroups(settings, _groups),
            new ClassicGroups(settings, _groups, newGuid),
            _shareGroups,
        ];
        _kindsByKey = _kinds.SelectMany(kind => kind.KeyTypes.Select(key => (key, kind)))
            .ToDictionary(pair => pair.key, pair => pair.kind);
        _offsetReplay = new OffsetReplay(_groups, new RecoveryForks(_cluster()));
        _offsetCommits = new OffsetCommits(settings, _groups);
        _offsetFetcher = new OffsetFetcher(_groups);
        _offsetCopyHandler = new OffsetCopyHandler(settings, _groups, _shareGroups);
        _expiry = new OffsetExpiry(settings, _groups);
        _admin = new GroupAdmin(settings, _groups);
    }

    /// <summary>Decides which offsets have expired; null to use the time of each call.</summary>
    public TimeProvider? ExpiryTime { get; init; }

    /// <summary>The number of records of unknown types that the replay skipped.</summary>
    public long UnknownRecords { get; private set; }

    /// <summary>The number of unreadable records of known types that the replay skipped.</summary>
    public long MalformedRecords { get; private set; }

    public int GroupCount => _groups.All.Count;

    /// <summary>
    /// The partition of the offsets topic for a group: the absolute value of Java's string hash, modulo the partition
    /// count.
    /// </summary>
    /// <remarks>
    /// Record keys are partitioned differently: their hash has its sign bit cleared. <see cref="int.MinValue"/> has no
    /// absolute value and maps to partition 0.
    /// </remarks>
    public static int PartitionFor(string groupId, int partitionCount)
    {
        var hash = 0;
        foreach (var unit in groupId)
        {
            hash = unchecked((31 * hash) + unit);
        }

        return hash == int.MinValue ? 0 : Math.Abs(hash) % partitionCount;
    }

    public void SetReplayEpoch(int leaderEpoch) => _offsetReplay.LeaderEpoch = leaderEpoch;

    public void Replay(byte[] key, byte[]? value, DateTimeOffset recordTime)
    {
        if (!RecordPrefix.TrySplit(key, out var keyType, out var keyBody))
        {
            MalformedRecords++;
        }
        else if (keyType is OffsetRecords.KeyType or OffsetRecords.LegacyKeyType)
        {
            if (!_offsetReplay.TryReplay(keyBody, value))
            {
                MalformedRecords++;
            }
        }
        else if (_kindsByKey.TryGetValue(keyType, out var kind))
        {
            if (!kind.Replay(keyType, keyBody, value))
            {
                MalformedRecords++;
            }
        }
        else
        {
            UnknownRecords++;
        }
    }

    public void ReplayInTransaction(
        TransactionalProducer producer, byte[] key, byte[]? value, DateTimeOffset recordTime)
    {
        var isOffset = RecordPrefix.TrySplit(key, out var keyType, out var keyBody) && keyType == OffsetRecords.KeyType;
        if (!isOffset || !_offsetReplay.TryReplayInTransaction(producer, keyBody, value))
        {
            MalformedRecords++;
        }
    }

    public void ReplayMarker(TransactionalProducer producer, EndTransactionMarker marker, DateTimeOffset recordTime) =>
        _groups.PendingOffsets.End(
            producer,
            marker.CoordinatorEpoch,
            recordTime.ToUnixTimeMilliseconds(),
            marker.Type == ControlRecordType.Commit ? _offsetReplay.Commit : null);

    public void SetMonotonicTime(DateTimeOffset time) => _monotonicTime = time;

    public void Loaded(DateTimeOffset now, CoordinatorEffects effects)
    {
        var step = CreateStep(now, effects);
        _expiry.Loaded(step);
        foreach (var kind in _kinds)
        {
            kind.Loaded(step);
        }

        foreach (var group in _groups.All)
        {
            PublishState(group, effects);
        }
    }

    public void Handle(in CoordinatorRequest request, DateTimeOffset now, CoordinatorEffects effects)
    {
        var step = CreateStep(now, effects);
        switch (request.Request)
        {
            case OffsetCommitRequest commit:
                _offsetCommits.Handle(request, commit, step);
                return;
            case OffsetFetchRequest fetch:
                _offsetFetcher.Handle(request, fetch, step);
                return;
            case CopyGroupOffsetsRequest copy:
                _offsetCopyHandler.Handle(request, copy, step);
                return;
            case OffsetDeleteRequest delete:
                _offsetCommits.Handle(request, delete, step);
                return;
            case WriteTxnMarkersRequest end:
                EndTransaction(request, end.Markers[0], step);
                return;
            case ListGroupsRequest list:
                _admin.Handle(request, list, step);
                return;
            case DeleteGroupsRequest delete:
                _admin.Handle(request, delete, step);
                return;
        }

        foreach (var kind in _kinds)
        {
            if (kind.TryHandle(request, step))
            {
                PublishState(GetAffectedGroupId(request.Request), effects);
                return;
            }
        }

        throw new ArgumentException(
            $"{request.Request.GetType().Name} is no affair of the group coordinator.", nameof(request));
    }

    public void TimerFired(TimerName timer, DateTimeOffset now, CoordinatorEffects effects)
    {
        var step = CreateStep(now, effects);
        if (timer.Kind == TimerKinds.Expiry)
        {
            _expiry.ExpiryTimerFired(step with { WallTime = ExpiryTime?.GetUtcNow() ?? now });
            return;
        }

        if (timer.Kind == TimerKinds.Purge)
        {
            _expiry.PurgeDeletedTopics([], step);
            return;
        }

        foreach (var kind in _kinds)
        {
            if (kind.TryFire(timer, step))
            {
                PublishState(timer.Owner, effects);
                return;
            }
        }
    }

    /// <summary>Handles the end of a call that a share group made to the share coordinators.</summary>
    public void Returned(object call, DateTimeOffset now, CoordinatorEffects effects) =>
        _shareGroups.CompleteStateCall((ShareStateCall)call, CreateStep(now, effects));

    /// <inheritdoc cref="OffsetExpiry.PurgeDeletedTopics"/>
    public int TopicsDeleted(IReadOnlyCollection<string> names, DateTimeOffset now, CoordinatorEffects effects) =>
        _expiry.PurgeDeletedTopics(names, CreateStep(now, effects));

    /// <summary>
    /// Called when this node no longer leads the partition. Fails the requests that wait for a rebalance. The instance
    /// is not used again.
    /// </summary>
    public void Unload(DateTimeOffset now, CoordinatorEffects effects)
    {
        foreach (var kind in _kinds)
        {
            kind.Unload(CreateStep(now, effects));
        }
    }

    /// <summary>Returns snapshots of all groups, sorted by group id.</summary>
    public IReadOnlyList<GroupSnapshot> Snapshot() =>
        [.. _groups.All.OrderBy(group => group.Id, StringComparer.Ordinal).Select(GroupSnapshot.Of)];

    /// <summary>Null for a request that changes the state of no group.</summary>
    private static string? GetAffectedGroupId(IRequestMessage request) => request switch
    {
        JoinGroupRequest join => join.GroupId,
        SyncGroupRequest sync => sync.GroupId,
        LeaveGroupRequest leave => leave.GroupId,
        ConsumerGroupHeartbeatRequest heartbeat => heartbeat.GroupId,
        ShareGroupHeartbeatRequest heartbeat => heartbeat.GroupId,
        StreamsGroupHeartbeatRequest heartbeat => heartbeat.GroupId,
        _ => null,
    };

    private static void PublishState(Group group, CoordinatorEffects effects)
    {
        var state = group.State;
        if (state != group.PublishedState)
        {
            group.PublishedState = state;
            effects.Events.Add(new GroupStateChanged(group.Id, state));
        }
    }

    private void PublishState(string? groupId, CoordinatorEffects effects)
    {
        if (groupId is null || !_groups.TryGet(groupId, out Group? group))
        {
            return;
        }

        // Only classic groups change their state without appending records. Skip the other types if nothing was
        // appended, because computing their state may visit every member.
        if (effects.Appends || group is ClassicGroup)
        {
            PublishState(group, effects);
        }
    }

    private Step CreateStep(DateTimeOffset now, CoordinatorEffects effects) =>
        new(_monotonicTime ?? now, now, _cluster(), effects);

    /// <summary>
    /// Writes the marker of a transaction that has committed offsets in this partition. The offsets now take effect or
    /// are discarded.
    /// </summary>
    private void EndTransaction(
        in CoordinatorRequest request, WriteTxnMarkersRequest.WritableTxnMarker requestedMarker, in Step step)
    {
        var producer = new TransactionalProducer(requestedMarker.ProducerId, requestedMarker.ProducerEpoch);
        var error = _groups.PendingOffsets.CheckEnd(
            producer, requestedMarker.CoordinatorEpoch, requestedMarker.TransactionVersion);
        if (error == ErrorCode.None)
        {
            var markerType = requestedMarker.TransactionResult ? ControlRecordType.Commit : ControlRecordType.Abort;
            var marker = new EndTransactionMarker(markerType, requestedMarker.CoordinatorEpoch);
            step.Effects.Producer = producer;
            step.Effects.Marker = marker;
            ReplayMarker(producer, marker, step.WallTime);
        }

        step.Effects.Reply(request.ReplyTo, new WriteTxnMarkersResponse
        {
            Markers =
            [
                new()
                {
                    ProducerId = requestedMarker.ProducerId,
                    Topics = [new() { Partitions = [new() { ErrorCode = error }] }],
                },
            ],
        });
    }
}
