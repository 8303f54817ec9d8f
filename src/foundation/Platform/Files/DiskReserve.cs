namespace Milena.Platform;

/// <summary>The space on a log directory's disk that clients may not fill.</summary>
public static class DiskReserve
{
    /// <summary>In bytes. 0 for no reserve; -1 to derive it from the disk's size.</summary>
    public const string Setting = "milena.disk.reserve.bytes";

    private const long MaxDefaultBytes = 1L << 30;

    /// <summary>The default reserve is 5% of the disk, up to <see cref="MaxDefaultBytes"/>.</summary>
    private const int DefaultDiskSizeDivisor = 20;

    /// <summary>The bytes that are kept free on a disk of this size.</summary>
    /// <param name="setting">The value of <see cref="Setting"/>.</param>
    public static long Of(long setting, long diskBytes) =>
        setting >= 0 ? setting : Math.Min(MaxDefaultBytes, diskBytes / DefaultDiskSizeDivisor);
}
