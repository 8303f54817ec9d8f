using Milena.Platform;

namespace Milena.Host.Commands;

/// <summary>
/// Returns the memory used during startup to the operating system. An idle node allocates too little to trigger a
/// garbage collection soon by itself.
/// </summary>
internal static class StartupMemory
{
    /// <summary>
    /// Above this limit no collection is forced: such a node has data or traffic, and clients would notice the pause.
    /// </summary>
    private const long MaxAllocatedBytes = 64 << 20;

    private const int FinalizerRuns = 3;

    /// <summary>
    /// Slightly over 2 s. The runtime frees the JIT compiler's buffers if they stay unused between two runs of the
    /// finalizer thread that are 2 s apart.
    /// </summary>
    private static readonly TimeSpan FinalizerPause = TimeSpan.FromMilliseconds(2100);

    /// <summary>Affects the whole process, so it must not be called for a node embedded in an application.</summary>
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
        NativeHeap.Trim();
    }
}
