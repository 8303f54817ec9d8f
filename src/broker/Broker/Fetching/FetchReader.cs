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

    /// <param name="isFirstLook">True for the first read of a fetch. Only then is the follower's position reported to the replica.</param>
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
            result.HasLaterSegment |= state.HasLaterSegment;
            result.WithheldBytes += state.WithheldBytes;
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

    /// <summary>The local replicas of the partitions. A fetch cannot wait on the other partitions.</summary>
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

    /// <summary>Counts a response that is being sent. Bytes of throttled partitions that go to a follower count toward the throttle.</summary>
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
            // The disk failure was already reported where it happened. Other partitions may be on another disk, so continue with them.
            return ErrorCode.KafkaStorageError;
        }
    }

    private ErrorCode ReadPartition(
        FetchPartitionState state, FetchResponse.PartitionData data, in FetchLimits limits, int maxBytes, bool atLeastOneBatch, bool isFirstLook)
    {
        (state.IsSettled, state.IsServed, state.IsOutrun, state.IsTiered, state.HeldBackFor) = (false, false, false, false, TimeSpan.Zero);
        (state.WithheldBytes, state.HasLaterSegment) = (0, false);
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

        // Watch before reading anything, so that a change during the read makes the partition ready again.
        limits.Ready?.Watch(state, replica!);
        var log = replica!.Log;
        var highWatermark = replica.HighWatermark;
        // Redirect the consumer from a follower that waits for disk space only if it has left the ISR. While it is in sync, it lacks no committed
        // records, and the leader would send the consumer back.
        if (limits.Follower is null && replica.WaitsForRoom && state.FetchOffset >= highWatermark
            && broker.Image.FindTopic(replica.Id.TopicId)?.Find(replica.Id.Partition)?.Isr.Contains(broker.BrokerId) != true)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        var lastStable = Math.Min(highWatermark, replica.LastStableOffset);
        data.HighWatermark = highWatermark;
        data.LastStableOffset = lastStable;
        data.LogStartOffset = limits.Follower is null ? replica.StartOffset : log.LogStartOffset;
        if (state.LastFetchedEpoch >= 0 && Diverges(replica, state, data, isFollower: limits.Follower is not null))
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

        if (limits.Follower is null && offset > log.LogEndOffset
            && ReadOnlyTopics.LetsWait(broker.Image, replica.Id.TopicId, checksEpochs: state.CurrentLeaderEpoch >= 0))
        {
            // A consumer that has moved here may be ahead of the mirror. It waits, because OFFSET_OUT_OF_RANGE would reset its offset.
            data.AbortedTransactions = limits.Committed ? [] : null;
            return ErrorCode.None;
        }

        // For a tiered log, Read below reports if the local start has moved meanwhile.
        if ((!isTiered && offset < log.LogStartOffset) || offset > log.LogEndOffset)
        {
            (data.HighWatermark, data.LastStableOffset, data.LogStartOffset, data.AbortedTransactions) = (-1, -1, -1, null);
            return limits.Follower is null && state.FetchOffset > log.LogEndOffset ? Beyond(state, replica, data) : ErrorCode.OffsetOutOfRange;
        }

        if (limits.Follower is { } follower && isFirstLook && HoldsAllBelow(state, log))
        {
            // Pass the leader epoch that was checked: the result is void if the replica has left that epoch meanwhile.
            replica.Actor.Tell(
                new ReplicaActor.FollowerFetched(
                    follower.BrokerId, follower.BrokerEpoch, state.CurrentLeaderEpoch, state.FetchOffset, state.LogStartOffset, log.LogEndOffset),
                ActorRefs.NoSender);
        }

        data.AbortedTransactions = limits.Committed ? [] : null;
        TellPurgedOffset(log, data, limits);
        if (limits.Rack is { } rack && _closer.Find(replica, state.FetchOffset, rack) is { } closer)
        {
            data.PreferredReadReplica = closer;
            return ErrorCode.None;
        }

        // Do not throttle a follower that has all committed records: it may be in the ISR before the metadata says so, and the high watermark waits
        // for it.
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
                // The replica has just moved to another log directory.
                log = replica.Log;
                slice = log.Read(offset, end, maxBytes, atLeastOneBatch, out info);
            }

            if (info.Error == ErrorCode.OffsetOutOfRange && isTiered)
            {
                // The local log has just deleted the offset. The next read finds it in the tiered storage.
                return ErrorCode.None;
            }

            if (info.Error != ErrorCode.None)
            {
                return info.Error == ErrorCode.CorruptMessage ? Damaged(replica, offset, data, limits) : info.Error;
            }

            if (slice is null)
            {
                state.WithheldBytes = Math.Min(info.FirstBatchBytes, state.MaxBytes);
                return ErrorCode.None;
            }

            data.Records = new Records(slice);
            // Read the purged offset again: the cleaner raises it before it swaps in the segment that was just read.
            TellPurgedOffset(log, data, limits);
            // A slice lies in one segment. Finding that segment's end takes a search, which most fetches do not need.
            var sliceEnd = limits.Committed || limits.MinBytes > 1 ? Math.Min(end, log.NextSegmentBase(info.Start.SegmentBaseOffset) ?? end) : end;
            state.HasLaterSegment = sliceEnd < end;
            if (limits.Committed)
            {
                data.AbortedTransactions = [.. log.AbortedTransactions(offset, sliceEnd)
                    .Select(aborted => new FetchResponse.AbortedTransaction { ProducerId = aborted.ProducerId, FirstOffset = aborted.FirstOffset })];
                if (log.FirstSegmentOffset > info.Start.SegmentBaseOffset)
                {
                    // The segment was deleted meanwhile, together with its list of aborted transactions. The next read finds the new log start.
                    slice.Dispose();
                    (data.Records, data.AbortedTransactions) = (default, []);
                    return ErrorCode.None;
                }
            }
        }

        // An out-of-sync follower is never settled: it may become eligible for the ISR without any event on this partition, when its broker is
        // unfenced or a refusal expires.
        state.IsServed = !data.Records.IsEmpty;
        state.IsSettled = isInSync && (state.IsServed || state.FetchOffset >= end);
        return ErrorCode.None;
    }

    /// <summary>
    /// The error for a damaged batch. Clients retry KAFKA_STORAGE_ERROR, while the log is checked or another replica takes over. Only the last copy
    /// answers CORRUPT_MESSAGE, and names the end of the damage in a field that Kafka's consumers ignore.
    /// </summary>
    private ErrorCode Damaged(Replica replica, long offset, FetchResponse.PartitionData data, in FetchLimits limits)
    {
        if (broker.Image.FindTopic(replica.Id.TopicId)?.Find(replica.Id.Partition)?.Replicas.Length != 1
            || replica.Log.Damage.FirstOrDefault(range => range.From <= offset && offset < range.To) is not { } damage)
        {
            return ErrorCode.KafkaStorageError;
        }

        if (limits.CarriesSnapshotId)
        {
            data.SnapshotId = new() { EndOffset = damage.To };
        }

        return ErrorCode.CorruptMessage;
    }

    /// <summary>Reports to a follower up to which offset tombstones are removed, in a field that Kafka uses only for the metadata log.</summary>
    private static void TellPurgedOffset(Log log, FetchResponse.PartitionData data, in FetchLimits limits)
    {
        if (limits is { Follower: not null, CarriesSnapshotId: true } && log.PurgedOffset is var purged and > 0)
        {
            data.SnapshotId = new() { EndOffset = purged };
        }
    }

    /// <summary>
    /// Reads records that exist only in the tiered storage. If they are still being loaded, the result is empty, and the fetch is woken when they
    /// arrive.
    /// </summary>
    /// <returns>Null if no record precedes the local log. The reader then continues at the local log start.</returns>
    private ErrorCode? ReadTier(
        FetchPartitionState state, Replica replica, FetchResponse.PartitionData data, in FetchLimits limits, int maxBytes, bool atLeastOneBatch,
        ref long offset)
    {
        data.AbortedTransactions = limits.Committed ? [] : null;
        if (!replica.Leadership.IsLeader)
        {
            // Only the leader knows what the tiered storage holds.
            NameLeader(state, data);
            return ErrorCode.NotLeaderOrFollower;
        }

        if (replica.Tier is not { } tier)
        {
            // The partition's start is not known yet. Return nothing, because OFFSET_OUT_OF_RANGE would make the consumer reset its offset.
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
            data.AbortedTransactions = [.. found.Aborted.Select(aborted => new FetchResponse.AbortedTransaction
            {
                ProducerId = aborted.ProducerId,
                FirstOffset = aborted.FirstOffset
            })];
        }

        return ErrorCode.None;
    }

    /// <summary>
    /// The error for a consumer's offset beyond the log end. OFFSET_OUT_OF_RANGE makes the consumer reset its offset, so only a broker that is sure
    /// to lead may return it. A follower may lack committed records, and so may a former leader that is, or recently was, cut off.
    /// </summary>
    private ErrorCode Beyond(FetchPartitionState state, Replica replica, FetchResponse.PartitionData data)
    {
        if (!broker.Replicas.Contact.IsRecent)
        {
            state.IsOutrun = true;
            return ErrorCode.NotLeaderOrFollower;
        }

        var leadership = replica.Leadership;
        if (leadership.IsLeader
            && broker.Image.FindTopic(replica.TopicPartition.Topic)?.Find(replica.TopicPartition.Partition)?.LeaderEpoch == leadership.Epoch)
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

    /// <summary>
    /// Checks that the follower is an assigned replica with its current broker epoch. Only then may it read uncommitted records and report its
    /// position.
    /// </summary>
    private ErrorCode CheckFollower(FetchingFollower follower, FetchPartitionState state, out bool isInSync)
    {
        var partition = PartitionOf(state);
        var assigned = broker.Image.FindTopic(partition.Topic)?.Find(partition.Partition);
        isInSync = assigned?.Isr.Contains(follower.BrokerId) is true;
        if (assigned?.Replicas.Contains(follower.BrokerId) is not true)
        {
            // A follower with a leader epoch may know an assignment that this broker has not seen yet, so it gets an error that it retries.
            return state.CurrentLeaderEpoch >= 0 ? ErrorCode.UnknownLeaderEpoch : ErrorCode.NotLeaderOrFollower;
        }

        return broker.Image.Brokers.TryGetValue(follower.BrokerId, out var registration) && registration.Epoch == follower.BrokerEpoch
            ? ErrorCode.None
            : ErrorCode.NotLeaderOrFollower;
    }

    /// <summary>
    /// Whether the follower's log is a prefix of the local log: it proved that with the epoch of its last batch, or it has no batch at or after the
    /// local log start.
    /// </summary>
    private static bool HoldsAllBelow(FetchPartitionState state, Log log) =>
        state.CurrentLeaderEpoch >= 0 && (state.LastFetchedEpoch >= 0 || state.FetchOffset <= log.LogStartOffset);

    /// <summary>Whether the client's log diverges from the local log below its fetch offset. The client must then truncate first (KIP-595).</summary>
    private static bool Diverges(Replica replica, FetchPartitionState state, FetchResponse.PartitionData data, bool isFollower)
    {
        // Only damage gives a follower's batch an epoch that has not begun yet. An unknown epoch in the response would not make it truncate.
        var isImpossible = isFollower && state.CurrentLeaderEpoch >= 0 && state.LastFetchedEpoch > state.CurrentLeaderEpoch;
        var asked = isImpossible ? Math.Min(state.LastFetchedEpoch, replica.History.Epochs.Latest ?? int.MaxValue) : state.LastFetchedEpoch;
        var (epoch, endOffset) = replica.EndOffsetForEpoch(asked);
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
