using System.Runtime.InteropServices;

namespace Milena.Platform;

/// <summary>Lowers the priority of <see cref="ServiceThreads"/>.</summary>
/// <remarks>
/// On Linux, a thread inherits the niceness of the thread that starts it, and needs a privilege to lower it.
/// <c>SCHED_RESET_ON_FORK</c> resets only a negative niceness. So the priority is lowered only in a process that has a
/// <see cref="FixedThreadPool"/>.
/// </remarks>
internal static partial class ServicePriority
{
    /// <summary>
    /// A third of a normal thread's share. A service thread also collects garbage while all other threads wait, so with
    /// a much smaller share, or under <c>SCHED_IDLE</c>, other processes could stall the broker.
    /// </summary>
    private const int AddedNiceness = 5;

    private const int MaxNiceness = 19;

    /// <summary>
    /// Just above Linux's longest default. Since Linux 6.12, a thread that wakes may preempt a thread with a longer
    /// time slice.
    /// </summary>
    private const ulong SliceNanoseconds = 3_100_000;

    private const uint BatchPolicy = 3;

    private static volatile bool _isLowered;

    /// <summary>Call it before the first service starts, and only in a process that belongs to the node.</summary>
    public static void Lower() => _isLowered = !OperatingSystem.IsLinux() || FixedThreadPool.HasStarted;

    /// <summary>If the system refuses, the thread competes with the broker's as an equal.</summary>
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

        var niceness = Math.Min(GetPriority(0, 0) + AddedNiceness, MaxNiceness);
        var attributes = new Attributes
        {
            Size = Attributes.Bytes,
            Policy = BatchPolicy,
            Niceness = niceness,
            Slice = SliceNanoseconds,
        };
        // The numbers of sched_setattr, for which most C libraries have no function.
        int? call = RuntimeInformation.ProcessArchitecture switch
        {
            Architecture.X64 => 314,
            Architecture.Arm64 => 274,
            _ => null,
        };
        if (call is null || SetAttributes(call.Value, 0, in attributes, 0) != 0)
        {
            _ = SetPriority(0, 0, niceness);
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
