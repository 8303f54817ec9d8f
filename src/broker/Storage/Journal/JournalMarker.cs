using Milena.Model;

namespace Milena.Storage;

/// <summary>
/// An empty file in a partition's folder, <c>BASE_OFFSET.KEY.journal</c>. While it exists, the journal's entries with
/// its key belong to that segment.
/// </summary>
/// <remarks>
/// Deleting the marker, or its folder, cancels these entries. That takes no space, and no damage to the journal can
/// undo it. A log does so before it truncates or replaces the segment, so the bytes of a key never change.
/// </remarks>
internal sealed class JournalMarker(string folder, long baseOffset, long key)
{
    public const string Suffix = JournalNames.MarkerSuffix;

    private volatile bool _isDeleted;

    public long Key => key;

    public string Folder => folder;

    public string Path { get; } = LogFiles.Path(folder, baseOffset, $".{key:x16}{Suffix}");

    public string SegmentPath => LogFiles.Path(folder, baseOffset, LogFiles.LogSuffix);

    /// <summary>The segment has been synced, and the entries are cancelled.</summary>
    public bool IsDeleted { get => _isDeleted; set => _isDeleted = value; }

    /// <returns>Null if the file is no marker.</returns>
    public static JournalMarker? TryParse(string path)
    {
        if (JournalNames.ParseMarker(path) is not { } name)
        {
            return null;
        }

        return new JournalMarker(System.IO.Path.GetDirectoryName(path)!, name.BaseOffset, name.Key);
    }
}
