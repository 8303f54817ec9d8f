using Milena.Client;
using Milena.SchemaRegistry;
using Milena.Support;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>The errors that clients get when the cluster cannot serve the registry.</summary>
[Trait("Set", "Full")]
public sealed class ClusterFailureTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Theory]
    [InlineData(3, "compact", "3 partitions")]
    [InlineData(1, "delete", "cleanup.policy 'delete'")]
    public async Task An_unsuitable_schemas_topic_returns_an_error_with_the_reason(
        int partitions, string policy, string reason)
    {
        var topic = $"_schemas-{Guid.NewGuid():N}";
        await milena.Broker.Client.Admin.CreateTopicAsync(
            topic, partitions, configs: new Dictionary<string, string> { ["cleanup.policy"] = policy });
        await using var registry = await StartAsync(milena.Broker, topic);
        Assert.Contains(reason, (await registry.GetAsync("/subjects")).AssertError(50001), StringComparison.Ordinal);
        Assert.Contains(
            reason,
            (await registry.PostAsync("/subjects/users/versions", Body("\"int\""))).AssertError(50001),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cluster_without_a_controller_returns_an_error_with_the_reason()
    {
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Nodes = 3 });
        await broker.KillAsync(2);
        await broker.KillAsync(3);
        await using var registry = await StartAsync(broker, options: new RegistryOptions());

        // On a busy machine, a check may also time out on the remaining broker and report that instead, so retry.
        await Wait.UntilAsync(
            async () => (await registry.GetAsync("/subjects")).AssertError(50002),
            reason => reason.Contains("controller", StringComparison.Ordinal));
    }
}
