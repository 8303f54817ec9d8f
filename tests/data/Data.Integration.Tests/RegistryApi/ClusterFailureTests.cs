using Milena.Client;
using Milena.SchemaRegistry;
using Milena.SchemaRegistry.Storage;
using Milena.Schemas;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>What clients hear when the cluster cannot do what the registry needs.</summary>
[Trait("Set", "Full")]
public sealed class ClusterFailureTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Theory]
    [InlineData(3, "compact", "3 partitions")]
    [InlineData(1, "delete", "cleanup.policy 'delete'")]
    public async Task Clients_hear_why_a_topic_cannot_hold_a_registry(int partitions, string policy, string reason)
    {
        var topic = $"_schemas-{Guid.NewGuid():N}";
        await milena.Broker.Client.Admin.CreateTopicAsync(topic, partitions, configs: new Dictionary<string, string> { ["cleanup.policy"] = policy });
        await using var registry = await StartAsync(milena.Broker, topic);
        Assert.Contains(reason, (await registry.GetAsync("/subjects")).AssertError(50001), StringComparison.Ordinal);
        Assert.Contains(reason, (await registry.PostAsync("/subjects/users/versions", Body("\"int\""))).AssertError(50001), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Clients_hear_that_a_cluster_has_no_controller()
    {
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Nodes = 3 });
        await broker.KillAsync(2);
        await broker.KillAsync(3);
        await using var registry = await StartAsync(broker);
        Assert.Contains("controller", (await registry.GetAsync("/subjects")).AssertError(50002), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_change_that_was_sent_and_not_acknowledged_may_still_take_place()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        await using var client = broker.CreateClient(new ClientOptions { AllowTopicCreation = false });
        await using var registry = new LocalRegistry(new RegistryOptions { WriteTimeout = TimeSpan.FromSeconds(15) });
        registry.Open(client);
        await registry.RegisterAsync("users", new SchemaDefinition(SchemaFormat.Avro, "\"int\""));
        var sent = await Assert.ThrowsAsync<TimeoutException>(
            () => registry.Log.WriteAsync(state => ChangeAfterTheEndOf(broker, state), CancellationToken.None));
        Assert.Contains("may still take place", sent.Message, StringComparison.Ordinal);
        var unsent = await Assert.ThrowsAsync<RegistryException>(
            async () => await registry.RegisterAsync("others", new SchemaDefinition(SchemaFormat.Avro, "\"long\"")));
        Assert.Contains("Nothing was changed", unsent.Message, StringComparison.Ordinal);
    }

    /// <summary>The registry has asked for the end of the topic, and is about to write.</summary>
    private static WriteDecision<bool> ChangeAfterTheEndOf(MilenaTestBroker broker, RegistryState state)
    {
        broker.KillAsync().GetAwaiter().GetResult();
        return new WriteDecision<bool>(true, [KeyValuePair.Create(RecordKey.UsedIds, state.ValueOf(RecordKey.UsedIds))]);
    }
}
