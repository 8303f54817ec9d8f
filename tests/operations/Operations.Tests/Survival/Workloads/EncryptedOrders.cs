using System.Globalization;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Tests.Mirrors.Failover.Applications;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Schemas.Serdes;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>Encrypts each round of orders with a new key. The result is what a new reader can decrypt.</summary>
internal sealed class EncryptedOrders(string topic, Deployment deployment) : Workload(topic, deployment)
{
    private const string Schema = """
        {"type":"record","name":"Envelope","fields":[
          {"name":"Owner","type":"long"}, {"name":"Text","type":"string","confluent:tags":["PII"]}]}
        """;

    private const string Rules = """
        {"domainRules":[{"name":"hide","kind":"TRANSFORM","mode":"WRITEREAD","type":"ENCRYPT_BY_OWNER","tags":["PII"],
          "params":{"encrypt.kek.name":"orders","encrypt.kms.type":"local-kms","encrypt.kms.key.id":"main",
            "encrypt.owner.field":"Owner"}}]}
        """;

    public override async Task CreateAsync()
    {
        await base.CreateAsync();
        var version = new JsonObject { ["schema"] = Schema, ["ruleSet"] = JsonNode.Parse(Rules) };
        await Site.SendAsync(RegistryModule.Port, HttpMethod.Post, $"subjects/{Topic}-value/versions", version);
    }

    public override async Task PlaceAsync(List<Order> orders)
    {
        using var registry = ConnectToRegistry();
        await using var client = Site.Connect();
        var serde = registry.Avro<Envelope>(new() { UseLatestVersion = true });
        foreach (var order in orders)
        {
            var envelope = new Envelope(order.Id / Order.Customers, order.ToJson());
            await client.SendAsync(Topic, $"{order.Id}", envelope, serde);
        }
    }

    public override async Task<List<int>> ReadOrdersAsync() =>
        (await Site.ReadCommittedAsync(Topic))
            .ConvertAll(record => int.Parse(record.Key, CultureInfo.InvariantCulture));

    public override async Task<List<int>> ReadResultAsync()
    {
        using var registry = ConnectToRegistry();
        await using var client = Site.Connect();
        await using var consumer =
            client.CreateConsumer<string, Envelope>([Topic], group: null, values: registry.Avro<Envelope>());
        return await consumer.Take((await ReadOrdersAsync()).Count)
            .Select(record => Order.Parse(record.Value!.Text).Id)
            .ToListAsync(Wait.Token());
    }

    private SchemaRegistryClient ConnectToRegistry() => new(
        $"{Site.UrlOf(RegistryModule.Port)}",
        new() { KeyServices = [new LocalKeyService("0123456789abcdef0123456789abcdef")] });

    public sealed record Envelope(long Owner, string Text);
}
