using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// Retries operations that fail because another program has a file open. This happens on Windows, and on Windows
/// volumes that other systems mount.
/// </summary>
/// <remarks>
/// Virus scanners, indexers and backups open files without asking. Windows then denies access, with the same error as
/// for missing permissions. It counts as <see cref="Shortage.FileInUse"/> if this process can still create a file in
/// the same folder.
/// </remarks>
internal static class BusyFiles
{
    private const int UnixAccessDenied = 13;
    private const int UnixBusy = 16;
    private const int WindowsAccessDenied = unchecked((int)0x8007_0005);
    private const int WindowsFolderNotEmpty = unchecked((int)0x8007_0091);

    /// <summary>
    /// Long enough for a virus scan of a small file, but kept short because the caller may be an actor.
    /// </summary>
    private static readonly int[] RetryDelaysMs = [1, 10, 40];

    public static void Run(string path, Action operation, bool isFolder = false)
    {
        Run<bool>(path, RunOperation, isFolder);

        bool RunOperation()
        {
            operation();
            return true;
        }
    }

    /// <summary>Runs an operation on a path, and repeats it for a moment while the path is in use.</summary>
    public static T Run<T>(string path, Func<T> operation, bool isFolder = false)
    {
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                return operation();
            }
            catch (Exception error) when (error.IsDiskError())
            {
                // A folder at a file's path also causes "access denied", but retrying would not help.
                var isUnexpectedFolder = !isFolder && Directory.Exists(path);
                if (isUnexpectedFolder || !IsInUse(path, error))
                {
                    throw;
                }

                if (attempt == RetryDelaysMs.Length)
                {
                    throw new IOException(
                        $"'{path}' seems to be open in another program: {error.Message}", Shortages.SharingViolation);
                }
                Thread.Sleep(RetryDelaysMs[attempt]);
            }
        }
    }

    private static bool IsInUse(string path, Exception error)
    {
        if (Shortages.Classify(error) == Shortage.FileInUse || error.HResult is UnixBusy or WindowsFolderNotEmpty)
        {
            return true;
        }

        var isDenied = error is UnauthorizedAccessException || error.HResult is UnixAccessDenied or WindowsAccessDenied;
        return isDenied && CanCreateFilesIn(Path.GetDirectoryName(path)!);
    }

    private static bool CanCreateFilesIn(string folder)
    {
        try
        {
            var probe = Path.Combine(folder, Path.GetRandomFileName() + LogFiles.TemporarySuffix);
            File.OpenHandle(probe, FileMode.CreateNew, FileAccess.Write, FileShare.Delete, FileOptions.DeleteOnClose)
                .Dispose();
            return true;
        }
        catch (Exception error) when (error.IsDiskError())
        {
            return error.IsShortage();
        }
    }
}
