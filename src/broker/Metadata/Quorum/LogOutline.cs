using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>
/// An in-memory summary of the quorum's log: its offsets, epochs, voter sets and newest snapshot.
/// </summary>
/// <remarks>
/// Appends and truncations are reflected immediately. <see cref="FlushedOffset"/> advances only after a flush.
/// </remarks>
public sealed class LogOutline
{
    private readonly VoterSet _configured;
    private readonly List<EpochStart> _epochs = [];
    private readonly List<(long Offset, VoterSet Voters)> _voterSets = [];

    /// <param name="configured">
    /// The voters until the log declares some: the initial voters of a new cluster, otherwise empty.
    /// </param>
    public LogOutline(VoterSet configured) => _configured = configured;

    /// <summary>Records below this offset are only in a snapshot; 0 if the log is complete.</summary>
    public long StartOffset { get; private set; }

    /// <summary>The epoch of the last record below <see cref="StartOffset"/>; 0 when there is none.</summary>
    public int StartEpoch { get; private set; }

    public long EndOffset { get; private set; }

    /// <summary>All records below this offset are on disk, either in the log or in a snapshot.</summary>
    public long FlushedOffset { get; private set; }

    /// <summary>The epoch of the last record below <see cref="FlushedOffset"/>; 0 when there is none.</summary>
    public int FlushedEpoch => FlushedOffset == EndOffset ? LastEpoch : FindEpochAt(FlushedOffset - 1);

    /// <summary>The newest snapshot on this replica's disk; null when there is none.</summary>
    public SnapshotId? Snapshot { get; private set; }

    /// <summary>
    /// Counts truncations, so that a flush that began before a truncation does not mark later records as flushed.
    /// </summary>
    public int Generation { get; private set; }

    /// <summary>The epoch of the last record, be it in the log or just below its start; 0 for an empty log.</summary>
    public int LastEpoch => _epochs is [.., var last] ? last.Epoch : StartEpoch;

    /// <summary>
    /// The latest voter set in log or snapshot, committed or not: a change takes effect when it is appended (KIP-853).
    /// </summary>
    public VoterSet Voters => _voterSets is [.., var last] ? last.Voters : _configured;

    public LogLineage Lineage => new(Voters.RecoveryEpoch, LastEpoch);

    /// <summary>
    /// The offset of the record that declares <see cref="Voters"/>, or the last offset of the snapshot that does; -1
    /// for the configured set.
    /// </summary>
    public long VotersOffset => _voterSets is [.., var last] ? last.Offset : -1;

    /// <summary>
    /// The extent of this log before it was damaged. Null if no records were lost, or once the flushed log has caught
    /// up with that extent.
    /// </summary>
    public LogExtent? Lost { get; private set; }

    /// <summary>Records that the log, as it was opened, may lack records that this replica has acknowledged.</summary>
    public void Require(LogExtent? acknowledged)
    {
        Lost = acknowledged;
        ForgetRepairedLoss();
    }

    /// <summary>
    /// Returns the extent that must be stored durably before the log counts as flushed up to its end. While lost
    /// records are still being fetched again, this is the extent from before the loss.
    /// </summary>
    public LogExtent ExtentOf(ReplicaKey self)
    {
        if (Lost is { } lost && !lost.IsCoveredBy(LastEpoch, EndOffset))
        {
            return lost;
        }

        return new LogExtent(
            new EpochEnd(LastEpoch, EndOffset), [.. _epochs], Voters.Count == 1 && Voters.Contains(self));
    }

