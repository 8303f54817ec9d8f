namespace Milena.Storage;

// Checks the list of leader epochs against the batches, and brings it to the log's range.
internal sealed partial class LogLoader
{
    /// <returns>True if the list of leader epochs was rebuilt from the batches.</returns>
    private bool VerifyOrRebuildEpochs(
        long logStartOffset, long logEndOffset, bool areEpochsIntact, bool hasRestoredFiles)
    {
        var epochCheck = new LeaderEpochCheck(_epochs, _segments, logStartOffset, logEndOffset);

        // After a crash, the epoch list may match the summary's checksum although both are out of date.
        var trustsEpochs = areEpochsIntact && recovery.CleanShutdown && !hasRestoredFiles;
        var contradictsBatches = !_epochsDamaged && !trustsEpochs && !epochCheck.MatchesBatches();
        if (_epochsDamaged || contradictsBatches)
        {
            var mayHaveChangedSinceShutdown = recovery.CleanShutdown && !areEpochsIntact;
            var isLatestUnknown = _epochsDamaged || _storedEpochs.IsEmpty || mayHaveChangedSinceShutdown;
            var latestEpoch = isLatestUnknown ? null : _epochs.Latest;
            epochCheck.Rebuild(latestEpoch);
            return true;
        }

        if (_epochsChanged)
        {
            WriteReplayedEpochs(logEndOffset);
        }

        return false;
    }

    private void TrimEpochs(long logStartOffset, long logEndOffset, bool areEpochsIntact)
    {
        // After a clean shutdown, keep a last epoch that has no records. It distinguishes a partition that never had
        // records from a partition that has lost them.
        var contradictsSummary = _summary is not null && !areEpochsIntact;
        var keepsEmptyLastEpoch = recovery.CleanShutdown && !contradictsSummary;
        var truncationOffset = keepsEmptyLastEpoch ? logEndOffset + 1 : logEndOffset;
        _epochs.TruncateFromEnd(truncationOffset);
        _epochs.TruncateFromStart(logStartOffset);

        // A shutdown does not sync an epoch without records. The flush of its first batch must sync it, or a recovery
        // would cut that batch off.
        if (_epochs.Starts is [.., var latest] && latest.StartOffset == logEndOffset)
        {
            _epochs.MarkUnsynced();
        }
    }

    private void WriteReplayedEpochs(long logEndOffset)
    {
        var epochsWithRecords = new EpochHistory(_storedEpochs).TruncateFromEnd(logEndOffset).Starts;
        if (!DefersSync || !_epochs.Starts.SequenceEqual(epochsWithRecords))
        {
            _epochs.Write(sync: false);
        }
        else if (epochsWithRecords.Length < _storedEpochs.Length)
        {
            // Only a last epoch without records was dropped, as is usual for an idle leader. The write can wait,
            // because after another crash recovery would simply drop that epoch again.
            _epochs.DeferWrite();
        }
    }
}
