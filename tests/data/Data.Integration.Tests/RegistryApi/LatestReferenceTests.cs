using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class LatestReferenceTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task A_reference_to_the_latest_version_is_pinned_at_registration()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("address", Record("Address", "street:string"));
        Assert.Equal("""{"id":2}""", (await registry.PostAsync("/subjects/person/versions", Person())).Text);
        Assert.Equal("""{"id":2}""", (await registry.PostAsync("/subjects/person/versions", Person())).Text);
        Assert.Equal(1, (int?)(await registry.PostAsync("/subjects/person", Person())).Json["version"]);

        // Data with schema ID 2 was written with version 1 of Address, so a newer Address must not change that schema.
        await registry.RegisterAsync(
            "address", Record("Address", "street:string", """{"name":"zip","type":"int","default":0}"""));
        Assert.Equal(1, (int?)(await registry.GetAsync("/schemas/ids/2")).Json["references"]![0]!["version"]);
        Assert.DoesNotContain(
            "zip", (await registry.GetAsync("/schemas/ids/2/schema?format=resolved")).Text, StringComparison.Ordinal);
        (await registry.DeleteAsync("/subjects/address/versions/1")).AssertError(42206);
    }

    private static JsonObject Person() => new()
    {
        ["schema"] = Record("Person", "home:Address"),
        ["references"] = new JsonArray(
            new JsonObject { ["name"] = "Address", ["subject"] = "address", ["version"] = -1 }),
    };
}
