using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Reads the files of a folder one after the other. Each is moved or deleted when all of its records are in the topic.
/// </summary>
internal sealed partial class SpoolTask(Func<ConfigValues, SpoolSettings, FileFormat> createFormat) : SourceTask
{
    private const int MaxBatchBytes = 8 << 20;

    /// <summary>
    /// A file that seems bad may only be incomplete, because it is still being copied. It is rejected when it has been
    /// unchanged for this long.
    /// </summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(10);

    /// <summary>How long an empty file must be unchanged before it is read.</summary>
    private static readonly TimeSpan EmptyFileAge = TimeSpan.FromMinutes(1);

    private readonly FileStates _states = new();

    /// <summary>
    /// Files that have been read and await cleanup, each with the task's total of sent records at the end of that file.
    /// </summary>
    private readonly Queue<(FoundFile File, long Sent)> _finishedFiles = [];

    private readonly Queue<FoundFile> _filesToRead = [];
    private ISourceTaskContext _context = null!;
    private SpoolSettings _settings = null!;
    private FileFormat _format = null!;
    private FileLayoutMigration _migration = null!;
    private InputFolder _folder = null!;
    private FileCleanup _cleanup = null!;
    private FileNotes _notes = null!;
    private FileRecordCursor? _cursor;
    private string? _folderNote;
    private TimeSpan _listingTime;
    private string? _reportedRejectedFile;
    private bool _errorFolderMayHaveFiles = true;
    private bool _isCleanupPrepared;
    private long _listingCount;
    private long _sentCount;
    private long _arrivedCount;

    /// <summary>The clock by which the age of files is judged.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>A poll may check a whole large file before it returns the first record.</summary>
    public override TimeSpan? MaxPollTime => TimeSpan.FromMinutes(15) + _settings.EmptyWait;

    private DateTime Now => Time.GetUtcNow().UtcDateTime;

    public override Task StartAsync(ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        _context = context;
        _settings = SpoolSettings.FromConfig(config, context.ConnectorName);
        _format = createFormat(config, _settings);
        _format.Start(context);
        _migration = new FileLayoutMigration(_format, config, _settings);
        _folder = new InputFolder(_settings, _format.Endings);
        _cleanup = new FileCleanup(_settings, context);
        _notes = new FileNotes(context);
        return Task.CompletedTask;
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        while (_cursor is not null || await TryOpenNextFileAsync(cancellation))
        {
            cancellation.ThrowIfCancellationRequested();
            var records = ReadBatch();
            _sentCount += records.Count;
            CleanUpFinishedFiles();
            if (records.Count > 0)
            {
                return records;
            }
        }

        // Listing a large folder is slow. Pausing nine times as long limits listing to a tenth of the task's time.
        var minPause = _listingTime * 9;
        var pause = minPause > _settings.EmptyWait ? minPause : _settings.EmptyWait;
        await Task.Delay(pause, cancellation);
        return [];
    }

    public override ValueTask ArrivedAsync(IReadOnlyList<SourceRecord> records, CancellationToken cancellation)
    {
        _arrivedCount += records.Count;
        CleanUpFinishedFiles();
        return ValueTask.CompletedTask;
    }

    public override ValueTask DisposeAsync()
    {
        _cursor?.Dispose();
        return base.DisposeAsync();
    }

    /// <returns>False if there is no file to read now.</returns>
    private async ValueTask<bool> TryOpenNextFileAsync(CancellationToken cancellation)
    {
        if (_filesToRead.Count == 0 && !TryFindFiles())
        {
            return false;
        }

        while (_filesToRead.TryDequeue(out var file))
        {
            cancellation.ThrowIfCancellationRequested();
            if (await TryOpenFileAsync(file, cancellation))
            {
                return true;
            }
        }

        return false;
    }

