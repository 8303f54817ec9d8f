using Milena.Host.Child;
using Milena.Metrics;
using Milena.Platform;

namespace Milena.Host.Metrics;

/// <summary>The services' memory budget, and the state of their child process.</summary>
/// <param name="child">Null if the services run in this process.</param>
internal sealed class ServiceMetrics(ChildServices? child) : IMetricsSource
{
    public void Write(MetricsText text)
    {
        var usage = child?.Status?.Usage;
        var budget = ServiceMemory.OfProcess;
        AddIfKnown(
            text.Gauge(
                "milena_services_memory_reserved_bytes", "Memory that the services above the broker have reserved."),
            child is null ? budget.ReservedBytes : usage?.ReservedBytes);
        AddIfKnown(
            text.Gauge("milena_services_memory_limit_bytes", "The memory budget of the services above the broker."),
            child is null ? budget.MaxBytes : usage?.BudgetBytes);

        text.Gauge("milena_services_child_up", "1 while the child process runs the services, and 0 while it is down.");
        if (child is not null)
        {
            text.Add(usage is null ? 0 : 1);
        }

        text.Counter("milena_services_child_failures_total", "Times that the child process has ended or not started.");
        if (child is not null)
        {
            text.Add(child.SummarizeFailures()?.TotalCount ?? 0);
        }

        AddIfKnown(
            text.Counter("milena_services_child_cpu_seconds_total", "Processor time of the child process."),
            usage?.CpuTime.TotalSeconds);
        AddIfKnown(
            text.Gauge("milena_services_child_resident_memory_bytes", "Memory that the child process holds."),
            usage?.ResidentBytes);
        AddIfKnown(
            text.Counter(
                "milena_services_child_gc_pause_seconds_total", "Time for which garbage collections paused the child."),
            usage?.GcPauses.TotalSeconds);
    }

    private static void AddIfKnown(MetricsText metric, double? value)
    {
        if (value is { } known)
        {
            metric.Add(known);
        }
    }
}
