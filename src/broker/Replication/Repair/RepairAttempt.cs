using Akka.Actor;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>A replica that was elected although it may have lost records, and does not lead until it has compared its log with the others.</summary>
/// <param name="WaitsForAll">Whether every other replica must respond. If not, absent ones are left out.</param>
/// <param name="IsOverdue">Whether replicas that are slow to respond are left out too.</param>
/// <param name="KeepsOffsets">Whether the offsets of lost records stay unused. A mirror fetches those records again.</param>
internal sealed record Takeover(int LeaderEpoch, int MinInSyncReplicas, bool WaitsForAll, bool IsOverdue, bool KeepsOffsets);

/// <summary>One attempt to make a replica's log whole, with the records of other replicas. The actor repeats it until it succeeds.</summary>
/// <remarks>
/// Records are taken only from a log with the same history of leader epochs, and only where this log has none or cannot read its own. The actor makes
/// every change of the log.
/// </remarks>
internal sealed class RepairAttempt(ReplicaRepairs repairs, Replica replica, IReadOnlyList<int> otherBrokers, Takeover? takeover)
{
    private readonly Log _log = replica.Log;

    /// <summary>The epoch of the takeover, once the log's end is complete. The replica may lead then, even if a damaged range stays.</summary>
    public int? CaughtUpInEpoch { get; private set; }

    /// <summary>Whether the takeover has asked a replica that is still starting.</summary>
    public bool HasMetStartingPeer { get; private set; }

    public async Task RunAsync()
    {
        if (takeover is not null && !await CatchUpAsync(takeover).ConfigureAwait(false))
        {
            return;
        }

        CaughtUpInEpoch = takeover?.LeaderEpoch;
        await repairs.OnDiskAsync(CheckSuspects).ConfigureAwait(false);
        if (_log.Damage.Any())
        {
            replica.Actor.Tell(ReplicaActor.DamageConfirmed.Instance, ActorRefs.NoSender);
        }

        // The repair of one segment may show that the next one has to be written again too.
        for (var after = -1L; _log.DamagedSegments.FirstOrDefault(baseOffset => baseOffset > after, -1) is var segment and >= 0; after = segment)
        {
            await RepairAsync(segment).ConfigureAwait(false);
        }
    }

    private bool CheckSuspects()
    {
        _log.CheckSuspects(repairs.Stopping);
        return true;
    }

    /// <summary>Copies what the most advanced replica has beyond this log's end. If this log had lost it, followers would now truncate it.</summary>
    /// <returns>False while a replica that may have more has not responded.</returns>
    private async Task<bool> CatchUpAsync(Takeover elected)
    {
        var responses = await QueryPeersAsync(elected.LeaderEpoch).ConfigureAwait(false);
        HasMetStartingPeer = responses.Any(response => response.IsStarting);
        var givesUp = repairs.AcceptsLoss(replica.TopicPartition) || (elected.IsOverdue && !elected.WaitsForAll);
        if (!givesUp && responses.Any(response => response.Log is null && (elected.WaitsForAll || !response.IsAbsent)))
        {
            return false;
        }

        var logs = responses.Select(response => response.Log).OfType<PeerLog>().ToList();
        var peers = logs.ConvertAll(peer => peer.UpToEpoch(elected.LeaderEpoch));
        var epochs = new LastEpochRepair(
            repairs, _log, elected.LeaderEpoch, (broker, offset) => ReadAsync(broker, elected.LeaderEpoch, offset),
            change => ChangeAsync(change, elected.LeaderEpoch));
        if (otherBrokers.Count > 0 && !await epochs.CorrectOwnAsync(peers, givesUp).ConfigureAwait(false))
        {
            return false;
        }

        // As in Raft, the log with the latest epoch, and the longest of those, has all committed records.
        var ahead = peers.Where(ContinuesLog).OrderByDescending(peer => peer.LastEpoch).ThenByDescending(peer => peer.EndOffset).ToList();
        var from = _log.LogEndOffset;
        var expectedEnd = _log.ExpectedEndOffset;
        foreach (var peer in ahead.TakeWhile(peer => peer.LastEpoch == ahead[0].LastEpoch))
        {
            if (await CopyEndAsync(peer, elected.LeaderEpoch).ConfigureAwait(false))
            {
                repairs.OnCaughtUp(replica, peer.BrokerId, from);
            }
        }

        var hasEmptiedLog = _log.ExpectedEndOffset > expectedEnd;
        if ((!givesUp || hasEmptiedLog) && ahead.Count > 0 && _log.LogEndOffset < ahead[0].EndOffset)
        {
            return false;
        }

        if (!await epochs.CopyRaisedAsync(logs).ConfigureAwait(false) && !givesUp)
        {
            return false;
        }

        // What no other replica had was not committed, unless one replica was enough for that, or all have lost it in a power cut.
        var wasUncommitted = IsEnoughToJudge(responses) && !_log.HasLostCommittedEnd;
        if (ReplicaRepairs.LostEndOf(_log) is not { } lost || wasUncommitted || !elected.KeepsOffsets)
        {
            return true;
        }

        if (!await ChangeAsync(log => log.SkipTo(lost.To, elected.LeaderEpoch), elected.LeaderEpoch).ConfigureAwait(false))
        {
            return false;
        }

        repairs.OnLost(replica, lost);
        return true;
    }

