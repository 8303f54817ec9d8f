using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Share;

/// <summary>The progress of share groups: the states in one partition of <c>__share_group_state</c>.</summary>
/// <remarks>
/// Partition leaders read and write the states; group coordinators create and delete them. As with groups, the state changes when a request is
/// handled, and the response waits until its record is committed.
/// </remarks>
public sealed class ShareCoordinator : ICoordinator
{
    /// <summary>The timer that continues removing the states of deleted topics.</summary>
    private static readonly TimerName Deletion = new("share-deleted-topics", "");

    private readonly Dictionary<SharePartitionId, ShareState> _states = [];
    private readonly HashSet<Guid> _deletedTopics = [];
    private readonly ShareSettings _settings;
    private readonly ShareResponses _responses;
    private readonly SharePruneScheduler _pruning;

    public ShareCoordinator(ShareSettings settings)
    {
        _settings = settings;
        _responses = new ShareResponses(_states);
        _pruning = new SharePruneScheduler(settings, _states);
    }

    /// <summary>The number of unreadable records that the replay skipped.</summary>
    public long MalformedRecords { get; private set; }

    public int Count => _states.Count;

    public void Replay(byte[] key, byte[]? value, DateTimeOffset recordTime)
    {
        _pruning.Written();
        MalformedRecords += ShareRecords.TryReplay(key, value, _states) ? 0 : 1;
    }

    public void Loaded(DateTimeOffset now, CoordinatorEffects effects) => _pruning.Loaded(effects);

