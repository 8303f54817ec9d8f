using System.Runtime.InteropServices;

namespace Milena.Cli.Bench;

/// <summary>
/// Sleeps with a precision of tens of microseconds if the system can. It does not spin, because the broker may need the
/// processor.
/// </summary>
public static partial class PreciseSleep
{
    public static void For(TimeSpan time)
    {
        if (OperatingSystem.IsWindows() || !Environment.Is64BitProcess)
        {
            // These platforms fall back to Thread.Sleep, which takes whole milliseconds.
            Thread.Sleep(TimeSpan.FromMilliseconds(Math.Ceiling(time.TotalMilliseconds)));
            return;
        }

        var request = new TimeSpec
        {
            Seconds = time.Ticks / TimeSpan.TicksPerSecond,
            Nanoseconds = time.Ticks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick,
        };
        // A signal may end the sleep early. The caller checks the clock again.
        _ = NanoSleep(request, remaining: 0);
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct TimeSpec
    {
        public long Seconds;
        public long Nanoseconds;
    }

    [LibraryImport("libc", EntryPoint = "nanosleep")]
    private static partial int NanoSleep(in TimeSpec request, nint remaining);
}
