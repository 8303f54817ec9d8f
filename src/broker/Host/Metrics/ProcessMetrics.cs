using System.Diagnostics;
using Milena.Metrics;

namespace Milena.Host.Metrics;

/// <summary>Process and runtime metrics, named as in Prometheus' own client libraries.</summary>
internal sealed class ProcessMetrics : IMetricsSource
{
    public void Write(MetricsText text)
    {
        using var process = Process.GetCurrentProcess();
        text.Counter("process_cpu_seconds_total", "Processor time in seconds.")
            .Add(process.TotalProcessorTime.TotalSeconds);
        text.Gauge("process_resident_memory_bytes", "Memory that the process holds.").Add(process.WorkingSet64);
        text.Gauge("process_start_time_seconds", "When the process started, in seconds since 1970.")
            .Add(new DateTimeOffset(process.StartTime).ToUnixTimeMilliseconds() / 1000.0);
        text.Gauge("process_open_fds", "Open files and sockets.").Add(process.HandleCount);
        text.Gauge("dotnet_gc_heap_size_bytes", "Memory in use by objects.")
            .Add(GC.GetTotalMemory(forceFullCollection: false));
        text.Counter("dotnet_gc_collections_total", "Garbage collections, by generation.");
        for (var generation = 0; generation <= GC.MaxGeneration; generation++)
        {
            text.Add(GC.CollectionCount(generation), ("generation", $"{generation}"));
        }

        text.Counter("dotnet_gc_pause_seconds_total", "Time for which the process stood still for garbage collections.")
            .Add(GC.GetTotalPauseDuration().TotalSeconds);
    }
}
