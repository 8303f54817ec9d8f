using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class CompatibilityLevelTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private const string NameWithDefault = """{"name":"name","type":"string","default":""}""";

    private static readonly string Id = Record("User", "id:int");
    private static readonly string IdAndName = Record("User", "id:int", "name:string");
    private static readonly string IdAndDefaultName = Record("User", "id:int", NameWithDefault);

    /// <summary>
    /// First two versions are registered without a check, and then a third one is compared with them.
    /// </summary>
    public static TheoryData<string, string, string, string, bool> Cases() => new()
    {
        // Adding a field without a default breaks new readers. Removing such a field breaks old readers.
        { "NONE", Id, Id, IdAndName, true },
        { "BACKWARD", Id, Id, IdAndName, false },
        { "BACKWARD", Id, Id, IdAndDefaultName, true },
        { "BACKWARD", Id, IdAndName, IdAndName, true },
        { "BACKWARD_TRANSITIVE", Id, IdAndDefaultName, IdAndName, false },
        { "BACKWARD", Id, IdAndDefaultName, IdAndName, true },
        { "FORWARD", Id, Id, IdAndName, true },
        { "FORWARD", IdAndName, IdAndName, Id, false },
        { "FORWARD", IdAndName, IdAndDefaultName, Id, true },
        { "FORWARD_TRANSITIVE", IdAndName, IdAndDefaultName, Id, false },
        { "FULL", Id, Id, IdAndDefaultName, true },
        { "FULL", Id, Id, IdAndName, false },
        { "FULL", IdAndName, IdAndDefaultName, Id, true },
        { "FULL_TRANSITIVE", IdAndName, IdAndDefaultName, Id, false },
    };

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Each_compatibility_level_accepts_and_rejects_the_expected_changes(
        string level, string first, string second, string third, bool isCompatible)
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.PutAsync("/config/users", new JsonObject { ["compatibility"] = "NONE" });
        await registry.RegisterAsync("users", first);
        await registry.RegisterAsync("users", second);
        await registry.PutAsync("/config/users", new JsonObject { ["compatibility"] = level });

        // Java's client ends this path with a slash.
        Assert.Equal(
            $$"""{"is_compatible":{{(isCompatible ? "true" : "false")}}}""",
            (await registry.PostAsync("/compatibility/subjects/users/versions/", Body(third))).Text);
        var registered = await registry.PostAsync("/subjects/users/versions", Body(third));
        if (third != first && third != second)
        {
            Assert.Equal(isCompatible ? 200 : 409, registered.Status);
        }
    }

    [Fact]
    public async Task The_error_for_an_incompatible_schema_names_the_offending_field()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", Id);
        Assert.Contains(
            "name",
            (await registry.PostAsync("/subjects/users/versions", Body(IdAndName))).AssertError(40901),
            StringComparison.Ordinal);
        var check =
            await registry.PostAsync("/compatibility/subjects/users/versions/latest?verbose=true", Body(IdAndName));
        Assert.False((bool)check.Json["is_compatible"]!);
        Assert.Contains("name", (string?)check.Json["messages"]![0], StringComparison.Ordinal);
        Assert.Equal([1], (await registry.GetAsync("/subjects/users/versions")).Numbers);
    }

    [Fact]
    public async Task A_lenient_policy_lets_json_schemas_add_properties()
    {
        static JsonObject Json(string properties) =>
            new() { ["schemaType"] = "JSON", ["schema"] = $$$"""{"type":"object","properties":{{{{properties}}}}}""" };
        await using var registry = await StartAsync(milena.Broker);
        Assert.Equal(
            """{"id":1}""",
            (await registry.PostAsync("/subjects/users/versions", Json("""  "id":{"type":"integer"}  """))).Text);
        var schema = (await registry.GetAsync("/schemas/ids/1")).Json;
        Assert.Equal(
            ("JSON", """{"type":"object","properties":{"id":{"type":"integer"}}}"""),
            ((string?)schema["schemaType"], (string?)schema["schema"]));

        // The first version allowed a "name" of any type, so restricting it to strings is incompatible by default.
        var next = Json(""" "id":{"type":"integer"},"name":{"type":"string"} """);
        (await registry.PostAsync("/subjects/users/versions", next)).AssertError(40901);
        await registry.PutAsync("/config/users", new JsonObject { ["compatibilityPolicy"] = "lenient" });
        Assert.Equal("""{"id":2}""", (await registry.PostAsync("/subjects/users/versions", next)).Text);
        (await registry.PostAsync("/subjects/users/versions", Body(Id))).AssertError(40901);
    }

    [Fact]
    public async Task A_compatibility_check_reports_a_bad_subject_version_or_schema()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", Id);
        (await registry.PostAsync("/compatibility/subjects/nobody/versions/1", Body(Id))).AssertError(40401);
        (await registry.PostAsync("/compatibility/subjects/users/versions/9", Body(Id))).AssertError(40402);
        (await registry.PostAsync("/compatibility/subjects/users/versions/x", Body(Id))).AssertError(42202);
        Assert.Equal(
            """{"is_compatible":true}""",
            (await registry.PostAsync("/compatibility/subjects/nobody/versions/latest", Body(Id))).Text);
        (await registry.PostAsync("/compatibility/subjects/users/versions/1", Body("{}"))).AssertError(42201);
        var verbose = await registry.PostAsync("/compatibility/subjects/users/versions/1?verbose=true", Body("{}"));
        Assert.Equal((200, false), (verbose.Status, (bool)verbose.Json["is_compatible"]!));
    }
}
