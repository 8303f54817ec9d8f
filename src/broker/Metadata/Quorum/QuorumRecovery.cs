using Milena.Metadata.Migrations;
using Milena.Metadata.Snapshots;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>
/// Compares a replica's files with its checkpoint before the log is opened, and removes the part of the log that cannot
/// be used.
/// </summary>
/// <remarks>
/// Nothing is changed until it is known that the replica may start. Files that held acknowledged records are kept as
/// <c>….damaged</c>. The checkpoint stays as it is, so the next start comes to the same result after a crash at any
/// step.
/// </remarks>
internal sealed class QuorumRecovery(string folder, QuorumCheckpointFile checkpointFile, LogEnvironment environment)
{
    private readonly IDisk _disk = environment.Disk;
    private readonly List<string> _problems = [];

    /// <summary>The newest intact snapshot, if <see cref="Run"/> has read one.</summary>
    public Snapshot? Snapshot { get; private set; }

    /// <summary>What the replica may have acknowledged and no longer has; null if it lost nothing.</summary>
    public LogExtent? Lost { get; private set; }

    /// <exception cref="InvalidDataException">
    /// The damage cannot be repaired. The message says what can be done.
    /// </exception>
    public void Run()
    {
        // Without a checkpoint there is nothing to compare, as in a new directory or after an accepted loss.
        if (checkpointFile.Exists)
        {
            CompareWithCheckpoint();
        }

        // Opening the log rebuilds this file. With a damaged epoch in it, intact batches would be cut off.
        var epochs = Path.Combine(folder, LogFiles.LeaderEpochs);
        if (_disk.FileExists(epochs))
        {
            _disk.DeleteFile(epochs);
        }
    }

    private void CompareWithCheckpoint()
    {
        _disk.CreateFolder(folder);
        if (checkpointFile.Read() is not { } checkpoint)
        {
            RequireIntactFiles();
            return;
        }

        var election = RestoreElection(checkpoint.Election);
        // A later epoch in quorum-state means that the checkpoint is outdated, as when its newer slot is damaged.
        // Uncommitted records may have been replaced since.
        var isCurrent = election.Epoch == checkpoint.Election.Epoch;
        var segments = SegmentScan.OfFolder(
            _disk, folder, header => isCurrent && checkpoint.Log.EpochAt(header.BaseOffset) is { } epoch
                ? header.LeaderEpoch == epoch
                : header.LeaderEpoch <= election.Epoch);
        ReadSnapshot();
        var usable = FindUsableSegments(segments);
        var end = FindLogEnd(usable);
        if (!checkpoint.Log.IsCoveredBy(end.Epoch, end.EndOffset))
        {
            ReportLoss(checkpoint.Log, end);
        }
        else if (usable.Count < segments.Count)
        {
            QuorumEvents.SegmentsUnused(
                environment.Logger, segments.Count - usable.Count, string.Join("; ", _problems));
        }

        SetAsideUnusableFiles(usable, segments);
    }

    /// <summary>Without a checkpoint a loss cannot be measured, so any other damage stops the start.</summary>
    private void RequireIntactFiles()
    {
        var segments = SegmentScan.OfFolder(_disk, folder, _ => true);
        ReadSnapshot();
        FindUsableSegments(segments);
        if (segments.Count == 0 || !_disk.FileExists(Path.Combine(folder, QuorumStateFile.FileName)))
        {
            _problems.Add($"'{folder}' lacks its log or its {QuorumStateFile.FileName}");
        }

        if (_problems.Count > 0)
        {
            throw new InvalidDataException(
                $"'{checkpointFile.Path}' is damaged, and {string.Join("; ", _problems)}. It is unknown what this replica has acknowledged. "
                + "If other nodes have the metadata, empty the directory to start this node as a new one. Otherwise restore it from a backup, "
                + "or run 'milena cluster recover' to go on with the records before the damage.");
        }

        QuorumEvents.FileRestored(environment.Logger, checkpointFile.Path);
    }

