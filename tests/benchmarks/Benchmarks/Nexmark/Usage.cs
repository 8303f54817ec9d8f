using System.Diagnostics;

namespace Milena.Benchmarks.Nexmark;

/// <summary>
/// What a process has used during some work: user and system time of all its threads, and its largest resident set.
/// </summary>
internal sealed record Usage(TimeSpan Cpu, long PeakBytes)
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan MaxIdleWait = TimeSpan.FromSeconds(3);

    public static async Task<Usage> MeasureAsync(int processId, Func<Task> work)
    {
        using var process = Process.GetProcessById(processId);
        await WhenIdleAsync(process);
        var before = process.TotalProcessorTime;
        var peakBytes = 0L;
        var running = work();
        do
        {
            await Task.WhenAny(running, Task.Delay(SampleInterval));
            process.Refresh();
            peakBytes = Math.Max(peakBytes, process.HasExited ? 0 : process.WorkingSet64);
        }
        while (!running.IsCompleted);

        await running;
        return new Usage(process.TotalProcessorTime - before, peakBytes);
    }

    public override string ToString() => $"{Cpu.TotalSeconds:F1} CPU s, {PeakBytes >> 20} MiB at most";

    /// <summary>
    /// Waits until the process uses at most 10% of a core, or until <see cref="MaxIdleWait"/> passes. JIT compilation
    /// and cleanup continue after a run, and must not count towards the next run.
    /// </summary>
    private static async Task WhenIdleAsync(Process process)
    {
        var began = Stopwatch.GetTimestamp();
        TimeSpan before;
        do
        {
            before = process.TotalProcessorTime;
            await Task.Delay(IdleInterval);
            process.Refresh();
        }
        while (process.TotalProcessorTime - before > IdleInterval / 10
            && Stopwatch.GetElapsedTime(began) < MaxIdleWait);
    }
}
