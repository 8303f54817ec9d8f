using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Reads the files of a folder one after the other. Each is moved or deleted when all of its records are in the topic.</summary>
internal sealed partial class SpoolTask(Func<ConfigValues, SpoolSettings, FileFormat> createFormat) : SourceTask
{
    private const int MaxBytesAtOnce = 8 << 20;

    /// <summary>
    /// A file that seems bad may only be incomplete, because it is still being copied. It is rejected when it has been unchanged for this long.
    /// </summary>
    private static readonly TimeSpan Suspicion = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan EmptyFileAge = TimeSpan.FromMinutes(1);

    private readonly FileStates _states = new();
    private readonly Queue<(FoundFile File, long Sent)> _finished = [];
    private readonly Queue<FoundFile> _found = [];
    private ISourceTaskContext _context = null!;
    private SpoolSettings _settings = null!;
    private FileFormat _format = null!;
    private InputFolder _folder = null!;
    private FileCleanup _cleanup = null!;
    private FileNotes _notes = null!;
    private FileRecordCursor? _reading;
    private string? _folderNote;
    private TimeSpan _listingTime;
    private string? _rejected;
    private bool _mayHaveRejected = true;
    private bool _isPrepared;
    private long _sent;
    private long _arrived;

    /// <summary>The clock by which the age of files is judged.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    private DateTime Now => Time.GetUtcNow().UtcDateTime;

    public override Task StartAsync(ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        _context = context;
        _settings = SpoolSettings.Of(config, context.ConnectorName);
        _format = createFormat(config, _settings);
        _format.Start(context);
        _folder = new InputFolder(_settings, _format.Endings);
        _cleanup = new FileCleanup(_settings);
        _notes = new FileNotes(context);
        return Task.CompletedTask;
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        while (_reading is not null || await FindNextAsync(cancellation))
        {
            cancellation.ThrowIfCancellationRequested();
            var records = Read();
            _sent += records.Count;
            CleanUpFinishedFiles();
            if (records.Count > 0)
            {
                return records;
            }
        }

        // Listing a large folder is slow. The pause keeps it to a tenth of the task's time.
        await Task.Delay(_listingTime * 9 > _settings.EmptyWait ? _listingTime * 9 : _settings.EmptyWait, cancellation);
        return [];
    }

    public override ValueTask ArrivedAsync(IReadOnlyList<SourceRecord> records, CancellationToken cancellation)
    {
        _arrived += records.Count;
        CleanUpFinishedFiles();
        return ValueTask.CompletedTask;
    }

    public override ValueTask DisposeAsync()
    {
        _reading?.Dispose();
        return base.DisposeAsync();
    }

    /// <returns>False if there is no file to read now.</returns>
    private async ValueTask<bool> FindNextAsync(CancellationToken cancellation)
    {
        if (_found.Count == 0 && !Check())
        {
            return false;
        }

        while (_found.TryDequeue(out var file))
        {
            cancellation.ThrowIfCancellationRequested();
            if (await OpenAsync(file, cancellation))
            {
                return true;
            }
        }

        return false;
    }

    private bool Check()
    {
        var began = Stopwatch.GetTimestamp();
        try
        {
            if (!_isPrepared && !_context.IsPreview && Directory.Exists(_settings.Input))
            {
                _cleanup.Prepare();
                _isPrepared = true;
            }

            ReportRejected();
            var files = _folder.List();
            _states.Keep(files);
            var now = Now;
            foreach (var file in files.Where(file => IsOld(file, now) && _states.MayRead(file, Time.GetTimestamp())))
            {
                _found.Enqueue(file);
            }

            _listingTime = Stopwatch.GetElapsedTime(began);
            ReportFolder(_folder.PassedOver is { } name ? $"Files such as {name} are passed over: {SpoolConfig.Pattern} decides." : null);
            return _found.Count > 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _context.ReportFailure("folder", _folderNote = $"Nothing is read, because a folder cannot be used: {e.Message}");
            return false;
        }
    }

    /// <summary>
    /// Reports that the error folder has files, from the task's start until that folder is empty. This notice is needed because the notices about
    /// single refused files are lost when the node restarts.
    /// </summary>
    private void ReportRejected()
    {
        if (_mayHaveRejected)
        {
            // A folder that cannot be listed must not stop the reading of new files.
            var options = new EnumerationOptions { RecurseSubdirectories = true, IgnoreInaccessible = true };
            var name = Directory.Exists(_settings.Error) && !_settings.RejectsInPlace
                ? Path.GetFileName(Directory.EnumerateFiles(_settings.Error, "*", options).FirstOrDefault())
                : null;
            if (name is null || name != _rejected)
            {
                _context.ReportStatus("refused", name is null ? null : $"Refused files, such as {name}, lie in {_settings.Error}.");
            }

            _mayHaveRejected = name is not null;
            _rejected = name;
        }
    }

    private void ReportFolder(string? sentence)
    {
        if (sentence != _folderNote)
        {
            _context.ReportStatus("folder", _folderNote = sentence);
        }
    }

    /// <summary>Whether a file is old enough to read. A time far in the future counts as old: it comes from another machine's clock.</summary>
    private bool IsOld(FoundFile file, DateTime now) =>
        (now - file.Modified).Duration() >= (file.Length == 0 && EmptyFileAge > _settings.AgeToRead ? EmptyFileAge : _settings.AgeToRead);

