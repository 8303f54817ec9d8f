using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Share;

/// <summary>Stores the progress of share groups in one partition of <c>__share_group_state</c>.</summary>
/// <remarks>
/// Partition leaders read and write the states; group coordinators create and delete them. As with groups, the state
/// changes when a request is handled, and the response waits until its record is committed.
/// </remarks>
public sealed class ShareCoordinator : ICoordinator
{
    /// <summary>The timer that continues removing the states of deleted topics.</summary>
    private static readonly TimerName DeletionTimer = new("share-deleted-topics", "");

    private readonly Dictionary<SharePartitionId, ShareState> _states = [];
    private readonly HashSet<Guid> _deletedTopics = [];
    private readonly ShareSettings _settings;
    private readonly ShareResponses _responses;
    private readonly SharePruneScheduler _pruneScheduler;

    public ShareCoordinator(ShareSettings settings)
    {
        _settings = settings;
        _responses = new ShareResponses(_states);
        _pruneScheduler = new SharePruneScheduler(settings, _states);
    }

    /// <summary>The number of unreadable records that the replay skipped.</summary>
    public long MalformedRecords { get; private set; }

    public int Count => _states.Count;

    public void Replay(byte[] key, byte[]? value, DateTimeOffset recordTime)
    {
        _pruneScheduler.CountRecord();
        if (!ShareRecords.TryReplay(key, value, _states))
        {
            MalformedRecords++;
        }
    }

    public void Loaded(DateTimeOffset now, CoordinatorEffects effects) => _pruneScheduler.Loaded(effects);

    public void Handle(in CoordinatorRequest request, DateTimeOffset now, CoordinatorEffects effects)
    {
        var nowMs = now.ToUnixTimeMilliseconds();
        // The records of a step must fit into one batch. The sender retries the partitions that do not fit.
        var budget = new BatchBudget(_settings.MaxBatchBytes);
        IResponseMessage response = request.Request switch
        {
            InitializeShareGroupStateRequest initialize => HandleInitialize(initialize, nowMs, effects, budget),
            WriteShareGroupStateRequest write => HandleWrite(write, nowMs, effects, budget),
            DeleteShareGroupStateRequest delete => HandleDelete(delete, effects, budget),
            ReadShareGroupStateRequest read => HandleRead(read, effects, budget),
            ReadShareGroupStateSummaryRequest summary => _responses.Summarize(summary),
            _ => throw new ArgumentException(
                $"{request.Request.GetType().Name} is no affair of the share coordinator.", nameof(request)),
        };
        effects.Reply(request.ReplyTo, response);
    }

    /// <summary>Removes the states of deleted topics.</summary>
    public void TopicsDeleted(IEnumerable<Guid> topicIds, CoordinatorEffects effects)
    {
        _deletedTopics.UnionWith(topicIds);
        RemoveStatesOfDeletedTopics(effects);
    }

    public void TimerFired(TimerName timer, DateTimeOffset now, CoordinatorEffects effects)
    {
        if (timer == DeletionTimer)
        {
            RemoveStatesOfDeletedTopics(effects);
        }
        else
        {
            _pruneScheduler.TimerFired(timer, now, effects);
        }
    }

    public void Returned(object call, DateTimeOffset now, CoordinatorEffects effects)
    {
        if (call is PruneShareLog prune)
        {
            _pruneScheduler.CompleteCall(prune, now, effects);
        }
    }

    public void Unload(DateTimeOffset now, CoordinatorEffects effects)
    {
        // This coordinator holds back no response.
    }

    /// <summary>
    /// The state as text, one sorted line per share partition, for tests that compare two coordinators.
    /// </summary>
    public IReadOnlyList<string> Snapshot() =>
        [.. _states.Select(state => $"{state.Key}: {state.Value}").Order(StringComparer.Ordinal)];

    private InitializeShareGroupStateResponse HandleInitialize(
        InitializeShareGroupStateRequest request, long nowMs, CoordinatorEffects effects, BatchBudget budget)
    {
        var response = new InitializeShareGroupStateResponse();
        foreach (var topic in request.Topics)
        {
            var result = new InitializeShareGroupStateResponse.InitializeStateResult { TopicId = topic.TopicId };
            foreach (var partition in topic.Partitions)
            {
                var id = new SharePartitionId(request.GroupId, topic.TopicId, partition.Partition);
                result.Partitions.Add(InitializeState(id, partition, nowMs, effects, budget));
            }

            response.Results.Add(result);
        }

        return response;
    }

