using System.Globalization;
using System.Runtime.InteropServices;

namespace Milena.Host;

/// <summary>
/// Switches the process to Linux's <c>SCHED_BATCH</c> policy, under which a waking thread does not preempt a running
/// one. See sched(7).
/// </summary>
/// <remarks>
/// A node of a cluster passes each request from thread to thread. Under the default policy, nearly every thread that
/// wakes preempts a thread that would soon have finished. A standalone node keeps the default policy, because its
/// threads would otherwise wait behind clients on the same machine. This project's README gives the costs.
/// </remarks>
internal static partial class BatchScheduling
{
    private const int DefaultPolicy = 0;
    private const int BatchPolicy = 3;
    private const int CallingThread = 0;
    private const string ThreadsDirectory = "/proc/self/task";

    /// <summary>
    /// Sets the policy for all existing threads; new threads inherit it. A non-default policy that the node was started
    /// with is kept.
    /// </summary>
    /// <remarks>Errors are ignored: the node also works under the default policy.</remarks>
    public static void Begin()
    {
        if (!OperatingSystem.IsLinux() || GetPolicy(CallingThread) != DefaultPolicy)
        {
            return;
        }

        // A thread may start another one before its own policy is changed, so repeat until nothing changes.
        bool hasChanged;
        do
        {
            hasChanged = false;
            foreach (var path in Directory.EnumerateDirectories(ThreadsDirectory))
            {
                var thread = int.Parse(Path.GetFileName(path), CultureInfo.InvariantCulture);
                if (GetPolicy(thread) != DefaultPolicy)
                {
                    continue;
                }

                var priority = 0;
                var result = SetPolicy(thread, BatchPolicy, in priority);
                hasChanged |= result == 0;
            }
        }
        while (hasChanged);
    }

    [LibraryImport("libc", EntryPoint = "sched_getscheduler")]
    private static partial int GetPolicy(int thread);

    [LibraryImport("libc", EntryPoint = "sched_setscheduler")]
    private static partial int SetPolicy(int thread, int policy, in int priority);
}
