using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Tests.Mirrors.Failover.Applications;
using Milena.Operations.Tests.Mirrors.Failover.Sites;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>
/// Registers a schema for each batch of orders. An order is booked while its record's schema id means that schema.
/// </summary>
internal sealed class SchemaVersions(string topic, Deployment deployment) : Workload(topic, deployment)
{
    private readonly Dictionary<int, string> _typesById = [];
    private int _latestId;

    public override async Task PlaceAsync(List<Order> orders)
    {
        var type = $"Orders{orders[0].Id}";
        var schema = new JsonObject { ["schema"] = $$"""{"type":"record","name":"{{type}}","fields":[]}""" };
        var response = await Site.SendAsync(RegistryModule.Port, HttpMethod.Post, $"subjects/{type}/versions", schema);
        _latestId = (int)response!["id"]!;
        Assert.True(_typesById.TryAdd(_latestId, type), $"The schema id {_latestId} was given twice.");
        await base.PlaceAsync(orders);
    }

    public override async Task<List<int>> ReadResultAsync()
    {
        var records = await Site.ReadCommittedAsync(Topic);
        foreach (var id in records.Select(record => (int)record.Value["schema"]!).Distinct())
        {
            var schema = await Site.SendAsync(RegistryModule.Port, HttpMethod.Get, $"schemas/ids/{id}/schema");
            Assert.Equal(_typesById[id], (string?)schema!["name"]);
        }

        return records.ConvertAll(record => record.Id);
    }

    protected override ValueTask<RecordPosition> SendAsync(MilenaClient client, Order order) =>
        client.SendAsync(Topic, order.Customer, $$"""{"id":{{order.Id}},"schema":{{_latestId}}}""");
}
