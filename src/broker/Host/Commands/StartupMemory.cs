using System.Runtime.InteropServices;

namespace Milena.Host.Commands;

/// <summary>
/// Returns the garbage of a node's start to the system. An idle node allocates too little to cause a collection soon.
/// </summary>
internal static class StartupMemory
{
    /// <summary>A node that has allocated more has data or traffic, and clients would notice the pause.</summary>
    private const long MaxAllocatedBytes = 64 << 20;

    private const int FinalizerRuns = 3;

    /// <summary>
    /// .NET frees its compiler's buffers if they are unused between two runs of the finalizer thread that are 2 s
    /// apart.
    /// </summary>
    private static readonly TimeSpan FinalizerPause = TimeSpan.FromMilliseconds(2100);

    /// <summary>Call it only in a process that belongs to the node.</summary>
    public static async Task ReleaseLaterAsync(CancellationToken stopping)
    {
        for (var run = 0; run < FinalizerRuns; run++)
        {
            await Task.Delay(FinalizerPause, stopping);
            GC.WaitForPendingFinalizers();
        }

        if (GC.GetTotalAllocatedBytes() > MaxAllocatedBytes)
        {
            return;
        }

        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        TrimNativeHeap();
    }

    /// <summary>Only glibc has this function.</summary>
    private static unsafe void TrimNativeHeap()
    {
        if (NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out var trim))
        {
            _ = ((delegate* unmanaged<nuint, int>)trim)(0);
        }
    }
}
