using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Appends the value of each record to a file as one line.</summary>
[Plugin("org.apache.kafka.connect.file.FileStreamSinkConnector")]
public sealed class FileStreamSinkConnector : SinkConnector
{
    internal const string File = "file";

    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } =
        [
            new(File, ConfigType.String, "Destination filename.")
            {
                IsRequired = true,
                IsPath = true,
                Importance = ConfigImportance.High,
            },
        ];

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([.. Enumerable.Repeat(_settings, max)]);

    public override SinkTask CreateTask() => new FileStreamSinkTask();
}

internal sealed class FileStreamSinkTask : SinkTask
{
    private const int BufferBytes = 64 << 10;

    /// <summary>
    /// A lock for each file. Several tasks append to the same file, and each must seek to its end and write in one
    /// step.
    /// </summary>
    private static readonly ConcurrentDictionary<string, Lock> LocksByPath = [];

    private Lock _mutex = new();
    private FileStream? _file;

    public override Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        var path = Path.GetFullPath(config.GetString(FileStreamSinkConnector.File));
        _mutex = LocksByPath.GetOrAdd(path, _ => new Lock());
        _file = new FileStream(
            context.OpenFile(path, FileMode.OpenOrCreate, FileAccess.Write), FileAccess.Write, bufferSize: 0);
        lock (_mutex)
        {
            if (EndsWithinLine(path))
            {
                // A crash or a full disk has left half a line. The next record must not be appended to it.
                Append("\n"u8);
            }
        }

        return Task.CompletedTask;
    }

    public override ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var lines = new ArrayBufferWriter<byte>(BufferBytes);
        lock (_mutex)
        {
            foreach (var record in records)
            {
                lines.Write(record.Value as byte[] ?? Encoding.UTF8.GetBytes(JavaText.Of(record.Value)));
                lines.Write("\n"u8);
                if (lines.WrittenCount >= BufferBytes)
                {
                    Append(lines.WrittenSpan);
                    lines.ResetWrittenCount();
                }
            }

            Append(lines.WrittenSpan);
        }

        return ValueTask.CompletedTask;
    }

    public override async ValueTask DisposeAsync()
    {
        if (_file is not null)
        {
            await _file.DisposeAsync();
        }

        await base.DisposeAsync();
    }

    private static bool EndsWithinLine(string path)
    {
        // Pipes and devices have no length.
        var info = new FileInfo(path);
        if (!info.Exists || info.Length == 0)
        {
            return false;
        }

        try
        {
            using var file = File.OpenHandle(
                path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            Span<byte> last = stackalloc byte[1];
            return RandomAccess.Read(file, last, info.Length - 1) == 1 && last[0] != '\n';
        }
        catch (UnauthorizedAccessException)
        {
            // The process has permission to write the file, but not to read it.
            return false;
        }
    }

    private void Append(ReadOnlySpan<byte> lines)
    {
        if (_file!.CanSeek)
        {
            _file.Seek(0, SeekOrigin.End);
        }

        _file.Write(lines);
    }
}
