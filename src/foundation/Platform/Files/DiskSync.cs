using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Milena.Platform;

/// <summary>Flushes files and directory entries to disk, so that they survive a power failure.</summary>
/// <remarks>
/// On Unix, the runtime's <c>Flush(flushToDisk: true)</c> returns normally when the sync fails, and it cannot sync a
/// folder. A failed sync is never reported as a retriable <see cref="Shortage"/>, even on a full disk: the system may
/// have discarded the unwritten data, and a retry would then succeed without writing it.
/// </remarks>
internal static partial class DiskSync
{
    // O_RDONLY, EINTR and EINVAL.
    private const int ReadOnly = 0;
    private const int Interrupted = 4;
    private const int InvalidArgument = 22;

    // The numbers of macOS: F_FULLFSYNC, ENOTTY and ENOTSUP.
    private const int FullSync = 51;
    private const int NoSuchControl = 25;
    private const int NotSupported = 45;

    /// <exception cref="IOException">The bytes may not be on the disk.</exception>
    public static void SyncFile(FileStream file)
    {
        file.Flush();
        SyncFile(file.SafeFileHandle);
    }

    /// <summary>Syncs a file's bytes and length, but not its times.</summary>
    /// <exception cref="IOException">The bytes may not be on the disk.</exception>
    public static void SyncFile(SafeFileHandle file)
    {
        if (OperatingSystem.IsWindows())
        {
            SyncOnWindows(file);
            return;
        }

        while (SyncContent(file) != 0)
        {
            ThrowUnlessInterrupted("A sync failed");
        }
    }

    /// <exception cref="IOException">The folder cannot be opened or synced.</exception>
    public static void SyncFolder(string path)
    {
        // Windows cannot sync a folder. Its file systems journal directory entries instead.
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        var descriptor = Open(path, ReadOnly);
        while (descriptor < 0)
        {
            var error = Marshal.GetLastPInvokeError();
            if (error != Interrupted)
            {
                throw new IOException(
                    $"Cannot open the folder '{path}' to sync it: {Marshal.GetPInvokeErrorMessage(error)}.", error);
            }

            descriptor = Open(path, ReadOnly);
        }

        using var folder = new SafeFileHandle(descriptor, ownsHandle: true);
        // Some network file systems have no sync for folders, and say so with EINVAL.
        while (SyncToMedium(folder) != 0 && Marshal.GetLastPInvokeError() != InvalidArgument)
        {
            ThrowUnlessInterrupted($"Cannot sync the folder '{path}'");
        }
    }

    private static void SyncOnWindows(SafeFileHandle file)
    {
        try
        {
            RandomAccess.FlushToDisk(file);
        }
        catch (IOException error)
        {
            // Omit the inner exception, because its error code could get the failure classified as a retriable
            // shortage.
            throw new IOException($"A sync failed: {error.Message}");
        }
    }

    private static int SyncContent(SafeFileHandle file) =>
        OperatingSystem.IsLinux() ? SyncData(file) : SyncToMedium(file);

    /// <summary>
    /// Flushes to the physical medium. On macOS this requires F_FULLFSYNC, because <c>fsync</c> leaves the data in the
    /// drive's cache. There, <c>fsync</c> is only the fallback for file systems without F_FULLFSYNC.
    /// </summary>
    private static int SyncToMedium(SafeFileHandle file)
    {
        if (!OperatingSystem.IsMacOS())
        {
            return Sync(file);
        }

        var result = Control(file, FullSync);
        var isUnsupported = result != 0
            && Marshal.GetLastPInvokeError() is InvalidArgument or NoSuchControl or NotSupported;
        return isUnsupported ? Sync(file) : result;
    }

    private static void ThrowUnlessInterrupted(string failure)
    {
        var error = Marshal.GetLastPInvokeError();
        if (error != Interrupted)
        {
            throw new IOException($"{failure}: {Marshal.GetPInvokeErrorMessage(error)}.");
        }
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle descriptor, int command);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Sync(SafeFileHandle descriptor);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int SyncData(SafeFileHandle descriptor);
}
