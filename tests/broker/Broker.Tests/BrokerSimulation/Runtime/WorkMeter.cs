namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Adds up what the steps of one process cost, including the simulator's own work in them.</summary>
internal sealed class WorkMeter
{
    private long _allocatedBefore;
    private TimeSpan _cpuTimeBefore;

    public long StepCount { get; private set; }

    public long AllocatedBytes { get; private set; }

    /// <summary>Differs between runs, and includes the threads of the JIT compiler and the collector.</summary>
    public TimeSpan CpuTime { get; private set; }

    public void BeginStep()
    {
        _allocatedBefore = GC.GetAllocatedBytesForCurrentThread();
        _cpuTimeBefore = Environment.CpuUsage.TotalTime;
    }

    public void EndStep()
    {
        CpuTime += Environment.CpuUsage.TotalTime - _cpuTimeBefore;
        AllocatedBytes += GC.GetAllocatedBytesForCurrentThread() - _allocatedBefore;
        StepCount++;
    }
}
