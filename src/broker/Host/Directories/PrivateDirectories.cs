using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;

namespace Milena.Host;

/// <summary>
/// Keeps the other accounts of a machine out of the data directories, which hold records and credentials.
/// </summary>
/// <remarks>On Windows, a directory has the permissions of its parent.</remarks>
internal static partial class PrivateDirectories
{
    private const UnixFileMode OfOwner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const UnixFileMode OfOthers = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;

    /// <summary>Protects all directories of a broker. A failure does not stop the node.</summary>
    public static void Protect(NodeConfiguration configuration, ILogger log)
    {
        foreach (var path in DataDirectories.AllPathsOf(configuration))
        {
            try
            {
                Protect(path);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // Whether the node can use the directory is decided, and reported, when it is opened.
                if (IsOpenToAll(path))
                {
                    StaysOpen(log, path, e.Message);
                }
            }
        }
    }

    /// <summary>Creates a missing directory for the node's account alone.</summary>
    public static void Create(string path)
    {
        if (!OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(path, OfOwner);
        }
    }

    private static void Protect(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        Create(path);

        // The sticky bit marks a directory that accounts share, such as /tmp.
        var mode = File.GetUnixFileMode(path);
        if ((mode & OfOthers) != 0 && !mode.HasFlag(UnixFileMode.StickyBit))
        {
            File.SetUnixFileMode(path, mode & ~OfOthers);
        }
    }

    /// <summary>Whether every account can enter the directory and all of its parents.</summary>
    private static bool IsOpenToAll(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return false;
        }

        for (var directory = new DirectoryInfo(path); directory is not null; directory = directory.Parent)
        {
            if (!directory.Exists || !directory.UnixFileMode.HasFlag(UnixFileMode.OtherExecute))
            {
                return false;
            }
        }

        return true;
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "All accounts of this machine can enter the directory {Path}: {Reason}")]
    private static partial void StaysOpen(ILogger log, string path, string reason);
}
