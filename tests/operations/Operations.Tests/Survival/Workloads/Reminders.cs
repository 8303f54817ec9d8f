using Milena.Client;
using Milena.Model;
using Milena.Operations.Tests.Mirrors.Failover;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>Schedules a reminder for each order.</summary>
internal sealed class Reminders(string topic, Deployment deployment) : Workload(topic, deployment)
{
    protected override Dictionary<string, string> TopicSettings =>
        new() { ["cleanup.policy"] = "compact", [Schedules.TargetSetting] = Output };

    public override async Task CreateAsync()
    {
        await CreateTopicAsync(Output);
        await base.CreateAsync();
    }

    public override Task<List<int>> ReadResultAsync() => ReadIdsAsync(Output);

    /// <summary>The due times are spread, so that an event finds some delivered and some pending.</summary>
    protected override ValueTask<RecordPosition> SendAsync(MilenaClient client, Order order)
    {
        var delay = TimeSpan.FromMilliseconds(order.Id % Order.Customers * 200);
        return client.ScheduleAsync(Topic, $"{order.Id}", order.ToJson(), deliverAt: DateTimeOffset.UtcNow + delay);
    }
}
