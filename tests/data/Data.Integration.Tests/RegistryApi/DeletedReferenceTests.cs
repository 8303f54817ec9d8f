using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class DeletedReferenceTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task A_new_schema_cannot_refer_to_a_deleted_one()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("address", Record("Address", "street:string"));
        await registry.DeleteAsync("/subjects/address");
        var person = new JsonObject
        {
            ["schema"] = Record("Person", "home:Address"),
            ["references"] = new JsonArray(
                new JsonObject { ["name"] = "Address", ["subject"] = "address", ["version"] = 1 }),
        };
        Assert.Contains(
            "version 1 of \"address\"",
            (await registry.PostAsync("/subjects/person/versions", person)).AssertError(42201),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reference_without_a_subject_is_the_clients_error()
    {
        await using var registry = await StartAsync(milena.Broker);
        var person = new JsonObject
        {
            ["schema"] = "\"int\"",
            ["references"] = new JsonArray(new JsonObject { ["name"] = "Address", ["version"] = 1 })
        };
        Assert.InRange((await registry.PostAsync("/subjects/person/versions", person)).Status, 400, 499);
    }
}
