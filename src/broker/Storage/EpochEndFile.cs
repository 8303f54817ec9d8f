using System.Globalization;

namespace Milena.Storage;

/// <summary>A file in a log's folder that holds one leader epoch and an offset. Thread-safe.</summary>
internal sealed class EpochEndFile(LogFolder folder, string name)
{
    private volatile Content? _content = ReadContent(folder, name);

    public EpochEnd End => StoredEnd ?? EpochEnd.Unknown;

    /// <summary>Null if the file is missing or damaged.</summary>
    public EpochEnd? StoredEnd => _content?.End;

    public void Write(EpochEnd end)
    {
        lock (folder.CloseLock)
        {
            ObjectDisposedException.ThrowIf(folder.IsClosed, typeof(Log));
            var line = string.Create(CultureInfo.InvariantCulture, $"{end.Epoch} {end.EndOffset}");
            TextCheckpoint.Write(folder.Disk, Path.Combine(folder.FullPath, name), [line], sync: true);
            _content = new Content(end);
        }
    }

    public void Delete()
    {
        lock (folder.CloseLock)
        {
            ObjectDisposedException.ThrowIf(folder.IsClosed, typeof(Log));
            folder.Disk.DeleteFile(Path.Combine(folder.FullPath, name));
            folder.Disk.SyncFolder(folder.FullPath);
            _content = null;
        }
    }

    private static Content? ReadContent(LogFolder folder, string name)
    {
        var path = Path.Combine(folder.FullPath, name);
        var entries = TextCheckpoint.TryRead(folder.Disk, path, fields: 2);
        if (entries is [])
        {
            return null;
        }

        if (entries is [[var epochText, var offsetText]]
            && TextCheckpoint.TryParseInt(epochText, out var epoch)
            && TextCheckpoint.TryParseLong(offsetText, out var offset))
        {
            return new Content(new EpochEnd(epoch, offset));
        }

        StorageEvents.Unreadable(folder.Environment.Logger, path);
        return null;
    }

    /// <summary>A class, so that other threads read the epoch and the offset together.</summary>
    private sealed record Content(EpochEnd End);
}
