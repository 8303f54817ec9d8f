using Akka.Actor;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Broker.Fetching;

/// <summary>Reads the partitions of a fetch from their logs, in order, within its limits. Copies no record bytes.</summary>
public sealed class FetchReader(BrokerContext broker)
{
    private readonly CloserReplicas _closer = new(broker);

    /// <param name="isFirstLook">What a follower's fetch says of the follower's own log counts once, when the fetch comes.</param>
    public FetchReadResult Read(IReadOnlyCollection<FetchPartitionState> partitions, in FetchLimits limits, bool isFirstLook)
    {
        var result = new FetchReadResult();
        var left = (long)limits.MaxBytes;
        foreach (var state in partitions)
        {
            var data = new FetchResponse.PartitionData { PartitionIndex = state.Key.Partition, HighWatermark = -1, Records = Records.Empty };
            var error = TryReadPartition(state, data, limits, (int)Math.Min(left, state.MaxBytes), atLeastOneBatch: result.Bytes == 0, isFirstLook);
            if (error != ErrorCode.None)
            {
                data.ErrorCode = error;
                result.HasErrors = true;
            }

            result.HasErrors |= data.DivergingEpoch.Epoch >= 0;
            result.HasBetter |= data.PreferredReadReplica >= 0;
            result.HasTiered |= state.IsTiered;
            result.HasNews |= limits.Follower is not null && !state.Knows(data.HighWatermark, data.LogStartOffset);
            if (state.HeldBackFor > TimeSpan.Zero && state.HeldBackFor < result.LookAgainIn)
            {
                result.LookAgainIn = state.HeldBackFor;
            }

            result.Bytes += data.Records.Length;
            left = Math.Max(0, left - data.Records.Length);
            result.Partitions.Add((state, data));
        }

        return result;
    }

    /// <summary>Those of the partitions that are here; the others cannot be waited on.</summary>
    public List<Replica> ReplicasOf(IEnumerable<FetchPartitionState> partitions, in FetchLimits limits)
    {
        var replicas = new List<Replica>();
        foreach (var state in partitions)
        {
            if (Locate(state, limits, out _) == ErrorCode.None && broker.Replicas.Find(PartitionOf(state)) is { } replica)
            {
                replicas.Add(replica);
            }
        }

        return replicas;
    }

