using Milena.Coordinators.Groups;
using Milena.Coordinators.Runtime;
using Milena.Protocol;

namespace Milena.Coordinators.Share;

/// <summary>
/// The states of share partitions as records of <c>__share_group_state</c>, in Kafka's schemas: a snapshot, and updates
/// that add to it.
/// </summary>
internal static class ShareRecords
{
    /// <summary>The maximum size of a state batch: two offsets, a state, a count and its tagged fields.</summary>
    private const int BytesPerBatch = 20;

    private const long MaxBytesPerChar = 3;
    private const int RecordOverheadBytes = 128;

    public static CoordinatorRecord Snapshot(in SharePartitionId id, ShareState state) => new(
        new ShareSnapshotKey { GroupId = id.Group, TopicId = id.TopicId, Partition = id.Partition },
        new ShareSnapshotValue
        {
            SnapshotEpoch = state.SnapshotEpoch,
            StateEpoch = state.StateEpoch,
            LeaderEpoch = state.LeaderEpoch,
            StartOffset = state.StartOffset,
            DeliveryCompleteCount = state.CompleteCount,
            CreateTimestamp = state.CreatedMs,
            WriteTimestamp = state.WrittenMs,
            HasProgress = state.HasProgress,
            StateBatches =
            [
                .. state.Batches.Select(batch => new ShareSnapshotValue.StateBatch
                {
                    FirstOffset = batch.First,
                    LastOffset = batch.Last,
                    DeliveryState = batch.State,
                    DeliveryCount = batch.DeliveryCount
                }),
            ],
        });

    /// <param name="batches">The batches that have changed.</param>
    public static CoordinatorRecord Update(
        in SharePartitionId id, ShareState state, IReadOnlyList<StateBatch> batches) => new(
        new ShareUpdateKey { GroupId = id.Group, TopicId = id.TopicId, Partition = id.Partition },
        new ShareUpdateValue
        {
            SnapshotEpoch = state.SnapshotEpoch,
            LeaderEpoch = state.LeaderEpoch,
            StartOffset = state.StartOffset,
            DeliveryCompleteCount = state.CompleteCount,
            StateBatches =
            [
                .. batches.Select(batch => new ShareUpdateValue.StateBatch
                {
                    FirstOffset = batch.First,
                    LastOffset = batch.Last,
                    DeliveryState = batch.State,
                    DeliveryCount = batch.DeliveryCount
                }),
            ],
        });

    public static CoordinatorRecord Tombstone(in SharePartitionId id) =>
        new(new ShareSnapshotKey { GroupId = id.Group, TopicId = id.TopicId, Partition = id.Partition }, Value: null);

    /// <summary>Returns an upper bound for the size of a record with the given number of state batches.</summary>
    public static long MaxBytesOf(in SharePartitionId id, int batches) =>
        (MaxBytesPerChar * id.Group.Length) + RecordOverheadBytes + ((long)batches * BytesPerBatch);

    /// <summary>Applies a record to the states.</summary>
    /// <returns>False for a record of another kind, or one that cannot be read.</returns>
    public static bool TryReplay(byte[] key, byte[]? value, Dictionary<SharePartitionId, ShareState> states)
    {
        if (!RecordPrefix.TrySplit(key, out var keyType, out var keyBody))
        {
            return false;
        }

        switch (keyType)
        {
            case ShareSnapshotKey.ApiKey when ShareSnapshotKey.TryRead(keyBody, version: 0, out var snapshot):
                return TryReplaySnapshot(new(snapshot.GroupId, snapshot.TopicId, snapshot.Partition), value, states);
            case ShareUpdateKey.ApiKey when ShareUpdateKey.TryRead(keyBody, version: 0, out var update):
                return TryReplayUpdate(new(update.GroupId, update.TopicId, update.Partition), value, states);
            default:
                return false;
        }
    }

    private static bool TryReplaySnapshot(
        in SharePartitionId id, byte[]? value, Dictionary<SharePartitionId, ShareState> states)
    {
        if (value is null)
        {
            states.Remove(id);
            return true;
        }

        if (!RecordPrefix.TryReadValue(value, out ShareSnapshotValue? snapshot))
        {
            return false;
        }

        var batches = snapshot.StateBatches.ConvertAll(
            batch => new StateBatch(batch.FirstOffset, batch.LastOffset, batch.DeliveryState, batch.DeliveryCount));
        if (!StateBatches.AreInOrder(batches))
        {
            return false;
        }

        states[id] = new ShareState(
            snapshot.SnapshotEpoch, snapshot.StateEpoch, snapshot.LeaderEpoch, snapshot.StartOffset,
            snapshot.DeliveryCompleteCount, snapshot.CreateTimestamp,
            snapshot.WriteTimestamp, batches)
        {
            HasProgress = snapshot.HasProgress,
        };
        return true;
    }

    private static bool TryReplayUpdate(
        in SharePartitionId id, byte[]? value, Dictionary<SharePartitionId, ShareState> states)
    {
        if (value is null)
        {
            return true;
        }

        if (!RecordPrefix.TryReadValue(value, out ShareUpdateValue? update))
        {
            return false;
        }

        var batches = update.StateBatches.ConvertAll(
            batch => new StateBatch(batch.FirstOffset, batch.LastOffset, batch.DeliveryState, batch.DeliveryCount));
        // An update whose snapshot was pruned belongs to a state that was deleted.
        if (!StateBatches.AreInOrder(batches) || !states.TryGetValue(id, out var state))
        {
            return false;
        }

        states[id] = state.WithUpdate(update.LeaderEpoch, update.StartOffset, update.DeliveryCompleteCount, batches);
        return true;
    }
}
