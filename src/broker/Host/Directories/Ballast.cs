using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Storage;

namespace Milena.Host;

/// <summary>
/// A placeholder file that occupies part of a log directory's disk reserve, so that no other program can use the space.
/// </summary>
/// <remarks>
/// The file is deleted when the disk is full, because retention, deletions and startup must all write a little before
/// they can free any space.
/// </remarks>
internal sealed partial class Ballast(ILogger log)
{
    private const string FileName = "ballast";
    private const long MaxBytes = 4 << 20;

    /// <summary>Below this, the broker's own writes are about to fail.</summary>
    private const long MinFreeBytes = 128 << 10;

    private readonly ConcurrentDictionary<string, bool> _measuredDirectories = new();

    /// <summary>Deletes the file when the disk is full, and recreates it once enough space is free.</summary>
    public void AdjustTo(string directory, long freeBytes, long reserveBytes)
    {
        var ballastBytes = Math.Min(MaxBytes, reserveBytes / 2);
        var freeBesideBallast = freeBytes - ballastBytes - MinFreeBytes;
        // Startup deletes the file, so the first measurement recreates it at a lower threshold. A disk that is already
        // below its reserve is the most likely to need the ballast.
        var isFirstMeasurement = _measuredDirectories.TryAdd(directory, true);
        var requiredBytes = isFirstMeasurement ? ballastBytes : reserveBytes;
        if (freeBytes < MinFreeBytes)
        {
            Release(directory);
        }
        else if (ballastBytes > 0 && freeBesideBallast > requiredBytes)
        {
            ChangeFile(directory, path => AllocateIfMissing(path, ballastBytes));
        }
    }

    public void Release(string directory)
    {
        if (Directory.Exists(directory))
        {
            ChangeFile(directory, File.Delete);
        }
    }

    private static void AllocateIfMissing(string path, long bytes)
    {
        if (File.Exists(path))
        {
            return;
        }

        using var file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write, preallocationSize: bytes);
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
