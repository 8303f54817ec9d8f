using System.Text.Json.Nodes;
using Milena.SchemaRegistry.Rules;
using Milena.SchemaRegistry.Storage;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class ImportedIdTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task Registration_fails_once_the_id_or_version_has_reached_int_MaxValue()
    {
        await using var registry = await StartAsync(milena.Broker);
        await ImportAsync(registry, "a", "\"int\"", int.MaxValue, 1);
        await ImportAsync(registry, "b", "\"long\"", 5, int.MaxValue);
        await registry.PutAsync("/mode", new JsonObject { ["mode"] = "READWRITE" });
        await registry.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        (await registry.PostAsync("/subjects/c/versions", Body("\"bytes\""))).AssertError(42205);
        (await registry.PostAsync("/subjects/b/versions", Body("\"int\""))).AssertError(42205);
        Assert.Equal(["a", "b"], (await registry.GetAsync("/subjects")).Texts);
        Assert.Equal([int.MaxValue], (await registry.GetAsync("/subjects/b/versions")).Numbers);
    }

    [Fact]
    public async Task Importing_an_existing_id_with_different_references_is_rejected()
    {
        await using var registry = await StartAsync(milena.Broker);
        await ImportAsync(registry, "x", """{"type":"fixed","name":"X","size":1}""", 1, 1);
        await ImportAsync(registry, "x", """{"type":"fixed","name":"X","size":2}""", 2, 2);
        Assert.Equal(200, (await registry.PostAsync("/subjects/a/versions", CreateBodyWithReference(1))).Status);
        (await registry.PostAsync("/subjects/b/versions", CreateBodyWithReference(2))).AssertError(42205);

        static JsonObject CreateBodyWithReference(int version) => new()
        {
            ["schema"] = """{"type":"array","items":"X"}""",
            ["references"] = new JsonArray(new JsonObject { ["name"] = "X", ["subject"] = "x", ["version"] = version }),
            ["id"] = 10,
            ["version"] = 1,
        };
    }

    [Fact]
    public void An_id_overwritten_by_an_import_is_not_reused_after_compaction()
    {
        var reader = new SchemaReader();
        var registration = new Registration(reader, new Compatibility(reader));
        var state = new RegistryState()
            .ApplyRecord(new RecordKey(RecordKey.Mode), RegistryState.ToBytes(new SubjectMode(null, Levels.Import)));
        var compacted = new Dictionary<RecordKey, byte[]?>();
        foreach (var (schema, id) in new[] { ("\"int\"", 100), ("\"long\"", 5) })
        {
            foreach (var (key, value)
                in registration.Register(
                    state, "a", new(schema, null, null, null, null, id, Version: 1), normalize: false).Records)
            {
                state = state.ApplyRecord(key, value);
                compacted[key] = value;
            }
        }

        // Compaction keeps the last record of each key. Data may still carry the id 100.
        Assert.Equal(
            101,
            compacted.Aggregate(new RegistryState(), (before, record) => before.ApplyRecord(record.Key, record.Value))
                .NextId("."));
    }

    [Fact]
    public async Task An_imported_schema_keeps_its_text_and_matches_equivalent_texts()
    {
        const string Sent = """{ "type": "fixed", "name": "X", "size": 1, "b": 2, "a": 1 }""";
        const string Reordered = """{"type":"fixed","name":"X","size":1,"a":1,"b":2}""";
        await using var registry = await StartAsync(milena.Broker);
        await registry.PutAsync("/config", new JsonObject { ["normalize"] = true });
        await ImportAsync(registry, "x", $"\uFEFF{Sent}", 7, 1);
        await ImportAsync(registry, "x", Sent, 7, 1);
        await ImportAsync(registry, "same-id", Reordered, 7, 1);
        await ImportAsync(registry, "other-id", Sent, 8, 1);
        await ImportAsync(registry, "other-id", Reordered, 9, 2);
        await registry.PutAsync("/mode", new JsonObject { ["mode"] = "READWRITE" });

        Assert.Equal(Sent, (await registry.GetAsync("/schemas/ids/7/schema")).Text);
        Assert.Equal(Sent, (await registry.GetAsync("/subjects/same-id/versions/1/schema")).Text);
        Assert.Equal(Reordered, (await registry.GetAsync("/schemas/ids/9/schema")).Text);
        Assert.Equal((7, 7), (await registry.RegisterAsync("x", Sent), await registry.RegisterAsync("x", Reordered)));
        Assert.Equal([1], (await registry.GetAsync("/subjects/x/versions")).Numbers);
    }

    private static async Task ImportAsync(RegistryInTest registry, string subject, string schema, int id, int version)
    {
        await registry.SendAsync(HttpMethod.Put, "/mode?force=true", """{"mode":"IMPORT"}""");
        var response = await registry.PostAsync(
            $"/subjects/{subject}/versions",
            new JsonObject { ["schema"] = schema, ["id"] = id, ["version"] = version });
        Assert.True(response.Status == 200, response.Text);
    }
}
