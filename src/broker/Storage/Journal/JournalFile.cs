using Milena.Model;

namespace Milena.Storage;

/// <summary>One of the journal's two files. It is filled from its beginning again and again. Not thread-safe.</summary>
internal sealed class JournalFile(IDisk disk, string path) : IDisposable
{
    private const int MinZeroBytes = 16 << 10;
    private const int MaxZeroBytes = 1 << 20;

    /// <summary>With larger commits, writing each block twice costs more than the file's metadata.</summary>
    private const int MaxCommitBytesForZeros = 16 << 10;

    private static readonly Lazy<byte[]> Zeros = new(() => new byte[MaxZeroBytes]);

    private IDiskFile? _file;
    private long _length;

    /// <summary>The bytes that were committed since the last <see cref="Rewind"/>.</summary>
    public long Position { get; private set; }

    /// <summary>The segments that these bytes belong to.</summary>
    public HashSet<JournalMarker> Markers { get; } = [];

    /// <summary>
    /// Fills the entries' last sector with zeros, writes them, and syncs. After an error, the next call overwrites them.
    /// </summary>
    public void Commit(PooledBytes entries)
    {
        var file = _file ?? Open();
        entries.Append(Zeros.Value.AsSpan(0, (int)(RoundUpToSector(entries.Length) - entries.Length)));
        var end = Position + entries.Length;
        file.WriteSectors(Position, entries.Span);
        if (end > _length)
        {
            _length = end;
            if (entries.Length <= MaxCommitBytesForZeros)
            {
                AppendZeros(file);
            }
        }

        file.Sync();
        Position = end;
    }

    /// <summary>Lets new entries overwrite the old ones, whose segments must have been synced.</summary>
    public void Rewind()
    {
        Position = 0;
        Markers.Clear();
    }

    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
    }

    private static long RoundUpToSector(long bytes) =>
        (bytes + IDiskFile.SectorBytes - 1) / IDiskFile.SectorBytes * IDiskFile.SectorBytes;

    private IDiskFile Open()
    {
        var file = disk.Open(path, FileOpenMode.ReadWrite);
        try
        {
            disk.SyncFolder(Path.GetDirectoryName(path)!);
            _length = RoundUpToSector(disk.FileLength(path));
        }
        catch
        {
            file.Dispose();
            throw;
        }

        _file = file;
        return file;
    }

    /// <summary>
    /// The sync of a file that has grown must also store its length and blocks, and that of overwritten blocks need
    /// not. <c>fallocate</c> does not help, because the first write to each block still changes the file's metadata.
    /// </summary>
    private void AppendZeros(IDiskFile file)
    {
        var count = (int)Math.Clamp(_length, MinZeroBytes, MaxZeroBytes);
        file.WriteSectors(_length, Zeros.Value.AsSpan(0, count));
        _length += count;
    }
}
