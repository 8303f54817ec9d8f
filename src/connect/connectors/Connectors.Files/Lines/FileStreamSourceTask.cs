using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Reads the file. While the file is missing or has nothing new, the task checks it every second.</summary>
internal sealed class FileStreamSourceTask : SourceTask
{
    private const int MaxLineBytes = 64 << 20;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private ISourceTaskContext _context = null!;
    private Dictionary<string, object?> _partition = [];
    private string _path = "";
    private string _topic = "";
    private int _batchSize;
    private FileStream? _file;
    private LineReader? _reader;
    private FinishedFile? _finishedFile;
    private bool _hasReportedEncoding;

    /// <summary>
    /// How far the file has been read, and the fingerprint of its first bytes. An offset that a user has set has no
    /// fingerprint.
    /// </summary>
    private (long Position, string? Print) _progress;

    public override TimeSpan? MaxPollTime => TimeSpan.FromMinutes(5);

    public override async Task StartAsync(
        ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        _context = context;
        _path = config.GetString(FileStreamSourceConnector.File);
        _topic = config.GetString(FileStreamSourceConnector.Topic);
        _batchSize = config.GetInt(FileStreamSourceConnector.BatchSize);
        _partition = new Dictionary<string, object?> { [FileStreamSourceConnector.PartitionKey] = _path };
        var offset = await context.FindOffsetAsync(_partition, cancellation);
        _progress.Position = offset?.GetValueOrDefault(LineOffset.Key) as long? ?? 0;
        _progress.Print = offset?.GetValueOrDefault(LineOffset.FingerprintKey) as string;
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        CheckFinishedFile();
        var records = ReadBatch();
        if (records.Count == 0)
        {
            records = ReopenAndReadBatch();
        }

        if (records.Count == 0)
        {
            await Task.Delay(PollInterval, cancellation);
        }

        return records;
    }

    public override ValueTask DisposeAsync()
    {
        _reader?.Dispose();
        _finishedFile?.Dispose();
        return base.DisposeAsync();
    }

    /// <param name="isFileComplete">Whether a last line without a line break is read too.</param>
    private List<SourceRecord> ReadBatch(bool isFileComplete = false)
    {
        var lines = new List<(string Text, long End)>();
        while (lines.Count < _batchSize && _reader is not null && _reader.TryRead(out var line))
        {
            var isFirst = lines.Count == 0 && _progress.Position == 0;
            var text = isFirst ? line.TrimStart('\uFEFF') : line;
            lines.Add((text, _reader.Position));
        }

        if (lines.Count == 0 && isFileComplete && _reader!.TryReadUnterminatedLine(out var lastLine))
        {
            lines.Add((lastLine, _reader.Position));
        }

        if (lines.Count == 0)
        {
            return [];
        }

        // Check the file's first bytes after reading, because the file may have been truncated and rewritten during the
        // read.
        var head = FileHead.Read(_file!.SafeFileHandle);
        if (FindMismatch(_file, head) is not null)
        {
            CloseFile();
            return [];
        }

        var now = DateTimeOffset.UtcNow;
        CheckEncoding(head);
        _progress = (lines[^1].End, head.GetFingerprintBefore(lines[^1].End));
        return lines.ConvertAll(line =>
            new SourceRecord(
                _partition, new LineOffset(line.End, head), _topic, Schema.String, line.Text, Timestamp: now));
    }

    /// <summary>Opens the path again, because a new file may have replaced the one that is open.</summary>
    private List<SourceRecord> ReopenAndReadBatch()
    {
        var file = RotatedFiles.OpenShared(_path, _context);
        if (file is null)
        {
            ReportStatusUntilOpened($"{_path} is not there yet.");
            return [];
        }

        try
        {
            ReportStatusUntilOpened(null);
            var head = FileHead.Read(file.SafeFileHandle);
            if (FindMismatch(file, head) is { } mismatch)
            {
                return ReadAcrossRotation(file, mismatch);
            }

            _progress.Print = head.GetFingerprintBefore(_progress.Position);
            if (_file is null || file.Length > _file.Length)
            {
                SwitchToFile(file);
            }

            return ReadBatch();
        }
        finally
        {
            if (file != _file)
            {
                file.Dispose();
            }
        }
    }

