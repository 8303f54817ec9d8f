using System.Globalization;
using System.Runtime.InteropServices;

namespace Milena.Host;

/// <summary>
/// Linux's scheduling policy for work that does not interrupt other work (<c>SCHED_BATCH</c>, sched(7)).
/// </summary>
/// <remarks>
/// A node of a cluster passes each request from thread to thread. Under the default policy, nearly every thread that
/// wakes preempts a thread that would soon have finished. A sole node does without it: it would wait behind the clients
/// on its machine. This project's README gives the costs.
/// </remarks>
internal static partial class BatchScheduling
{
    private const int DefaultPolicy = 0;
    private const int BatchPolicy = 3;
    private const string ThreadsDirectory = "/proc/self/task";

    /// <summary>
    /// Sets the policy for all existing threads; new threads inherit it. A non-default policy that the node was started
    /// with is kept.
    /// </summary>
    /// <remarks>Errors are ignored: the node also works under the default policy.</remarks>
    public static void Begin()
    {
        if (!OperatingSystem.IsLinux() || GetPolicy(0) != DefaultPolicy)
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