    private WriteShareGroupStateResponse HandleWrite(
        WriteShareGroupStateRequest request, long nowMs, CoordinatorEffects effects, BatchBudget budget)
    {
        var response = new WriteShareGroupStateResponse();
        foreach (var topic in request.Topics)
        {
            var result = new WriteShareGroupStateResponse.WriteStateResult { TopicId = topic.TopicId };
            foreach (var partition in topic.Partitions)
            {
                var id = new SharePartitionId(request.GroupId, topic.TopicId, partition.Partition);
                result.Partitions.Add(WriteState(id, partition, nowMs, effects, budget));
            }

            response.Results.Add(result);
        }

        return response;
    }

    private DeleteShareGroupStateResponse HandleDelete(
        DeleteShareGroupStateRequest request, CoordinatorEffects effects, BatchBudget budget)
    {
        var response = new DeleteShareGroupStateResponse();
        foreach (var topic in request.Topics)
        {
            var result = new DeleteShareGroupStateResponse.DeleteStateResult { TopicId = topic.TopicId };
            foreach (var partition in topic.Partitions)
            {
                var id = new SharePartitionId(request.GroupId, topic.TopicId, partition.Partition);
                result.Partitions.Add(DeleteState(id, effects, budget));
            }

            response.Results.Add(result);
        }

        return response;
    }

    private ReadShareGroupStateResponse HandleRead(
        ReadShareGroupStateRequest request, CoordinatorEffects effects, BatchBudget budget)
    {
        var response = new ReadShareGroupStateResponse();
        foreach (var topic in request.Topics)
        {
            var result = new ReadShareGroupStateResponse.ReadStateResult { TopicId = topic.TopicId };
            foreach (var partition in topic.Partitions)
            {
                var id = new SharePartitionId(request.GroupId, topic.TopicId, partition.Partition);
                result.Partitions.Add(ReadState(id, partition, effects, budget));
            }

            response.Results.Add(result);
        }

        return response;
    }

    private InitializeShareGroupStateResponse.PartitionResult InitializeState(
        in SharePartitionId id,
        InitializeShareGroupStateRequest.PartitionData request,
        long nowMs,
        CoordinatorEffects effects,
        BatchBudget budget)
    {
        var current = _states.GetValueOrDefault(id);
        var (error, message) = ShareResponses.CheckPartition(id);
        if (error != ErrorCode.None)
        {
            return new() { Partition = id.Partition, ErrorCode = error, ErrorMessage = message };
        }

        if (current is not null && current.StateEpoch > request.StateEpoch)
        {
            error = ErrorCode.FencedStateEpoch;
            message = $"The state has epoch {current.StateEpoch}, which is later than {request.StateEpoch}.";
        }
        else if (current is { StartOffset: >= 0 } && current.StateEpoch == request.StateEpoch)
        {
            // Ignore a late request: the group has made progress since. A reset would have a later epoch.
            return new() { Partition = id.Partition };
        }
        else if (!budget.TryReserve(id, batches: 0))
        {
            (error, message) = ShareResponses.BatchFullError;
        }
        else
        {
            var snapshotEpoch = current is null ? 0 : current.SnapshotEpoch + 1;
            var state = new ShareState(
                snapshotEpoch,
                request.StateEpoch,
                current?.LeaderEpoch ?? 0,
                request.StartOffset,
                CompleteCount: 0,
                CreatedMs: nowMs,
                WrittenMs: nowMs,
                Batches: []);
            _states[id] = state;
            AppendRecord(ShareRecords.Snapshot(id, state), effects);
        }

        return new() { Partition = id.Partition, ErrorCode = error, ErrorMessage = message };
    }

    private WriteShareGroupStateResponse.PartitionResult WriteState(
        in SharePartitionId id,
        WriteShareGroupStateRequest.PartitionData request,
        long nowMs,
        CoordinatorEffects effects,
        BatchBudget budget)
    {
        var batches = request.StateBatches.ConvertAll(
            batch => new StateBatch(batch.FirstOffset, batch.LastOffset, batch.DeliveryState, batch.DeliveryCount));
        var state = _states.GetValueOrDefault(id);
        var (error, message) = ShareResponses.CheckWrite(id, state, request, batches);
        if (error == ErrorCode.None && !budget.TryReserve(id, state!.Batches.Count + batches.Count))
        {
            (error, message) = ShareResponses.BatchFullError;
        }

        if (error == ErrorCode.None)
        {
            var next = state!.WithUpdate(
                request.LeaderEpoch, request.StartOffset, request.DeliveryCompleteCount, batches) with
            {
                StateEpoch = Math.Max(state.StateEpoch, request.StateEpoch)
            };
            // A new state epoch needs a snapshot: an update record has no state epoch, so a replay could not tell which
            // updates precede the new epoch.
            if (next.Updates > _settings.UpdatesPerSnapshot || next.StateEpoch != state.StateEpoch)
            {
                var snapshot = next with { SnapshotEpoch = state.SnapshotEpoch + 1, WrittenMs = nowMs, Updates = 0 };
                _states[id] = snapshot;
                AppendRecord(ShareRecords.Snapshot(id, snapshot), effects);
            }
            else
            {
                _states[id] = next;
                AppendRecord(ShareRecords.Update(id, next, batches), effects);
            }
        }

        return new() { Partition = id.Partition, ErrorCode = error, ErrorMessage = message };
    }

