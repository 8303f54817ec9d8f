using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>
/// The quorum's files: log, snapshots and <c>quorum-state</c> in the folder <c>__cluster_metadata-0</c>. A quorum of
/// one writes the same layout.
/// </summary>
/// <remarks>
/// One writer. Concurrently, any thread may <see cref="Flush"/>, read, and write or freeze a snapshot. After a disk
/// failure, calls throw <see cref="LogIOException"/>.
/// </remarks>
public sealed class QuorumLog : IDisposable
{
    private const int ChunkBytes = 1 << 20;

    /// <summary>The free space needed beyond an append, for indexes and small files that a flush replaces.</summary>
    private const int SpareBytes = 64 << 10;

    private readonly Storage.Log _log;
    private readonly MetadataHistory _history;
    private readonly QuorumStateFile _stateFile;
    private readonly LogEnvironment _environment;
    private readonly QuorumCheckpointFile _checkpointFile;
    private readonly LogExtent? _extentBeforeLoss;
    private readonly Lock _checkpointLock = new();
    private QuorumCheckpoint? _checkpoint;
    private Snapshot? _restoredSnapshot;

    private QuorumLog(
        MetadataHistory history,
        QuorumCheckpointFile checkpointFile,
        QuorumRecovery recovery,
        LogEnvironment environment)
    {
        _log = history.Log;
        _history = history;
        _checkpointFile = checkpointFile;
        _environment = environment;
        _stateFile = new QuorumStateFile(environment.Disk, history.Log.Folder);
        _extentBeforeLoss = recovery.Lost;
        _restoredSnapshot = history.Restore(recovery.Snapshot);
    }

    /// <summary>What recovery repaired when the log was opened.</summary>
    public RecoveryReport Recovery => _log.Recovery;

    /// <summary>The first offset that is still in the log; what was below it is in a snapshot.</summary>
    public long StartOffset => _log.LogStartOffset;

    internal bool IsUsable => _log.Failure is null;

    /// <summary>The log's segments, for <see cref="MetadataScrubber"/>.</summary>
    internal Storage.Log Segments => _log;

    /// <param name="directory">The log directory that holds the folder. The folder is created if missing.</param>
    /// <exception cref="LogIOException">A disk operation failed.</exception>
    /// <exception cref="InvalidDataException">
    /// Records are lost that no leader can replace, or a later version wrote the newest snapshot.
    /// </exception>
    public static QuorumLog Open(
        string directory, bool wasCleanShutdown, LogEnvironment environment, MetadataLogSettings settings)
    {
        var checkpointFile = new QuorumCheckpointFile(environment.Disk, directory);
        var recovery = new QuorumRecovery(MetadataHistory.FolderIn(directory), checkpointFile, environment);
        try
        {
            recovery.Run();
        }
        catch (Exception error) when (error.IsDiskError())
        {
            throw environment.ReportError(directory, $"The metadata log in '{directory}' cannot be read", error);
        }

        // Recovery may have cut a segment, so its indexes are rebuilt.
        var history = MetadataHistory.Open(
            directory, wasCleanShutdown && !checkpointFile.Exists, environment, settings);
        try
        {
            return new QuorumLog(history, checkpointFile, recovery, environment);
        }
        catch
        {
            history.Log.Dispose();
            throw;
        }
    }

    /// <summary>
    /// The snapshot found when the log was opened; apply it before the log. Returned only once, because it is large.
    /// </summary>
    public Snapshot? TakeRestored() => Interlocked.Exchange(ref _restoredSnapshot, null);

    /// <summary>
    /// Scans the whole log; call it before <see cref="TakeRestored"/>. All of the log counts as flushed, because
    /// recovery flushed what it kept.
    /// </summary>
    /// <param name="configured">The voters to use while neither log nor snapshot declares any.</param>
    public LogOutline Outline(VoterSet configured)
    {
        var outline = new LogOutline(configured);
        if (_restoredSnapshot is { } newest)
        {
            // If the snapshot at the log's start has been damaged, the outline starts at the newest snapshot instead.
            var start = _history.Snapshots.All().LastOrDefault(id => id.EndOffset == _log.LogStartOffset, newest.Id);
            if (_log.LogStartOffset > 0)
            {
                outline.StartAt(start, VotersOf(newest));
            }

            outline.SnapshotWritten(newest.Id);
        }

        while (outline.EndOffset < _log.LogEndOffset)
        {
            outline.Appended(Read(outline.EndOffset, _log.LogEndOffset, ChunkBytes));
        }

        outline.Flushed(outline.Generation, outline.EndOffset);
        outline.Require(_extentBeforeLoss);
        return outline;
    }