    /// <summary>Finishes the rotated file, and then starts on the new one.</summary>
    /// <exception cref="ConnectException">Lines between the two files could be lost.</exception>
    private List<SourceRecord> ReadAcrossRotation(FileStream newFile, string mismatch)
    {
        var generations = RotatedFiles.ListGenerations(_path);
        if (generations.Count == 0 || !TrySwitchToRotatedFile(generations))
        {
            throw CreateReplacedFileError(mismatch);
        }

        // A writer may append to the rotated file until it starts on the new one.
        var hasWriterMoved = newFile.Length > 0;
        var lastWrite = File.GetLastWriteTimeUtc(_file!.SafeFileHandle);
        var records = ReadBatch(isFileComplete: hasWriterMoved);
        if (records.Count > 0 || !hasWriterMoved)
        {
            return records;
        }

        if (generations[^1].LastWriteTimeUtc > lastWrite)
        {
            throw CreateReplacedFileError($"was rotated again, and {generations[^1].Name} has not been read");
        }

        WatchFinishedFile();
        _progress = (0, null);
        SwitchToFile(newFile);
        return ReadBatch();
    }

    private void WatchFinishedFile()
    {
        _finishedFile?.Dispose();
        _finishedFile = _reader is null ? null : new FinishedFile(_reader, _file!, _progress.Print);
        _reader = null;
    }

    /// <summary>Reports late lines. They are not read, because the offset can describe only one file.</summary>
    private void CheckFinishedFile()
    {
        if (_finishedFile is not { } finished)
        {
            return;
        }

        var hasGrown = finished.HasGrown();
        if (hasGrown)
        {
            _context.ReportDataLoss(
                "rotation",
                $"The rotated file of {_path} has grown after the new one was begun. Its lines from byte "
                    + $"{finished.EndPosition} on are not read. Give each writer its own file.");
        }

        if (hasGrown || finished.IsExpired)
        {
            finished.Dispose();
            _finishedFile = null;
        }
    }

    private bool TrySwitchToRotatedFile(List<FileInfo> generations)
    {
        if (_file is not null && BeginsWithReadBytes(_file))
        {
            return true;
        }

        foreach (var generation in Enumerable.Reverse(generations))
        {
            var file = RotatedFiles.OpenShared(generation.FullName, _context);
            if (file is not null && BeginsWithReadBytes(file))
            {
                SwitchToFile(file);
                return true;
            }

            file?.Dispose();
        }

        return false;
    }

    private void SwitchToFile(FileStream file)
    {
        CloseFile();
        file.Position = _progress.Position;
        _file = file;
        _reader = new LineReader(file, MaxLineBytes, _progress.Position);
    }

    private void CloseFile()
    {
        _reader?.Dispose();
        _reader = null;
        _file = null;
    }

    /// <summary>
    /// Checks that the file can be read as UTF-8, the only encoding of Kafka's connector. No other encoding is guessed:
    /// offsets count bytes, and a guess would need the whole file, which is still growing.
    /// </summary>
    /// <exception cref="ConnectException">The file is in UTF-16 or UTF-32.</exception>
    private void CheckEncoding(FileHead head)
    {
        const string Fix = $"Save it as UTF-8, or read it with {nameof(SpoolDirLineDelimitedSourceConnector)}, which finds the character set.";
        if (head.IsWide)
        {
            throw new ConnectException($"{_path} is in UTF-16 or UTF-32, and this connector reads UTF-8. {Fix}");
        }

        if (!_hasReportedEncoding && _reader!.FirstInvalidLinePosition is { } position)
        {
            _hasReportedEncoding = true;
            _context.ReportDataLoss(
                "encoding",
                $"{_path} is not in UTF-8 (the line at byte {position}): such letters arrive as U+FFFD. {Fix}");
        }
    }

    private void ReportStatusUntilOpened(string? message)
    {
        if (_file is null)
        {
            _context.ReportStatus("file", message);
        }
    }

    private bool BeginsWithReadBytes(FileStream file) =>
        _progress.Print is not null && FindMismatch(file, FileHead.Read(file.SafeFileHandle)) is null;

    /// <returns>Null if the file begins with what was read.</returns>
    private string? FindMismatch(FileStream file, FileHead head)
    {
        if (file.Length < _progress.Position)
        {
            return $"has {file.Length} bytes, and {_progress.Position} were read before";
        }

        if (_progress.Print is { } fingerprint && fingerprint != head.GetFingerprintBefore(_progress.Position))
        {
            return $"does not begin with the {_progress.Position} bytes that were read";
        }

        return null;
    }

    private ConnectException CreateReplacedFileError(string problem) =>
        new($"{_path} {problem}: it has been replaced. Reset the connector's offsets to read it from its beginning.");
}
