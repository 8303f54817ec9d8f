using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Turns the records of a file into source records with offsets and headers. One record is always held back, because
/// the offset of the last record must mark the file as finished.
/// </summary>
internal sealed class FileRecordCursor : IDisposable
{
    private readonly RecordReader _reader;
    private readonly Dictionary<string, object?> _partition;
    private readonly SpoolSettings _settings;
    private readonly Header[] _headers;
    private readonly TimestampMode _timestamps;
    private FileRecord? _pendingRecord;

    /// <param name="start">How many records were read before.</param>
    public FileRecordCursor(
        OpenedFile file, RecordReader reader, Dictionary<string, object?> partition, SpoolSettings settings, long start)
    {
        File = file;
        _reader = reader;
        _partition = partition;
        _settings = settings;
        _timestamps = settings.Timestamps;
        _headers = settings.HasHeaders ? CreateHeaders(file.Found) : [];
        CurrentOffset = new FileOffset(
            start, file.Found.Length, file.ModifiedMs, file.ComputeFingerprint(file.Found.Length), IsFinished: false)
        {
            Layout = file.Layout,
            Passed = file.LastHandledRecord,
        };
        if (start > 0)
        {
            reader.Skip(start);
        }
    }

    public OpenedFile File { get; }

    /// <summary>The offset after the last record that was returned.</summary>
    public FileOffset CurrentOffset { get; private set; }

    /// <summary>Roughly how much memory the records of the current batch take.</summary>
    public long BatchBytes { get; set; }

    /// <returns>False at the end of the file, with one record still held.</returns>
    public bool TryRead(List<SourceRecord> records)
    {
        if (!_reader.TryRead(out var next))
        {
            return false;
        }

        if (_pendingRecord is { } record)
        {
            records.Add(CreateSourceRecord(record, isLast: false));
        }

        _pendingRecord = next;
        BatchBytes += next.Bytes;
        return true;
    }

    /// <summary>Adds the record that was held back, as the last one of the file.</summary>
    public void Finish(List<SourceRecord> records)
    {
        if (_pendingRecord is { } record)
        {
            records.Add(CreateSourceRecord(record, isLast: true));
        }

        CurrentOffset = CurrentOffset with { IsFinished = true, IsAtEnd = true, Passed = File.LastHandledRecord };
    }

    public void Dispose()
    {
        _reader.Dispose();
        File.Dispose();
    }

    /// <summary>The headers have the Java connector's names, which transforms in existing configurations use.</summary>
    private static Header[] CreateHeaders(FoundFile file)
    {
        var folder = Path.GetDirectoryName(file.Name.Replace('/', Path.DirectorySeparatorChar));
        Header[] headers =
        [
            new("file.offset", Schema.Int64, 0L),
            new("file.name", Schema.String, Path.GetFileName(file.Path)),
            new("file.name.without.extension", Schema.String, Path.GetFileNameWithoutExtension(file.Path)),
            new("file.path", Schema.String, file.Path),
            new("file.parent.dir.name", Schema.String, Path.GetFileName(Path.GetDirectoryName(file.Path)) ?? ""),
            new("file.length", Schema.Int64, file.Length),
            new("file.last.modified", LogicalTypes.TimestampSchema, file.Modified),
        ];
        return string.IsNullOrEmpty(folder) ? headers : [.. headers, new("file.relative.path", Schema.String, folder)];
    }

    private SourceRecord CreateSourceRecord(FileRecord record, bool isLast)
    {
        CurrentOffset = CurrentOffset with
        {
            Offset = record.Number,
            IsFinished = isLast,
            Passed = File.LastHandledRecord,
        };
        var timestamp = _timestamps switch
        {
            TimestampMode.FIELD => record.Timestamp,
            TimestampMode.FILE_TIME => new DateTimeOffset(File.Found.Modified),
            _ => null,
        };
        var headers = _headers;
        if (headers.Length > 0)
        {
            headers = [.. headers];
            headers[0] = new Header("file.offset", Schema.Int64, record.Number);
        }

        return new SourceRecord(
            _partition, CurrentOffset, _settings.Topic, record.ValueSchema, record.Value, record.KeySchema, record.Key,
            Timestamp: timestamp)
        { Headers = headers };
    }
}
