using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Milena.Storage;

/// <summary>A local file system that syncfs(2) makes durable.</summary>
internal sealed partial class LinuxVolume(SafeFileHandle folder) : IDiskVolume
{
    /// <summary>Earlier kernels return success after some failed writes.</summary>
    private static readonly Version MinKernel = new(5, 17);

    /// <inheritdoc cref="IDisk.TryOpenVolume"/>
    public static LinuxVolume? TryOpen(string path)
    {
        if (!OperatingSystem.IsLinux() || Environment.OSVersion.Version < MinKernel)
        {
            return null;
        }

        if (!IsOneLocalVolume(path))
        {
            return null;
        }

        var descriptor = LibC.Open(path, LibC.ReadOnly | LibC.CloseOnExec, mode: 0);
        if (descriptor < 0)
        {
            return null;
        }

        // The first syncfs call reports earlier write errors of any file on the volume. If it fails, fall back to
        // syncing single files, because only that shows whether a log is affected.
        var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        var isSynced = SyncVolume(handle) == 0;
        if (isSynced)
        {
            return new LinuxVolume(handle);
        }

        handle.Dispose();
        return null;
    }

    public void Sync()
    {
        if (SyncVolume(folder) != 0)
        {
            throw new IOException($"A sync of the volume failed: {Marshal.GetLastPInvokeErrorMessage()}.");
        }
    }

    public void Dispose() => folder.Dispose();

    private static bool IsOneLocalVolume(string path)
    {
        try
        {
            // Network and FUSE file systems may ignore syncfs. The system cannot tell ext2, ext3 and ext4 apart here.
            var supportsVolumeSync = new DriveInfo(path).DriveFormat is "ext2" or "ext3" or "ext4" or "xfs" or "btrfs";
            return supportsVolumeSync && !MayReachOtherVolumes(path);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            // A sandbox may hide the mounts. If the disk has failed, the syncs of single files report that.
            return false;
        }
    }

    // Operators move a large partition to another disk by a link or a mount.
    private static bool MayReachOtherVolumes(string path)
    {
        var mountNames = Directory.GetLogicalDrives().Select(Path.GetFileName).ToHashSet();
        return new DirectoryInfo(path)
            .EnumerateDirectories()
            .Any(child => child.LinkTarget is not null || mountNames.Contains(child.Name));
    }

    [LibraryImport("libc", EntryPoint = "syncfs", SetLastError = true)]
    private static partial int SyncVolume(SafeFileHandle descriptor);
}