    /// <summary>
    /// Checks that this version can read every record, before the node joins the quorum: another version, or Kafka, may
    /// have written the log.
    /// </summary>
    /// <exception cref="InvalidDataException">A record cannot be read.</exception>
    public void CheckRecords()
    {
        for (var next = _log.LogStartOffset; next < _log.LogEndOffset;)
        {
            ReadOnlySpan<byte> batches = Read(next, _log.LogEndOffset, ChunkBytes);
            while (RecordBatchHeader.TryRead(batches, out var header) == ErrorCode.None)
            {
                CommittedRecords.Of(batches[..header.SizeInBytes], header);
                next = header.NextOffset;
                batches = batches[header.SizeInBytes..];
            }
        }
    }

    /// <exception cref="InvalidDataException">
    /// The voter set is invalid: a voter has no address or appears twice.
    /// </exception>
    public static VoterSet? VotersOf(Snapshot snapshot) => snapshot.Voters is not { } record ? null
        : VoterSet.FromRecord(record)
            ?? throw new InvalidDataException($"The voters in the metadata snapshot {snapshot.Id.FileName} cannot be.");

    /// <summary>
    /// The epoch and the vote. A quorum of one writes no state file, so the epoch then comes from its log.
    /// </summary>
    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    public ElectionState ReadElectionState()
    {
        var stored = _stateFile.Read();
        return _log.LeaderEpochs.Latest is { } latest && latest > stored.Epoch
            ? new ElectionState(latest, LeaderId: null, Voted: null)
            : stored;
    }

    /// <summary>
    /// Stores the current vote and log extent, so that any later data loss can be detected. Call this method before the
    /// replica joins the quorum.
    /// </summary>
    public void BeginCheckpoints(LogExtent extent)
    {
        var checkpoint = new QuorumCheckpoint(ReadElectionState(), extent);
        WriteReportingDiskErrors(() => _checkpointFile.Replace(checkpoint));
        _checkpoint = checkpoint;
    }

    /// <summary>Durably stores the election state. May run concurrently with <see cref="WriteExtent"/>.</summary>
    public void WriteElectionState(ElectionState state) => WriteReportingDiskErrors(() =>
    {
        // Write the checkpoint first. Then quorum-state can be newer than the checkpoint only if that is damaged.
        lock (_checkpointLock)
        {
            if (_checkpoint is { } checkpoint
                && (checkpoint.Election.Epoch != state.Epoch || checkpoint.Election.Voted != state.Voted))
            {
                WriteCheckpoint(checkpoint with { Election = state });
            }
        }

        _stateFile.Write(state);
    });

    /// <summary>
    /// Durably stores the log's extent. Call it between a <see cref="Flush"/> and the records' acknowledgement.
    /// Before a truncation or a reset, call it with the extent that will remain.
    /// </summary>
    public void WriteExtent(LogExtent extent) => WriteReportingDiskErrors(() =>
    {
        lock (_checkpointLock)
        {
            if (_checkpoint is { } checkpoint && !ReferenceEquals(checkpoint.Log, extent))
            {
                WriteCheckpoint(checkpoint with { Log = extent });
            }
        }
    });

    /// <summary>Whether the disk is too full for an append. False on a disk error, which the append reports.</summary>
    internal bool LacksSpaceFor(int bytes)
    {
        try
        {
            var (total, usable) = _environment.Disk.Space(Path.GetDirectoryName(_log.Folder)!);
            // Some network file systems report no size.
            return total > 0 && usable < (long)bytes + SpareBytes;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            return false;
        }
    }

    /// <summary>Appends whole batches, keeping the offsets and epochs in their headers.</summary>
    public void Append(ReadOnlySpan<byte> batches)
    {
        var result = _log.AppendAsFollower(batches);
        if (result.Error != ErrorCode.None)
        {
            throw new InvalidDataException($"The metadata log refused its own batch: {result.Message}");
        }
    }

