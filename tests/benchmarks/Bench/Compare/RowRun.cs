using System.Diagnostics;
using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>One row on one system, from its warm-up to its last round.</summary>
/// <param name="system">What is measured: the cluster itself, or a client library that uses it.</param>
internal sealed class RowRun(string system, MeasuredCluster cluster, CompareOptions options, CancellationToken stop)
{
    public const long Megabyte = 1_000_000;

    private const int PassesPerRound = 6;

    public string SystemName => system;

    public MeasuredCluster Cluster => cluster;

    public CompareOptions Options => options;

    public CancellationToken Stop => stop;

    // The floor has so little code that it is compiled within the first passes.
    public WarmUp WarmUp { get; } = new(system == SystemNames.Floor ? options.WarmUp / 5 : options.WarmUp);

    /// <summary>Repeats short passes of the row's load until the system is warm.</summary>
    /// <param name="runPass">Takes the duration, and returns the figure that has to settle.</param>
    public void WarmUpWith(Func<TimeSpan, double> runPass)
    {
        while (WarmUp.NeedsPass)
        {
            var start = Stopwatch.GetTimestamp();
            var cpuBefore = cluster.CpuSeconds;
            var compilerBefore = cluster.CompilerCpuSeconds;
            var figure = runPass(options.Duration / PassesPerRound);
            var cpuSeconds = cluster.CpuSeconds - cpuBefore;
            var compilerShare = cpuSeconds > 0 ? (cluster.CompilerCpuSeconds - compilerBefore) / cpuSeconds : 0;
            WarmUp.AddPass(figure, Stopwatch.GetElapsedTime(start), compilerShare);
        }
    }

    /// <param name="rateUnit"><see cref="Units.Throughput"/>, or a unit that counts requests a second.</param>
    public Dictionary<string, double> MeasureLoad(string rateUnit, Func<RawLoadResult> runLoad)
    {
        var cpuBefore = cluster.CpuSeconds;
        var loadCpuBefore = Environment.CpuUsage.TotalTime;
        var result = runLoad();
        var loadCpu = Environment.CpuUsage.TotalTime - loadCpuBefore;
        var cpu = TimeSpan.FromSeconds(cluster.CpuSeconds - cpuBefore);
        var amount = rateUnit == Units.Throughput ? (double)result.Bytes / Megabyte : result.Requests;
        return new()
        {
            [rateUnit] = amount / result.Elapsed.TotalSeconds,
            [Units.P99] = result.Latency.P99,
            [Units.CpuPerRequest] = cpu.TotalMicroseconds / result.Requests,
            [Units.LoadCpuPerRequest] = loadCpu.TotalMicroseconds / result.Requests,
        };
    }
}
