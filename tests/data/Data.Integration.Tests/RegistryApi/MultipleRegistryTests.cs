using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

[Trait("Set", "Full")]
public sealed class MultipleRegistryTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private const int SchemaCount = 25;

    [Fact]
    public async Task Concurrent_registries_assign_unique_ids()
    {
        await using var first = await StartAsync(milena.Broker);
        await using var second = await StartAsync(milena.Broker, first.Topic);
        await first.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        RegistryInTest[] registries = [first, second];

        // All schemas use one subject, so that the registries also compete for version numbers.
        var registered = await Task.WhenAll(Enumerable.Range(0, SchemaCount * 2).Select(async number =>
        {
            var schema = Record($"User{number}", "id:int");
            return (Schema: schema, Id: await registries[number % 2].RegisterAsync("users", schema));
        }));
        Assert.Equal(Enumerable.Range(1, SchemaCount * 2), registered.Select(entry => entry.Id).Order());
        await using var later = await StartAsync(milena.Broker, first.Topic);
        foreach (var registry in registries.Append(later))
        {
            Assert.Equal(
                Enumerable.Range(1, SchemaCount * 2), (await registry.GetAsync("/subjects/users/versions")).Numbers);
            foreach (var (schema, id) in registered)
            {
                Assert.Equal(schema, (await registry.GetAsync($"/schemas/ids/{id}/schema")).Text);
            }
        }
    }

    [Fact]
    public async Task An_acknowledged_registration_is_immediately_visible_on_the_other_registry()
    {
        await using var first = await StartAsync(milena.Broker);
        await using var second = await StartAsync(milena.Broker, first.Topic);
        for (var number = 1; number <= SchemaCount; number++)
        {
            var (writer, reader) = number % 2 == 0 ? (first, second) : (second, first);
            var schema = Record($"User{number}", "id:int");
            Assert.Equal(number, await writer.RegisterAsync($"users-{number}", schema));
            Assert.Equal(schema, (await reader.GetAsync($"/schemas/ids/{number}/schema")).Text);
            Assert.Equal([1], (await reader.GetAsync($"/subjects/users-{number}/versions")).Numbers);
        }
    }

    [Fact]
    public async Task A_registry_serves_reads_during_a_broker_outage_and_writes_after_the_restart()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        var clock = new OutageClock();
        await using var registry = await StartAsync(broker, options: WithoutTimeouts with { Time = clock });
        await registry.RegisterAsync("users", Record("User", "id:int"));
        await broker.KillAsync();
        clock.IsOutage = true;
        Assert.Equal(200, (await registry.GetAsync("/schemas/ids/1")).Status);
        Assert.Equal([1], (await registry.GetAsync("/subjects/users/versions")).Numbers);
        clock.IsOutage = false;
        await broker.RestartAsync();
        Assert.Equal(2, await registry.RegisterAsync("others", Record("Other", "id:int")));
    }
}