    private bool IsEnoughToJudge(PeerResponse[] responses) =>
        takeover is { MinInSyncReplicas: > 1 } && responses.Length > 0 && responses.All(response => response.Log is not null);

    private bool ContinuesLog(PeerLog peer) =>
        peer.EndOffset > _log.LogEndOffset && peer.LastEpoch >= (_log.LeaderEpochs.Latest ?? 0)
        && (_log.LogStartOffset == _log.LogEndOffset || peer.StartOffset >= _log.LogEndOffset || peer.CommonEndOffset(_log) >= _log.LogEndOffset);

    /// <returns>Whether anything was copied.</returns>
    private async Task<bool> CopyEndAsync(PeerLog peer, int leaderEpoch)
    {
        var hasCopied = false;
        while (_log.LogEndOffset < peer.EndOffset)
        {
            var copiesAll = peer.StartOffset > _log.LogEndOffset || _log.HasMissedTombstones(peer.PurgedOffset);
            var offset = copiesAll ? peer.StartOffset : _log.LogEndOffset;
            if (await ReadAsync(peer.BrokerId, leaderEpoch, offset).ConfigureAwait(false) is not { Batches.IsEmpty: false } read)
            {
                break;
            }

            var isAppended = false;
            if (read.PurgedOffset == peer.PurgedOffset)
            {
                await ChangeAsync(log => isAppended = Append(log, read, offset, copiesAll, leaderEpoch), leaderEpoch).ConfigureAwait(false);
            }

            if (!isAppended)
            {
                break;
            }

            hasCopied = true;
        }

        return hasCopied;
    }

    private static bool Append(Log log, PeerLog read, long offset, bool copiesAll, int leaderEpoch)
    {
        if (RecordBatchHeader.TryRead(read.Batches.Span, out var first) != ErrorCode.None)
        {
            return false;
        }

        // The other log may start inside a batch.
        if (copiesAll || (log.LogStartOffset == log.LogEndOffset && first.BaseOffset < log.LogEndOffset))
        {
            // If the other replica now goes away, this one must not lead with a part of the log.
            log.MarkIncomplete(Math.Max(log.ExpectedEndOffset, read.EndOffset));
            log.TruncateFullyAndStartAt(Math.Min(offset, first.BaseOffset));
            log.Flush();
        }

        if (log.MustAdoptPurgedOffset(read.PurgedOffset))
        {
            log.AdoptPurgedOffset(read.PurgedOffset);
        }

        var end = log.LogEndOffset;
        if (log.AppendAsFollower(read.Batches.Span, leaderEpoch).Error != ErrorCode.None || log.LogEndOffset == end)
        {
            return false;
        }

        if (offset == read.StartOffset && first.BaseOffset < offset)
        {
            log.AdvanceLogStartOffset(offset);
        }

        return true;
    }

    private async Task RepairAsync(long segment)
    {
        if (_log.NextSegmentBase(segment) is null && !await ChangeAsync(log => log.Roll()).ConfigureAwait(false))
        {
            return;
        }

        var end = _log.NextSegmentBase(segment);
        if (_log.Damage.FirstOrDefault(range => range.From >= segment && range.From < end) is not { } damage)
        {
            await RestoreAsync(segment, sources: [], copiesAll: false, givesUp: false).ConfigureAwait(false);
            return;
        }

        var responses = await QueryPeersAsync(leaderEpoch: -1).ConfigureAwait(false);
        var peers = responses.Select(response => response.Log).OfType<PeerLog>().ToList();
        var isCompacted = peers.Select(peer => peer.PurgedOffset).Append(_log.CompactedOffset).Max() > segment;
        if (peers.Count == responses.Length && await TryDropAsync(damage, peers, isCompacted, IsEnoughToJudge(responses)).ConfigureAwait(false))
        {
            return;
        }

        foreach (var sources in isCompacted ? peers.Select(peer => new List<PeerLog> { peer }) : [peers])
        {
            if (sources.Count > 0 && await RestoreAsync(segment, sources, copiesAll: isCompacted, givesUp: false).ConfigureAwait(false))
            {
                return;
            }
        }

        if (repairs.AcceptsLoss(replica.TopicPartition))
        {
            await RestoreAsync(segment, isCompacted ? [] : peers, copiesAll: false, givesUp: true).ConfigureAwait(false);
        }
    }

