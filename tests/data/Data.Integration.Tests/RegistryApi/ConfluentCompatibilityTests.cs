using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>Details of Confluent's registry that clients rely on and its documentation mentions in passing.</summary>
public sealed class ConfluentCompatibilityTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly string User = Record("User", "id:int");

    [Fact]
    public async Task Changing_the_namespace_of_an_Avro_record_is_compatible()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", """{"type":"record","name":"User","namespace":"old","fields":[]}""");
        Assert.Equal(
            2,
            await registry.RegisterAsync("users", """{"type":"record","name":"User","namespace":"new","fields":[]}"""));
    }

    [Fact]
    public async Task The_association_queries_of_serializers_return_empty_lists()
    {
        await using var registry = await StartAsync(milena.Broker);
        Assert.Equal(
            "[]",
            (await registry.GetAsync("/associations/resources/-/users?resourceType=topic&associationType=value")).Text);
        Assert.Equal("[]", (await registry.GetAsync("/associations/subjects/users-value")).Text);
        (await registry.PostAsync("/associations", new JsonObject())).AssertError(404);
        Assert.Equal("""{"attributes":[]}""", (await registry.GetAsync("/v1/metadata/deployment")).Text);
    }

    [Fact]
    public async Task Deleted_versions_may_be_listed_as_negative_numbers()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", User);
        await registry.RegisterAsync("users", Record("User", """{"name":"id","type":"int","default":0}"""));
        await registry.DeleteAsync("/subjects/users/versions/1");
        Assert.Equal([-1, 2], (await registry.GetAsync("/subjects/users/versions?deletedAsNegative=true")).Numbers);
    }

    [Fact]
    public async Task Force_registers_an_incompatible_schema()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", User);
        var next = Body(Record("User", "id:int", "name:string"));
        (await registry.PostAsync("/subjects/users/versions", next)).AssertError(40901);
        Assert.Equal("""{"id":2}""", (await registry.PostAsync("/subjects/users/versions?force=true", next)).Text);
    }

    [Fact]
    public async Task Only_an_empty_context_can_be_deleted()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync(":.test:users", User);
        (await registry.DeleteAsync("/contexts/.test")).AssertError(42211);
        await registry.DeleteAsync("/subjects/:.test:users");
        await registry.DeleteAsync("/subjects/:.test:users?permanent=true");
        var response = await registry.DeleteAsync("/contexts/.test");
        Assert.Equal((204, ""), (response.Status, response.Text));
        Assert.Equal(["."], (await registry.GetAsync("/contexts")).Texts);
        (await registry.GetAsync("/contexts/a%3Ab/subjects/users/versions")).AssertError(400);
    }

    [Fact]
    public async Task References_resolve_within_their_context_and_block_deletion()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync(":.test:address", Record("Address", "street:string"));
        var person = Body(Record("Person", "home:Address"));
        person["references"] = new JsonArray(
            new JsonObject { ["name"] = "Address", ["subject"] = "address", ["version"] = -1 });
        Assert.Equal(200, (await registry.PostAsync("/subjects/:.test:person/versions", person)).Status);
        Assert.Equal([2], (await registry.GetAsync("/subjects/:.test:address/versions/1/referencedby")).Numbers);
        (await registry.DeleteAsync("/subjects/:.test:address")).AssertError(42206);
    }

    [Fact]
    public async Task A_referenced_soft_deleted_version_is_kept_when_its_schema_is_registered_again()
    {
        await using var registry = await StartAsync(milena.Broker);
        var address = Record("Address", "street:string");
        await registry.RegisterAsync("address", address);
        var person = Body(Record("Person", "home:Address"));
        person["references"] = new JsonArray(
            new JsonObject { ["name"] = "Address", ["subject"] = "address", ["version"] = 1 });
        await registry.PostAsync("/subjects/person/versions", person);
        await registry.DeleteAsync("/subjects/person");
        await registry.DeleteAsync("/subjects/address");
        Assert.Equal(1, await registry.RegisterAsync("address", address));
        Assert.Equal([1, 2], (await registry.GetAsync("/subjects/address/versions?deleted=true")).Numbers);
        Assert.Contains(
            "street",
            (await registry.GetAsync("/schemas/ids/2/schema?format=resolved")).Text,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Versions_of_one_subject_that_refer_to_each_other_are_deleted_together()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        await registry.RegisterAsync("all", Record("Address", "street:string"));
        var person = Body(Record("Person", "home:Address"));
        person["references"] = new JsonArray(
            new JsonObject { ["name"] = "Address", ["subject"] = "all", ["version"] = 1 });
        await registry.PostAsync("/subjects/all/versions", person);
        (await registry.DeleteAsync("/subjects/all/versions/1")).AssertError(42206);
        Assert.Equal([1, 2], (await registry.DeleteAsync("/subjects/all")).Numbers);
        Assert.Equal([1, 2], (await registry.DeleteAsync("/subjects/all?permanent=true")).Numbers);
    }
}
