using Milena.Coordinators.Groups.Offsets;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Protocol.Migrations;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Broker.Fetching;

/// <summary>
/// Reads the partitions of a fetch from their logs, in order, within its limits. Copies no record bytes.
/// </summary>
public sealed class FetchReader(BrokerContext broker)
{
    private readonly RackAwareReplicaSelector _selector = new(broker);

    /// <param name="isFirstRead">
    /// True for the first read of a fetch. Only then is the follower's position reported to the replica.
    /// </param>
    public FetchReadResult Read(
        IReadOnlyCollection<FetchPartitionState> partitions, in FetchLimits limits, bool isFirstRead)
    {
        var result = new FetchReadResult();
        result.Partitions.Capacity = partitions.Count;
        var remainingBytes = (long)limits.MaxBytes;
        foreach (var state in partitions)
        {
            var data = new FetchResponse.PartitionData
            {
                PartitionIndex = state.Key.Partition,
                HighWatermark = -1,
                Records = Records.Empty,
            };
            var budget = new ReadBudget(
                (int)Math.Min(remainingBytes, state.MaxBytes),
                AtLeastOneBatch: result.Bytes == 0 && !limits.IsOverQuota);
            try
            {
                data.ErrorCode = ReadPartition(state, data, limits, budget, isFirstRead);
            }
            catch (LogIOException)
            {
                // The disk failure was already reported where it happened. Other partitions may be on another disk, so
                // continue with them.
                data.ErrorCode = ErrorCode.KafkaStorageError;
            }

            result.Add(state, data, isForFollower: limits.Follower is not null);
            remainingBytes = Math.Max(0, remainingBytes - data.Records.Length);
        }

        return result;
    }

    /// <summary>The readable local replicas of the partitions. Only these can wake a waiting fetch.</summary>
    public List<Replica> GetReadableReplicas(IEnumerable<FetchPartitionState> partitions, in FetchLimits limits)
    {
        var replicas = new List<Replica>();
        foreach (var state in partitions)
        {
            if (FindReadableReplica(state, limits, out _) == ErrorCode.None
                && broker.Replicas.Find(state.Key.Resolve(broker)) is { } replica)
            {
                replicas.Add(replica);
            }
        }

        return replicas;
    }

    /// <summary>
    /// Counts a response that is being sent. Bytes of throttled partitions that go to a follower count toward the
    /// throttle.
    /// </summary>
    public void CountSent(FetchReadResult result, bool isToFollower)
    {
        var traffic = broker.Replicas.Traffic;
        foreach (var (state, data) in result.Partitions)
        {
            var topic = state.Key.Topic;
            var isKnown = broker.ResolveTopic(ref topic, state.Key.TopicId) == ErrorCode.None;
            if (!isToFollower)
            {
                traffic.Fetched(isKnown ? topic : null, data.ErrorCode == ErrorCode.None, data.Records.Length);
            }
            else if (isKnown && !data.Records.IsEmpty)
            {
                broker.Replicas.LeaderThrottle.Record(
                    new TopicPartition(topic, state.Key.Partition), data.Records.Length);
                traffic.SentToFollower(topic, data.Records.Length);
            }
        }
    }

    private ErrorCode ReadPartition(
        FetchPartitionState state,
        FetchResponse.PartitionData data,
        in FetchLimits limits,
        ReadBudget budget,
        bool isFirstRead)
    {
        state.BeginRead();
        var error = FindReadableReplica(state, limits, out var replica);
        if (error != ErrorCode.None)
        {
            if (error is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId
                or ErrorCode.TopicAuthorizationFailed))
            {
                data.AbortedTransactions = null;
            }

            if (error is ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch)
            {
                ReplicaReader.AddLeaderHint(broker, state.Key, data);
            }

            return error;
        }

        var isInSync = false;
        if (limits.Follower is { } follower)
        {
            var followerStatus = CheckFollower(follower, state);
            if (followerStatus.Error != ErrorCode.None)
            {
                return followerStatus.Error;
            }

            isInSync = followerStatus.IsInSync;
        }

        // Watch before reading anything, so that a change during the read makes the partition ready again.
        limits.Ready?.Watch(state, replica!);
        var reader = new ReplicaReader(broker, _selector, replica!, state, data, limits, budget, isInSync);
        var readError = reader.Read(isFirstRead);
        if (limits.Follower is null)
        {
            TrackOvertaking(limits.Client.Connection, replica!, state.FetchOffset, readError);
        }

        if (Release05Fetch.HasFieldsToTranslate(data, limits.Client.ApiVersion) && RunsRelease05(limits))
        {
            Release05Fetch.WriteOldFields(data);
        }

        return readError;
    }

    /// <summary>A follower's registration is that of the fetching process: see <see cref="CheckFollower"/>.</summary>
    private bool RunsRelease05(in FetchLimits limits)
    {
        if (limits.Follower is not { } follower)
        {
            var connection = limits.Client.Connection;
            return Release05Peers.IsClient(connection.SoftwareName, connection.SoftwareVersion);
        }

        return !broker.Image.Brokers.TryGetValue(follower.BrokerId, out var registration)
            || ReleaseFeatures.GetBrokerLevel(registration) < ReleaseLevels.Release06;
    }

    private static void TrackOvertaking(ClientConnection connection, Replica replica, long offset, ErrorCode error)
    {
        var isOvertaken = error == ErrorCode.OffsetOutOfRange && offset < replica.StartOffset;
        if (isOvertaken && ClientDefaults.MayResetToEnd(connection.SoftwareName))
        {
            connection.Overtaken.Add(replica.TopicPartition);
        }
        else
        {
            connection.Overtaken.Remove(replica.TopicPartition);
        }
    }

    private ErrorCode FindReadableReplica(FetchPartitionState state, in FetchLimits limits, out Replica? replica)
    {
        replica = null;
        var topic = state.Key.Topic;
        var error = broker.ResolveTopic(ref topic, state.Key.TopicId);
        if (error != ErrorCode.None)
        {
            return error;
        }

        if (!limits.MayRead(topic))
        {
            return ErrorCode.TopicAuthorizationFailed;
        }

        var partition = new TopicPartition(topic, state.Key.Partition);
        return broker.FindLeader(partition, state.CurrentLeaderEpoch, out replica, limits.AnyReplica);
    }

    /// <summary>
    /// Checks that the follower is an assigned replica with its current broker epoch. Only then may it read uncommitted
    /// records and report its position.
    /// </summary>
    private (ErrorCode Error, bool IsInSync) CheckFollower(FetchingFollower follower, FetchPartitionState state)
    {
        var partition = state.Key.Resolve(broker);
        if (broker.Image.FindTopic(partition.Topic)?.Find(partition.Partition) is not { } assigned
            || !assigned.Replicas.Contains(follower.BrokerId))
        {
            // A follower with a leader epoch may know an assignment that this broker has not seen yet, so it gets an
            // error that it retries.
            var error = state.CurrentLeaderEpoch >= 0 ? ErrorCode.UnknownLeaderEpoch : ErrorCode.NotLeaderOrFollower;
            return (error, IsInSync: false);
        }

        if (!broker.Image.Brokers.TryGetValue(follower.BrokerId, out var registration)
            || registration.Epoch != follower.BrokerEpoch)
        {
            return (ErrorCode.NotLeaderOrFollower, IsInSync: false);
        }

        return (ErrorCode.None, IsInSync: assigned.Isr.Contains(follower.BrokerId));
    }
}
