using System.Text;
using System.Text.Json;
using Milena.Connect.Api;
using Milena.Platform;

namespace Milena.Connect.Runtime;

/// <summary>
/// The offsets of a standalone worker's sources, in the file format of Kafka's standalone worker. Thread-safe.
/// </summary>
/// <remarks>
/// Each change writes and syncs a temporary file, renames it over the old file, and syncs the folder. After a crash,
/// either the old or the new content is intact.
/// </remarks>
internal sealed class OffsetFile : ISourceOffsets, IAsyncDisposable
{
    public const string Setting = "offset.storage.file.filename";

    private readonly OffsetReplay _offsets = new();
    private readonly Lock _writeLock = new();
    private readonly string _path;

    /// <summary>Held open exclusively, so that a second worker cannot overwrite this worker's offsets.</summary>
    private readonly FileStream _lockFile;
    private Dictionary<string, byte[]> _storedOffsets = [];
    private bool _isClosed;

    private OffsetFile(string path)
    {
        // Resolve a symbolic link now. Otherwise saving would replace the link itself with a regular file.
        var file = new FileInfo(path);
        _path = file.LinkTarget is null ? path : file.ResolveLinkTarget(returnFinalTarget: true)!.FullName;
        _lockFile = new FileStream($"{_path}.lock", FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
    }

    /// <exception cref="ConfigException">
    /// The file is damaged, cannot be written, or is in use by another worker.
    /// </exception>
    public static OffsetFile Open(string path)
    {
        OffsetFile? file = null;
        try
        {
            file = new OffsetFile(Path.GetFullPath(path));
            file.LoadOffsets();
            return file;
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or FormatException or JsonException
                or InvalidOperationException
                or ArgumentException or IndexOutOfRangeException)
        {
            file?._lockFile.Dispose();
            throw new ConfigException($"The file {path} ({Setting}) cannot be used: {e.Message}", e);
        }
    }

    public ValueTask<IReadOnlyDictionary<string, object?>?> FindAsync(
        string connector, IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation) =>
            new(_offsets.Find(connector, partition));

    public Task<IReadOnlyList<SourceOffset>> ListAsync(string connector, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<SourceOffset>>([.. _offsets.ListOffsets(connector)]);

    /// <inheritdoc/>
    /// <exception cref="IOException">
    /// The file cannot be written or synced. The worker keeps the offsets that it had.
    /// </exception>
    public Task WriteAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation)
    {
        lock (_writeLock)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            var records = offsets.Select(offset => _offsets.CreateRecord(connector, offset.Key, offset.Value)).ToList();
            var updatedOffsets = new Dictionary<string, byte[]>(_storedOffsets);
            foreach (var (key, value) in records)
            {
                if (value is null)
                {
                    updatedOffsets.Remove(key);
                }
                else
                {
                    updatedOffsets[key] = value;
                }
            }

            SaveOffsets(updatedOffsets);
            records.ForEach(record => _offsets.Apply(record.Key, record.Value));
            return Task.CompletedTask;
        }
    }

    public ValueTask<OffsetRecords> RecordsOfAsync(
        string connector,
        IReadOnlyList<KeyValuePair<IReadOnlyDictionary<string, object?>, IReadOnlyDictionary<string, object?>?>> offsets,
        CancellationToken cancellation) =>
            throw new ConnectException("Offsets in a file cannot be part of a transaction.");

    public ValueTask DisposeAsync()
    {
        lock (_writeLock)
        {
            _isClosed = true;
        }

        return _lockFile.DisposeAsync();
    }

    private void LoadOffsets()
    {
        var bytes = File.Exists(_path) ? File.ReadAllBytes(_path) : [];

        // Kafka's worker also takes an empty file as one without offsets.
        var entries = bytes.Length > 0 ? JavaMap.Read(bytes) : [];
        foreach (var (key, value) in entries)
        {
            if (key is not null && value is not null)
            {
                var text = Encoding.UTF8.GetString(key);
                _offsets.Apply(text, value);
                _storedOffsets[text] = value;
            }
        }

        // Write at once, so that a file that cannot be replaced stops the worker before it has sent any record.
        SaveOffsets(_storedOffsets);
    }

    private void SaveOffsets(Dictionary<string, byte[]> offsets)
    {
        var temporaryPath = $"{_path}.next";
        using (var file = new FileStream(temporaryPath, FileMode.Create, FileAccess.Write))
        {
            if (!OperatingSystem.IsWindows() && File.Exists(_path))
            {
                File.SetUnixFileMode(file.SafeFileHandle, File.GetUnixFileMode(_path));
            }

            var entries = offsets.Select(offset => (Encoding.UTF8.GetBytes(offset.Key), offset.Value));
            file.Write(JavaMap.Write([.. entries]).Span);
            DiskSync.SyncFile(file);
        }

        File.Move(temporaryPath, _path, overwrite: true);
        DiskSync.SyncFolder(Path.GetDirectoryName(_path)!);
        _storedOffsets = offsets;
    }
}