    /// <summary>Records that whole batches were appended to the log.</summary>
    public void Appended(ReadOnlySpan<byte> batches)
    {
        while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None)
        {
            if (header.LeaderEpoch > LastEpoch || _epochs.Count == 0)
            {
                _epochs.Add(new EpochStart(header.LeaderEpoch, header.BaseOffset));
            }

            if (header.IsControl && ControlRecords.VotersIn(batches[..header.SizeInBytes], header) is { } declared)
            {
                _voterSets.Add(declared);
            }

            EndOffset = header.NextOffset;
            batches = batches[header.SizeInBytes..];
        }
    }

    public void TruncateTo(long offset)
    {
        EndOffset = offset;
        FlushedOffset = Math.Min(FlushedOffset, offset);
        Generation++;
        _epochs.RemoveAll(epoch => epoch.StartOffset >= offset);
        _voterSets.RemoveAll(declared => declared.Offset >= offset);
    }

    public void Flushed(int generation, long offset)
    {
        if (generation == Generation)
        {
            FlushedOffset = Math.Max(FlushedOffset, Math.Min(offset, EndOffset));
            ForgetRepairedLoss();
        }
    }

    /// <summary>Resets the outline to an empty log that starts at the end of a durable snapshot.</summary>
    /// <param name="voters">The snapshot's voters; null if it names none.</param>
    public void StartAt(SnapshotId snapshot, VoterSet? voters)
    {
        TruncateTo(0);
        StartOffset = snapshot.EndOffset;
        StartEpoch = snapshot.Epoch;
        EndOffset = FlushedOffset = snapshot.EndOffset;
        if (voters is not null)
        {
            _voterSets.Add((snapshot.EndOffset - 1, voters));
        }

        SnapshotWritten(snapshot);
        ForgetRepairedLoss();
    }

    public void SnapshotWritten(SnapshotId snapshot)
    {
        if (Snapshot is not { } newest || newest < snapshot)
        {
            Snapshot = snapshot;
        }
    }

    /// <summary>Records that the log was deleted below a snapshot that still exists.</summary>
    public void CutBelow(SnapshotId snapshot)
    {
        if (snapshot.EndOffset <= StartOffset)
        {
            return;
        }

        StartOffset = snapshot.EndOffset;
        StartEpoch = snapshot.Epoch;
        _epochs.RemoveRange(0, CountSupersededEntries(_epochs.ConvertAll(epoch => epoch.StartOffset)));
        _voterSets.RemoveRange(0, CountSupersededEntries(_voterSets.ConvertAll(declared => declared.Offset + 1)));
        if (EndOffset == StartOffset)
        {
            _epochs.Clear();
        }
    }

    /// <summary>
    /// Whether the log contains all that the snapshot does. Two logs with a record of the same epoch at the same offset
    /// are equal up to that offset.
    /// </summary>
    public bool Holds(SnapshotId snapshot) =>
        EndOffset >= snapshot.EndOffset && FindEpochAt(snapshot.EndOffset - 1) == snapshot.Epoch;

    /// <summary>The voter set in force at an offset; null if neither log nor snapshot declares one.</summary>
    public VoterSet? VotersAt(long offset) => _voterSets.FindLast(declared => declared.Offset <= offset).Voters;

    /// <summary>
    /// Whether the replica is in the configured set, or in a set declared below the offset, as far as log and snapshot
    /// go back.
    /// </summary>
    public bool WasVoter(ReplicaKey key, long endOffset) =>
        _configured.Contains(key)
        || _voterSets.Exists(declared => declared.Offset < endOffset && declared.Voters.Contains(key));

    /// <summary>The largest epoch of this log that is not above <paramref name="epoch"/>, and where it ends.</summary>
    public EpochEnd EndOf(int epoch)
    {
        for (var i = _epochs.Count - 1; i >= 0; i--)
        {
            if (_epochs[i].Epoch <= epoch)
            {
                return new EpochEnd(_epochs[i].Epoch, i + 1 < _epochs.Count ? _epochs[i + 1].StartOffset : EndOffset);
            }
        }

        // The log has no epoch that old, so the epoch ends where this log begins.
        return new EpochEnd(Math.Min(epoch, StartEpoch), _epochs is [var first, ..] ? first.StartOffset : EndOffset);
    }

    /// <summary>
    /// Whether a replica whose log ends at (epoch, offset) needs a snapshot, because this log no longer reaches back
    /// that far.
    /// </summary>
    public bool IsOutOfReach(int epoch, long endOffset) =>
        StartOffset > 0
        && (endOffset < StartOffset || epoch < StartEpoch || (endOffset == StartOffset && epoch != StartEpoch));

    /// <summary>
    /// Whether a log that ends at (epoch, offset) is at least as up to date as this one, and so holds all of its
    /// committed records.
    /// </summary>
    /// <remarks>
    /// Lost records are included, because a leader may have committed them based on this replica's acknowledgement.
    /// </remarks>
    public bool IsCoveredBy(int epoch, long endOffset) =>
        (epoch > LastEpoch || (epoch == LastEpoch && endOffset >= EndOffset))
        && (Lost is null || Lost.IsCoveredBy(epoch, endOffset));

    // The loss is also repaired once the log has a record of a later epoch. That epoch's leader had all committed
    // records of earlier epochs, and those precede its own records in the log.
    private void ForgetRepairedLoss()
    {
        if (Lost is { } lost && lost.IsCoveredBy(FlushedEpoch, FlushedOffset))
        {
            Lost = null;
        }
    }

    private int FindEpochAt(long offset) =>
        _epochs.FindLastIndex(epoch => epoch.StartOffset <= offset) is >= 0 and var at ? _epochs[at].Epoch : StartEpoch;

    /// <summary>How many leading entries are superseded by a later entry at or below the log's start.</summary>
    private int CountSupersededEntries(List<long> offsets) =>
        Math.Max(0, offsets.FindLastIndex(offset => offset <= StartOffset));
}
