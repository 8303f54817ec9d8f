using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.SchemaRegistry.Storage;
using Milena.Support;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>
/// Records in other topics refer to schemas by ID, so a running registry must restore its schemas when its topic is
/// deleted.
/// </summary>
[Trait("Set", "Full")]
public sealed class DeletedTopicTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly Dictionary<string, string> Compacted = new() { ["cleanup.policy"] = "compact" };

    /// <summary>
    /// An auto-created topic would have the default retention of one week, after which all schemas would be lost.
    /// </summary>
    [Fact]
    public async Task A_node_recreates_a_deleted_schemas_topic_as_a_compacted_topic()
    {
        await using var broker = await MilenaTestBroker.StartAsync(new TestBrokerOptions { SchemaRegistry = true });
        using var http = new HttpClient { BaseAddress = new Uri(broker.SchemaRegistryUrl) };
        var subjects = new Uri("/subjects", UriKind.Relative);
        Assert.Equal("[]", await http.GetStringAsync(subjects));
        await broker.Client.Admin.CreateTopicAsync("_schemas", partitions: 1, configs: Compacted);
        Assert.Equal("[]", await http.GetStringAsync(subjects));
        await broker.Client.Admin.DeleteTopicAsync("_schemas");
        Assert.Equal("[]", await http.GetStringAsync(subjects));

        // The registry has no schemas to restore yet, so it does not recreate the topic.
        var rejected =
            await Assert.ThrowsAsync<ClientException>(() => broker.Client.Admin.DescribeTopicAsync("_schemas"));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, rejected.Code);
        using var body = new StringContent("""{"schema":"\"int\""}""", Encoding.UTF8, MediaType);
        using var registered = await http.PostAsync(new Uri("/subjects/users/versions", UriKind.Relative), body);
        Assert.Contains("\"id\":1,", await registered.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        await broker.Client.Admin.DeleteTopicAsync("_schemas");
        using var other = new StringContent("""{"schema":"\"long\""}""", Encoding.UTF8, MediaType);
        using var next = await http.PostAsync(new Uri("/subjects/others/versions", UriKind.Relative), other);
        Assert.Contains("\"id\":2,", await next.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal("""["others","users"]""", await http.GetStringAsync(subjects));
        Assert.Equal(
            "compact",
            (await broker.Client.Admin.DescribeConfigsAsync(ConfigResource.Topic("_schemas")))["cleanup.policy"].Value);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("compact")]
    [InlineData("delete")]
    public async Task The_registry_restores_its_state_after_its_topic_is_deleted(string? policyOfTheNext)
    {
        using var logs = new CapturedLogs();
        await using var registry = await StartAsync(milena.Broker, logs: logs);
        await registry.PutAsync("/config/users", new JsonObject { ["compatibility"] = "FULL" });
        await registry.RegisterAsync("users", Record("User", "id:int"));
        await registry.RegisterAsync("gone", Record("Gone", "id:int"));
        await registry.DeleteAsync("/subjects/gone");
        await registry.DeleteAsync("/subjects/gone?permanent=true");
        await milena.Broker.Client.Admin.DeleteTopicAsync(registry.Topic);
        if (policyOfTheNext is not null)
        {
            await milena.Broker.Client.Admin.CreateTopicAsync(
                registry.Topic,
                partitions: 1,
                configs: new Dictionary<string, string> { ["cleanup.policy"] = policyOfTheNext });
        }

        // ID 2 is not reused, because existing records may still refer to it.
        Assert.Equal(3, await registry.RegisterAsync("others", Record("Other", "id:int")));
        Assert.Contains(
            logs.Messages, message => message.Contains($"{registry.Topic} was deleted", StringComparison.Ordinal));
        Assert.Equal(
            "compact",
            (await milena.Broker.Client.Admin.DescribeConfigsAsync(
                ConfigResource.Topic(registry.Topic)))["cleanup.policy"].Value);
        await using var later = await StartAsync(milena.Broker, registry.Topic);
        foreach (var test in new[] { registry, later })
        {
            Assert.Equal(["others", "users"], (await test.GetAsync("/subjects")).Texts);
            Assert.Equal("""{"compatibilityLevel":"FULL"}""", (await test.GetAsync("/config/users")).Text);
            Assert.Equal(Record("User", "id:int"), (await test.GetAsync("/schemas/ids/1/schema")).Text);
        }
    }

    [Fact]
    public void Restoring_does_not_overwrite_ids_or_versions_in_the_new_topic()
    {
        var earlier = ApplyVersions(
            new RegistryState(),
            Version("a", 1, 1, "\"int\""),
            Version("a", 2, 2, "\"long\""),
            Version("b", 1, 3, "\"bytes\""));
        var present = ApplyVersions(
            new RegistryState(), Version("c", 1, 1, "\"string\""), Version("a", 2, 2, "\"long\""));
        var missing = WriteBack.Compute(earlier, present);
        Assert.Equal(
            [RecordKey.UsedIds, new RecordKey(RecordKey.Schema, "b", 1)], missing.Records.Select(record => record.Key));
        Assert.Equal(1, missing.Conflicts);

        // Restoring must be idempotent, because another registry may be restoring at the same time.
        var after = missing.Records.Aggregate(present, (state, record) => state.ApplyRecord(record.Key, record.Value));
        Assert.Empty(WriteBack.Compute(earlier, after).Records);
    }

    private static SchemaVersion Version(string subject, int version, int id, string schema) =>
        new(subject, version, id, null, null, null, null, schema, Deleted: false);

    private static RegistryState ApplyVersions(RegistryState state, params SchemaVersion[] versions) =>
        versions.Aggregate(
            state, (before, version) => before.ApplyRecord(RecordKey.Of(version.Key), RegistryState.ToBytes(version)));
}