    public void Handle(in CoordinatorRequest request, DateTimeOffset now, CoordinatorEffects effects)
    {
        var nowMs = now.ToUnixTimeMilliseconds();
        // The records of a step must fit into one batch. The sender retries the partitions that do not fit.
        var budget = new BatchBudget(_settings.MaxBatchBytes);
        effects.Reply(request.ReplyTo, request.Request switch
        {
            InitializeShareGroupStateRequest initialize => new InitializeShareGroupStateResponse
            {
                Results = initialize.Topics.ConvertAll(topic => new InitializeShareGroupStateResponse.InitializeStateResult
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.ConvertAll(partition =>
                        Initialize(new(initialize.GroupId, topic.TopicId, partition.Partition), partition, nowMs, effects, budget)),
                }),
            },
            WriteShareGroupStateRequest write => new WriteShareGroupStateResponse
            {
                Results = write.Topics.ConvertAll(topic => new WriteShareGroupStateResponse.WriteStateResult
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.ConvertAll(
                        partition => Write(new(write.GroupId, topic.TopicId, partition.Partition), partition, nowMs, effects, budget)),
                }),
            },
            DeleteShareGroupStateRequest delete => new DeleteShareGroupStateResponse
            {
                Results = delete.Topics.ConvertAll(topic => new DeleteShareGroupStateResponse.DeleteStateResult
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.ConvertAll(
                        partition => Delete(new(delete.GroupId, topic.TopicId, partition.Partition), effects, budget)),
                }),
            },
            ReadShareGroupStateRequest read => new ReadShareGroupStateResponse
            {
                Results = read.Topics.ConvertAll(topic => new ReadShareGroupStateResponse.ReadStateResult
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.ConvertAll(
                        partition => Read(new(read.GroupId, topic.TopicId, partition.Partition), partition.LeaderEpoch, effects, budget)),
                }),
            },
            ReadShareGroupStateSummaryRequest summary => _responses.Summarize(summary),
            _ => throw new ArgumentException($"{request.Request.GetType().Name} is no affair of the share coordinator.", nameof(request)),
        });
    }

    /// <summary>Removes the states of deleted topics.</summary>
    public void TopicsDeleted(IEnumerable<Guid> topicIds, CoordinatorEffects effects)
    {
        _deletedTopics.UnionWith(topicIds);
        RemoveDeleted(effects);
    }

    public void TimerFired(TimerName timer, DateTimeOffset now, CoordinatorEffects effects)
    {
        if (timer == Deletion)
        {
            RemoveDeleted(effects);
        }
        else
        {
            _pruning.TimerFired(timer, now, effects);
        }
    }

    public void Returned(object call, DateTimeOffset now, CoordinatorEffects effects) => _pruning.Returned((PruneShareLog)call, now, effects);

    public void Unload(DateTimeOffset now, CoordinatorEffects effects)
    {
        // Every request is served in the step that handles it.
    }

    /// <summary>The state as text, one sorted line per share partition, for tests that compare two coordinators.</summary>
    public IReadOnlyList<string> Snapshot() => [.. _states.Select(state => $"{state.Key}: {state.Value}").Order(StringComparer.Ordinal)];

    private InitializeShareGroupStateResponse.PartitionResult Initialize(
        in SharePartitionId id, InitializeShareGroupStateRequest.PartitionData request, long nowMs, CoordinatorEffects effects, BatchBudget budget)
    {
        var current = _states.GetValueOrDefault(id);
        var (error, message) = ShareResponses.CheckPartition(id);
        if (error == ErrorCode.None && current?.StateEpoch > request.StateEpoch)
        {
            error = ErrorCode.FencedStateEpoch;
            message = $"The state has epoch {current.StateEpoch}, which is later than {request.StateEpoch}.";
        }
        else if (error == ErrorCode.None && current is { StartOffset: >= 0 } && current.StateEpoch == request.StateEpoch)
        {
            // Ignore a late request: the group has made progress since. A reset would have a later epoch.
            return new() { Partition = id.Partition };
        }
        else if (error == ErrorCode.None && !budget.Takes(id, 0))
        {
            (error, message) = ShareResponses.TooMuch;
        }

        if (error == ErrorCode.None)
        {
            var state = new ShareState(
                (current?.SnapshotEpoch ?? -1) + 1, request.StateEpoch, current?.LeaderEpoch ?? 0, request.StartOffset, 0, nowMs, nowMs, []);
            _states[id] = state;
            Append(ShareRecords.Snapshot(id, state), effects);
        }

        return new() { Partition = id.Partition, ErrorCode = error, ErrorMessage = message };
    }

    private WriteShareGroupStateResponse.PartitionResult Write(
        in SharePartitionId id, WriteShareGroupStateRequest.PartitionData request, long nowMs, CoordinatorEffects effects, BatchBudget budget)
    {
        var batches = request.StateBatches.ConvertAll(
            batch => new StateBatch(batch.FirstOffset, batch.LastOffset, batch.DeliveryState, batch.DeliveryCount));
        var state = _states.GetValueOrDefault(id);
        var (error, message) = ShareResponses.Check(id, state, request, batches);
        if (error == ErrorCode.None && !budget.Takes(id, state!.Batches.Count + batches.Count))
        {
            (error, message) = ShareResponses.TooMuch;
        }

        if (error == ErrorCode.None)
        {
            var next = state!.With(request.LeaderEpoch, request.StartOffset, request.DeliveryCompleteCount, batches) with
            {
                StateEpoch = Math.Max(state.StateEpoch, request.StateEpoch)
            };
            // A new state epoch needs a snapshot: an update record has no state epoch, so a replay could not tell which updates precede the new
            // epoch.
            var isSnapshot = next.Updates > _settings.UpdatesPerSnapshot || next.StateEpoch != state.StateEpoch;
            _states[id] = next = isSnapshot ? next with { SnapshotEpoch = state.SnapshotEpoch + 1, WrittenMs = nowMs, Updates = 0 } : next;
            Append(isSnapshot ? ShareRecords.Snapshot(id, next) : ShareRecords.Update(id, next, batches), effects);
        }

        return new() { Partition = id.Partition, ErrorCode = error, ErrorMessage = message };
    }

    private ReadShareGroupStateResponse.PartitionResult Read(in SharePartitionId id, int leaderEpoch, CoordinatorEffects effects, BatchBudget budget)
    {
        var state = _states.GetValueOrDefault(id);
        var (error, message) = ShareResponses.CheckReader(id, state, leaderEpoch);
        if (error == ErrorCode.None && leaderEpoch > state!.LeaderEpoch)
        {
            // Record the new leader epoch: the former leader must not write after the new leader has read.
            if (budget.Takes(id, 0))
            {
                _states[id] = state = state.With(leaderEpoch, state.StartOffset, state.CompleteCount, []);
                Append(ShareRecords.Update(id, state, []), effects);
            }
            else
            {
                (error, message) = ShareResponses.TooMuch;
            }
        }

        return error != ErrorCode.None
            ? new() { Partition = id.Partition, ErrorCode = error, ErrorMessage = message }
            : new()
            {
                Partition = id.Partition,
                StateEpoch = state!.StateEpoch,
                StartOffset = state.StartOffset,
                StateBatches =
                [
                    .. state.Batches.Select(batch => new ReadShareGroupStateResponse.StateBatch
                    {
                        FirstOffset = batch.First,
                        LastOffset = batch.Last,
                        DeliveryState = batch.State,
                        DeliveryCount = batch.DeliveryCount
                    }),
                ],
            };
    }

    private DeleteShareGroupStateResponse.PartitionResult Delete(in SharePartitionId id, CoordinatorEffects effects, BatchBudget budget)
    {
        var (error, message) = ShareResponses.CheckPartition(id);
        if (error == ErrorCode.None && _states.ContainsKey(id))
        {
            if (budget.Takes(id, 0))
            {
                _states.Remove(id);
                Append(ShareRecords.Tombstone(id), effects);
            }
            else
            {
                (error, message) = ShareResponses.TooMuch;
            }
        }

        return new() { Partition = id.Partition, ErrorCode = error, ErrorMessage = message };
    }

    private void RemoveDeleted(CoordinatorEffects effects)
    {
        var budget = new BatchBudget(_settings.MaxBatchBytes);
        foreach (var id in _states.Keys.Where(id => _deletedTopics.Contains(id.TopicId)).ToList())
        {
            if (!budget.Takes(id, 0))
            {
                effects.SetTimer(Deletion, TimeSpan.Zero);
                return;
            }

            _states.Remove(id);
            Append(ShareRecords.Tombstone(id), effects);
        }

        _deletedTopics.Clear();
    }

    private void Append(in CoordinatorRecord record, CoordinatorEffects effects)
    {
        _pruning.Written();
        effects.Append(record);
    }

    /// <summary>What the batch of one step has space for, in bytes.</summary>
    private sealed class BatchBudget(long left)
    {
        public bool Takes(in SharePartitionId id, int batches)
        {
            var bytes = ShareRecords.MaxBytesOf(id, batches);
            if (bytes > left)
            {
                return false;
            }

            left -= bytes;
            return true;
        }
    }
}
