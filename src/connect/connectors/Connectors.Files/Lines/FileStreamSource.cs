using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Brings the lines of one file into a topic, including lines that are appended later.</summary>
[Plugin("org.apache.kafka.connect.file.FileStreamSourceConnector")]
public sealed class FileStreamSourceConnector : SourceConnector
{
    internal const string File = "file";
    internal const string Topic = "topic";
    internal const string BatchSize = "batch.size";
    internal const string PartitionKey = "filename";

    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = Definition();

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    /// <summary>Always makes one task, because there is only one file.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([_settings]);

    public override SourceTask CreateTask() => new FileStreamSourceTask();

    /// <summary>Always true: the offset is the exact position after a line.</summary>
    public override bool? IsExactlyOnce(ConfigValues config) => true;

    public override void CheckOffset(
        IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        if (partition.Count != 1 || !partition.ContainsKey(PartitionKey))
        {
            throw new ConnectException($"The partition of this connector is {{\"{PartitionKey}\": \"...\"}}.");
        }

        if (offset is not null && offset.GetValueOrDefault(LineOffset.Key) is not >= 0L)
        {
            throw new ConnectException(
                $"The offset of this connector is {{\"{LineOffset.Key}\": N}}, with the byte to go on at.");
        }
    }

    internal static ConfigDefinition Definition() =>
    [
        new(File, ConfigType.String, "Source filename.")
        {
            IsRequired = true,
            IsPath = true,
            Importance = ConfigImportance.High,
        },
        new(Topic, ConfigType.String, "The topic that gets the lines.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
            FindProblem = value => ((string)value).Length == 0 ? "String must be non-empty" : null,
        },
        new(BatchSize, ConfigType.Int, "How many lines are read at once, at most.")
        {
            Default = "2000",
            Importance = ConfigImportance.Low,
            FindProblem = SpoolConfig.AtLeast(1),
        },
    ];
}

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
    private bool _hasReportedEncoding;

    /// <summary>
    /// How far the file has been read, and the fingerprint of its first bytes. An offset that a user has set has no
    /// fingerprint.
    /// </summary>
    private (long Position, string? Print) _progress;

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
        var records = ReadBatch();
        if (records.Count == 0 && TryReopenFile())
        {
            records = ReadBatch();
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
        return base.DisposeAsync();
    }

    private List<SourceRecord> ReadBatch()
    {
        var lines = new List<(string Text, long End)>();
        while (lines.Count < _batchSize && _reader is not null && _reader.TryRead(out var line))
        {
            var isFirst = lines.Count == 0 && _progress.Position == 0;
            var text = isFirst ? line.TrimStart('\uFEFF') : line;
            lines.Add((text, _reader.Position));
        }

        if (lines.Count == 0)
        {
            return [];
        }

        // Check the file's first bytes after reading, because the file may have been truncated and rewritten during the
        // read.
        var head = ReadAndVerifyHead(_file!);
        var now = DateTimeOffset.UtcNow;
        CheckEncoding(head);
        _progress = (lines[^1].End, head.GetFingerprintBefore(lines[^1].End));
        return lines.ConvertAll(line =>
            new SourceRecord(
                _partition, new LineOffset(line.End, head), _topic, Schema.String, line.Text, Timestamp: now));
    }

    /// <summary>Opens the path again, because a new file may have replaced the one that is open.</summary>
    /// <returns>
    /// True if the task now reads the newly opened file: either no file was open, or the new file has the same first
    /// bytes and is longer.
    /// </returns>
    private bool TryReopenFile()
    {
        FileStream? file;
        try
        {
            file = new FileStream(
                _path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            ReportStatusUntilOpened($"{_path} is not there yet.");
            return false;
        }

        try
        {
            ReportStatusUntilOpened(null);
            _progress.Print = ReadAndVerifyHead(file).GetFingerprintBefore(_progress.Position);
            if (_file is not null && file.Length <= _file.Length)
            {
                return false;
            }

            file.Position = _progress.Position;
            _reader = new LineReader(file, MaxLineBytes, _progress.Position);
            // After the swap, the finally block closes the previous file.
            (_file, file) = (file, _file);
            return true;
        }
        finally
        {
            file?.Dispose();
        }
    }

    /// <summary>
    /// Checks that the file can be read as UTF-8, the only encoding of Kafka's connector. No other encoding is guessed:
    /// offsets count bytes, and a guess would need the whole file, which is still growing.
    /// </summary>
    /// <exception cref="ConnectException">The file is in UTF-16 or UTF-32.</exception>
    private void CheckEncoding(FileHead head)
    {
        const string Fix = $"Save it as UTF-8, or read it with {nameof(SpoolDirLineDelimitedSourceConnector)}, which finds the character set.";
        if (head.WideEncoding is { } wide)
        {
            throw new ConnectException($"{_path} is in {wide.WebName}, and this connector reads UTF-8. {Fix}");
        }

        if (!_hasReportedEncoding && _reader!.FirstInvalidLinePosition is { } position)
        {
            _hasReportedEncoding = true;
            _context.ReportStatus(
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

    /// <exception cref="ConnectException">The file does not begin with what was read.</exception>
    private FileHead ReadAndVerifyHead(FileStream file)
    {
        var head = FileHead.Read(file.SafeFileHandle);
        if (file.Length < _progress.Position)
        {
            throw CreateReplacedFileError($"has {file.Length} bytes, and {_progress.Position} were read before");
        }

        if (_progress.Print is { } fingerprint && fingerprint != head.GetFingerprintBefore(_progress.Position))
        {
            throw CreateReplacedFileError($"does not begin with the {_progress.Position} bytes that were read");
        }

        return head;
    }

    private ConnectException CreateReplacedFileError(string problem) =>
        new($"{_path} {problem}: it has been replaced. Reset the connector's offsets to read it from its beginning.");
}
