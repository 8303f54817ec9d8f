namespace Milena.Client.Akka;

/// <summary>
/// Learns whether a stream hands back the offset of each record. If it filters or batches them, a missing offset may
/// never come, and waiting for it would only delay the group.
/// </summary>
internal sealed class CommitPattern
{
    private volatile bool _hasProcessedRecords;
    private volatile bool _hasSkippedRecords;

    public void NoteProcessedRecord(bool skipsRecords)
    {
        if (skipsRecords)
        {
            _hasSkippedRecords = true;
        }

        _hasProcessedRecords = true;
    }

    /// <summary>Whether the unprocessed records of these ended leases are probably still being handled.</summary>
    public bool ExpectsOffsets(IEnumerable<PartitionLease> leases)
    {
        if (_hasProcessedRecords)
        {
            return !_hasSkippedRecords;
        }

        // A new stream that has taken a second record without handing back the first may be dropping all of them.
        return leases.All(lease => lease.PreviousEndOffset == 0);
    }
}
