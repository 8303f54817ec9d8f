using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Http;
using Milena.Model;
using Milena.SchemaRegistry.Keys;
using Milena.SchemaRegistry.Storage;
using Milena.Support;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>A registry whose topics have lost records gives no schema id or key version a second meaning.</summary>
public sealed class LostRecordTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private const string Keks = "/dek-registry/v1/keks";

    private static JsonObject Kek => new() { ["name"] = "k", ["kmsType"] = "local-kms", ["kmsKeyId"] = "k" };

    private AdminClient Admin => milena.Broker.Client.Admin;

    [Fact]
    public async Task A_registry_takes_no_change_during_a_restore_and_skips_ids_once_after_it()
    {
        await using var registry = await StartAsync(milena.Broker);
        var topic = ConfigResource.Topic(registry.Topic);
        await registry.RegisterAsync("a", "\"int\"");
        await Admin.AlterConfigAsync(topic, "milena.standby", "restoring");
        var refused = await registry.PostAsync("/subjects/b/versions", Body("\"long\""));
        Assert.Contains("restore", refused.AssertError(50001), StringComparison.Ordinal);

        await Admin.AlterConfigsAsync(
            topic, [ConfigChange.Set("milena.forks", "1800000000:1"), ConfigChange.Reset("milena.standby")]);
        Assert.Equal(1, await registry.RegisterAsync("same", "\"int\""));
        Assert.Equal(1002, await registry.RegisterAsync("b", "\"long\""));
        await using var restarted = await StartAsync(milena.Broker, registry.Topic);
        Assert.Equal(1003, await restarted.RegisterAsync("c", "\"bytes\""));
        Assert.Equal(1001, await restarted.RegisterAsync(":.other:c", "\"bytes\""));
    }

    [Fact]
    public async Task The_ids_of_lost_records_are_not_given_again()
    {
        const string topic = "lost-schemas";
        await using (var registry = await StartAsync(milena.Broker, topic))
        {
            await registry.RegisterAsync("a", "\"int\"");
            await registry.RegisterAsync("b", "\"long\"");
            await registry.PutAsync("/config", new JsonObject { ["compatibility"] = "FULL" });
        }

        await Admin.AlterConfigAsync(ConfigResource.Topic(topic), "cleanup.policy", "delete");
        await Admin.DeleteRecordsAsync(new TopicPartition(topic, 0), before: 2);
        await Admin.AlterConfigAsync(ConfigResource.Topic(topic), "cleanup.policy", "compact");

        await using var restarted = await StartAsync(milena.Broker, topic);
        Assert.Equal(3, await restarted.RegisterAsync("c", "\"bytes\""));
        Assert.Equal(4, await restarted.RegisterAsync("d", "\"string\""));
    }

    [Fact]
    public async Task New_keys_are_refused_after_their_topic_is_lost_until_the_loss_is_accepted()
    {
        const string topic = "lost";
        await using (var registry = await StartAsync(milena.Broker, topic))
        {
            await AddKeyAsync(registry);
        }

        await Admin.DeleteTopicAsync($"{topic}_keys");
        await using var restarted = await StartAsync(milena.Broker, topic);
        var refused = await restarted.PostAsync(Keks, Kek);
        Assert.Contains("force=true", refused.AssertError(42205), StringComparison.Ordinal);
        await AddKeyAsync(restarted, "?force=true");
    }

    [Fact]
    public async Task Keys_without_a_mark_in_the_topic_of_the_schemas_are_marked_when_they_are_read()
    {
        await using var original = await StartAsync(milena.Broker, "marked");
        await AddKeyAsync(original);
        var keys = await original.Local.Keys.ReadAsync(Wait.Token());

        // Release 0.4.0 has written only the topic of the keys.
        await Admin.CreateTopicAsync(
            "unmarked_keys", partitions: 1, configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        var (key, value) = KeyState.RecordOf(Assert.Single(keys.GetDeks("k")));
        await milena.Broker.Client.SendAsync("unmarked_keys", key.ToBytes(), value);
        await using var upgraded = await StartAsync(milena.Broker, "unmarked");

        Assert.Single((await upgraded.Local.Keys.ReadAsync(Wait.Token())).GetDeks("k"));

        // Changes are decided in the order of their queue.
        await upgraded.Local.Log.WriteAsync(_ => new WriteDecision<bool>(true, []), Wait.Token());
        Assert.True((await upgraded.Local.Log.ReadAsync(Wait.Token())).HasDataKeys);
    }

    [Fact]
    public async Task A_key_is_not_deleted_permanently_while_writers_may_have_it()
    {
        const string Key = $"{Keks}/k/deks/a-value";
        await using var registry = await StartAsync(milena.Broker);
        await AddKeyAsync(registry);
        await registry.DeleteAsync(Key);
        var state = await registry.Local.Keys.ReadAsync(Wait.Token());
        var deleted = Assert.Single(state.GetDeks("k"));
        var deletedAtMs = deleted.DeletedAtMs!.Value;

        var error = Assert.Throws<RejectedException>(() => KeyChanges.RequireUncached([deleted], deletedAtMs + 59_001));
        Assert.Contains("Repeat the request in 1 s", error.Message, StringComparison.Ordinal);
        KeyChanges.RequireUncached([deleted], deletedAtMs + 60_000);

        // The registry reads the wall clock, so a later time keeps the deletion recent on a slow machine.
        var recent = KeyState.RecordOf(deleted with { DeletedAtMs = deletedAtMs + TimeSpan.MillisecondsPerDay });
        await registry.Local.Keys.WriteAsync(_ => new WriteDecision<bool>(true, [recent]), Wait.Token());
        (await registry.DeleteAsync($"{Key}?permanent=true")).AssertError(42205);
        Assert.Equal(204, (await registry.DeleteAsync($"{Key}?permanent=true&force=true")).Status);
    }

    private static async Task AddKeyAsync(RegistryInTest registry, string query = "")
    {
        Assert.Equal(200, (await registry.PostAsync(Keks + query, Kek)).Status);
        var dek = new JsonObject { ["encryptedKeyMaterial"] = "AAAA" };
        Assert.Equal(200, (await registry.PostAsync($"{Keks}/k/deks/a-value", dek)).Status);
    }
}