    private async ValueTask<bool> OpenAsync(FoundFile found, CancellationToken cancellation)
    {
        OpenedFile? file = null;
        var place = _states.PlaceOf(found.Name);
        try
        {
            file = new OpenedFile(found);
            var partition = new Dictionary<string, object?> { [FileOffset.PartitionKey] = found.Name };
            place ??= FileOffset.Read(await _context.FindOffsetAsync(partition, cancellation));
            // If finished files are moved or deleted, a file with the name of a finished one is a new file.
            place = place is { IsFinished: true } && _settings.Cleanup != CleanupPolicy.NONE ? null : place;
            if (place is { IsFinished: true } && place.Length == file.Found.Length && place.Modified == file.ModifiedMs)
            {
                _states.Finish(file.Found, place);
                file.Dispose();
                return false;
            }

            var isSame = place is not null && IsSameFile(place, file);
            var start = isSame ? StartAfter(place!, file) : 0;
            file.Passed = isSame ? Math.Max(start, place!.Passed) : 0;
            file.Rules = start > 0 ? place!.Rules : ReadingRules.Latest;
            file.Table = start > 0 ? place!.Table : null;
            file.MayBeDamaged = start > 0 || _settings.IsTolerant;
            _notes.Report(found.Name, null);
            _reading = new FileRecordCursor(file, _format.Open(file, _notes, cancellation), partition, _settings, start);
            return true;
        }
        catch (Exception e) when (e is DataException or InvalidDataException)
        {
            var seen = file!.Found;
            file.Dispose();
            Reject(seen, place, e);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            file?.Dispose();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            file?.Dispose();
            _notes.Report(found.Name, $"The file cannot be read, and is tried again: {e.Message}");
            _states.Postpone(found, place, GetTimestampAfter(Suspicion));
        }
        catch
        {
            file?.Dispose();
            throw;
        }

        return false;
    }

    /// <summary>Whether the offset belongs to this file. An offset that a user has set has no fingerprint, so only the length is compared.</summary>
    private static bool IsSameFile(FileOffset place, OpenedFile file) =>
        (place.Length == file.Found.Length && (place.Modified == file.ModifiedMs || place.Print.Length == 0))
        || (place.Length <= file.Found.Length && place.Print == file.FingerprintOf(place.Length));

    /// <summary>
    /// How many records to skip. A program that buffers its output may stop in the middle of a line and continue much later. That line is then sent
    /// again, whole.
    /// </summary>
    private long StartAfter(FileOffset place, OpenedFile file) =>
        place is { IsAtEnd: true, Offset: > 0 } && _format.HasLines && file.HasLineAcross(place.Length) ? place.Offset - 1 : place.Offset;

    private List<SourceRecord> Read()
    {
        var reading = _reading!;
        var records = new List<SourceRecord>();
        try
        {
            while (records.Count < _settings.BatchSize && reading.TakenBytes < MaxBytesAtOnce)
            {
                if (!reading.TryRead(records))
                {
                    End(reading, records);
                    return records;
                }
            }

            reading.TakenBytes = 0;
        }
        catch (Exception e) when (e is DataException or InvalidDataException)
        {
            Close();
            Reject(reading.File.Found, reading.Place, e);
        }
        catch (IOException e)
        {
            Close();
            _notes.Report(reading.File.Name, $"The file cannot be read on, and is tried again: {e.Message}");
            _states.Postpone(reading.File.Found, reading.Place, GetTimestampAfter(Suspicion));
        }

        return records;
    }

    private void End(FileRecordCursor reading, List<SourceRecord> records)
    {
        var file = reading.File.Found;
        if (reading.File.HasChanged())
        {
            // The file has changed, so its last record may be incomplete. That record is held back until the file is opened again.
            _states.Postpone(file, reading.Place with { Passed = reading.File.Passed }, Time.GetTimestamp());
        }
        else
        {
            reading.Finish(records);
            var stays = _settings.Cleanup == CleanupPolicy.NONE || _context.IsPreview;
            _states.Finish(file, reading.Place with { IsFinished = stays });
            if (!stays)
            {
                _finished.Enqueue((file, _sent + records.Count));
            }
        }

        Close();
    }

    private void Close()
    {
        _reading!.Dispose();
        _reading = null;
    }

    /// <summary>Moves or deletes the files whose records have all arrived.</summary>
    private void CleanUpFinishedFiles()
    {
        while (_finished.TryPeek(out var next) && next.Sent <= _arrived)
        {
            _finished.Dequeue();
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

    private long GetTimestampAfter(TimeSpan delay) => Time.GetTimestamp() + (long)(delay.TotalSeconds * Time.TimestampFrequency);

    private void Reject(FoundFile file, FileOffset? place, Exception cause)
    {
        var now = Now;
        if (_settings.MinimumAge != TimeSpan.Zero && (now - file.Modified).Duration() < Suspicion)
        {
            _notes.Report(file.Name, $"{cause.Message} The file is new, and is tried again.");
            _states.Postpone(file, place, GetTimestampAfter(file.Modified + Suspicion - now));
            return;
        }

        Rejected(_context.Logger, file.Path, cause.Message);
        _context.ReportDropped(file.Name, $"The file is refused: {cause.Message}");
        try
        {
            if (_settings.RejectsInPlace || _context.IsPreview)
            {
                var reason = _context.IsPreview ? "this is a preview" : $"{SpoolConfig.Error} is {SpoolConfig.Input}";
                _states.Finish(file, place);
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
            _states.Finish(file, place);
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
