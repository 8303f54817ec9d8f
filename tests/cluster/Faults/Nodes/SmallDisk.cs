using System.Runtime.InteropServices;

namespace Milena.Faults.Nodes;

/// <summary>
/// A file system of its own, in memory and small, that can be filled. Needs Linux and the right to mount.
/// </summary>
public sealed class SmallDisk : IDisposable
{
    private const int NoSpaceLeft = 28;

    private readonly string _filler;

    public SmallDisk(int megabytes)
    {
        Folder = Directory.CreateTempSubdirectory("milena-small-disk-").FullName;
        _filler = Path.Combine(Folder, "filler");
        Shell.Run("mount", "-t", "tmpfs", "-o", $"size={megabytes}m", "tmpfs", Folder);
    }

    /// <summary>Gets the reason why small disks are unavailable on this machine, or null if they work.</summary>
    public static string? WhyNot =>
        RuntimeInformation.IsOSPlatform(OSPlatform.Linux) && Environment.UserName == "root"
            ? null
            : "only root can mount a small file system";

    public string Folder { get; }

    /// <summary>Fills the disk except for this much space. If a node writes meanwhile, no space may be left.</summary>
    public void Fill(int leaveKilobytes)
    {
        try
        {
            WriteFillerFile(leaveKilobytes);
        }
        catch (IOException error) when (error.HResult == NoSpaceLeft)
        {
            // It is full, which is what was wanted.
        }
    }

    private void WriteFillerFile(int leaveKilobytes)
    {
        var free = new DriveInfo(Folder).AvailableFreeSpace - ((long)leaveKilobytes << 10);
        using var file = File.Create(_filler);
        var zeros = new byte[1 << 16];
        for (; free > 0; free -= zeros.Length)
        {
            file.Write(zeros, 0, (int)Math.Min(free, zeros.Length));
        }
    }

    /// <summary>Gives the space back.</summary>
    public void Free() => File.Delete(_filler);

    public void Dispose()
    {
        Shell.Run("umount", Folder);
        Directory.Delete(Folder);
    }
}
