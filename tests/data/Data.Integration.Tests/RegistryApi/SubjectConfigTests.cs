using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class SubjectConfigTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly string User = Record("User", "id:int");

    [Fact]
    public async Task An_update_changes_only_the_given_settings_and_null_removes_a_setting()
    {
        await using var registry = await StartAsync(milena.Broker);
        Assert.Equal(
            """{"normalize":true,"compatibility":"FULL"}""",
            (await registry.PutAsync("/config/users", JsonNode.Parse("""{"compatibility":"full","normalize":true}""")!))
                .Text);
        Assert.Equal(
            """{"normalize":true,"validateRules":true,"compatibility":"FULL"}""",
            (await registry.PutAsync("/config/users", JsonNode.Parse("""{"validateRules":true,"unknown":1}""")!)).Text);
        Assert.Equal(
            """{"validateRules":true,"compatibility":"FULL"}""",
            (await registry.PutAsync("/config/users", JsonNode.Parse("""{"normalize":null}""")!)).Text);
        Assert.Equal(
            """{"compatibilityLevel":"FULL","validateRules":true}""", (await registry.GetAsync("/config/users")).Text);
        (await registry.PutAsync("/config/users", JsonNode.Parse("""{"normalize":"often"}""")!)).AssertError(400);
        (await registry.PutAsync("/config/users", new JsonArray())).AssertError(400);
        Assert.Contains(
            "aliasForDeks",
            (await registry.PutAsync("/config/users", JsonNode.Parse("""{"aliasForDeks":"keys"}""")!)).AssertError(501),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Requests_for_an_alias_go_to_its_subject()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.PutAsync("/config/clients", new JsonObject { ["alias"] = "users" });
        Assert.Equal(1, await registry.RegisterAsync("clients", User));
        Assert.Equal("users", (string?)(await registry.GetAsync("/subjects/clients/versions/1")).Json["subject"]);
        Assert.Equal(["users"], (await registry.GetAsync("/subjects")).Texts);
        Assert.Equal(1, (await registry.Schemas.GetVersionAsync("clients")).Id);
        Assert.Equal("""{"alias":"users"}""", (await registry.GetAsync("/config/clients")).Text);
        Assert.Equal([1], (await registry.DeleteAsync("/subjects/clients")).Numbers);
    }

    [Fact]
    public async Task Default_metadata_and_rules_are_added_and_overriding_ones_win()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.PutAsync("/config/users", JsonNode.Parse("""
            {
              "defaultMetadata": {"properties": {"owner": "nobody", "team": "shop"}},
              "overrideMetadata": {"properties": {"audited": "yes"}},
              "defaultRuleSet": {"domainRules": [{"name": "a", "type": "CEL", "expr": "default"}, {"name": "b", "type": "CEL", "expr": "default"}]},
              "overrideRuleSet": {"domainRules": [{"name": "b", "type": "CEL", "expr": "override"}]}
            }
            """)!);
        var body = Body(User);
        body["metadata"] = new JsonObject { ["properties"] = new JsonObject { ["owner"] = "bob", ["audited"] = "no" } };
        await registry.PostAsync("/subjects/users/versions", body);
        var schema = (await registry.GetAsync("/schemas/ids/1")).Json;
        Assert.Equal(
            """{"team":"shop","owner":"bob","audited":"yes"}""", schema["metadata"]!["properties"]!.ToJsonString());
        Assert.Equal(
            ["a:default", "b:override"],
            schema["ruleSet"]!["domainRules"]!.AsArray().Select(rule => $"{rule!["name"]}:{rule["expr"]}"));
        Assert.Equal(1, await registry.RegisterAsync("users", User));
    }

    [Fact]
    public async Task ValidateFields_rejects_using_or_releasing_a_reserved_field_name()
    {
        await using var registry = await StartAsync(milena.Broker);
        var body = Body(User);
        body["metadata"] = new JsonObject
        {
            ["properties"] = new JsonObject { ["confluent:reserved"] = "secret, name" },
        };
        await registry.PutAsync("/config", JsonNode.Parse("""{"validateFields":true,"compatibility":"NONE"}""")!);
        Assert.Equal(200, (await registry.PostAsync("/subjects/users/versions", body)).Status);
        Assert.Contains(
            "name",
            (await registry.PostAsync("/subjects/users/versions", Body(Record("User", "name:string"))))
                .AssertError(40901),
            StringComparison.Ordinal);
        var other = Body(Record("User", "age:int"));
        other["metadata"] = new JsonObject { ["properties"] = new JsonObject { ["confluent:reserved"] = "name" } };
        Assert.Contains(
            "secret",
            (await registry.PostAsync("/subjects/users/versions", other)).AssertError(40901),
            StringComparison.Ordinal);

        var proto = new JsonObject
        {
            ["schemaType"] = "PROTOBUF",
            ["schema"] = "syntax = \"proto3\"; message User { int32 secret = 1; }",
            ["metadata"] = body["metadata"]!.DeepClone(),
        };
        (await registry.PostAsync("/subjects/proto/versions", proto)).AssertError(40901);
        Assert.Equal(200, (await registry.PostAsync("/subjects/proto/versions?force=true", proto)).Status);
        (await registry.PostAsync(
            "/subjects/json/versions",
            new JsonObject
            {
                ["schemaType"] = "JSON",
                ["schema"] = """{"type":"object","properties":{"$$id":{}}}""",
            })).AssertError(40901);
    }

    [Fact]
    public async Task Contexts_inherit_settings_from_the_global_context_but_not_from_the_default_context()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        Assert.Equal(
            """{"compatibilityLevel":"BACKWARD"}""",
            (await registry.GetAsync("/config/:.test:users?defaultToGlobal=true")).Text);
        await registry.PutAsync("/config/:.__GLOBAL:", new JsonObject { ["compatibility"] = "FULL" });
        Assert.Equal(
            """{"compatibilityLevel":"FULL"}""",
            (await registry.GetAsync("/config/:.test:users?defaultToGlobal=true")).Text);
        Assert.Equal(
            """{"compatibilityLevel":"NONE"}""", (await registry.GetAsync("/config/users?defaultToGlobal=true")).Text);
        (await registry.PostAsync("/subjects/:.__GLOBAL:users/versions", Body(User))).AssertError(42208);
        (await registry.PutAsync("/config/__GLOBAL", new JsonObject { ["compatibility"] = "FULL" })).AssertError(42208);
    }

    [Fact]
    public async Task Import_mode_requires_an_empty_subject_and_preserves_version_numbers()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", User);
        (await registry.PutAsync("/mode/users", new JsonObject { ["mode"] = "IMPORT" })).AssertError(42205);
        await registry.DeleteAsync("/subjects/users");
        Assert.Equal(200, (await registry.PutAsync("/mode/users", new JsonObject { ["mode"] = "IMPORT" })).Status);
        Assert.Equal("[]", (await registry.GetAsync("/subjects?deleted=true")).Text);
        foreach (var version in new[] { 3, 5, 5 })
        {
            Assert.Equal(
                """{"id":40}""",
                (await registry.PostAsync(
                    "/subjects/users/versions",
                    new JsonObject { ["schema"] = User, ["id"] = 40, ["version"] = version })).Text);
        }

        Assert.Equal([3, 5], (await registry.GetAsync("/subjects/users/versions")).Numbers);
        (await registry.PostAsync("/subjects/users/versions", Body(Record("Other", "id:int")))).AssertError(42205);
        Assert.Equal(
            200, (await registry.PutAsync("/mode/others?force=true", new JsonObject { ["mode"] = "IMPORT" })).Status);
        (await registry.PutAsync("/mode", new JsonObject { ["mode"] = "FORWARD" })).AssertError(42204);
        Assert.Equal(
            200, (await registry.PutAsync("/mode/:.__GLOBAL:", new JsonObject { ["mode"] = "FORWARD" })).Status);
        Assert.Equal(
            """{"id":7}""",
            (await registry.PostAsync(
                "/subjects/:.copy:users/versions",
                new JsonObject { ["schema"] = User, ["id"] = 7, ["version"] = 1 })).Text);
        (await registry.DeleteAsync("/mode/nobody")).AssertError(40401);
        Assert.Equal(
            """{"mode":null}""",
            (await registry.DeleteAsync("/mode?recursive=true")).Text.Replace("\"READWRITE\"", "null"));
        (await registry.GetAsync("/mode/users")).AssertError(40409);
    }
}
