using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>Makes small appends to many logs of one directory durable with one sync.</summary>
/// <remarks>
/// A commit copies each log's unsynced bytes into one of two files. When that file is full, the other takes its place,
/// and <see cref="WriteBack"/> syncs the segments, after which the file can be filled again. The journal never makes a
/// log wait: if it has no room, the log stays unflushed, and the caller uses <see cref="FlushSegment"/>.
/// <see cref="JournalReplay"/> reads it after a crash. Thread-safe.
/// </remarks>
public sealed class Journal : IDisposable
{
    internal const string FilePrefix = JournalNames.FilePrefix;

    private const int MaxCommitBytes = 1 << 20;

    /// <summary>A file takes this much for each of its segments, so that their syncs are worth the cost.</summary>
    private const int BytesPerSegment = 128 << 10;

    /// <summary>A file may take this share of a small disk.</summary>
    private const int DiskShareDivisor = 100;

    private readonly LogEnvironment _environment;
    private readonly string _directory;
    private readonly Func<bool> _hasFailedLog;
    private readonly Lock _commitLock = new();
    private readonly Lock _writeBackLock = new();
    private readonly List<(LogFlusher Flusher, JournaledBytes Bytes)> _copied = [];
    private JournalFile _current;
    private JournalFile _previous;
    private long? _maxFileBytes;
    private volatile bool _needsWriteBack;
    private volatile bool _isClosed;

    /// <param name="hasFailedLog">Whether a log of the directory has met a disk error.</param>
    internal Journal(LogEnvironment environment, string directory, Func<bool> hasFailedLog)
    {
        _hasFailedLog = hasFailedLog;
        _environment = environment;
        _directory = directory;
        var paths = GetFilePaths(directory);
        _current = new JournalFile(environment.Disk, paths[0]);
        _previous = new JournalFile(environment.Disk, paths[1]);
    }

    /// <summary>Whether a full file waits for <see cref="WriteBack"/>.</summary>
    public bool NeedsWriteBack => _needsWriteBack;

    /// <summary>Whether a commit would probably take the log's unflushed records now.</summary>
    public static bool Accepts(Log log) => log.Flusher.CanUseJournal;

    /// <summary>Like <see cref="Log.FlushRecords"/>, and lets commits take the segment's later records.</summary>
    /// <returns>False when there was nothing to flush.</returns>
    public static bool FlushSegment(Log log) => log.Flusher.FlushRecords(joinsJournal: true);

    /// <summary>
    /// Raises the <see cref="Log.FlushedOffset"/> of those logs that it can take to their end. Blocks on the disk.
    /// </summary>
    /// <returns>False if it has taken nothing.</returns>
    /// <exception cref="LogIOException">A shortage, or a disk error that was reported to the error sink.</exception>
    public bool Commit(IEnumerable<Log> logs)
    {
        lock (_commitLock)
        {
            try
            {
                return !_isClosed && CommitUntilFull(logs);
            }
            catch (Exception error) when (error.IsDiskErrorOrShortage())
            {
                if (!error.IsShortage())
                {
                    _copied.ForEach(copied => copied.Flusher.OnJournalFailed(error));
                }

                throw Fail(error);
            }
            finally
            {
                _copied.Clear();
            }
        }
    }

    /// <summary>Syncs the segments of the full file, if there is one. Blocks on the disk, but not commits.</summary>
    /// <inheritdoc cref="Commit" path="/exception"/>
    public void WriteBack()
    {
        lock (_writeBackLock)
        {
            if (!_needsWriteBack)
            {
                return;
            }

            try
            {
                foreach (var marker in _previous.Markers.TakeWhile(_ => !_isClosed))
                {
                    SyncSegment(marker);
                }
            }
            catch (Exception error) when (error.IsDiskErrorOrShortage())
            {
                throw Fail(error);
            }

            // The system reports a write error once. If a log's own flush got it, these syncs prove nothing.
            if (_isClosed || _hasFailedLog())
            {
                return;
            }

            _previous.Rewind();
            _needsWriteBack = false;
        }
    }

    /// <summary>Closes the files without writing anything, as a crash would.</summary>
    public void Dispose()
    {
        _isClosed = true;
        lock (_commitLock)
        {
            _current.Dispose();
            _previous.Dispose();
        }
    }

    internal static string[] GetFilePaths(string directory) => JournalNames.GetFilePaths(directory);

    /// <summary>Closes and deletes the files. Every log must have been closed without an error.</summary>
    internal void Delete()
    {
        Dispose();
        foreach (var path in GetFilePaths(_directory))
        {
            _environment.Disk.DeleteFile(path);
        }
    }

    private bool CommitUntilFull(IEnumerable<Log> logs)
    {
        _maxFileBytes ??= Math.Min(
            _environment.JournalFileBytes.Max, _environment.Disk.Space(_directory).TotalBytes / DiskShareDivisor);
        var startedMs = _environment.MonotonicMs;
        var startPosition = _current.Position;
        using var entries = new PooledBytes(JournalEntry.MaxBatchBytes);
        foreach (var log in logs)
        {
            if (_current.Position + entries.Length >= _maxFileBytes)
            {
                break;
            }

            if (log.Flusher.TryCopyToJournal(entries) is { } bytes)
            {
                _copied.Add((log.Flusher, bytes));
            }

            if (entries.Length >= MaxCommitBytes)
            {
                CommitEntries(entries, startedMs);
            }
        }

        CommitEntries(entries, startedMs);
        var hasCommitted = _current.Position > startPosition;
        SwitchFilesIfDue(_maxFileBytes.Value);
        return hasCommitted;
    }

    private void CommitEntries(PooledBytes entries, long startedMs)
    {
        if (entries.Length == 0)
        {
            return;
        }

        _current.Commit(entries);
        foreach (var (flusher, bytes) in _copied)
        {
            _current.Markers.Add(bytes.Segment.Marker);
            flusher.OnJournaled(bytes, startedMs);
        }

        _copied.Clear();
        entries.Clear();
    }

    private void SwitchFilesIfDue(long maxFileBytes)
    {
        var wantedBytes = Math.Max(_environment.JournalFileBytes.Min, (long)_current.Markers.Count * BytesPerSegment);
        if (_needsWriteBack || _current.Position < Math.Min(wantedBytes, maxFileBytes))
        {
            return;
        }

        var full = _current;
        _current = _previous;
        _previous = full;
        _needsWriteBack = true;
    }

    /// <remarks>By its path, because the entries also protect the records of a log that waits to be reopened.</remarks>
    private void SyncSegment(JournalMarker marker)
    {
        if (marker.IsDeleted)
        {
            return;
        }

        try
        {
            using var file = _environment.Disk.Open(marker.SegmentPath, FileOpenMode.Existing);
            file.Sync();
        }
        catch (IOException error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            SyncRemoval(marker.Folder);
        }
    }

    /// <summary>Keeps a crash from bringing back a deleted segment without its last records.</summary>
    private void SyncRemoval(string folder)
    {
        try
        {
            _environment.Disk.SyncFolder(folder);
        }
        catch (IOException) when (!_environment.Disk.FolderExists(folder))
        {
            _environment.Disk.SyncFolder(_directory);
        }
    }

    private LogIOException Fail(Exception error)
    {
        // After a failed sync, a later one could report success for bytes that the system has dropped.
        if (!error.IsShortage())
        {
            _isClosed = true;
        }

        return _environment.ReportError(_directory, $"The journal of '{_directory}' cannot be used", error);
    }
}
