using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>
/// The quorum's files: log, snapshots and <c>quorum-state</c> in the folder <c>__cluster_metadata-0</c>. A quorum of one writes the same layout.
/// </summary>
/// <remarks>
/// One writer. Concurrently, any thread may <see cref="Flush"/>, read, and write or freeze a snapshot. After a disk failure,
/// calls throw <see cref="LogIOException"/>.
/// </remarks>
public sealed class QuorumLog : IDisposable
{
    private const int ChunkBytes = 1 << 20;

    private readonly Storage.Log _log;
    private readonly MetadataHistory _history;
    private readonly QuorumStateFile _election;
    private readonly LogEnvironment _environment;
    private Snapshot? _restored;

    private QuorumLog(MetadataHistory history, QuorumStateFile election, LogEnvironment environment)
    {
        (_log, _history, _election, _environment) = (history.Log, history, election, environment);
        _restored = history.Restore();
    }

    /// <summary>What recovery repaired when the log was opened.</summary>
    public RecoveryReport Recovery => _log.Recovery;

    /// <summary>The first offset that is still in the log; what was below it is in a snapshot.</summary>
    public long StartOffset => _log.LogStartOffset;

    /// <param name="directory">The log directory that holds the folder, which is made where it is missing.</param>
    /// <exception cref="LogIOException">The disk refused.</exception>
    /// <exception cref="InvalidDataException">A piece of the history is missing, or a later version wrote the newest snapshot.</exception>
    public static QuorumLog Open(string directory, bool wasCleanShutdown, LogEnvironment environment, MetadataLogSettings settings)
    {
        var history = MetadataHistory.Open(directory, wasCleanShutdown, environment, settings);
        try
        {
            return new QuorumLog(history, new QuorumStateFile(environment.Disk, history.Log.Folder), environment);
        }
        catch
        {
            history.Log.Dispose();
            throw;
        }
    }

    /// <summary>The snapshot found when the log was opened; apply it before the log. Returned only once, because it is large.</summary>
    public Snapshot? TakeRestored() => Interlocked.Exchange(ref _restored, null);

    /// <summary>
    /// Scans the whole log; call it before <see cref="TakeRestored"/>. All of the log counts as flushed, because recovery flushed what it kept.
    /// </summary>
    /// <param name="configured">The voters to use while neither log nor snapshot declares any.</param>
    public LogOutline Outline(VoterSet configured)
    {
        var outline = new LogOutline(configured);
        if (_restored is { } newest)
        {
            // If the snapshot at the log's start has been damaged, the outline starts at the newest snapshot instead.
            var start = _history.Snapshots.All().LastOrDefault(one => one.EndOffset == _log.LogStartOffset, newest.Id);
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
        return outline;
    }

    /// <summary>
    /// Checks that this version can read every record, before the node joins the quorum: another version, or Kafka, may have written the log.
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

    /// <exception cref="InvalidDataException">The voter set is invalid: a voter has no address or appears twice.</exception>
    public static VoterSet? VotersOf(Snapshot snapshot) => snapshot.Voters is not { } record ? null
        : VoterSet.FromRecord(record) ?? throw new InvalidDataException($"The voters in the metadata snapshot {snapshot.Id.FileName} cannot be.");

    /// <summary>The epoch and the vote. A quorum of one writes no state file, so the epoch then comes from its log.</summary>
    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    public ElectionState ReadElectionState()
    {
        var stored = _election.Read();
        return _log.LeaderEpochs.Latest is { } latest && latest > stored.Epoch ? new ElectionState(latest, null, null) : stored;
    }

    /// <summary>Durable on return.</summary>
    public void WriteElectionState(ElectionState state)
    {
        try
        {
            _election.Write(state);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            _environment.Errors.DiskFailed(Path.GetDirectoryName(_log.Folder)!, error);
            throw new LogIOException($"The disk under the metadata log failed, so that this replica cannot vote: {error.Message}", error);
        }
    }

    /// <summary>Appends whole batches at the end, offsets and epochs as they are stamped.</summary>
    public void Append(ReadOnlySpan<byte> batches)
    {
        var result = _log.AppendAsFollower(batches);
        if (result.Error != ErrorCode.None)
        {
            throw new InvalidDataException($"The metadata log refused its own batch: {result.Message}");
        }
    }

    public void TruncateTo(long offset) => _log.TruncateTo(offset);

    /// <summary>Empties the log and restarts it at the end of a frozen snapshot.</summary>
    public void GoOnFrom(SnapshotId snapshot) => _history.GoOnFrom(snapshot);

    /// <inheritdoc cref="MetadataHistory.Write"/>
    /// <remarks>Blocks on the disk. May run concurrently with the writer.</remarks>
    public SnapshotId? WriteSnapshot(MetadataImage image, VotersRecord? voters) => _history.Write(image, voters);

    /// <summary>Begins a snapshot that is fetched from the leader.</summary>
    public SnapshotPart BeginSnapshot(SnapshotId snapshot) => _history.Snapshots.Begin(snapshot);

    /// <summary>Reads a piece of a snapshot, shorter than requested only at its end. The size is null if the snapshot does not exist.</summary>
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

    /// <summary>Ends the segment, so that all of it can be deleted once a later snapshot covers it.</summary>
    public void Roll() => _log.Roll();

    /// <summary>Deletes the oldest part of the history if it is beyond retention. Call <see cref="SyncDropped"/> before the next call.</summary>
    /// <returns>The snapshot with which the history begins now; null where nothing was dropped.</returns>
    public SnapshotId? TryDropOldest() =>
        _history.TryDropOldest() ? _history.Snapshots.All().First(one => one.EndOffset == _log.LogStartOffset) : null;

    /// <summary>Blocks on the disk. May run concurrently with the writer.</summary>
    public void SyncDropped() => _history.SyncDropped();

    public long BytesBetween(long from, long toExclusive) => _log.BytesBetween(from, toExclusive);

    /// <summary>Blocks on the disk: call it on a dedicated thread.</summary>
    public void Flush() => _log.Flush();

    /// <summary>Whole batches from <paramref name="from"/> on, below <paramref name="toExclusive"/>: at least one, however large.</summary>
    public byte[] Read(long from, long toExclusive, int maxBytes)
    {
        using var slice = _log.Read(from, toExclusive, maxBytes, atLeastOneBatch: true, out var info);
        if (slice is null)
        {
            return info.Error == ErrorCode.None
                ? []
                : throw new InvalidDataException($"The metadata log cannot be read from offset {from}: {info.Error}");
        }

        var bytes = slice.ToArray();
        var whole = 0;
        while (RecordBatchHeader.TryRead(bytes.AsSpan(whole), out var header) == ErrorCode.None && header.SizeInBytes <= bytes.Length - whole)
        {
            whole += header.SizeInBytes;
        }

        return whole == bytes.Length ? bytes : bytes[..whole];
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
}