    private bool TryFindFiles()
    {
        var startTimestamp = Stopwatch.GetTimestamp();
        try
        {
            _context.CheckPath(_settings.Input);
            if (!_isCleanupPrepared && !_context.IsPreview && Directory.Exists(_settings.Input))
            {
                _cleanup.Prepare();
                _isCleanupPrepared = true;
            }

            ReportRejectedFiles();
            var files = _folder.List();
            _listingCount++;
            _states.RetainOnly(files);
            var now = Now;
            foreach (var file in files.Where(
                file => IsOldEnough(file, now) && _states.MayRead(file, Time.GetTimestamp())))
            {
                _filesToRead.Enqueue(file);
            }

            _listingTime = Stopwatch.GetElapsedTime(startTimestamp);
            string? notice = null;
            if (_folder.UnmatchedFile is { } name)
            {
                notice = $"Files such as {name} are passed over: {SpoolConfig.Pattern} decides.";
            }

            ReportFolderStatus(notice);
            return _filesToRead.Count > 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _folderNote = $"Nothing is read, because a folder cannot be used: {e.Message}";
            _context.ReportFailure("folder", _folderNote);
            return false;
        }
    }

    /// <summary>
    /// Reports that the error folder has files, from the task's start until that folder is empty. This notice is needed
    /// because the notices about single refused files are lost when the node restarts.
    /// </summary>
    private void ReportRejectedFiles()
    {
        if (!_errorFolderMayHaveFiles)
        {
            return;
        }

        var name = FindRejectedFile();
        if (name is null)
        {
            _context.ReportStatus("refused", null);
        }
        else if (name != _reportedRejectedFile)
        {
            _context.ReportStatus("refused", $"Refused files, such as {name}, lie in {_settings.Error}.");
        }

        _errorFolderMayHaveFiles = name is not null;
        _reportedRejectedFile = name;
    }

    private string? FindRejectedFile()
    {
        if (!Directory.Exists(_settings.Error) || _settings.RejectsInPlace)
        {
            return null;
        }

        _context.CheckPath(_settings.Error);

        // A folder that cannot be listed must not stop the reading of new files.
        var options = new EnumerationOptions { RecurseSubdirectories = true, IgnoreInaccessible = true };
        options.AttributesToSkip |= FileAttributes.ReparsePoint;
        return Path.GetFileName(Directory.EnumerateFiles(_settings.Error, "*", options).FirstOrDefault());
    }

    private void ReportFolderStatus(string? message)
    {
        if (message != _folderNote)
        {
            _folderNote = message;
            _context.ReportStatus("folder", message);
        }
    }

    /// <summary>
    /// Whether a file is old enough to read. A modification time far in the future counts as old, because it comes from
    /// another machine's clock.
    /// </summary>
    private bool IsOldEnough(FoundFile file, DateTime now)
    {
        var age = (now - file.Modified).Duration();
        if (file.Length == 0 && age < EmptyFileAge)
        {
            return false;
        }

        return age >= _settings.AgeToRead;
    }

    private async ValueTask<bool> TryOpenFileAsync(FoundFile found, CancellationToken cancellation)
    {
        OpenedFile? file = null;
        var offset = _states.FindOffset(found.Name);
        try
        {
            file = new OpenedFile(found, _context);
            var partition = new Dictionary<string, object?> { [FileOffset.PartitionKey] = found.Name };
            offset ??= FileOffset.Read(await _context.FindOffsetAsync(partition, cancellation));
            if (IsCleanupOverdue(file, offset))
            {
                file.Dispose();
                _states.Finish(file.Found, offset);
                _finishedFiles.Enqueue((file.Found, _sentCount));
                CleanUpFinishedFiles();
                return false;
            }

            // If finished files are moved or deleted, a file with the name of a finished one is a new file.
            if (offset is { IsFinished: true } && _settings.Cleanup != CleanupPolicy.NONE)
            {
                ReportIfLeftBehind(file, offset);
                offset = null;
            }

            if (offset is { IsFinished: true }
                && offset.Length == file.Found.Length
                && offset.Modified == file.ModifiedMs)
            {
                _states.Finish(file.Found, offset);
                file.Dispose();
                return false;
            }

            file.ReplacesInvalidBytes = _settings.IsTolerant;
            var start = RestoreProgress(file, offset, cancellation);
            _notes.Report(found.Name, null);
            _cursor = new FileRecordCursor(file, _format.Open(file, _notes, cancellation), partition, _settings, start);
            return true;
        }
        catch (Exception e) when (e is DataException or InvalidDataException)
        {
            var badFile = file!.Found;
            file.Dispose();
            RejectFile(badFile, offset, e);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            file?.Dispose();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            file?.Dispose();
            _notes.Report(found.Name, $"The file cannot be read, and is tried again: {e.Message}");
            _states.Postpone(found, offset, GetTimestampAfter(GracePeriod));
        }
        catch
        {
            file?.Dispose();
            throw;
        }

        return false;
    }

