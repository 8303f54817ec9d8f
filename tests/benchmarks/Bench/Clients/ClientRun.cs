namespace Milena.Bench;

/// <summary>The time and memory that a client used to produce or consume a whole topic once.</summary>
/// <param name="Cpu">Processor time of this process, on all threads.</param>
/// <param name="Allocated">Bytes on the managed heap; librdkafka's own memory does not count.</param>
internal sealed record ClientRun(
    string Client, string Run, Workload Workload, long Records, TimeSpan Elapsed, TimeSpan Cpu, long Allocated)
{
    private const double BytesPerMegabyte = 1e6;

    private double Megabytes => Records * (double)Workload.RecordBytes / BytesPerMegabyte;

    public double MegabytesPerSecond => Megabytes / Elapsed.TotalSeconds;

    public double CpuMsPerMegabyte => Cpu.TotalMilliseconds / Megabytes;

    public double RecordsPerCpuSecond => Records / Cpu.TotalSeconds;

    public double AllocatedPerRecord => Allocated / (double)Records;

    /// <summary>Measures one run.</summary>
    /// <param name="run">Returns the time from the first record to the last.</param>
    public static async Task<ClientRun> MeasureAsync(
        string client, string name, Workload workload, long records, Func<Task<TimeSpan>> run)
    {
        GC.Collect();
        var cpu = Environment.CpuUsage.TotalTime;
        var allocated = GC.GetTotalAllocatedBytes();
        var elapsed = await run();
        return new ClientRun(
            client, name, workload, records, elapsed, Environment.CpuUsage.TotalTime - cpu,
            GC.GetTotalAllocatedBytes() - allocated);
    }
}
