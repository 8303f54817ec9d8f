using Akka.Actor;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// The options of a takeover. A takeover is needed when a replica is elected although it may have lost records: the
/// replica does not lead until it has compared its log with the other replicas.
/// </summary>
/// <param name="WaitsForAll">Whether every other replica must respond. If not, absent ones are left out.</param>
/// <param name="IsOverdue">Whether replicas that are slow to respond are left out too.</param>
/// <param name="WaitsForStarting">Whether a replica that is starting is waited for, even if overdue.</param>
/// <param name="KeepsOffsets">
/// Whether the offsets of lost records must not be reused. False for a mirror, which fetches those records again.
/// </param>
internal sealed record Takeover(
    int LeaderEpoch, int MinInSyncReplicas, bool WaitsForAll, bool IsOverdue, bool WaitsForStarting, bool KeepsOffsets)
{
    /// <summary>Whether the topic may give up records to get a leader.</summary>
    public required bool AllowsUncleanElection { get; init; }

    public required TakeoverHistory History { get; init; }
}

/// <summary>
/// One attempt to repair a replica's log with records from other replicas. The actor retries until an attempt succeeds.
/// </summary>
/// <remarks>
/// Records are taken only from a log with the same history of leader epochs, and only where this log has none or cannot
/// read its own. The actor makes every change of the log.
/// </remarks>
/// <param name="tieredEndCheck">Null unless the log is tiered, and this broker has a store.</param>
internal sealed class RepairAttempt(
    ReplicaRepairs repairs,
    Replica replica,
    IReadOnlyList<int> otherBrokers,
    Takeover? takeover,
    TieredEndCheck? tieredEndCheck)
{
    private const long NoSegment = -1;

    private readonly Log _log = replica.Log;

    /// <summary>
    /// The epoch of the takeover, once the log's end is complete. The replica may lead then, even if a damaged range
    /// stays.
    /// </summary>
    public int? CaughtUpInEpoch { get; private set; }

    /// <summary>Whether the attempt has met a replica that is starting, or that looks like one.</summary>
    public bool HasMetStartingPeer { get; private set; }

    /// <summary>Whether recovery has cut a damaged batch that other replicas may have as an acknowledged one.</summary>
    private bool EndsAtSuspectCut =>
        otherBrokers.Count > 0
        && _log.Settings.SyncsEveryRecord
        && _log.Recovery.SuspectCut?.Offset == _log.LogEndOffset;

    public async Task RunAsync()
    {
        if (takeover is not null && !await TryCatchUpWithPeersAsync(takeover).ConfigureAwait(false))
        {
            return;
        }

        CaughtUpInEpoch = takeover?.LeaderEpoch;
        await repairs.RunOnDiskThreadAsync(CheckSuspectSegments).ConfigureAwait(false);
        if (_log.Repair.Damage.Any())
        {
            replica.Actor.Tell(ReplicaActor.DamageConfirmed.Instance, ActorRefs.NoSender);
        }

        // The repair of one segment may show that the next one has to be written again too.
        var segment = FindNextDamagedSegment(after: NoSegment);
        while (segment != NoSegment)
        {
            await RepairSegmentAsync(segment).ConfigureAwait(false);
            segment = FindNextDamagedSegment(after: segment);
        }
    }

    private long FindNextDamagedSegment(long after) =>
        _log.Repair.DamagedSegments.FirstOrDefault(baseOffset => baseOffset > after, NoSegment);

    private bool CheckSuspectSegments()
    {
        _log.Repair.CheckSuspects(repairs.Stopping);
        return true;
    }

    /// <summary>
    /// Copies the records that the most advanced replica has beyond this log's end. Otherwise the followers would
    /// truncate those records to match this log once it leads.
    /// </summary>
    /// <returns>False while a replica that may have more has not responded.</returns>
    private async Task<bool> TryCatchUpWithPeersAsync(Takeover takeoverOptions)
    {
        // A log that was closed cleanly needs its peers only if the store shows that it lacks records.
        if (!_log.Completeness.MayBeIncomplete && tieredEndCheck is not null)
        {
            var isChecked = await TryContinueAfterTieredStorageAsync(takeoverOptions).ConfigureAwait(false);
            return isChecked && !_log.Completeness.MayBeIncomplete;
        }

        // Only a known loss makes the takeover wait for stopped peers. They would cut these records when they return.
        if (EndsAtSuspectCut && takeoverOptions.KeepsOffsets && ReplicaRepairs.FindLostEnd(_log) is null)
        {
            await TryChangeLogAsync(
                log => log.Completeness.MarkIncomplete(log.LogEndOffset + 1), takeoverOptions.LeaderEpoch)
                .ConfigureAwait(false);
            return false;
        }

        var responses = await QueryPeersAsync(takeoverOptions.LeaderEpoch).ConfigureAwait(false);
        HasMetStartingPeer = responses.Any(response => response.IsStarting);
        var reportedLogs = responses.Select(response => response.Log).OfType<PeerLog>().ToList();
        var peers = reportedLogs.ConvertAll(peer => peer.UpToEpoch(takeoverOptions.LeaderEpoch));
        takeoverOptions.History.AddReports(peers.Where(IsContinuationOfLocalLog));
        if (FindUnstoredLoss(peers, takeoverOptions) is { } report)
        {
            await StoreReportedEndAsync(report, takeoverOptions).ConfigureAwait(false);
            return false;
        }

        // A report is no reason to wait for all peers once its records are within reach. But they must be copied.
        var copyOptions = takeoverOptions;
        var history = takeoverOptions.History;
        if (history.IsLossOnlyReported(_log) && history.FindReportAheadOf(peers) is null)
        {
            takeoverOptions = takeoverOptions with { WaitsForAll = false };
        }

        var unreadPeers = responses.Where(response => response.Log is null);
        var lacksResponse = unreadPeers.Any(response => takeoverOptions.WaitsForAll || !response.IsAbsent);
        if (lacksResponse && !MayStopWaitingForPeers(takeoverOptions))
        {
            return false;
        }

        var epochRepair = new LastEpochRepair(
            repairs,
            _log,
            takeoverOptions.LeaderEpoch,
            (broker, offset) => ReadPeerLogAsync(broker, takeoverOptions.LeaderEpoch, offset),
            change => TryChangeLogAsync(change, takeoverOptions.LeaderEpoch));
        if (otherBrokers.Count > 0)
        {
            var isEpochChecked = await epochRepair
                .CorrectLocalEpochAsync(peers, () => MayStopWaitingForPeers(takeoverOptions))
                .ConfigureAwait(false);
            if (!isEpochChecked)
            {
                return false;
            }
        }

        if (!await TryCopyFromMostAdvancedAsync(peers, copyOptions).ConfigureAwait(false))
        {
            return false;
        }

        var isRaisedEpochHandled = await epochRepair.CopyBatchWithRaisedEpochAsync(reportedLogs).ConfigureAwait(false);
        if (!isRaisedEpochHandled && !MayStopWaitingForPeers(takeoverOptions))
        {
            return false;
        }

        // A slow peer or a long copy leaves an absent peer time to return.
        HasMetStartingPeer |= responses.Any(repairs.Peers.MayHaveReturned);
        if (HasMetStartingPeer && !MayStopWaitingForPeers(takeoverOptions))
        {
            return false;
        }

        if (!await TryContinueAfterTieredStorageAsync(takeoverOptions).ConfigureAwait(false))
        {
            return false;
        }

        return await TrySkipLostOffsetsAsync(responses, takeoverOptions).ConfigureAwait(false);
    }

    /// <remarks>The peers come first, because they also have the newest records and the producers' state.</remarks>
    private Task<bool> TryContinueAfterTieredStorageAsync(Takeover takeoverOptions)
    {
        if (tieredEndCheck is null)
        {
            return Task.FromResult(true);
        }

        return tieredEndCheck.TryContinueAfterStoreAsync(
            replica, takeoverOptions, change => TryChangeLogAsync(change, takeoverOptions.LeaderEpoch));
    }

    /// <summary>
    /// Finds an earlier report of records that no responding peer has, and that the log does not expect yet.
    /// </summary>
    private PeerLog? FindUnstoredLoss(List<PeerLog> peers, Takeover takeoverOptions)
    {
        if (takeoverOptions.AllowsUncleanElection || repairs.AcceptsLostEnd(_log))
        {
            return null;
        }

        if (takeoverOptions.History.FindReportAheadOf(peers) is not { } report)
        {
            return null;
        }

        var isBeyondExpectedEnd = report.EndOffset > _log.Completeness.ExpectedEndOffset;
        return IsContinuationOfLocalLog(report) && isBeyondExpectedEnd ? report : null;
    }

    /// <summary>
    /// Makes the reported records a known loss, for which later attempts wait, even after a restart. Otherwise their
    /// replica would cut them when it returns.
    /// </summary>
    private async Task StoreReportedEndAsync(PeerLog report, Takeover takeoverOptions)
    {
        if (ReplicaRepairs.FindLostEnd(_log) is null || takeoverOptions.History.IsLossOnlyReported(_log))
        {
            takeoverOptions.History.StoredEndOffset = report.EndOffset;
        }

        await TryChangeLogAsync(log => log.Completeness.MarkIncomplete(report.EndOffset), takeoverOptions.LeaderEpoch)
            .ConfigureAwait(false);
    }

    /// <remarks>The result must not be kept across a read, which can show that a peer is starting.</remarks>
    private bool MayStopWaitingForPeers(Takeover takeoverOptions)
    {
        var mustWait = takeoverOptions.WaitsForAll || (takeoverOptions.WaitsForStarting && HasMetStartingPeer);
        var hasWaitedEnough = takeoverOptions.IsOverdue && !mustWait;
        return repairs.AcceptsLostEnd(_log) || hasWaitedEnough;
    }

    /// <returns>False if records are still missing, and the takeover has to try again.</returns>
    private async Task<bool> TryCopyFromMostAdvancedAsync(List<PeerLog> peers, Takeover takeoverOptions)
    {
        // As in Raft, the log with the latest epoch, and the longest of those, has all committed records.
        var peersAhead = peers
            .Where(IsContinuationOfLocalLog)
            .OrderByDescending(peer => peer.LastEpoch)
            .ThenByDescending(peer => peer.EndOffset)
            .ToList();
        // The correction of a corrupt epoch may have turned further reports into continuations.
        takeoverOptions.History.AddReports(peersAhead);
        var initialEnd = _log.LogEndOffset;
        var expectedEnd = _log.Completeness.ExpectedEndOffset;
        foreach (var peer in peersAhead.TakeWhile(peer => peer.LastEpoch == peersAhead[0].LastEpoch))
        {
            if (await TryCopyMissingEndAsync(peer, takeoverOptions.LeaderEpoch).ConfigureAwait(false))
            {
                repairs.OnCaughtUp(replica, peer.BrokerId, initialEnd);
            }
        }

        if (peersAhead.Count == 0 || _log.LogEndOffset >= peersAhead[0].EndOffset)
        {
            return true;
        }

        var hasEmptiedLog = _log.Completeness.ExpectedEndOffset > expectedEnd;
        if (hasEmptiedLog || !MayStopWaitingForPeers(takeoverOptions))
        {
            return false;
        }

        // One failure proves little: the peer may have stopped, or cleaned its log, since its report.
        var hasFailedHereBefore = takeoverOptions.History.FailedCopyOffset == _log.LogEndOffset;
        takeoverOptions.History.FailedCopyOffset = _log.LogEndOffset;
        return hasFailedHereBefore;
    }

    /// <summary>
    /// Moves the log end past lost records that may have been committed, so that their offsets stay unused.
    /// </summary>
    private async Task<bool> TrySkipLostOffsetsAsync(PeerResponse[] responses, Takeover takeoverOptions)
    {
        // A shorter log of a later epoch has replaced the reported records, so they were never committed.
        var history = takeoverOptions.History;
        if (history.IsLossOnlyReported(_log) && _log.LogEndOffset >= history.BestReport?.EndOffset)
        {
            return true;
        }

        // Records that no other replica has were never committed, unless min.insync.replicas is 1 or all replicas lost
        // them in a power failure.
        var wasUncommitted = CanProveUncommitted(responses) && !_log.Completeness.HasLostCommittedEnd;
        if (ReplicaRepairs.FindLostEnd(_log) is not { } lost || wasUncommitted || !takeoverOptions.KeepsOffsets)
        {
            return true;
        }

        return await TryChangeLogAsync(ReportAndSkip, takeoverOptions.LeaderEpoch).ConfigureAwait(false);

        void ReportAndSkip(Log log)
        {
            var cut = EndsAtSuspectCut ? "; later ones may be lost too, and its *.log.damaged files hold them" : "";
            var reason = lost.Reason + cut + ReplicaRepairs.DescribeOpenTransactions(log);
            repairs.OnLost(replica, lost with { Reason = reason });
            log.SkipTo(lost.To, takeoverOptions.LeaderEpoch);
        }
    }

    /// <summary>Whether a record that none of the responses shows cannot have been committed.</summary>
    private bool CanProveUncommitted(PeerResponse[] responses) =>
        takeover is { MinInSyncReplicas: > 1 }
        && responses.Length > 0
        && responses.All(response => response.Log is not null);

    private bool IsContinuationOfLocalLog(PeerLog peer)
    {
        var isAhead = peer.EndOffset > _log.LogEndOffset && peer.LastEpoch >= (_log.LeaderEpochs.Latest ?? 0);
        if (!isAhead)
        {
            return false;
        }

        var hasNoOverlap = _log.LogStartOffset == _log.LogEndOffset || peer.StartOffset >= _log.LogEndOffset;
        return hasNoOverlap || peer.CommonEndOffset(_log) >= _log.LogEndOffset;
    }

    /// <returns>Whether anything was copied.</returns>
    private async Task<bool> TryCopyMissingEndAsync(PeerLog peer, int leaderEpoch)
    {
        var hasCopied = false;
        while (_log.LogEndOffset < peer.EndOffset)
        {
            var copiesWholeLog =
                peer.StartOffset > _log.LogEndOffset || _log.Compaction.HasMissedTombstones(peer.PurgedOffset);
            var offset = copiesWholeLog ? peer.StartOffset : _log.LogEndOffset;
            var fetched = await ReadPeerLogAsync(peer.BrokerId, leaderEpoch, offset).ConfigureAwait(false);
            if (fetched is null || fetched.Batches.IsEmpty || fetched.PurgedOffset != peer.PurgedOffset)
            {
                break;
            }

            var isAppended = false;
            await TryChangeLogAsync(
                log => isAppended = TryAppendPeerBatches(log, fetched, offset, copiesWholeLog, leaderEpoch),
                leaderEpoch)
                .ConfigureAwait(false);
            if (!isAppended)
            {
                break;
            }

            hasCopied = true;
        }

        return hasCopied;
    }

    private static bool TryAppendPeerBatches(
        Log log, PeerLog fetched, long offset, bool copiesWholeLog, int leaderEpoch)
    {
        if (RecordBatchHeader.TryRead(fetched.Batches.Span, out var first) != ErrorCode.None)
        {
            return false;
        }

        // The other log may start inside a batch.
        var mustAlignEmptyLog = log.LogStartOffset == log.LogEndOffset && first.BaseOffset < log.LogEndOffset;
        if (copiesWholeLog || mustAlignEmptyLog)
        {
            // Mark the log incomplete, so that it cannot lead with a partial copy if the peer fails during the copy.
            log.Completeness.MarkIncomplete(Math.Max(log.Completeness.ExpectedEndOffset, fetched.EndOffset));
            log.TruncateFullyAndStartAt(Math.Min(offset, first.BaseOffset));
            log.Flush();
        }

        if (log.Compaction.MustAdoptPurgedOffset(fetched.PurgedOffset))
        {
            log.Compaction.AdoptPurgedOffset(fetched.PurgedOffset);
        }

        var previousEnd = log.LogEndOffset;
        var result = log.AppendAsFollower(fetched.Batches.Span, leaderEpoch);
        if (result.Error != ErrorCode.None || log.LogEndOffset == previousEnd)
        {
            return false;
        }

        if (offset == fetched.StartOffset && first.BaseOffset < offset)
        {
            log.AdvanceLogStartOffset(offset);
        }

        return true;
    }

    private async Task RepairSegmentAsync(long segment)
    {
        var isActiveSegment = _log.NextSegmentBase(segment) is null;
        if (isActiveSegment && !await TryChangeLogAsync(log => log.Roll()).ConfigureAwait(false))
        {
            return;
        }

        var end = _log.NextSegmentBase(segment);
        if (_log.Repair.Damage.FirstOrDefault(range => range.From >= segment && range.From < end) is not { } damage)
        {
            await TryRestoreSegmentAsync(segment, sources: [], copiesWholeSegment: false, acceptsLoss: false)
                .ConfigureAwait(false);
            return;
        }

        // The store may have the missing segment. That is known once this replica leads and has listed the store.
        var isStoreUnlisted = tieredEndCheck is not null && replica.Tier is null;
        if (isStoreUnlisted && otherBrokers.Count == 0 && _log.Repair.HasLostFirstSegment)
        {
            return;
        }

        var responses = await QueryPeersAsync(leaderEpoch: -1).ConfigureAwait(false);
        var peers = responses.Select(response => response.Log).OfType<PeerLog>().ToList();
        var isCompacted =
            peers.Select(peer => peer.PurgedOffset).Append(_log.Compaction.CompactedOffset).Max() > segment;
        var haveAllResponded = peers.Count == responses.Length;
        if (haveAllResponded
            && await TryDropDamagedRangeAsync(damage, peers, isCompacted, CanProveUncommitted(responses))
                .ConfigureAwait(false))
        {
            return;
        }

        // Each replica is compacted on its own, so a compacted segment must come whole from a single replica.
        var sourceGroups = isCompacted ? peers.Select(peer => new List<PeerLog> { peer }) : [peers];
        foreach (var sources in sourceGroups)
        {
            if (sources.Count > 0
                && await TryRestoreSegmentAsync(segment, sources, copiesWholeSegment: isCompacted, acceptsLoss: false)
                    .ConfigureAwait(false))
            {
                return;
            }
        }

        if (repairs.AcceptsLoss(replica.TopicPartition, damage.From, damage.To))
        {
            var usableSources = isCompacted ? [] : peers;
            await TryRestoreSegmentAsync(segment, usableSources, copiesWholeSegment: false, acceptsLoss: true)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Removes a damaged range that the partition does not need any more.</summary>
    /// <param name="peers">All other replicas.</param>
    private async Task<bool> TryDropDamagedRangeAsync(
        DamagedRange damage, List<PeerLog> peers, bool isCompacted, bool canProveUncommitted)
    {
        if (peers.Count == 0)
        {
            // Operators sometimes delete the oldest segment files to free disk space. Move the log start past them, so
            // that consumers do not get stuck there.
            var isFirstSegmentGone = _log.Repair.HasLostFirstSegment && damage.From == _log.FirstSegmentOffset;
            return isFirstSegmentGone
                && !MayCutOffTieredRecords(newStartOffset: damage.To)
                && await TryChangeLogAsync(log => ReportAndDropFirstSegment(log, damage)).ConfigureAwait(false);
        }

        // Retention has deleted the needed records on all other replicas, and would soon delete them here.
        var peersStart = peers.Min(peer => peer.StartOffset);
        var neededFrom = isCompacted ? 0 : damage.From;
        if (peersStart > Math.Max(neededFrom, _log.LogStartOffset) && peersStart <= _log.HighWatermark)
        {
            return await TryChangeLogAsync(log => log.AdvanceLogStartOffset(peersStart)).ConfigureAwait(false);
        }

        // No follower ever had the range, so nothing from there on was committed. Followers could never get past it.
        var isUncommitted = canProveUncommitted
            && damage.From >= _log.HighWatermark
            && peers.TrueForAll(peer => peer.EndOffset <= damage.From);
        if (isUncommitted)
        {
            return await TryChangeLogAsync(log => log.TruncateTo(damage.From), takeover!.LeaderEpoch)
                .ConfigureAwait(false);
        }

        return false;
    }

    private void ReportAndDropFirstSegment(Log log, DamagedRange damage)
    {
        repairs.OnLost(replica, damage);
        log.AdvanceLogStartOffset(damage.To);
    }

    /// <summary>Consumers reach tiered records only if no offset is missing up to the log's start.</summary>
    private bool MayCutOffTieredRecords(long newStartOffset)
    {
        if (replica.Tier is not { } tier)
        {
            return tieredEndCheck is not null;
        }

        var hasOlderRecordsInStore = tier.StartOffset(_log.LogStartOffset) < _log.LogStartOffset;
        return hasOlderRecordsInStore && tier.StartOffset(newStartOffset) == newStartOffset;
    }

    private async Task<bool> TryRestoreSegmentAsync(
        long segment, List<PeerLog> sources, bool copiesWholeSegment, bool acceptsLoss)
    {
        var restore =
            await repairs.RunOnDiskThreadAsync(() => _log.Repair.BeginRestore(segment, copiesWholeSegment))
                .ConfigureAwait(false);
        if (restore is null)
        {
            return false;
        }

        using (restore)
        {
            while (await repairs.RunOnDiskThreadAsync(restore.CopyUntilNextMissingRange).ConfigureAwait(false))
            {
                if (await TryFillGapFromPeersAsync(restore, sources).ConfigureAwait(false))
                {
                    continue;
                }

                var isAccepted = repairs.AcceptsLoss(replica.TopicPartition, restore.MissingFrom, restore.MissingTo);
                if (!acceptsLoss || !isAccepted)
                {
                    return false;
                }

                restore.SkipMissingRange();
            }

            var isInstalled = false;
            var purgedOffset = copiesWholeSegment ? sources[0].PurgedOffset : 0;
            await TryChangeLogAsync(log => isInstalled = ReportAndInstall(log, restore, purgedOffset))
                .ConfigureAwait(false);
            if (isInstalled)
            {
                repairs.OnRepaired(replica, segment);
            }

            return isInstalled;
        }
    }

    private bool ReportAndInstall(Log log, LogRestore restore, long purgedOffset)
    {
        foreach (var range in restore.LostRanges)
        {
            repairs.OnLost(replica, range);
        }

        return log.Repair.TryInstall(restore, purgedOffset);
    }

    private async Task<bool> TryFillGapFromPeersAsync(LogRestore restore, List<PeerLog> sources)
    {
        foreach (var source in sources)
        {
            var fetched =
                await ReadPeerLogAsync(source.BrokerId, leaderEpoch: -1, restore.MissingFrom).ConfigureAwait(false);
            // If the source has removed tombstones since the restore began, its batches no longer fit those that were
            // written.
            if (fetched is null || fetched.PurgedOffset != source.PurgedOffset)
            {
                continue;
            }

            var isAdded = await repairs.RunOnDiskThreadAsync(
                () => restore.Add(fetched.Batches.Span, fetched.CommonEndOffset(_log)))
                .ConfigureAwait(false);
            if (isAdded)
            {
                return true;
            }
        }

        return false;
    }

    private Task<PeerResponse[]> QueryPeersAsync(int leaderEpoch) =>
        Task.WhenAll(
            otherBrokers.Select(
                broker => repairs.Peers.ReadAsync(broker, replica.Id, leaderEpoch, offset: -1, repairs.Stopping)));

    private async Task<PeerLog?> ReadPeerLogAsync(int broker, int leaderEpoch, long offset)
    {
        var response = await repairs.Peers.ReadAsync(broker, replica.Id, leaderEpoch, offset, repairs.Stopping)
            .ConfigureAwait(false);
        HasMetStartingPeer |= response.IsStarting;
        return response.Log;
    }

    private async Task<bool> TryChangeLogAsync(Action<Log> change, int? takeoverEpoch = null)
    {
        var reply = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var gate = new Lock();
        var isAbandoned = false;
        var message = new ReplicaActor.ChangeLog(_log, ChangeUnlessAbandoned, takeoverEpoch, reply);
        replica.Actor.Tell(message, ActorRefs.NoSender);
        await Task.WhenAny(reply.Task, replica.Ended).ConfigureAwait(false);
        // A change can outlast its actor, and the caller disposes what the change uses.
        lock (gate)
        {
            isAbandoned = true;
        }

        return reply.Task.IsCompleted && await reply.Task.ConfigureAwait(false);

        void ChangeUnlessAbandoned(Log log)
        {
            lock (gate)
            {
                if (!isAbandoned)
                {
                    change(log);
                }
            }
        }
    }
}