    /// <summary>Removes a damaged range that the partition does not need any more.</summary>
    /// <param name="peers">All other replicas.</param>
    private async Task<bool> TryDropAsync(DamagedRange damage, List<PeerLog> peers, bool isCompacted, bool isEnoughToJudge)
    {
        if (peers.Count == 0)
        {
            // Operators delete the oldest files to free a disk. Consumers must not be held at a range that is gone altogether.
            if (!_log.HasLostFirstSegment || damage.From != _log.FirstSegmentOffset
                || !await ChangeAsync(log => log.AdvanceLogStartOffset(damage.To)).ConfigureAwait(false))
            {
                return false;
            }

            repairs.OnLost(replica, damage);
            return true;
        }

        // Retention has deleted the needed records on all other replicas, and would soon delete them here.
        var start = peers.Min(peer => peer.StartOffset);
        if (start > Math.Max(isCompacted ? 0 : damage.From, _log.LogStartOffset) && start <= _log.HighWatermark)
        {
            return await ChangeAsync(log => log.AdvanceLogStartOffset(start)).ConfigureAwait(false);
        }

        // No follower ever had the range, so nothing from there on was committed. Followers could never get past it.
        return isEnoughToJudge && damage.From >= _log.HighWatermark && peers.TrueForAll(peer => peer.EndOffset <= damage.From)
            && await ChangeAsync(log => log.TruncateTo(damage.From), takeover!.LeaderEpoch).ConfigureAwait(false);
    }

    private async Task<bool> RestoreAsync(long segment, List<PeerLog> sources, bool copiesAll, bool givesUp)
    {
        if (await repairs.OnDiskAsync(() => _log.BeginRestore(segment, copiesAll)).ConfigureAwait(false) is not { } restore)
        {
            return false;
        }

        using (restore)
        {
            while (await repairs.OnDiskAsync(restore.MoveToMissing).ConfigureAwait(false))
            {
                if (await TryFillAsync(restore, sources).ConfigureAwait(false))
                {
                    continue;
                }

                if (!givesUp)
                {
                    return false;
                }

                restore.GiveUp();
            }

            var isInstalled = false;
            await ChangeAsync(log => isInstalled = log.TryInstall(restore, copiesAll ? sources[0].PurgedOffset : 0)).ConfigureAwait(false);
            if (isInstalled)
            {
                repairs.OnRepaired(replica, segment);
                restore.Lost.ToList().ForEach(range => repairs.OnLost(replica, range));
            }

            return isInstalled;
        }
    }

    private async Task<bool> TryFillAsync(LogRestore restore, List<PeerLog> sources)
    {
        foreach (var source in sources)
        {
            // If the source has removed tombstones since the restore began, its batches no longer fit those that were written.
            if (await ReadAsync(source.BrokerId, leaderEpoch: -1, restore.MissingFrom).ConfigureAwait(false) is { } read
                && read.PurgedOffset == source.PurgedOffset
                && await repairs.OnDiskAsync(() => restore.Add(read.Batches.Span, read.CommonEndOffset(_log))).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }

    private Task<PeerResponse[]> QueryPeersAsync(int leaderEpoch) =>
        Task.WhenAll(otherBrokers.Select(broker => repairs.Peers.ReadAsync(broker, replica.Id, leaderEpoch, offset: -1, repairs.Stopping)));

    private async Task<PeerLog?> ReadAsync(int broker, int leaderEpoch, long offset) =>
        (await repairs.Peers.ReadAsync(broker, replica.Id, leaderEpoch, offset, repairs.Stopping).ConfigureAwait(false)).Log;

    private async Task<bool> ChangeAsync(Action<Log> change, int? takeoverEpoch = null)
    {
        var reply = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Actor.Tell(new ReplicaActor.ChangeLog(_log, change, takeoverEpoch, reply), ActorRefs.NoSender);
        await Task.WhenAny(reply.Task, replica.Ended).ConfigureAwait(false);
        return reply.Task.IsCompleted && await reply.Task.ConfigureAwait(false);
    }
}
