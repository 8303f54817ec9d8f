using System.Globalization;

namespace Milena.Operations.Diagnostics;

/// <summary>Reads the resource limits, memory and data volume of the local machine.</summary>
public static class MachineReader
{
    /// <summary>
    /// Reads the facts that Linux provides in files. On other systems, only the volume of the data directory is known.
    /// </summary>
    /// <param name="data">A node's data directory; null where it is not known.</param>
    /// <exception cref="DirectoryNotFoundException">There is no such directory.</exception>
    public static MachineFacts Read(string? data) => new(
        // Read this process's limit. A node run by the same user and service manager has the same limit.
        ReadNumber("/proc/self/limits", "Max open files", fieldIndex: 3),
        ReadNumber("/proc/meminfo", "MemTotal:", fieldIndex: 1) * 1024,
        ReadNumber("/proc/meminfo", "MemAvailable:", fieldIndex: 1) * 1024,
        ReadHugePagesMode("/sys/kernel/mm/transparent_hugepage/enabled"),
        data is null ? null : ReadVolume(data));

    private static VolumeFacts ReadVolume(string directory)
    {
        var path = Path.GetFullPath(directory);
        if (!Directory.Exists(path))
        {
            throw new DirectoryNotFoundException($"There is no directory {path}.");
        }

        var volume = new DriveInfo(path);
        // The path's volume is the longest mount point that is a prefix of the path.
        var mounted = DriveInfo.GetDrives().Where(drive => IsWithin(path, drive.Name)).MaxBy(drive => drive.Name.Length)
            ?? volume;
        return new VolumeFacts(path, mounted.DriveFormat, volume.TotalSize, volume.AvailableFreeSpace);
    }

    private static bool IsWithin(string path, string mount)
    {
        var prefix = mount.EndsWith(Path.DirectorySeparatorChar) ? mount : mount + Path.DirectorySeparatorChar;
        return path == mount || path.StartsWith(prefix, StringComparison.Ordinal);
    }

    /// <returns>Null where the system has no such file or line, or no number there, such as <c>unlimited</c>.</returns>
    private static long? ReadNumber(string file, string linePrefix, int fieldIndex)
    {
        if (!File.Exists(file))
        {
            return null;
        }

        var match = File.ReadLines(file).FirstOrDefault(line => line.StartsWith(linePrefix, StringComparison.Ordinal));
        var text = match?.Split(' ', StringSplitOptions.RemoveEmptyEntries).ElementAtOrDefault(fieldIndex);
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    /// <summary>Reads the active mode, which the kernel marks with brackets: <c>always [madvise] never</c>.</summary>
    private static string? ReadHugePagesMode(string file) =>
        File.Exists(file) && File.ReadAllText(file).Split('[', ']') is [_, var chosen, ..] ? chosen : null;
}
