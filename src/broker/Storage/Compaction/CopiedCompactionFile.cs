using System.Globalization;

namespace Milena.Storage;

/// <summary>
/// The file <c>copied-compaction-checkpoint</c>, which holds <see cref="Log.CopiedCompactionEnd"/>. Thread-safe.
/// </summary>
internal sealed class CopiedCompactionFile(LogFolder folder)
{
    private volatile Content? _content = ReadContent(folder);

    public EpochEnd End => _content?.End ?? EpochEnd.Unknown;

    public void Write(EpochEnd end)
    {
        lock (folder.CloseLock)
        {
            ObjectDisposedException.ThrowIf(folder.IsClosed, typeof(Log));
            var line = string.Create(CultureInfo.InvariantCulture, $"{end.Epoch} {end.EndOffset}");
            TextCheckpoint.Write(folder.Disk, GetFilePath(folder), [line], sync: true);
            _content = new Content(end);
        }
    }

    private static string GetFilePath(LogFolder folder) => Path.Combine(folder.FullPath, LogFiles.CopiedCompaction);

    private static Content? ReadContent(LogFolder folder)
    {
        var entries = TextCheckpoint.TryRead(folder.Disk, GetFilePath(folder), fields: 2);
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

        StorageEvents.Unreadable(folder.Environment.Logger, GetFilePath(folder));
        return null;
    }

    /// <summary>A class, so that other threads read the epoch and the offset together.</summary>
    private sealed record Content(EpochEnd End);
}
