using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Repairs a last batch whose leader epoch was raised by corruption, before a replica takes over as leader.
/// </summary>
/// <remarks>
/// A batch's checksum does not cover its epoch. If the list of epochs is lost too, nothing confirms the epoch of the
/// last batch. An epoch that is too high makes a log look like the most advanced, and followers reject an epoch that
/// has not begun.
/// </remarks>
/// <param name="readPeer">Reads another broker's replica, given broker id and start offset; null on failure.</param>
/// <param name="change">Runs a log change in the replica's actor; returns false if the change was not made.</param>
internal sealed class LastEpochRepair(
    ReplicaRepairs repairs,
    Log log,
    int leaderEpoch,
    Func<int, long, Task<PeerLog?>> readPeer,
    Func<Action<Log>, Task<bool>> change)
{
    /// <summary>
    /// Sets the last batch's epoch to the epoch that another replica has for the same batch. If no replica has the
    /// batch, an epoch above the current leader epoch is lowered to the current one.
    /// </summary>
    /// <param name="givesUp">
    /// Whether a replica that cannot be read counts as not having the batch. It is asked after a failed read,
    /// which may show that the replica is starting.
    /// </param>
    /// <returns>False if the takeover has to try again.</returns>
    public async Task<bool> CorrectLocalEpochAsync(List<PeerLog> peers, Func<bool> givesUp)
    {
        if (log.LeaderEpochs.Starts is not [.., var lastEpoch] || IsEpochTrusted(lastEpoch, peers))
        {
            return true;
        }

        var batch =
            await repairs.RunOnDiskThreadAsync(() => ReadLocalBatch(lastEpoch.StartOffset).Batch).ConfigureAwait(false);
        if (batch is null || RecordBatchHeader.TryRead(batch, out var header) != ErrorCode.None)
        {
            return true;
        }

        var isLastBatch = header.NextOffset == log.LogEndOffset;
        if (!isLastBatch)
        {
            return true;
        }

        var confirmedEpochs = await ReadPeerEpochsAsync(header, peers, givesUp).ConfigureAwait(false);
        if (confirmedEpochs is null)
        {
            return false;
        }

        var epoch = confirmedEpochs.DefaultIfEmpty(leaderEpoch).Max();
        if (epoch >= header.LeaderEpoch || log.LeaderEpochs.Starts.SkipLast(1).Any(start => start.Epoch > epoch))
        {
            return true;
        }

        // A truncation also removes damage right before the batch. Appending the batch again would leave a gap that
        // looks like compaction.
        var followsDamage = await repairs.RunOnDiskThreadAsync(
            () => ReadLocalBatch(header.BaseOffset - 1).Error == ErrorCode.CorruptMessage).ConfigureAwait(false);
        if (followsDamage && confirmedEpochs.Count == 0)
        {
            // Only another replica's copy can replace the batch, so wait for those that are starting.
            return givesUp();
        }

        RecordBatchHeader.SetLeaderEpoch(batch, epoch);
        return await change(writableLog =>
        {
            // Mark the log incomplete first, so that a crash before the batch is appended again does not hide the loss.
            writableLog.Completeness.MarkIncomplete(
                Math.Max(writableLog.Completeness.ExpectedEndOffset, writableLog.LogEndOffset));
            writableLog.TruncateTo(header.BaseOffset);
            if (!followsDamage)
            {
                AppendBatchOrThrow(writableLog, batch);
            }
        }).ConfigureAwait(false);
    }

    /// <summary>
    /// Copies a peer's batch that continues this log but has a corrupt epoch above the current one, because it may be
    /// the only copy left. The batch is stamped with the current leader epoch.
    /// </summary>
    /// <returns>False if the takeover has to try again.</returns>
    public async Task<bool> CopyBatchWithRaisedEpochAsync(List<PeerLog> peers)
    {
        var end = log.LogEndOffset;
        var source = peers.Find(peer => ContinuesWithRaisedEpoch(peer, end));
        if (source is null)
        {
            return true;
        }

        if (await readPeer(source.BrokerId, end).ConfigureAwait(false) is not { } peerLog)
        {
            return false;
        }

        var hasWholeBatch = RecordBatchHeader.TryRead(peerLog.Batches.Span, out var header) == ErrorCode.None
            && header.SizeInBytes <= peerLog.Batches.Length;
        if (!hasWholeBatch || header.BaseOffset != end || log.LeaderEpochs.Latest > leaderEpoch)
        {
            return true;
        }

        var batch = peerLog.Batches[..header.SizeInBytes].ToArray();
        RecordBatchHeader.SetLeaderEpoch(batch, leaderEpoch);
        return await change(writableLog => AppendBatchOrThrow(writableLog, batch)).ConfigureAwait(false);
    }

    private bool IsEpochTrusted(EpochStart start, List<PeerLog> peers)
    {
        var isSuspect = start.Epoch > leaderEpoch || log.Repair.HasRebuiltEpochs;
        return !isSuspect || peers.Exists(peer => peer.Epochs.Contains(start));
    }

    /// <returns>
    /// The plausible epochs that other replicas have for a batch; null if the takeover has to try again.
    /// </returns>
    private async Task<List<int>?> ReadPeerEpochsAsync(
        RecordBatchHeader header, List<PeerLog> peers, Func<bool> ignoresUnreadablePeers)
    {
        var epochs = new List<int>();
        var holders = peers
            .Where(peer => peer.StartOffset <= header.BaseOffset && peer.EndOffset >= header.NextOffset)
            .Where(peer => peer.CommonEndOffset(log) >= header.BaseOffset);
        foreach (var peer in holders)
        {
            var peerLog = await readPeer(peer.BrokerId, header.BaseOffset).ConfigureAwait(false);
            if (peerLog is null && !ignoresUnreadablePeers())
            {
                return null;
            }

            if (peerLog is null
                || RecordBatchHeader.TryRead(peerLog.Batches.Span, out var peerHeader) != ErrorCode.None)
            {
                continue;
            }

            var isSameBatch = peerHeader.BaseOffset == header.BaseOffset && peerHeader.Crc == header.Crc;
            if (isSameBatch && peerHeader.LeaderEpoch <= leaderEpoch)
            {
                epochs.Add(peerHeader.LeaderEpoch);
            }
        }

        return epochs;
    }

    /// <summary>
    /// Whether a peer has this log up to its end, followed by a batch of an epoch that has not begun.
    /// </summary>
    private bool ContinuesWithRaisedEpoch(PeerLog peer, long end)
    {
        if (peer.EndOffset <= end)
        {
            return false;
        }

        var validPart = peer.UpToEpoch(leaderEpoch);
        return validPart.EndOffset == end && validPart.CommonEndOffset(log) >= end;
    }

    private static void AppendBatchOrThrow(Log log, byte[] batch)
    {
        var result = log.AppendAsFollower(batch);
        if (result.Error != ErrorCode.None)
        {
            throw new InvalidOperationException(result.Message);
        }
    }

    private (byte[]? Batch, ErrorCode Error) ReadLocalBatch(long offset)
    {
        using var slice = log.Read(offset, log.LogEndOffset, maxBytes: 1, atLeastOneBatch: true, out var info);
        return (slice?.ToArray(), info.Error);
    }
}
