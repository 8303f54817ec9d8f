using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class ContextReferenceTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task A_schema_referenced_within_its_context_cannot_be_deleted()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync(":.eu:address", Record("Address", "street:string"));
        await registry.RegisterAsync("address", Record("Address", "street:string"));
        var person = CreateBodyWithReference("Person", "Address", "address");
        Assert.Equal("""{"id":2}""", (await registry.PostAsync("/contexts/.eu/subjects/person/versions", person)).Text);
        Assert.Equal([2], (await registry.GetAsync("/contexts/.eu/subjects/address/versions/1/referencedby")).Numbers);
        (await registry.DeleteAsync("/contexts/.eu/subjects/address")).AssertError(42206);
        (await registry.DeleteAsync("/subjects/:.eu:address/versions/1")).AssertError(42206);

        // The subject with the same name in the default context is unrelated, so it can be deleted.
        Assert.Equal([1], (await registry.DeleteAsync("/subjects/address")).Numbers);
    }

    [Fact]
    public async Task Nested_references_resolve_in_the_context_of_the_schema_that_declares_them()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync(":.eu:street", Record("Street", "name:string"));
        Assert.Equal(
            200,
            (await registry.PostAsync(
                "/subjects/:.eu:address/versions", CreateBodyWithReference("Address", "Street", "street"))).Status);
        var response = await registry.PostAsync(
            "/subjects/person/versions", CreateBodyWithReference("Person", "Address", ":.eu:address"));
        Assert.True(response.Status == 200, response.Text);
    }

    private static JsonObject CreateBodyWithReference(string name, string type, string subject) => new()
    {
        ["schema"] = Record(name, $"part:{type}"),
        ["references"] = new JsonArray(new JsonObject { ["name"] = type, ["subject"] = subject, ["version"] = 1 }),
    };
}
