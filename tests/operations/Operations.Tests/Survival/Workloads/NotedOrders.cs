using System.Text.Json;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Topics;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>Lists the orders in the topic's note.</summary>
internal sealed class NotedOrders(string topic, Deployment deployment) : Workload(topic, deployment)
{
    public override async Task PlaceAsync(List<Order> orders)
    {
        var ids = (await ReadResultAsync()).Concat(orders.Select(order => order.Id));
        await Site.Admin.WriteNoteAsync(Topic, string.Join(',', ids));
    }

    public override async Task<List<int>> ReadResultAsync()
    {
        var notes = await Site.Admin.ReadNotesAsync([Topic]);
        return JsonSerializer.Deserialize<List<int>>($"[{notes[Topic]}]")!;
    }
}
