using System.Runtime.InteropServices;

namespace Milena.Platform;

/// <summary>Lowers the priority of <see cref="ServiceThreads"/>.</summary>
/// <remarks>
/// On Linux, a new thread inherits its creator's niceness and cannot regain priority without a privilege.
/// <c>SCHED_RESET_ON_FORK</c> does not help, because it resets only a negative niceness. A pool worker started by a
/// service thread would thus keep the low priority. The priority is therefore lowered only if
/// <see cref="FixedThreadPool"/> has started all workers in advance.
/// </remarks>
internal static partial class ServicePriority
{
    /// <summary>
    /// Gives a service thread a third of a normal thread's CPU share. A service thread may run a garbage collection
    /// that suspends all other threads. With a much smaller share, or under <c>SCHED_IDLE</c>, other processes could
    /// delay that collection and so stall the broker.
    /// </summary>
    private const int AddedNiceness = 5;

    private const int MaxNiceness = 19;

    /// <summary>
    /// A time slice just above Linux's longest default. Since Linux 6.12, a waking thread may preempt a thread with a
    /// longer slice, so the broker's threads can preempt service threads.
    /// </summary>
    private const ulong SliceNanoseconds = 3_100_000;

    private const uint BatchPolicy = 3;

    private static volatile bool _isLowered;

    /// <summary>Call it before the first service starts, and only in a process that belongs to the node.</summary>
    public static void Lower() => _isLowered = !OperatingSystem.IsLinux() || FixedThreadPool.HasStarted;

    /// <summary>
    /// Lowers the calling thread's priority. If the system refuses, the thread keeps its normal priority.
    /// </summary>
    public static void ApplyToCurrentThread()
    {
        if (!_isLowered)
        {
            return;
        }

        if (!OperatingSystem.IsLinux())
        {
            Thread.CurrentThread.Priority = ThreadPriority.BelowNormal;
            return;
        }

        // In these system calls, the zeros select PRIO_PROCESS and the calling thread.
        var niceness = Math.Min(GetPriority(which: 0, who: 0) + AddedNiceness, MaxNiceness);
        var attributes = new Attributes
        {
            Size = Attributes.Bytes,
            Policy = BatchPolicy,
            Niceness = niceness,
            Slice = SliceNanoseconds,
        };
        // Most C libraries have no wrapper for sched_setattr, so it is called by its system call number.
        int? syscallNumber = RuntimeInformation.ProcessArchitecture switch
        {
            Architecture.X64 => 314,
            Architecture.Arm64 => 274,
            _ => null,
        };
        if (syscallNumber is null || SetAttributes(syscallNumber.Value, thread: 0, in attributes, flags: 0) != 0)
        {
            _ = SetPriority(which: 0, who: 0, niceness);
        }
    }

    [LibraryImport("libc", EntryPoint = "getpriority")]
    private static partial int GetPriority(int which, int who);

    [LibraryImport("libc", EntryPoint = "setpriority")]
    private static partial int SetPriority(int which, int who, int niceness);

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint SetAttributes(nint call, nint thread, in Attributes attributes, nint flags);

    /// <summary>The first version of <c>struct sched_attr</c>.</summary>
    [StructLayout(LayoutKind.Sequential, Size = Bytes)]
    private struct Attributes
    {
        public const int Bytes = 48;

        public uint Size;
        public uint Policy;
        public ulong Flags;
        public int Niceness;
        public uint Priority;
        public ulong Slice;
    }
}