    /// <summary>Whether an earlier task has committed all of this file, and has ended before it put it away.</summary>
    private bool IsCleanupOverdue(OpenedFile file, FileOffset? offset)
    {
        if (!_settings.RequiresExactlyOnce || _settings.Cleanup == CleanupPolicy.NONE || _context.IsPreview)
        {
            return false;
        }

        return WasReadInFull(file, offset);
    }

    /// <summary>
    /// A finished file that is in the folder at the task's start was probably left by a crash. One that appears later
    /// was put back by a user, who wants it read again.
    /// </summary>
    private void ReportIfLeftBehind(OpenedFile file, FileOffset offset)
    {
        if (_listingCount == 1 && WasReadInFull(file, offset))
        {
            _context.ReportDataLoss(
                "repeated files",
                $"{file.Name} is read a second time, because an earlier task may have ended before it put the file "
                + "away. On an exactly-once worker, exactly.once.support=required prevents that.");
        }
    }

    private static bool WasReadInFull(OpenedFile file, FileOffset? offset) =>
        offset is { IsFinished: true }
        && offset.Length == file.Found.Length
        && offset.Modified == file.ModifiedMs
        && offset.Print == file.ComputeFingerprint(offset.Length);

    /// <summary>Applies the stored offset to a newly opened file, if it belongs to that file.</summary>
    /// <returns>How many records to skip.</returns>
    private long RestoreProgress(OpenedFile file, FileOffset? offset, CancellationToken cancellation)
    {
        if (offset is null || !IsSameFile(offset, file))
        {
            return 0;
        }

        var start = CountRecordsToSkip(offset, file);
        file.LastHandledRecord = Math.Max(start, offset.Passed);
        if (start > 0)
        {
            file.ReplacesInvalidBytes = true;
            file.Layout = offset.Layout;
            _migration.CompleteLayout(file, offset, cancellation);
        }

        return start;
    }

    /// <summary>
    /// Whether the offset belongs to this file. An offset that a user has set has no fingerprint, so only the length is
    /// compared.
    /// </summary>
    private static bool IsSameFile(FileOffset offset, OpenedFile file)
    {
        var isLengthConclusive = offset.Modified == file.ModifiedMs || offset.Print.Length == 0;
        if (offset.Length == file.Found.Length && isLengthConclusive)
        {
            return true;
        }

        return offset.Length <= file.Found.Length && offset.Print == file.ComputeFingerprint(offset.Length);
    }

    /// <summary>
    /// How many records to skip. A program that buffers its output may stop in the middle of a line and continue much
    /// later. If the last line that was sent was incomplete, it is not skipped, so that the complete line is sent.
    /// </summary>
    private long CountRecordsToSkip(FileOffset offset, OpenedFile file)
    {
        var wasLastLineIncomplete = offset is { IsAtEnd: true, Offset: > 0 }
            && _format.HasLines
            && file.IsWithinLine(offset.Length);
        return wasLastLineIncomplete ? offset.Offset - 1 : offset.Offset;
    }