    private ReadShareGroupStateResponse.PartitionResult ReadState(
        in SharePartitionId id,
        ReadShareGroupStateRequest.PartitionData request,
        CoordinatorEffects effects,
        BatchBudget budget)
    {
        var leaderEpoch = request.LeaderEpoch;
        var state = _states.GetValueOrDefault(id);
        var (error, message) = ShareResponses.CheckReader(id, state, leaderEpoch);
        if (error == ErrorCode.None && leaderEpoch > state!.LeaderEpoch)
        {
            // Record the new leader epoch: the former leader must not write after the new leader has read.
            if (budget.TryReserve(id, state.Batches.Count))
            {
                state = BeginLeaderEpoch(id, state, request, effects);
                _states[id] = state;
            }
            else
            {
                (error, message) = ShareResponses.BatchFullError;
            }
        }

        if (error != ErrorCode.None)
        {
            return new() { Partition = id.Partition, ErrorCode = error, ErrorMessage = message };
        }

        var batches = state!.Batches.Select(batch => new ReadShareGroupStateResponse.StateBatch
        {
            FirstOffset = batch.First,
            LastOffset = batch.Last,
            DeliveryState = batch.State,
            DeliveryCount = batch.DeliveryCount
        });
        return new()
        {
            Partition = id.Partition,
            StateEpoch = state.StateEpoch,
            StartOffset = state.StartOffset,
            StateBatches = [.. batches],
        };
    }

    /// <summary>
    /// After a power cut or an unclean election, a new epoch can reuse offsets that the group has finished. The state
    /// forgets those, or the group would skip their new records.
    /// </summary>
    private ShareState BeginLeaderEpoch(
        in SharePartitionId id,
        ShareState state,
        ReadShareGroupStateRequest.PartitionData request,
        CoordinatorEffects effects)
    {
        var next = state.WithUpdate(request.LeaderEpoch, state.StartOffset, state.CompleteCount, []);
        var followingEpoch = request.EpochStarts.Find(start => start.LeaderEpoch > state.LeaderEpoch);
        if (state.HasProgress && followingEpoch is not null && followingEpoch.StartOffset < state.EndOffset)
        {
            next = next.TruncateTo(followingEpoch.StartOffset);
            AppendRecord(ShareRecords.Snapshot(id, next), effects);
        }
        else
        {
            AppendRecord(ShareRecords.Update(id, next, []), effects);
        }

        return next;
    }

    private DeleteShareGroupStateResponse.PartitionResult DeleteState(
        in SharePartitionId id, CoordinatorEffects effects, BatchBudget budget)
    {
        var (error, message) = ShareResponses.CheckPartition(id);
        if (error == ErrorCode.None && _states.ContainsKey(id))
        {
            if (budget.TryReserve(id, batches: 0))
            {
                _states.Remove(id);
                AppendRecord(ShareRecords.Tombstone(id), effects);
            }
            else
            {
                (error, message) = ShareResponses.BatchFullError;
            }
        }

        return new() { Partition = id.Partition, ErrorCode = error, ErrorMessage = message };
    }

    private void RemoveStatesOfDeletedTopics(CoordinatorEffects effects)
    {
        var budget = new BatchBudget(_settings.MaxBatchBytes);
        foreach (var id in _states.Keys.Where(id => _deletedTopics.Contains(id.TopicId)).ToList())
        {
            if (!budget.TryReserve(id, batches: 0))
            {
                effects.SetTimer(DeletionTimer, TimeSpan.Zero);
                return;
            }

            _states.Remove(id);
            AppendRecord(ShareRecords.Tombstone(id), effects);
        }

        _deletedTopics.Clear();
    }

    private void AppendRecord(in CoordinatorRecord record, CoordinatorEffects effects)
    {
        _pruneScheduler.CountRecord();
        effects.Append(record);
    }

    /// <summary>Tracks how many bytes are left in the record batch of one step.</summary>
    private sealed class BatchBudget(long remainingBytes)
    {
        public bool TryReserve(in SharePartitionId id, int batches)
        {
            var bytes = ShareRecords.MaxBytesOf(id, batches);
            if (bytes > remainingBytes)
            {
                return false;
            }

            remainingBytes -= bytes;
            return true;
        }
    }
}
