using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>
/// Serializers apply the rules of the latest version, such as field encryption. Producers register their schema at each
/// start without those rules, and that must not remove the rules.
/// </summary>
public sealed class RuleInheritanceTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly string V1 = Record("User", "id:int");
    private static readonly string V2 = Record("User", "id:int", """{"name":"age","type":"int","default":0}""");

    [Fact]
    public async Task A_new_version_keeps_the_metadata_and_the_rules_of_the_one_before()
    {
        await using var registry = await StartWithRulesAsync();
        Assert.Equal(2, await registry.RegisterAsync("users", V2));
        var newest = (await registry.GetAsync("/subjects/users/versions/latest")).Json;
        Assert.Equal((2, "pii"), ((int)newest["version"]!, (string?)newest["metadata"]?["properties"]?["owner"]));
        Assert.Equal("encrypt", (string?)newest["ruleSet"]?["domainRules"]?[0]?["name"]);
    }

    [Fact]
    public async Task A_schema_that_is_registered_with_rules_is_found_without_them()
    {
        await using var registry = await StartWithRulesAsync();
        Assert.Equal(1, await registry.RegisterAsync("users", V1));
        Assert.Equal(1, (int?)(await registry.PostAsync("/subjects/users", Body(V1))).Json["version"]);
        Assert.Equal([1], (await registry.GetAsync("/subjects/users/versions")).Numbers);
    }

    private async Task<RegistryInTest> StartWithRulesAsync()
    {
        var registry = await StartAsync(milena.Broker);
        var body = Body(V1);
        body["metadata"] = JsonNode.Parse("""{"properties":{"owner":"pii"}}""");
        body["ruleSet"] = JsonNode.Parse(
            """{"domainRules":[{"name":"encrypt","kind":"TRANSFORM","mode":"WRITEREAD","type":"ENCRYPT"}]}""");
        Assert.Equal(1, (int?)(await registry.PostAsync("/subjects/users/versions", body)).Json["id"]);
        return registry;
    }
}