    public void TruncateTo(long offset) => _log.TruncateTo(offset);

    /// <summary>Empties the log and restarts it at the end of a complete, durable snapshot.</summary>
    public void ResetTo(SnapshotId snapshot) => _history.ResetTo(snapshot);

    /// <inheritdoc cref="MetadataHistory.Write"/>
    /// <remarks>Blocks on the disk. May run concurrently with the writer.</remarks>
    public SnapshotId? WriteSnapshot(MetadataImage image, VotersRecord? voters) => _history.Write(image, voters);

    /// <summary>Begins a snapshot that is fetched from the leader.</summary>
    public SnapshotPart BeginSnapshot(SnapshotId snapshot) => _history.Snapshots.Begin(snapshot);

    /// <summary>
    /// Reads a piece of a snapshot, shorter than requested only at its end. The size is null if the snapshot does not
    /// exist.
    /// </summary>
    public (long? Size, byte[] Piece) ReadSnapshot(SnapshotId snapshot, long position, int maxBytes)
    {
        if (!_history.Snapshots.Exists(snapshot))
        {
            return (null, []);
        }

        var size = _history.Snapshots.LengthOf(snapshot);
        var piece = new byte[Math.Clamp(size - position, 0, maxBytes)];
        var read = _history.Snapshots.Read(snapshot, position, piece);
        return (size, piece[..read]);
    }

    /// <summary>
    /// Reads a whole snapshot before it is served, because a follower would fetch a damaged one again and again.
    /// </summary>
    /// <exception cref="MetadataDamagedException">It is damaged or missing.</exception>
    public void VerifySnapshot(SnapshotId snapshot)
    {
        var path = Path.Combine(_log.Folder, snapshot.FileName);
        if (!_history.Snapshots.Exists(snapshot))
        {
            throw new MetadataDamagedException($"The metadata snapshot '{path}' is missing.");
        }

        if (!_history.Snapshots.IsIntact(snapshot, out var problem))
        {
            // Setting the file aside frees its name, so that the snapshot can be rewritten from the in-memory image.
            _history.Snapshots.MarkDamaged(snapshot);
            throw new MetadataDamagedException($"The metadata snapshot '{path}' is damaged. {problem}");
        }
    }

    /// <summary>Reads the newest snapshot. Blocks on the disk. May run concurrently with the writer.</summary>
    /// <param name="expected">The newest snapshot that the replica has written or fetched; null if none.</param>
    /// <returns>The snapshot if it is damaged or deleted. Null if it is intact, or there is none.</returns>
    internal SnapshotId? FindDamagedSnapshot(SnapshotId? expected)
    {
        if (_history.Snapshots.All() is not [.., var newest])
        {
            return expected;
        }

        if (expected is { } known && newest < known)
        {
            return known;
        }

        return _history.Snapshots.IsIntact(newest, out _) ? null : newest;
    }

    /// <summary>Checks again what a scrubber has found. Damaged indexes are left to the next start.</summary>
    /// <exception cref="MetadataDamagedException">Records cannot be read, or their file is deleted.</exception>
    internal void VerifyDamagedSegments()
    {
        foreach (var range in _log.Repair.Damage.Where(range => range.To > _log.LogStartOffset))
        {
            Read(Math.Max(range.From, _log.LogStartOffset), range.To, maxBytes: 1);
        }

        var paths = _log.Repair.DamagedSegments
            .Select(offset => LogFiles.Path(_log.Folder, offset, LogFiles.LogSuffix));
        if (paths.FirstOrDefault(path => !_environment.Disk.FileExists(path)) is { } missing)
        {
            throw new MetadataDamagedException($"The metadata segment '{missing}' is missing.");
        }
    }

    /// <summary>Ends the segment, so that all of it can be deleted once a later snapshot covers it.</summary>
    public void Roll() => _log.Roll();

