using Milena.Host.Modules;

namespace Milena.Data.Modules;

/// <summary>Delayed delivery, on nodes with the broker role.</summary>
public sealed class SchedulerModule : NodeModule
{
    public override void AddTo(NodeContext node)
    {
        if (node.Broker is { } broker)
        {
            var scheduler = node.Add(new SchedulerService(node, broker));
            node.Add(new SchedulerMetrics(scheduler));
        }
    }
}
