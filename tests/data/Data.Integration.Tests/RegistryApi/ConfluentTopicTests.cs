using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class ConfluentTopicTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    /// <summary>Keys and values as Confluent's registry writes them; null for a tombstone.</summary>
    private static readonly (string Key, string? Value)[] Records =
    [
        ("""{"keytype":"NOOP","magic":0}""", null),
        ("""{"keytype":"CONFIG","subject":null,"magic":0}""", """{"compatibilityLevel":"FULL"}"""),
        ("""{"magic":0,"keytype":"SCHEMA","subject":"old","version":1}""",
            """{"subject":"old","version":1,"id":1,"schema":"\"string\"","deleted":false}"""),
        ("""{"keytype":"SCHEMA","subject":"users-value","version":1,"magic":1}""",
            """{"subject":"users-value","version":1,"id":4,"schema":"{\"type\":\"record\",\"name\":\"User\",\"fields\":[{\"name\":\"id\",\"type\":\"int\"}]}","deleted":false}"""),
        ("""{"keytype":"SCHEMA","subject":"gone","version":1,"magic":1}""",
            """{"subject":"gone","version":1,"id":5,"schema":"\"long\"","deleted":false}"""),
        ("""{"keytype":"DELETE_SUBJECT","subject":"gone","magic":0}""", """{"subject":"gone","version":1}"""),
        ("""{"keytype":"MODE","subject":"users-value","magic":0}""", """{"mode":"READONLY"}"""),
        ("""{"keytype":"CONTEXT","tenant":"default","context":".x","magic":0}""",
            """{"tenant":"default","context":".x"}"""),
    ];

    [Fact]
    public async Task The_registry_reads_and_extends_a_topic_written_by_Confluent()
    {
        var topic = await CreateSchemasTopicAsync();
        await using (var registry = await StartAsync(milena.Broker, topic))
        {
            Assert.Equal(["old", "users-value"], (await registry.GetAsync("/subjects")).Texts);
            Assert.Equal(["gone", "old", "users-value"], (await registry.GetAsync("/subjects?deleted=true")).Texts);
            Assert.Equal("\"long\"", (await registry.GetAsync("/schemas/ids/5/schema")).Text);
            Assert.Equal("""{"compatibilityLevel":"FULL"}""", (await registry.GetAsync("/config")).Text);
            Assert.Equal("""{"mode":"READONLY"}""", (await registry.GetAsync("/mode/users-value")).Text);
            Assert.Equal(4, await registry.RegisterAsync("users-value", Record("User", "id:int")));
            Assert.Equal(6, await registry.RegisterAsync("new", "\"int\""));
            await registry.DeleteAsync("/subjects/old");
            await registry.DeleteAsync("/subjects/old?permanent=true");
        }

        // Compaction compares keys byte by byte. The tombstone must therefore reuse the exact key of the original
        // record, or the deleted schema would eventually reappear.
        var last = (await ReadAsync(topic))
            .GroupBy(record => record.Key!)
            .ToDictionary(records => records.Key, records => records.Last().Value);
        Assert.Null(last["""{"magic":0,"keytype":"SCHEMA","subject":"old","version":1}"""]);
        Assert.DoesNotContain("""{"keytype":"SCHEMA","subject":"old","version":1,"magic":1}""", last.Keys);
        var written = JsonNode.Parse(last["""{"keytype":"SCHEMA","subject":"new","version":1,"magic":1}"""]!)!;
        Assert.Equal(
            """{"subject":"new","version":1,"id":6,"schema":"\u0022int\u0022","deleted":false}""",
            written.ToJsonString());
    }

    [Fact]
    public async Task A_copy_of_a_topic_at_other_offsets_holds_the_same_registry()
    {
        await using var registry = await StartAsync(milena.Broker, await CreateSchemasTopicAsync());
        var ids =
            new[] { await registry.RegisterAsync("a", "\"int\""), await registry.RegisterAsync("b", "\"bytes\"") };
        var copy = $"_schemas-{Guid.NewGuid():N}";
        await milena.Broker.Client.Admin.CreateTopicAsync(
            copy, partitions: 1, configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        foreach (var record in (await ReadAsync(registry.Topic)).Skip(1))
        {
            await milena.Broker.Client.SendAsync(copy, record.Key, record.Value, record.Headers);
        }

        await using var copied = await StartAsync(milena.Broker, copy);
        Assert.Equal(
            (await registry.GetAsync("/schemas?deleted=true")).Text,
            (await copied.GetAsync("/schemas?deleted=true")).Text);
        Assert.Equal(ids[0], await copied.RegisterAsync("a", "\"int\""));
        Assert.Equal(ids[1], await copied.RegisterAsync("b", "\"bytes\""));
    }

    [Fact]
    public async Task A_topic_that_ends_without_a_record_is_read_to_its_end()
    {
        // Compaction can remove the records just before the end offset once a new segment has started. DeleteRecords
        // simulates that. Compacted topics do not allow it, so the cleanup policy is set afterwards.
        var topic = $"_schemas-{Guid.NewGuid():N}";
        var admin = milena.Broker.Client.Admin;
        await admin.CreateTopicAsync(topic, partitions: 1);
        await milena.Broker.Client.SendAsync(topic, Records[2].Key, Records[2].Value);
        await admin.DeleteRecordsAsync(new(topic, 0), before: null);
        await admin.AlterConfigAsync(ConfigResource.Topic(topic), "cleanup.policy", "compact");
        await using var registry = await StartAsync(milena.Broker, topic);
        Assert.Equal("[]", (await registry.GetAsync("/subjects")).Text);

        // The missing record may have given the first id.
        Assert.Equal(2, await registry.RegisterAsync("a", "\"int\""));
    }

    private async Task<string> CreateSchemasTopicAsync()
    {
        var topic = $"_schemas-{Guid.NewGuid():N}";
        await milena.Broker.Client.Admin.CreateTopicAsync(
            topic, partitions: 1, configs: new Dictionary<string, string> { ["cleanup.policy"] = "compact" });
        foreach (var (key, value) in Records)
        {
            await milena.Broker.Client.SendAsync(topic, key, value);
        }

        return topic;
    }

    private async Task<List<ConsumedRecord<string, string>>> ReadAsync(string topic)
    {
        await using var consumer = milena.Broker.Client.CreateConsumer<string, string>([topic], group: null);
        var end = (await consumer.EndOffsetsAsync([new(topic, 0)])).Values.Single();
        var records = new List<ConsumedRecord<string, string>>();
        while (records.Count == 0 || records[^1].Offset < end - 1)
        {
            records.Add(await consumer.NextAsync());
        }

        return records;
    }
}
