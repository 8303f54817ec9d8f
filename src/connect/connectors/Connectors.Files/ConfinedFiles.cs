using Microsoft.Win32.SafeHandles;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Opens files, unless they are outside the folders to which the worker confines connectors.</summary>
internal static class ConfinedFiles
{
    private const string DescriptorFolder = "/proc/self/fd";

    private static readonly bool HasDescriptorFolder = OperatingSystem.IsLinux() && Directory.Exists(DescriptorFolder);

    /// <summary>Opens a file so that other programs can still append to it, rename it and delete it.</summary>
    /// <exception cref="UnauthorizedAccessException">The file may not be used.</exception>
    public static SafeFileHandle OpenFile(
        this IPluginContext context,
        string path,
        FileMode mode = FileMode.Open,
        FileAccess access = FileAccess.Read,
        FileOptions options = FileOptions.None)
    {
        context.CheckPath(path);
        var file = File.OpenHandle(path, mode, access, FileShare.ReadWrite | FileShare.Delete, options);
        try
        {
            // A link may have replaced the file since the check. Linux tells which file is open. Elsewhere, a second
            // look at the path only narrows that gap.
            context.CheckPath(HasDescriptorFolder ? $"{DescriptorFolder}/{file.DangerousGetHandle()}" : path);
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }
}
