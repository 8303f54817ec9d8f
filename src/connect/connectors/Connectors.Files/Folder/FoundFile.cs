namespace Milena.Connectors.Files;

/// <summary>A file as it lies in the folder.</summary>
/// <param name="Name">Beneath the input folder, with slashes on every system.</param>
internal sealed record FoundFile(string Name, string Path, long Length, DateTime Modified)
{
    /// <summary>Whether it has the same length and time now, so that its text is the same too.</summary>
    public bool IsUnchanged()
    {
        var file = new FileInfo(Path);
        return file.Exists && Modified == file.LastWriteTimeUtc && Length == file.Length;
    }
}
