using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Host;

/// <summary>
/// A placeholder file that occupies part of a log directory's disk reserve, so that no other program can use the space.
/// </summary>
/// <remarks>
/// Retention, deletions and startup must all write a little before they can free any space. So the file shrinks when
/// the disk is full, and startup deletes the rest. Only the start gets that rest, because the program that has filled
/// the disk may take whatever a running node frees.
/// </remarks>
internal sealed partial class Ballast(ILogger log)
{
    private const string FileName = "ballast";
    private const long MaxBytesForRunning = 4 << 20;

    /// <summary>Recovery writes a few blocks for each log: 16 KiB, in steps of 1 MiB.</summary>
    private const int LogsPerStep = 64;
    private const long BytesPerStep = 1 << 20;

    /// <summary>Below this, the broker's own writes are about to fail.</summary>
    private const long MinFreeBytes = 128 << 10;

    /// <summary>For each measured directory, the part of the file that stays until the next start.</summary>
    private readonly ConcurrentDictionary<string, long> _bytesForStart = new();

    /// <summary>Shrinks the file when the disk is full, and lets it grow again once enough space is free.</summary>
    public void AdjustTo(LogDirectory directory, long freeBytes, long reserveBytes)
    {
        var isFirstMeasurement = _bytesForStart.TryAdd(directory.FullPath, 0);
        if (freeBytes < MinFreeBytes)
        {
            ChangeFile(directory.FullPath, path => Shrink(path, _bytesForStart[directory.FullPath]));
            return;
        }

        if (reserveBytes == 0)
        {
            return;
        }

        var startBytes = (1 + (directory.Logs.Count / LogsPerStep)) * BytesPerStep;
        var fullBytes = startBytes + Math.Min(MaxBytesForRunning, reserveBytes / 2);
        if (freeBytes - fullBytes - MinFreeBytes > reserveBytes)
        {
            _bytesForStart[directory.FullPath] = startBytes;
            ChangeFile(directory.FullPath, path => Grow(path, fullBytes));
        }
        else if (isFirstMeasurement)
        {
            // Startup has deleted the file, and a disk that is below its reserve is the most likely to need it.
            var share = Math.Min(1, freeBytes / 2.0 / fullBytes);
            _bytesForStart[directory.FullPath] = (long)(startBytes * share);
            ChangeFile(directory.FullPath, path => Grow(path, (long)(fullBytes * share)));
        }
    }

    /// <summary>Also adjusts a separate metadata directory, which has no reserve, and so no measurements.</summary>
    /// <exception cref="LogIOException">The metadata directory cannot be measured.</exception>
    public void AdjustWithMetadata(
        DataDirectories directories, LogDirectory measured, long freeBytes, long reserveBytes)
    {
        AdjustTo(measured, freeBytes, reserveBytes);
        if (reserveBytes > 0 && !directories.Logs.All.Contains(directories.Metadata))
        {
            var (totalBytes, usableBytes) = directories.Metadata.Space();
            AdjustTo(directories.Metadata, usableBytes, DiskReserve.Of(setting: -1, totalBytes));
        }
    }

    public void Release(string directory)
    {
        if (Directory.Exists(directory))
        {
            ChangeFile(directory, File.Delete);
        }
    }

    private static void Grow(string path, long bytes)
    {
        if (PhysicalDisk.Instance.FileLength(path) >= bytes)
        {
            return;
        }

        // .NET allocates blocks only for a file that it creates or overwrites.
        using var file = File.OpenHandle(path, FileMode.Create, FileAccess.Write, preallocationSize: bytes);
        RandomAccess.SetLength(file, bytes);
    }

    private static void Shrink(string path, long bytes)
    {
        if (PhysicalDisk.Instance.FileLength(path) <= bytes)
        {
            return;
        }

        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write);
        RandomAccess.SetLength(file, bytes);
    }

    private void ChangeFile(string directory, Action<string> change)
    {
        try
        {
            change(Path.Combine(directory, FileName));
        }
        catch (Exception error) when (error.IsDiskError())
        {
            // The next measurement tries again. A failed disk is reported by its logs.
            NotChanged(log, directory, error.Message);
        }
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "The ballast of '{Directory}' cannot be changed: {Reason}")]
    private static partial void NotChanged(ILogger log, string directory, string reason);
}
