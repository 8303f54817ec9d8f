using System.Runtime.InteropServices;

namespace Milena.Platform;

/// <summary>Returns the memory that native code has freed to the operating system. Thread-safe.</summary>
/// <remarks>
/// glibc has up to eight heaps for each core, and each keeps what it had at its peak. A cache that different threads
/// fill in turn thus takes its size several times. Other C libraries have no such function, and nothing happens there.
/// </remarks>
internal static class NativeHeap
{
    /// <summary>Pages that are returned and soon needed again cost a page fault each.</summary>
    private const long TrimIntervalMs = 2000;

    /// <summary>Above RocksDB's buffers, which are allocated and freed all the time.</summary>
    private const int LargeBlockBytes = 4 << 20;

    // The parameters M_TRIM_THRESHOLD and M_MMAP_THRESHOLD of mallopt.
    private const int TrimThreshold = -1;
    private const int MapThreshold = -3;

    private static readonly nint TrimFunction = FindFunction("malloc_trim");
    private static long _nextTrimMs;

    /// <summary>Makes glibc return each large block as soon as it is freed. Affects the whole process.</summary>
    /// <remarks>
    /// By default, freeing one such block raises both limits for good. Each heap then keeps up to 64 MiB at its end,
    /// where <see cref="Trim"/> does not reach. The log cleaner's map of keys is such a block.
    /// </remarks>
    public static unsafe void StopKeepingLargeBlocks()
    {
        var setParameter = (delegate* unmanaged<int, int, int>)FindFunction("mallopt");
        if (setParameter is not null)
        {
            _ = setParameter(MapThreshold, LargeBlockBytes);
            _ = setParameter(TrimThreshold, LargeBlockBytes);
        }
    }

    public static unsafe void Trim()
    {
        if (TrimFunction != 0)
        {
            _ = ((delegate* unmanaged<nuint, int>)TrimFunction)(0);
        }
    }

    /// <summary>Trims unless that was done recently. Cheap enough for each call into native code.</summary>
    public static void TrimIfDue()
    {
        var nowMs = Environment.TickCount64;
        var dueMs = Volatile.Read(ref _nextTrimMs);
        if (nowMs < dueMs)
        {
            return;
        }

        var isFirstCaller = Interlocked.CompareExchange(ref _nextTrimMs, nowMs + TrimIntervalMs, dueMs) == dueMs;
        if (isFirstCaller)
        {
            Trim();
        }
    }

    private static nint FindFunction(string name) =>
        NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), name, out var function) ? function : 0;
}