    /// <summary>
    /// Deletes the oldest part of the history if it is beyond retention. Call <see cref="SyncDropped"/> before the next
    /// call.
    /// </summary>
    /// <returns>The snapshot with which the history begins now; null where nothing was dropped.</returns>
    public SnapshotId? TryDropOldest() =>
        _history.TryDropOldest() ? _history.Snapshots.All().First(id => id.EndOffset == _log.LogStartOffset) : null;

    /// <summary>Blocks on the disk. May run concurrently with the writer.</summary>
    public void SyncDropped() => _history.SyncDropped();

    public long BytesBetween(long from, long toExclusive) => _log.BytesBetween(from, toExclusive);

    /// <summary>Blocks on the disk: call it on a dedicated thread.</summary>
    public void Flush() => _log.Flush();

    /// <summary>
    /// Whole batches from <paramref name="from"/> on, below <paramref name="toExclusive"/>: at least one, however
    /// large.
    /// </summary>
    /// <exception cref="MetadataDamagedException">The file does not hold the batches that were written.</exception>
    public byte[] Read(long from, long toExclusive, int maxBytes)
    {
        var endOffset = Math.Min(toExclusive, _log.LogEndOffset);
        using var slice = _log.Read(from, endOffset, maxBytes, atLeastOneBatch: true, out var info);
        if (info.Error is not (ErrorCode.None or ErrorCode.CorruptMessage))
        {
            throw new InvalidDataException($"The metadata log cannot be read from offset {from}: {info.Error}");
        }

        var bytes = slice?.ToArray() ?? [];
        var intact = CountIntactBytes(bytes, from);
        if (intact == 0 && from < endOffset)
        {
            throw new MetadataDamagedException($"The metadata log in '{_log.Folder}' is damaged at offset {from}.");
        }

        return intact == bytes.Length ? bytes : bytes[..intact];
    }

    public void Close()
    {
        try
        {
            _log.Close();
        }
        catch (LogIOException)
        {
            // The disk failed earlier, which was reported to the error sink. The acknowledged records are on disk.
            _log.Dispose();
        }
    }

    /// <summary>Closes the files as a crash would.</summary>
    public void Dispose() => _log.Dispose();

    /// <summary>
    /// Counts the bytes of the leading batches that are complete and undamaged. Also checks the base offset and the
    /// leader epoch, which the CRC does not cover.
    /// </summary>
    private int CountIntactBytes(ReadOnlySpan<byte> bytes, long from)
    {
        var intact = 0;
        var next = from;
        while (RecordBatchHeader.TryRead(bytes[intact..], out var header) == ErrorCode.None)
        {
            var isWhole = header.SizeInBytes <= bytes.Length - intact;
            if (!isWhole || RecordBatchHeader.ComputeCrc(bytes.Slice(intact, header.SizeInBytes)) != header.Crc)
            {
                break;
            }

            var startsWithinBatch = intact == 0 && header.BaseOffset < from && BatchBeginsAt(header.NextOffset);
            if (header.BaseOffset != next && !startsWithinBatch)
            {
                break;
            }

            if (_log.LeaderEpochs.EpochOf(next) is { } expectedEpoch && header.LeaderEpoch != expectedEpoch)
            {
                break;
            }

            intact += header.SizeInBytes;
            next = header.NextOffset;
        }

        return intact;
    }

    /// <summary>
    /// Whether the offset is a batch boundary. Used to distinguish a read that starts inside a batch from a corrupt
    /// base offset: with a corrupt base offset, the batch's computed end is shifted too.
    /// </summary>
    private bool BatchBeginsAt(long offset)
    {
        using var slice = _log.Read(offset, long.MaxValue, maxBytes: 1, atLeastOneBatch: true, out var info);
        return offset == _log.LogEndOffset || (slice is not null && info.Start.Offset == offset);
    }

    private void WriteCheckpoint(QuorumCheckpoint checkpoint)
    {
        _checkpointFile.Write(checkpoint);
        // Update the field only after the write succeeds, so that a retry after a resource shortage writes again.
        _checkpoint = checkpoint;
    }

    private void WriteReportingDiskErrors(Action write)
    {
        try
        {
            write();
        }
        catch (Exception error) when (error.IsDiskError())
        {
            throw _environment.ReportError(
                Path.GetDirectoryName(_log.Folder)!, "The state of the metadata quorum cannot be stored", error);
        }
    }
}
