using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Finds the earlier generations of a log file, such as <c>app.log.1</c> or <c>app.log-20260131</c>.</summary>
internal static class RotatedFiles
{
    /// <summary>Lists them, the oldest first. Links are left out, because they may lead to any folder.</summary>
    public static List<FileInfo> ListGenerations(string path)
    {
        var current = new FileInfo(path);
        return
        [
            .. current.Directory!.EnumerateFiles()
                .Where(file => IsGenerationOf(current.Name, file.Name) && file.LinkTarget is null && file.Length > 0)
                .OrderBy(file => file.LastWriteTimeUtc),
        ];
    }

    /// <summary>Opens a file so that its writer can still append to it, rename it and delete it.</summary>
    /// <returns>Null if the file is missing.</returns>
    public static FileStream? OpenShared(string path, IPluginContext context)
    {
        try
        {
            return new FileStream(context.OpenFile(path), FileAccess.Read, bufferSize: 0);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    private static bool IsGenerationOf(string current, string name) =>
        name.StartsWith(current, StringComparison.Ordinal)
        && name.AsSpan(current.Length) is ['.' or '-' or '_', >= '0' and <= '9', ..];
}