    /// <summary>An answer goes out. What a follower is sent of throttled partitions counts towards their limit.</summary>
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
                broker.Replicas.LeaderThrottle.Record(new TopicPartition(topic, state.Key.Partition), data.Records.Length);
                traffic.SentToFollower(topic, data.Records.Length);
            }
        }
    }

    private ErrorCode TryReadPartition(
        FetchPartitionState state, FetchResponse.PartitionData data, in FetchLimits limits, int maxBytes, bool atLeastOneBatch, bool isFirstLook)
    {
        try
        {
            return ReadPartition(state, data, limits, maxBytes, atLeastOneBatch, isFirstLook);
        }
        catch (LogIOException)
        {
            // The disk's failure was told where it happened; the other partitions may lie on another one.
            return ErrorCode.KafkaStorageError;
        }
    }

    private ErrorCode ReadPartition(
        FetchPartitionState state, FetchResponse.PartitionData data, in FetchLimits limits, int maxBytes, bool atLeastOneBatch, bool isFirstLook)
    {
        (state.IsSettled, state.IsServed, state.IsOutrun, state.IsTiered, state.HeldBackFor) = (false, false, false, false, TimeSpan.Zero);
        if (Locate(state, limits, out var replica) is var error and not ErrorCode.None)
        {
            if (error is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId or ErrorCode.TopicAuthorizationFailed))
            {
                data.AbortedTransactions = null;
            }

            if (error is ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch)
            {
                NameLeader(state, data);
            }

            return error;
        }

        var isInSync = false;
        if (limits.Follower is { } asking && CheckFollower(asking, state, out isInSync) is var refused and not ErrorCode.None)
        {
            return refused;
        }

        // Before anything is looked at: what changes meanwhile makes it ready again.
        limits.Ready?.Watch(state, replica!);
        var log = replica!.Log;
        var highWatermark = replica.HighWatermark;
        // While it is in sync, nothing is committed that it lacks, and the leader would send the consumer back.
        if (limits.Follower is null && replica.WaitsForRoom && state.FetchOffset >= highWatermark
            && broker.Image.FindTopic(replica.Id.TopicId)?.Find(replica.Id.Partition)?.Isr.Contains(broker.BrokerId) != true)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        var lastStable = Math.Min(highWatermark, replica.LastStableOffset);
        data.HighWatermark = highWatermark;
        data.LastStableOffset = lastStable;
        data.LogStartOffset = limits.Follower is null ? replica.StartOffset : log.LogStartOffset;
        if (state.LastFetchedEpoch >= 0 && Diverges(replica, state, data))
        {
            return ErrorCode.None;
        }

        var offset = state.FetchOffset;
        var isTiered = limits.Follower is null && log.Settings.RemoteStorageEnable;
        while (isTiered && offset < log.LogStartOffset)
        {
            if (ReadTier(state, replica, data, limits, maxBytes, atLeastOneBatch, ref offset) is { } answer)
            {
                return answer;
            }
        }

        // Of a tiered log, Read tells when the local start has moved meanwhile.
        if ((!isTiered && offset < log.LogStartOffset) || offset > log.LogEndOffset)
        {
            (data.HighWatermark, data.LastStableOffset, data.LogStartOffset, data.AbortedTransactions) = (-1, -1, -1, null);
            return limits.Follower is null && state.FetchOffset > log.LogEndOffset ? Beyond(state, replica, data) : ErrorCode.OffsetOutOfRange;
        }

        if (limits.Follower is { } follower && isFirstLook && HoldsAllBelow(state, log))
        {
            // In the epoch that it was checked against: what was found in the log counts for nothing if the replica has left it meanwhile.
            replica.Actor.Tell(new ReplicaActor.FollowerFetched(follower.BrokerId, follower.BrokerEpoch, state.CurrentLeaderEpoch, state.FetchOffset, state.LogStartOffset, log.LogEndOffset), ActorRefs.NoSender);
        }

        data.AbortedTransactions = limits.Committed ? [] : null;
        TellPurgedOffset(log, data, limits);
        if (limits.Rack is { } rack && _closer.Find(replica, state.FetchOffset, rack) is { } closer)
        {
            data.PreferredReadReplica = closer;
            return ErrorCode.None;
        }

        // Whoever has all that is committed may be in sync before the metadata says so, and the high watermark waits for it.
        if (limits.Follower is not null && !isInSync && state.FetchOffset < highWatermark)
        {
            state.HeldBackFor = broker.Replicas.LeaderThrottle.PauseOf(replica.TopicPartition);
            if (state.HeldBackFor > TimeSpan.Zero)
            {
                return ErrorCode.None;
            }
        }

        var end = limits.Follower is not null ? log.LogEndOffset : limits.Committed ? lastStable : highWatermark;
        if (offset < end && (maxBytes > 0 || atLeastOneBatch))
        {
            var slice = log.Read(offset, end, maxBytes, atLeastOneBatch, out var info);
            if (info.Error == ErrorCode.NotLeaderOrFollower && !ReferenceEquals(log, replica.Log))
            {
                // It has just moved to another log directory.
                log = replica.Log;
                slice = log.Read(offset, end, maxBytes, atLeastOneBatch, out info);
            }

            if (info.Error == ErrorCode.OffsetOutOfRange && isTiered)
            {
                // The local log has just let go of it, and the next look finds it in the tiered storage.
                return ErrorCode.None;
            }

            if (info.Error != ErrorCode.None)
            {
                return info.Error;
            }

            if (slice is not null)
            {
                data.Records = new Records(slice);
                // A cleaner raises it before the segment that was read took its place.
                TellPurgedOffset(log, data, limits);
            }

            if (limits.Committed)
            {
                data.AbortedTransactions = [.. log.AbortedTransactions(offset, end)
                    .Select(aborted => new FetchResponse.AbortedTransaction { ProducerId = aborted.ProducerId, FirstOffset = aborted.FirstOffset })];
                if (slice is not null && log.FirstSegmentOffset > info.Start.SegmentBaseOffset)
                {
                    // The segment was deleted meanwhile, and with it what it knew of aborted transactions. The next look finds the start of the log behind it.
                    slice.Dispose();
                    (data.Records, data.AbortedTransactions) = (default, []);
                    return ErrorCode.None;
                }
            }
        }

        // One that is out of sync may be let in by what nobody tells this partition of: its broker is unfenced, a refusal is over.
        state.IsServed = !data.Records.IsEmpty;
        state.IsSettled = isInSync && (state.IsServed || state.FetchOffset >= end);
        return ErrorCode.None;
    }

    /// <summary>Followers hear how far tombstones are removed, in a field that Kafka uses for the metadata log alone.</summary>
    private static void TellPurgedOffset(Log log, FetchResponse.PartitionData data, in FetchLimits limits)
    {
        if (limits.Follower is not null && log.PurgedOffset is var purged and > 0)
        {
            data.SnapshotId = new() { EndOffset = purged };
        }
    }

    /// <summary>Reads what only the tiered storage has any more. It may still be on its way: then there is nothing yet, and the fetch is woken when it has come.</summary>
    /// <returns>Null where there is no record before those of the local log, at whose start the reader is to go on.</returns>
    private ErrorCode? ReadTier(
        FetchPartitionState state, Replica replica, FetchResponse.PartitionData data, in FetchLimits limits, int maxBytes, bool atLeastOneBatch, ref long offset)
    {
        data.AbortedTransactions = limits.Committed ? [] : null;
        if (!replica.Leadership.IsLeader)
        {
            // Only leaders know what is there.
            NameLeader(state, data);
            return ErrorCode.NotLeaderOrFollower;
        }

        if (replica.Tier is not { } tier)
        {
            // Where the partition starts is not known yet, and OFFSET_OUT_OF_RANGE would have the consumer begin anew.
            broker.Replicas.Tiers?.Hurry();
            return ErrorCode.None;
        }

        var localStart = replica.Log.LogStartOffset;
        if (tier.Read(offset, localStart, maxBytes, atLeastOneBatch) is not { } found)
        {
            (data.HighWatermark, data.LastStableOffset, data.LogStartOffset, data.AbortedTransactions) = (-1, -1, -1, null);
            return ErrorCode.OffsetOutOfRange;
        }

        if (found.IsBehind)
        {
            offset = localStart;
            return null;
        }

        data.Records = new Records(found.Records);
        state.IsTiered = !found.Records.IsEmpty;
        if (limits.Committed)
        {
            data.AbortedTransactions = [.. found.Aborted.Select(aborted => new FetchResponse.AbortedTransaction { ProducerId = aborted.ProducerId, FirstOffset = aborted.FirstOffset })];
        }

        return ErrorCode.None;
    }

    /// <summary>
    /// Told that its offset does not exist, a consumer begins anew, from the first record or behind the last: only who surely leads may say so. A follower may have less than
    /// was committed, and so may a former leader that is cut off, or was until a moment ago.
    /// </summary>
    private ErrorCode Beyond(FetchPartitionState state, Replica replica, FetchResponse.PartitionData data)
    {
        if (!broker.Replicas.Contact.IsRecent)
        {
            state.IsOutrun = true;
            return ErrorCode.NotLeaderOrFollower;
        }

        var leadership = replica.Leadership;
        if (leadership.IsLeader && broker.Image.FindTopic(replica.TopicPartition.Topic)?.Find(replica.TopicPartition.Partition)?.LeaderEpoch == leadership.Epoch)
        {
            return ErrorCode.OffsetOutOfRange;
        }

        NameLeader(state, data);
        return ErrorCode.NotLeaderOrFollower;
    }

    private ErrorCode Locate(FetchPartitionState state, in FetchLimits limits, out Replica? replica)
    {
        replica = null;
        var topic = state.Key.Topic;
        if (broker.ResolveTopic(ref topic, state.Key.TopicId) is var unknown and not ErrorCode.None)
        {
            return unknown;
        }

        if (!limits.MayRead(topic))
        {
            return ErrorCode.TopicAuthorizationFailed;
        }

        return broker.FindLeader(new TopicPartition(topic, state.Key.Partition), state.CurrentLeaderEpoch, out replica, limits.AnyReplica);
    }

    private TopicPartition PartitionOf(FetchPartitionState state)
    {
        var topic = state.Key.Topic;
        broker.ResolveTopic(ref topic, state.Key.TopicId);
        return new TopicPartition(topic, state.Key.Partition);
    }

    /// <summary>Only a replica's present incarnation sees what is not committed, and only what it says of its log counts.</summary>
    private ErrorCode CheckFollower(FetchingFollower follower, FetchPartitionState state, out bool isInSync)
    {
        var partition = PartitionOf(state);
        var assigned = broker.Image.FindTopic(partition.Topic)?.Find(partition.Partition);
        isInSync = assigned?.Isr.Contains(follower.BrokerId) is true;
        if (assigned?.Replicas.Contains(follower.BrokerId) is not true)
        {
            // It may know of an assignment that this broker has yet to hear of, and asks again; one without an epoch has no such excuse.
            return state.CurrentLeaderEpoch >= 0 ? ErrorCode.UnknownLeaderEpoch : ErrorCode.NotLeaderOrFollower;
        }

        return broker.Image.Brokers.TryGetValue(follower.BrokerId, out var registration) && registration.Epoch == follower.BrokerEpoch
            ? ErrorCode.None
            : ErrorCode.NotLeaderOrFollower;
    }

    /// <summary>Whether the follower's log is a part of ours: it showed so by the epoch of its last batch, or has none that we do not start after.</summary>
    private static bool HoldsAllBelow(FetchPartitionState state, Log log) =>
        state.CurrentLeaderEpoch >= 0 && (state.LastFetchedEpoch >= 0 || state.FetchOffset <= log.LogStartOffset);

    /// <summary>The client's log and ours part ways below its fetch offset: it must truncate first (KIP-595).</summary>
    private static bool Diverges(Replica replica, FetchPartitionState state, FetchResponse.PartitionData data)
    {
        var (epoch, endOffset) = replica.Log.EndOffsetForEpoch(state.LastFetchedEpoch);
        if (epoch == state.LastFetchedEpoch && endOffset >= state.FetchOffset)
        {
            return false;
        }

        data.DivergingEpoch = new() { Epoch = epoch, EndOffset = endOffset };
        return true;
    }

    private void NameLeader(FetchPartitionState state, FetchResponse.PartitionData data)
    {
        var partition = PartitionOf(state);
        if (broker.Image.FindTopic(partition.Topic)?.Find(partition.Partition) is { } registration)
        {
            data.CurrentLeader = new() { LeaderId = registration.Leader, LeaderEpoch = registration.LeaderEpoch };
        }
    }
}