    private List<SourceRecord> ReadBatch()
    {
        var cursor = _cursor!;
        var records = new List<SourceRecord>();
        try
        {
            while (records.Count < _settings.BatchSize && cursor.BatchBytes < MaxBatchBytes)
            {
                if (!cursor.TryRead(records))
                {
                    FinishFile(cursor, records);
                    return records;
                }
            }

            cursor.BatchBytes = 0;
        }
        catch (Exception e) when (e is DataException or InvalidDataException)
        {
            CloseFile();
            RejectFile(cursor.File.Found, cursor.CurrentOffset, e);
        }
        catch (IOException e)
        {
            CloseFile();
            _notes.Report(cursor.File.Name, $"The file cannot be read on, and is tried again: {e.Message}");
            _states.Postpone(cursor.File.Found, cursor.CurrentOffset, GetTimestampAfter(GracePeriod));
        }

        return records;
    }

    private void FinishFile(FileRecordCursor cursor, List<SourceRecord> records)
    {
        var file = cursor.File.Found;
        if (cursor.File.HasChanged())
        {
            // The file has changed, so its last record may be incomplete. That record is held back until the file is
            // opened again.
            _states.Postpone(
                file, cursor.CurrentOffset with { Passed = cursor.File.LastHandledRecord }, Time.GetTimestamp());
        }
        else
        {
            cursor.Finish(records);
            var staysInPlace = _settings.Cleanup == CleanupPolicy.NONE || _context.IsPreview;
            _states.Finish(file, cursor.CurrentOffset with { IsFinished = staysInPlace });
            if (!staysInPlace)
            {
                _finishedFiles.Enqueue((file, _sentCount + records.Count));
            }
        }

        CloseFile();
    }

    private void CloseFile()
    {
        _cursor!.Dispose();
        _cursor = null;
    }

    /// <summary>Moves or deletes the files whose records have all arrived.</summary>
    private void CleanUpFinishedFiles()
    {
        while (_finishedFiles.TryPeek(out var next) && next.Sent <= _arrivedCount)
        {
            _finishedFiles.Dequeue();
            try
            {
                // A file that has grown or was replaced stays, and the next listing finds it.
                if (next.File.IsUnchanged())
                {
                    _cleanup.Finish(next.File);
                    _states.Forget(next.File.Name);
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                _notes.Report(next.File.Name, $"The file has been read, and cannot be put away: {e.Message}");
            }
        }
    }

    private long GetTimestampAfter(TimeSpan delay) =>
        Time.GetTimestamp() + (long)(delay.TotalSeconds * Time.TimestampFrequency);

    private void RejectFile(FoundFile file, FileOffset? offset, Exception cause)
    {
        var now = Now;
        if (_settings.MinimumAge != TimeSpan.Zero && (now - file.Modified).Duration() < GracePeriod)
        {
            _notes.Report(file.Name, $"{cause.Message} The file is new, and is tried again.");
            _states.Postpone(file, offset, GetTimestampAfter(file.Modified + GracePeriod - now));
            return;
        }

        Rejected(_context.Logger, file.Path, cause.Message);
        _context.ReportDropped(file.Name, $"The file is refused: {cause.Message}");
        try
        {
            if (_settings.RejectsInPlace || _context.IsPreview)
            {
                var reason = _context.IsPreview ? "this is a preview" : $"{SpoolConfig.Error} is {SpoolConfig.Input}";
                _states.Finish(file, offset);
                _notes.Report(file.Name, $"{cause.Message} The file stays where it is, because {reason}.");
            }
            else
            {
                _cleanup.Reject(file);
                _states.Forget(file.Name);
                _notes.Report(file.Name, $"{cause.Message} The file is in {_settings.Error} now.");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _states.Finish(file, offset);
            _notes.Report(file.Name, $"{cause.Message} The file cannot be moved to {_settings.Error}: {e.Message}");
        }

        if (_settings.HaltsOnError)
        {
            throw new ConnectException(cause.Message, cause);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The file {Path} is not read: {Reason}")]
    private static partial void Rejected(ILogger log, string path, string reason);
}
