using Akka.Actor;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Storage;

namespace Milena.Broker.Fetching;

/// <summary>How much one partition may add to a response.</summary>
/// <param name="AtLeastOneBatch">
/// True while the response has no records: its first batch may exceed the limit (KIP-74).
/// </param>
internal readonly record struct ReadBudget(int MaxBytes, bool AtLeastOneBatch);

/// <summary>Reads one replica into <paramref name="data"/>, for a client that is already authorized.</summary>
/// <remarks>A struct, to avoid an allocation for every partition of every fetch.</remarks>
/// <param name="isInSync">True for a follower in the ISR.</param>
internal readonly struct ReplicaReader(
    BrokerContext broker,
    RackAwareReplicaSelector selector,
    Replica replica,
    FetchPartitionState state,
    FetchResponse.PartitionData data,
    FetchLimits limits,
    ReadBudget budget,
    bool isInSync)
{
    private readonly Log _log = replica.Log;
    private readonly long _highWatermark = replica.HighWatermark;

    private bool IsConsumer => limits.Follower is null;

    private PartitionRegistration? Registration =>
        broker.Image.FindTopic(replica.Id.TopicId)?.Find(replica.Id.Partition);

    /// <param name="isFirstRead">True if a follower's position is to be reported to the replica.</param>
    public ErrorCode Read(bool isFirstRead)
    {
        if (MustRedirectForDiskSpace())
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        data.HighWatermark = _highWatermark;
        data.LastStableOffset = Math.Min(_highWatermark, replica.LastStableOffset);
        data.LogStartOffset = IsConsumer ? replica.StartOffset : _log.LogStartOffset;
        if (FindDivergence() is { } divergence)
        {
            data.DivergingEpoch = new() { Epoch = divergence.Epoch, EndOffset = divergence.EndOffset };
            return ErrorCode.None;
        }

        data.AbortedTransactions = limits.ReadCommitted ? [] : null;
        var offset = state.FetchOffset;
        var isTiered = IsConsumer && _log.Settings.RemoteStorageEnable;
        while (isTiered && offset < _log.LogStartOffset)
        {
            var tierResult = ReadTier(ref offset);
            if (tierResult is { } error)
            {
                return error;
            }
        }

        if (IsConsumer && offset > _log.LogEndOffset
            && ReadOnlyTopics.CanWaitBeyondLogEnd(
                broker.Image, replica.Id.TopicId, checksEpochs: state.CurrentLeaderEpoch >= 0))
        {
            // A consumer that migrated from the source cluster may be ahead of this mirror. Return no records and let
            // it wait, because OFFSET_OUT_OF_RANGE would make it reset its offset.
            return ErrorCode.None;
        }

        // For a tiered log, ReadLog notices if the local start has moved meanwhile.
        var isBelowLogStart = !isTiered && offset < _log.LogStartOffset;
        if (isBelowLogStart || offset > _log.LogEndOffset)
        {
            return RejectOutOfRange();
        }

        if (isFirstRead)
        {
            ReportFollowerPosition();
        }

        AddPurgedOffset(_log);
        if (limits.Rack is { } rack && selector.Find(replica, state.FetchOffset, rack) is { } preferred)
        {
            data.PreferredReadReplica = preferred;
            return ErrorCode.None;
        }

        // Throttle only followers that lack committed records. A caught-up follower may already count as in sync before
        // the metadata shows it, and throttling it would hold back the high watermark.
        if (!IsConsumer && !isInSync && state.FetchOffset < _highWatermark)
        {
            state.ThrottleTime = broker.Replicas.LeaderThrottle.PauseOf(replica.TopicPartition);
        }

        if (state.ThrottleTime > TimeSpan.Zero)
        {
            return ErrorCode.None;
        }

        return ReadLog(offset, isTiered);
    }

    /// <summary>
    /// Whether this follower, which has stopped replicating for lack of disk space, must send a consumer to the leader.
    /// It does so only after leaving the ISR. Until then it has all committed records, and the leader would redirect
    /// the consumer straight back.
    /// </summary>
    private bool MustRedirectForDiskSpace()
    {
        var isConsumerStalled = IsConsumer && replica.WaitsForDiskSpace && state.FetchOffset >= _highWatermark;
        return isConsumerStalled && Registration?.Isr.Contains(broker.BrokerId) != true;
    }

    private ErrorCode RejectOutOfRange()
    {
        ClearOffsets();
        if (IsConsumer && state.FetchOffset > _log.LogEndOffset)
        {
            return RejectBeyondLogEnd();
        }

        return ErrorCode.OffsetOutOfRange;
    }

    /// <summary>
    /// Where the client's log diverges from the local log below its fetch offset. The client must then truncate first
    /// (KIP-595).
    /// </summary>
    private (int Epoch, long EndOffset)? FindDivergence()
    {
        if (state.LastFetchedEpoch < 0)
        {
            return null;
        }

        // A last fetched epoch above the current leader epoch means that the follower's log is corrupt. Look up the
        // latest local epoch instead, because an "unknown epoch" response would not make the follower truncate.
        var isFutureEpoch = !IsConsumer
            && state.CurrentLeaderEpoch >= 0
            && state.LastFetchedEpoch > state.CurrentLeaderEpoch;
        var requestedEpoch = state.LastFetchedEpoch;
        if (isFutureEpoch && replica.History.Epochs.Latest is { } latestEpoch)
        {
            requestedEpoch = Math.Min(requestedEpoch, latestEpoch);
        }

        var (epoch, endOffset) = replica.EndOffsetForEpoch(requestedEpoch);
        if (epoch == state.LastFetchedEpoch && endOffset >= state.FetchOffset)
        {
            return null;
        }

        return (epoch, endOffset);
    }

    /// <summary>
    /// Reads records that exist only in the tiered storage. If they are still being loaded, the result is empty, and
    /// the fetch is woken when they arrive.
    /// </summary>
    /// <returns>
    /// Null if the tiered storage has no records between <paramref name="offset"/> and the local log start. The offset
    /// is then advanced to the local log start.
    /// </returns>
    private ErrorCode? ReadTier(ref long offset)
    {
        if (!replica.Leadership.IsLeader)
        {
            // Only the leader knows what the tiered storage holds.
            AddLeaderHint(broker, state.Key, data);
            return ErrorCode.NotLeaderOrFollower;
        }

        if (replica.Tier is not { } tier)
        {
            // The partition's start is not known yet. Return nothing, because OFFSET_OUT_OF_RANGE would make the
            // consumer reset its offset.
            broker.Replicas.Tiers?.WakeUp();
            return ErrorCode.None;
        }

        var localStart = replica.Log.LogStartOffset;
        if (tier.Read(offset, localStart, budget.MaxBytes, budget.AtLeastOneBatch) is not { } tierRead)
        {
            ClearOffsets();
            return ErrorCode.OffsetOutOfRange;
        }

        if (tierRead.IsBehind)
        {
            offset = localStart;
            return null;
        }

        var batches = limits.IsLimitedByQuota ? TrimPartialBatch(tierRead.Records) : tierRead.Records;
        data.Records = new Records(batches);
        state.IsTiered = !tierRead.Records.IsEmpty;
        if (limits.ReadCommitted)
        {
            data.AbortedTransactions = [.. tierRead.Aborted
                .Select(
                    aborted => new FetchResponse.AbortedTransaction
                    {
                        ProducerId = aborted.ProducerId,
                        FirstOffset = aborted.FirstOffset,
                    })];
        }

        return ErrorCode.None;
    }

    private static ReadOnlyMemory<byte> TrimPartialBatch(ReadOnlyMemory<byte> batches)
    {
        var end = 0;
        while (RecordBatchHeader.TryRead(batches.Span[end..], out var header) == ErrorCode.None
            && header.SizeInBytes <= batches.Length - end)
        {
            end += header.SizeInBytes;
        }

        return batches[..end];
    }

    /// <summary>
    /// The error for a consumer's offset beyond the log end. OFFSET_OUT_OF_RANGE makes the consumer reset its offset,
    /// so only a broker that is sure to lead may return it. A follower may lack committed records, and so may a former
    /// leader that is, or recently was, cut off.
    /// </summary>
    private ErrorCode RejectBeyondLogEnd()
    {
        if (!broker.Replicas.Contact.IsRecent)
        {
            state.IsAheadOfIsolatedBroker = true;
            return ErrorCode.NotLeaderOrFollower;
        }

        var leadership = replica.Leadership;
        if (leadership.IsLeader
            && broker.Image.FindTopic(replica.TopicPartition.Topic)?.Find(replica.TopicPartition.Partition)?.LeaderEpoch
                == leadership.Epoch)
        {
            return ErrorCode.OffsetOutOfRange;
        }

        AddLeaderHint(broker, state.Key, data);
        return ErrorCode.NotLeaderOrFollower;
    }

    /// <summary>
    /// Reports a follower's fetch offset to the replica, if the follower's log is known to be a prefix of the local
    /// log. That holds if its last fetched epoch passed the divergence check, or if it ends at or before the local log
    /// start.
    /// </summary>
    private void ReportFollowerPosition()
    {
        if (limits.Follower is not { } follower || state.CurrentLeaderEpoch < 0)
        {
            return;
        }

        var isPrefixOfLocalLog = state.LastFetchedEpoch >= 0 || state.FetchOffset <= _log.LogStartOffset;
        if (isPrefixOfLocalLog)
        {
            // Include the leader epoch, so that the replica can ignore this report if its epoch has since changed.
            replica.Actor.Tell(
                new ReplicaActor.FollowerFetched(
                    follower.BrokerId,
                    follower.BrokerEpoch,
                    state.CurrentLeaderEpoch,
                    state.FetchOffset,
                    state.LogStartOffset,
                    _log.LogEndOffset),
                ActorRefs.NoSender);
        }
    }

    private ErrorCode ReadLog(long offset, bool isTiered)
    {
        var consumerEnd = limits.ReadCommitted ? data.LastStableOffset : _highWatermark;
        var end = IsConsumer ? consumerEnd : _log.LogEndOffset;
        if (offset >= end || budget is { MaxBytes: <= 0, AtLeastOneBatch: false })
        {
            UpdateSettledState(end);
            return ErrorCode.None;
        }

        if (limits.OnlyMeasures)
        {
            state.UnreadBytes = MeasureLog(offset, end);
            return ErrorCode.None;
        }

        var log = _log;
        var slice = ReadSlice(log, offset, end, out var info);
        if (info.Error == ErrorCode.NotLeaderOrFollower && !ReferenceEquals(log, replica.Log))
        {
            // The replica has just moved to another log directory.
            log = replica.Log;
            slice = ReadSlice(log, offset, end, out info);
        }

        if (info.Error != ErrorCode.None)
        {
            return info.Error switch
            {
                // The local log has just deleted the offset. The next read finds it in the tiered storage.
                ErrorCode.OffsetOutOfRange when isTiered => ErrorCode.None,
                ErrorCode.CorruptMessage => RejectDamaged(offset),
                _ => info.Error,
            };
        }

        if (slice is null)
        {
            state.WithheldBytes = Math.Min(info.FirstBatchBytes, state.MaxBytes);
            return ErrorCode.None;
        }

        AddSlice(log, slice, info.Start.SegmentBaseOffset, offset, end);
        return ErrorCode.None;
    }

    /// <summary>Adds the records to the response, with the aborted transactions among them if needed.</summary>
    private void AddSlice(Log log, LogSlice slice, long segmentBaseOffset, long offset, long end)
    {
        data.Records = new Records(slice);
        // Read the purged offset again: the cleaner raises it before it swaps in the segment that was just read.
        AddPurgedOffset(log);
        AddAge(slice);
        if (!IsConsumer && offset < _highWatermark)
        {
            AddCompactionEnd(log, offset);
        }

        // A slice lies in one segment. Finding that segment's end takes a search, which most fetches do not need.
        var sliceEnd = end;
        if (limits.ReadCommitted || limits.MinBytes > 1)
        {
            sliceEnd = Math.Min(end, log.NextSegmentBase(segmentBaseOffset) ?? end);
        }

        state.HasLaterSegment = sliceEnd < end;
        if (limits.ReadCommitted)
        {
            data.AbortedTransactions = [.. log.AbortedTransactions(offset, sliceEnd)
                .Select(
                    aborted => new FetchResponse.AbortedTransaction
                    {
                        ProducerId = aborted.ProducerId,
                        FirstOffset = aborted.FirstOffset,
                    })];
            if (log.FirstSegmentOffset > segmentBaseOffset)
            {
                // The segment was deleted meanwhile, together with its list of aborted transactions. The next read
                // finds the new log start.
                slice.Dispose();
                data.Records = default;
                data.AbortedTransactions = [];
                return;
            }
        }

        UpdateSettledState(end);
    }

    private LogSlice? ReadSlice(Log log, long offset, long end, out LogReadInfo info)
    {
        if (limits.IsLimitedByQuota)
        {
            return log.ReadWholeBatches(
                offset, end, budget.MaxBytes, maxRecords: null, budget.AtLeastOneBatch, out info);
        }

        return log.ReadForFetch(offset, end, budget.MaxBytes, budget.AtLeastOneBatch, out info);
    }

    /// <returns>The value for <see cref="FetchPartitionState.UnreadBytes"/>.</returns>
    private int MeasureLog(long offset, long end)
    {
        var extent = _log.Measure(offset, end, state.Extent);
        state.Extent = extent;
        if (extent is not { Bytes: > 0 })
        {
            return int.MaxValue;
        }

        var maxBytes = budget.AtLeastOneBatch ? Math.Max(state.MaxBytes, extent.FirstBatchBytes) : state.MaxBytes;
        return Math.Min(extent.Bytes, maxBytes);
    }

    /// <summary>
    /// Marks the partition as settled if the follower's session may skip it until it changes. For an out-of-sync
    /// follower it is never settled, because the follower can become eligible for the ISR without any change in the
    /// partition: its broker may be unfenced, or an earlier rejection may expire.
    /// </summary>
    private void UpdateSettledState(long end)
    {
        state.IsServed = !data.Records.IsEmpty;
        var isServedOrCaughtUp = state.IsServed || state.FetchOffset >= end;
        state.IsSettled = isInSync && isServedOrCaughtUp && !state.HasUnconfirmedLogStart(data);
    }

    /// <summary>
    /// Chooses the error for a corrupt batch. Normally it is KAFKA_STORAGE_ERROR, which clients retry while the log is
    /// checked or another replica takes over. If this is the only replica, it is CORRUPT_MESSAGE, with the end
    /// of the corrupt range.
    /// </summary>
    private ErrorCode RejectDamaged(long offset)
    {
        var damage = replica.Log.Repair.Damage.FirstOrDefault(range => range.From <= offset && offset < range.To);
        if (Registration?.Replicas.Length != 1 || damage is null)
        {
            return ErrorCode.KafkaStorageError;
        }

        data.DamageEndOffset = damage.To;
        return ErrorCode.CorruptMessage;
    }

    /// <summary>Sends a follower the offset up to which compaction has removed tombstones.</summary>
    private void AddPurgedOffset(Log log)
    {
        if (!IsConsumer)
        {
            data.PurgedOffset = log.Compaction.PurgedOffset;
        }
    }

    /// <summary>Sends a follower its <see cref="LogCompaction.CopiedEnd"/> for the records just read.</summary>
    private void AddCompactionEnd(Log log, long offset)
    {
        // A cleaner uses only committed records. The other limit moves only with a roll, so followers seldom store it.
        var cleanableEnd = Math.Max(log.Compaction.CleanableEndOffset, log.Compaction.CopiedEnd.EndOffset);
        var end = Math.Min(cleanableEnd, replica.HighWatermark);
        if (offset < end && replica.History.Epochs.EpochOf(end - 1) is { } epoch)
        {
            data.CompactionEndOffset = end;
            data.CompactionEndEpoch = epoch;
        }
    }

    /// <summary>
    /// Sends a follower that catches up the <see cref="LogSlice.Age"/> of the records in seconds, so that their
    /// retention does not begin again there.
    /// </summary>
    private void AddAge(LogSlice slice)
    {
        const int MinAgeSeconds = 10;
        if (IsConsumer)
        {
            return;
        }

        var seconds = (int)slice.Age.TotalSeconds;
        if (seconds >= MinAgeSeconds)
        {
            data.AgeSeconds = seconds;
        }
    }

    private void ClearOffsets()
    {
        data.HighWatermark = -1;
        data.LastStableOffset = -1;
        data.LogStartOffset = -1;
        data.AbortedTransactions = null;
    }

    public static void AddLeaderHint(BrokerContext broker, FetchPartitionKey key, FetchResponse.PartitionData data)
    {
        var partition = key.Resolve(broker);
        if (broker.Image.FindTopic(partition.Topic)?.Find(partition.Partition) is { } registration)
        {
            data.CurrentLeader = new() { LeaderId = registration.Leader, LeaderEpoch = registration.LeaderEpoch };
        }
    }
}
