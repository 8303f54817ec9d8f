using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Milena.Faults.Nodes;

/// <summary>
/// An ext4 file system on a loop device, which can lose its power. Needs Linux and the right to mount.
/// </summary>
public sealed class PowerCutDisk : IDisposable
{
    /// <summary>The image is sparse, so only what is written takes space.</summary>
    private const long ImageBytes = 16L << 30;

    /// <summary>
    /// EXT4_IOC_SHUTDOWN, and its flag that writes neither data nor the journal (the kernel's <c>ext4.h</c>).
    /// </summary>
    private const uint Shutdown = 0x8004587D, WithoutFlush = 2;

    private readonly string _root = Directory.CreateTempSubdirectory("milena-power-").FullName;
    private bool _isMounted;

    /// <exception cref="InvalidOperationException">This machine cannot make or mount it.</exception>
    public PowerCutDisk()
    {
        try
        {
            using (var image = File.Create(Image))
            {
                image.SetLength(ImageBytes);
            }

            Shell.Run(
                "mkfs.ext4", "-q", "-N", "65536", "-J", "size=32", "-E", "lazy_itable_init=1,lazy_journal_init=1",
                Image);
            Mount();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Folder => Path.Combine(_root, "mounted");

    private string Image => Path.Combine(_root, "image");

    /// <summary>
    /// Drops all that was neither synced nor written back yet. The processes that use the disk must have been killed.
    /// </summary>
    public void Cut()
    {
        var path = Path.Combine(Folder, "power");
        using (var file = File.OpenHandle(path, FileMode.OpenOrCreate))
        {
            var flags = WithoutFlush;
            if (Ioctl((int)file.DangerousGetHandle(), Shutdown, ref flags) != 0)
            {
                throw new InvalidOperationException($"{Folder} cannot be shut down: {new Win32Exception().Message}");
            }
        }

        Unmount();
        // The mount namespaces of other nodes may still hold the dead file system, and mounting the same image would
        // bring that one back.
        var copy = Image + ".copy";
        Shell.Run("cp", "--sparse=always", Image, copy);
        File.Move(copy, Image, overwrite: true);
        Mount();
    }

    public void Dispose()
    {
        if (_isMounted)
        {
            Unmount();
        }

        Directory.Delete(_root, recursive: true);
    }

    private void Mount()
    {
        Directory.CreateDirectory(Folder);
        Shell.Run("mount", "-t", "ext4", "-o", "loop,noinit_itable", Image, Folder);
        _isMounted = true;
    }

    private void Unmount()
    {
        Shell.Run("umount", "--lazy", Folder);
        _isMounted = false;
        // Deleting a mount point also unmounts it in other namespaces.
        Directory.Delete(Folder);
    }

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static extern int Ioctl(int descriptor, nuint request, ref uint argument);
}
