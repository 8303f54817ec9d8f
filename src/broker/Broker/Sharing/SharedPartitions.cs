using System.Collections.Concurrent;
using Milena.Coordinators.Share;
using Milena.Model;

namespace Milena.Broker.Sharing;

/// <summary>The active share partitions of this broker: one for each share group and locally led partition.</summary>
public sealed class SharedPartitions
{
    private readonly ConcurrentDictionary<SharePartitionId, SharedPartition> _partitions = new();
    private readonly BrokerContext _broker;
    private readonly ShareGroupSettings _settings;
    private readonly ShareStates _states;
    private readonly DeadLetters _deadLetters;

    public SharedPartitions(BrokerContext broker, ShareStates states, DeadLetters deadLetters)
    {
        _broker = broker;
        _states = states;
        _deadLetters = deadLetters;
        _settings = new ShareGroupSettings(broker.Settings);
        broker.Replicas.Directory.LeadershipChanged += replica =>
            RemovePartitionsWhere(
                partition => partition.Replica.TopicPartition == replica.TopicPartition && !partition.IsLeading);
    }

    internal ShareGroupSettings Settings => _settings;

    /// <summary>Finds a share partition, or creates it at the group's first fetch.</summary>
    /// <returns>None, or the error if this broker cannot serve the partition.</returns>
    internal ErrorCode FindOrCreate(SharePartitionId id, out SharedPartition? partition)
    {
        partition = null;
        var error = _broker.FindLeader(id.TopicId, id.Partition, currentLeaderEpoch: -1, out var replica);
        if (error != ErrorCode.None)
        {
            return error;
        }

        var leadership = replica!.Leadership;
        while (true)
        {
            if (_partitions.TryGetValue(id, out partition))
            {
                if (partition is { Error: ErrorCode.None, IsRetired: false }
                    && ReferenceEquals(partition.Replica, replica)
                    && partition.LeaderEpoch == leadership.Epoch)
                {
                    return ErrorCode.None;
                }

                // The error that ended the partition is reported once. The next fetch starts from the persisted state.
                RemoveAndEnd(partition, ErrorCode.NotLeaderOrFollower);
                if (partition.Error != ErrorCode.NotLeaderOrFollower)
                {
                    return partition.Error;
                }
            }

            partition = new SharedPartition(id, replica, leadership.Epoch, _broker, _settings, _states, _deadLetters);
            if (_partitions.TryAdd(id, partition))
            {
                return ErrorCode.None;
            }

            partition.End(ErrorCode.NotLeaderOrFollower);
        }
    }

    /// <summary>The partition if the group has fetched from it here.</summary>
    internal SharedPartition? FindExisting(SharePartitionId id) => _partitions.GetValueOrDefault(id);

    /// <summary>
    /// Unloads the partitions of a group that has no sessions on this broker. An administrator may now reset the
    /// group's offsets at the share coordinator, which would make the loaded state stale.
    /// </summary>
    /// <param name="isIdle">Checked again after all changes are persisted.</param>
    internal Task RemoveIdleGroupAsync(string group, Func<bool> isIdle)
    {
        return Task.WhenAll(_partitions.Values.Where(partition => partition.Id.Group == group).Select(RemoveIdleAsync));

        async Task RemoveIdleAsync(SharedPartition partition)
        {
            await partition.WhenWrittenAsync();
            if (!isIdle() || partition.IsRetired)
            {
                return;
            }

            await partition.RetireAsync();

            // A fetch may have replaced it, and ending it again would clear the alert of its successor.
            if (FindExisting(partition.Id) == partition)
            {
                RemoveAndEnd(partition, ErrorCode.NotLeaderOrFollower);
            }
        }
    }

    private void RemovePartitionsWhere(Func<SharedPartition, bool> isObsolete)
    {
        foreach (var partition in _partitions.Values.Where(isObsolete))
        {
            RemoveAndEnd(partition, ErrorCode.NotLeaderOrFollower);
        }
    }

    private void RemoveAndEnd(SharedPartition partition, ErrorCode error)
    {
        _partitions.TryRemove(new KeyValuePair<SharePartitionId, SharedPartition>(partition.Id, partition));
        partition.End(error);
    }
}
