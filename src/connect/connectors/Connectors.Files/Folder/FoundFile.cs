namespace Milena.Connectors.Files;

/// <summary>A file in the listing of the input folder.</summary>
/// <param name="Name">The path relative to the input folder, with slashes on every system.</param>
internal sealed record FoundFile(string Name, string Path, long Length, DateTime Modified)
{
    /// <summary>Whether the file still has the same length and time, and so presumably the same content.</summary>
    public bool IsUnchanged()
    {
        var file = new FileInfo(Path);
        return file.Exists && Modified == file.LastWriteTimeUtc && Length == file.Length;
    }
}
