using Milena.Host.Metrics;
using Milena.Metrics;
using Milena.Scheduler;

namespace Milena.Data.Modules;

/// <summary>Writes the delayed-delivery metrics of the schedule partitions that this broker leads.</summary>
internal sealed class SchedulerMetrics(SchedulerService scheduler) : IMetricsSource
{
    public void Write(MetricsText text)
    {
        var partitions = scheduler.ReadStatus();
        AddPartitionSamples(
            text.Gauge("milena_schedules_pending", "Records of a schedule topic that wait for their delivery."),
            status => status.Pending);
        AddPartitionSamples(
            text.Gauge("milena_schedules_overdue", "Pending records that are more than a second late, or rejected."),
            status => status.Overdue);
        AddPartitionSamples(
            text.Gauge("milena_schedules_lateness_seconds", "How long the earliest pending record has been due."),
            status => status.Lateness.TotalSeconds);
        AddPartitionSamples(
            text.Counter("milena_schedules_delivered_total", "Records delivered since this broker began to lead."),
            status => status.Delivered);

        void AddPartitionSamples(MetricsText family, Func<ScheduleStatus, double> valueOf)
        {
            foreach (var status in partitions)
            {
                family.Add(
                    valueOf(status), ("topic", status.Partition.Topic), ("partition", $"{status.Partition.Partition}"));
            }
        }
    }
}
