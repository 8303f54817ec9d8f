namespace Milena.Streams;

/// <summary>Refuses writes of state before the disk is full, because a broker may need the rest. Thread-safe.</summary>
/// <param name="folder">The folder of the state. It must exist when a write is checked.</param>
internal sealed class FreeSpaceCheck(string folder, TimeProvider time)
{
    // Twice the default reserve of a broker, so that state is refused before producers are.
    private const int ReservedPercent = 10;
    private const long MaxReservedBytes = 2L << 30;

    /// <summary>A write may be a single entry, which costs less than asking the file system.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private long _passedAt;

    /// <summary>Returns the free and the total bytes of a folder's disk.</summary>
    public Func<string, (long Free, long Total)> MeasureDisk { get; init; } = MeasureDrive;

    /// <exception cref="IOException">Too little space is free.</exception>
    public void ThrowIfShort()
    {
        var passedAt = Volatile.Read(ref _passedAt);
        if (passedAt != 0 && time.GetElapsedTime(passedAt) < Interval)
        {
            return;
        }

        var (free, total) = MeasureDisk(folder);
        var reserved = Math.Min(total / 100 * ReservedPercent, MaxReservedBytes);
        if (free < reserved)
        {
            throw new IOException(
                $"The disk of {folder} has {free >> 20} MiB free, and state leaves the last {reserved >> 20} MiB to others.");
        }

        Volatile.Write(ref _passedAt, time.GetTimestamp());
    }

    private static (long Free, long Total) MeasureDrive(string folder)
    {
        var drive = new DriveInfo(Path.GetFullPath(folder));
        return (drive.AvailableFreeSpace, drive.TotalSize);
    }
}