    /// <summary>Rewrites <c>quorum-state</c> unless it has the checkpoint's epoch and vote, or later ones.</summary>
    private ElectionState RestoreElection(ElectionState checkpointed)
    {
        var file = new QuorumStateFile(_disk, folder);

        // The file has no checksum. A damaged epoch that looks like a recovery would fence the other replicas.
        if (file.TryRead() is { } stored && !UnrecordedRecoveries.LiesBetween(checkpointed.Epoch, stored.Epoch))
        {
            var keepsVote = stored.Epoch == checkpointed.Epoch
                && (checkpointed.Voted is null || checkpointed.Voted == stored.Voted);
            if (stored.Epoch > checkpointed.Epoch || keepsVote)
            {
                return stored;
            }
        }

        QuorumEvents.FileRestored(environment.Logger, Path.Combine(folder, QuorumStateFile.FileName));
        file.Write(checkpointed);
        return checkpointed;
    }

    private void ReadSnapshot()
    {
        var snapshots = new SnapshotFolder(_disk, folder);
        foreach (var id in snapshots.All().Reverse())
        {
            if (snapshots.TryRead(id, out var snapshot, out _))
            {
                Snapshot = snapshot;
                return;
            }

            _problems.Add($"the snapshot '{Path.Combine(folder, id.FileName)}' is damaged");
        }
    }

    /// <summary>The segments that continue the snapshot without a gap. The last of them may end in damage.</summary>
    private List<SegmentScan> FindUsableSegments(List<SegmentScan> segments)
    {
        var snapshotEnd = Snapshot?.Id.EndOffset ?? 0;
        var first = segments.FindLastIndex(segment => segment.BaseOffset <= snapshotEnd);
        if (first < 0)
        {
            _problems.Add($"'{folder}' has no segment or snapshot with offset {snapshotEnd}");
            return [];
        }

        bool IsContinued(int index) =>
            segments[index].Problem is null && segments[index].EndOffset == segments[index + 1].BaseOffset;
        var last = first;
        while (last + 1 < segments.Count && IsContinued(last))
        {
            last++;
        }

        while (first > 0 && IsContinued(first - 1))
        {
            first--;
        }

        _problems.AddRange(segments
            .Where((segment, index) => index + 1 < segments.Count ? !IsContinued(index) : segment.Problem is not null)
            .Select(
                segment => $"'{segment.Path}' has {segment.Problem ?? "no successor"} at byte {segment.IntactBytes}"));
        return segments[first..(last + 1)];
    }

    private EpochEnd FindLogEnd(List<SegmentScan> usable) => usable
        .Select(segment => new EpochEnd(segment.LastEpoch, segment.EndOffset))
        .Append(new EpochEnd(Snapshot?.Id.Epoch ?? 0, Snapshot?.Id.EndOffset ?? 0))
        .MaxBy(end => (end.Epoch, end.EndOffset));

    private void ReportLoss(LogExtent acknowledged, EpochEnd end)
    {
        var cause = _problems.Count > 0
            ? string.Join("; ", _problems)
            : $"the last segment in '{folder}' is too short, or a later one is missing";
        if (acknowledged.IsSoleVoter)
        {
            throw new InvalidDataException(
                $"The metadata log has lost the offsets {end.EndOffset} to {acknowledged.End.EndOffset - 1}: {cause}. No other voter has them, "
                + "and the log was left as it is. Restore its folder from a current copy. To go on without these records, or from an older copy, "
                + "run 'milena cluster recover'.");
        }

        QuorumEvents.RecordsLost(environment.Logger, end.EndOffset, acknowledged.End.EndOffset, cause);
        Lost = acknowledged;
    }

    private void SetAsideUnusableFiles(List<SegmentScan> usable, List<SegmentScan> segments)
    {
        foreach (var segment in segments.Except(usable).Reverse())
        {
            _disk.MoveFile(segment.Path, segment.Path + SnapshotFolder.DamagedSuffix);
        }

        if (usable is [.., { Problem: not null } last])
        {
            TruncateAtDamage(last);
        }

        // Retention expects the log to reach back to every snapshot.
        var snapshots = new SnapshotFolder(_disk, folder);
        var startOffset = usable is [var first, ..] ? first.BaseOffset : Snapshot?.Id.EndOffset ?? 0;
        foreach (var id in snapshots.All().Where(id => id.EndOffset < startOffset))
        {
            snapshots.Delete(id);
        }

        _disk.SyncFolder(folder);
    }

    private void TruncateAtDamage(SegmentScan segment)
    {
        if (Lost is not null)
        {
            _disk.Replace(segment.Path + SnapshotFolder.DamagedSuffix, _disk.ReadAll(segment.Path), sync: true);
        }

        using var file = _disk.Open(segment.Path, FileOpenMode.Existing);
        file.SetLength(segment.IntactBytes);
        file.Sync();
    }
}
