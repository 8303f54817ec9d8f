using System.Text.Json.Nodes;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>A source connector that reads the orders from a growing file.</summary>
internal class LineSource(string topic, Deployment deployment) : ConnectorJob(topic, deployment)
{
    protected override JsonObject Settings => new()
    {
        ["connector.class"] = "FileStreamSource",
        ["file"] = DataPath,
        ["topic"] = Topic,
        ["value.converter"] = StringConverter,
    };

    public override async Task CreateAsync()
    {
        await File.WriteAllTextAsync(DataPath, "");
        await base.CreateAsync();
    }

    public override Task PlaceAsync(List<Order> orders) =>
        File.AppendAllLinesAsync(DataPath, orders.Select(order => order.ToJson()));

    public override Task<List<int>> ReadResultAsync() => ReadOrdersAsync();

    public override Task WhenCommittedAsync() => Wait.UntilAsync(
        () => CallWorkerAsync(HttpMethod.Get, "offsets"),
        found => found!["offsets"]!.AsArray()
            .Any(entry => (long?)entry!["offset"]!["position"] == new FileInfo(DataPath).Length));
}
