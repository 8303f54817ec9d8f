using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class LevelAndModeTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly string User = Record("User", "id:int");

    [Fact]
    public async Task A_subject_inherits_the_compatibility_level_of_its_context_or_the_registry()
    {
        await using var registry = await StartAsync(milena.Broker);
        Assert.Equal("""{"compatibilityLevel":"BACKWARD"}""", (await registry.GetAsync("/config")).Text);
        (await registry.GetAsync("/config/users")).AssertError(40408);
        (await registry.DeleteAsync("/config/users")).AssertError(40401);
        Assert.Equal(
            """{"compatibility":"FULL"}""",
            (await registry.PutAsync("/config", new JsonObject { ["compatibility"] = "FULL" })).Text);
        await registry.PutAsync("/config/:.test:", new JsonObject { ["compatibility"] = "forward" });
        Assert.Equal(
            """{"compatibilityLevel":"FULL"}""", (await registry.GetAsync("/config/users?defaultToGlobal=true")).Text);
        Assert.Equal(
            """{"compatibilityLevel":"FORWARD"}""",
            (await registry.GetAsync("/config/:.test:users?defaultToGlobal=true")).Text);
        await registry.PutAsync("/config/users", new JsonObject { ["compatibility"] = "NONE" });
        Assert.Equal("""{"compatibilityLevel":"NONE"}""", (await registry.GetAsync("/config/users")).Text);
        Assert.Equal("""{"compatibilityLevel":"NONE"}""", (await registry.DeleteAsync("/config/users")).Text);
        await registry.DeleteAsync("/config");
        Assert.Equal(
            """{"compatibilityLevel":"BACKWARD"}""",
            (await registry.GetAsync("/config/users?defaultToGlobal=true")).Text);
        (await registry.PutAsync("/config", new JsonObject { ["compatibility"] = "SOMETIMES" })).AssertError(42203);
    }

    [Fact]
    public async Task A_read_only_registry_rejects_changes_but_returns_the_ids_of_known_schemas()
    {
        await using var registry = await StartAsync(milena.Broker);
        var id = await registry.RegisterAsync("users", User);
        Assert.Equal(
            """{"mode":"READONLY"}""",
            (await registry.PutAsync("/mode", new JsonObject { ["mode"] = "READONLY" })).Text);
        Assert.Equal(id, await registry.RegisterAsync("users", User));
        (await registry.PostAsync(
            "/subjects/users/versions",
            Body(Record("User", """{"name":"id","type":"int","default":0}""")))).AssertError(42205);
        (await registry.DeleteAsync("/subjects/users")).AssertError(42205);
        (await registry.PutAsync("/config/users", new JsonObject { ["compatibility"] = "NONE" })).AssertError(42205);
        (await registry.GetAsync("/mode/users")).AssertError(40409);
        Assert.Equal("""{"mode":"READONLY"}""", (await registry.GetAsync("/mode/users?defaultToGlobal=true")).Text);
        (await registry.PutAsync("/mode", new JsonObject { ["mode"] = "RESTING" })).AssertError(42204);
        await registry.PutAsync("/mode", new JsonObject { ["mode"] = "READWRITE" });
        Assert.Equal([1], (await registry.DeleteAsync("/subjects/users")).Numbers);
    }

    [Fact]
    public async Task Imported_schemas_keep_their_ids_and_versions()
    {
        await using var registry = await StartAsync(milena.Broker);
        var import = new JsonObject { ["schema"] = User, ["id"] = 40, ["version"] = 7 };
        (await registry.PostAsync("/subjects/users/versions", import)).AssertError(42205);
        await registry.PutAsync("/mode/users", new JsonObject { ["mode"] = "IMPORT" });
        Assert.Equal("""{"id":40}""", (await registry.PostAsync("/subjects/users/versions", import)).Text);
        (await registry.PostAsync(
            "/subjects/users/versions",
            new JsonObject
            {
                ["schema"] = Record("Other", "id:int"),
                ["id"] = 40,
                ["version"] = 8,
            })).AssertError(42205);
        (await registry.PutAsync("/mode", new JsonObject { ["mode"] = "IMPORT" })).AssertError(42205);
        await registry.DeleteAsync("/mode/users");
        Assert.Equal([7], (await registry.GetAsync("/subjects/users/versions")).Numbers);
        Assert.Equal(41, await registry.RegisterAsync("others", Record("Other", "id:int")));
    }
}
