using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Milena.Model;

/// <summary>Makes files and their names survive a power cut.</summary>
/// <remarks>On Linux, the runtime's <c>Flush(flushToDisk: true)</c> returns normally when the sync fails. It cannot sync a folder.</remarks>
internal static partial class DiskSync
{
    private const int ReadOnly = 0;
    private const int Interrupted = 4;
    private const int InvalidArgument = 22;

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
        if (!OperatingSystem.IsLinux())
        {
            RandomAccess.FlushToDisk(file);
            return;
        }

        while (SyncData(file) != 0)
        {
            ThrowUnlessInterrupted("A sync failed");
        }
    }

    /// <exception cref="IOException">The folder cannot be opened or synced. Its <c>HResult</c> is the system's error number.</exception>
    public static void SyncFolder(string path)
    {
        // Windows has no such call, and its file systems journal names themselves.
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        int descriptor;
        while ((descriptor = Open(path, ReadOnly)) < 0)
        {
            ThrowUnlessInterrupted($"Cannot open the folder '{path}' to sync it");
        }

        using var folder = new SafeFileHandle(descriptor, ownsHandle: true);
        // Some network file systems have no sync for folders, and say so with EINVAL.
        while (Sync(folder) != 0 && Marshal.GetLastPInvokeError() != InvalidArgument)
        {
            ThrowUnlessInterrupted($"Cannot sync the folder '{path}'");
        }
    }

    private static void ThrowUnlessInterrupted(string failure)
    {
        var error = Marshal.GetLastPInvokeError();
        if (error != Interrupted)
        {
            throw new IOException($"{failure}: {Marshal.GetPInvokeErrorMessage(error)}.", error);
        }
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Sync(SafeFileHandle descriptor);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int SyncData(SafeFileHandle descriptor);
}
