using System.Diagnostics.CodeAnalysis;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Coordinators.Groups.Offsets;

/// <summary>Applies the records of committed offsets to the groups.</summary>
internal sealed class OffsetReplay(GroupTable groups, RecoveryForks forks)
{
    private const int NoLeaderEpoch = -1;

    /// <summary>The leader epoch in which the next record was written.</summary>
    public int LeaderEpoch { get; set; } = int.MaxValue;

    /// <summary>Replays an offset that takes effect only when the producer's transaction commits.</summary>
    public bool TryReplayInTransaction(TransactionalProducer producer, ReadOnlyMemory<byte> keyBody, byte[]? value)
    {
        if (!TryReadOffset(keyBody, value, out var key, out var committed) || committed is null)
        {
            return false;
        }

        groups.PendingOffsets.Set(producer, key.Group, key.Topic, key.Partition, committed.Value);
        return true;
    }

    /// <summary>Stores an offset in its group, where it takes effect.</summary>
    public void Commit(string groupId, string topic, int partition, CommittedOffset committed) =>
        groups.GetOrCreateForOffsets(groupId).Offsets.Set(topic, partition, committed);

    public bool TryReplay(ReadOnlyMemory<byte> keyBody, byte[]? value)
    {
        if (!TryReadOffset(keyBody, value, out var key, out var committed))
        {
            return false;
        }

        groups.PendingOffsets.Supersede(key.Group, key.Topic, key.Partition);
        if (committed is not null)
        {
            Commit(key.Group, key.Topic, key.Partition, committed.Value);
        }
        else if (groups.TryGet(key.Group, out var group))
        {
            group.Offsets.Remove(key.Topic, key.Partition);
        }

        return true;
    }

    /// <param name="committed">Null if the record is a tombstone.</param>
    private bool TryReadOffset(
        ReadOnlyMemory<byte> keyBody,
        byte[]? value,
        [NotNullWhen(true)] out OffsetCommitKey? key,
        out CommittedOffset? committed)
    {
        committed = null;
        if (!OffsetCommitKey.TryRead(keyBody, version: 0, out key))
        {
            return false;
        }

        if (value is null)
        {
            return true;
        }

        if (!RecordPrefix.TryReadValue(value, out OffsetCommitValue? recorded))
        {
            return false;
        }

        var offset = OffsetRecords.ToOffset(recorded);
        var maxOffset = forks.GetMaxOffset(key.Topic, key.Partition, LeaderEpoch);
        committed = offset.Offset > maxOffset ? offset with { Offset = maxOffset, LeaderEpoch = NoLeaderEpoch } : offset;
        return true;
    }
}
