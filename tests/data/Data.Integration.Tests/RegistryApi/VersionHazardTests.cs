using System.Text.Json.Nodes;
using Milena.SchemaRegistry.Rules;
using Milena.SchemaRegistry.Storage;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

/// <summary>Compatible versions that give wrong values, or leave fields unencrypted.</summary>
[Trait("Set", "Full")]
public sealed class VersionHazardTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private const string Users = "/subjects/users-value/versions";

    [Fact]
    public async Task A_compatibility_check_warns_of_a_changed_scale_on_request()
    {
        const string Check = "/compatibility/subjects/sales-value/versions";
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("sales-value", CreateSale(scale: 2));

        var response = await registry.PostAsync($"{Check}?warnings=true", Body(CreateSale(scale: 4)));

        Assert.Contains("Sale.price from decimal with scale 2 to decimal with scale 4", response.Text);
        Assert.Equal("""{"is_compatible":true}""", (await registry.PostAsync(Check, Body(CreateSale(scale: 4)))).Text);
    }

    [Fact]
    public async Task A_version_with_its_own_rules_that_loses_one_tag_is_refused()
    {
        await using var registry = await StartAsync(milena.Broker);
        Assert.Equal(200, (await registry.PostAsync(Users, CreateUser("PII", "PII", ["PII"]))).Status);

        var refused = await registry.PostAsync(Users, CreateUser("PII", "PIII", ["PII"]));

        Assert.Contains("lacks the tag of the field 'User.phone'", refused.AssertError(42210));
        Assert.Equal(200, (await registry.PostAsync(Users, CreateUser("PII", "CALL", ["PII", "CALL"]))).Status);
        (await registry.PostAsync(Users, CreateUser("PII", "CALL", ["PII"]))).AssertError(42210);
        Assert.Equal(200, (await registry.PostAsync(Users, CreateUser("A", "A", ["A"]))).Status);
        Assert.Equal(200, (await registry.PostAsync($"{Users}?force=true", CreateUser("A", "B", ["A"]))).Status);
    }

    [Fact]
    public async Task A_changed_scale_is_a_warning_until_it_is_accepted()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.PutAsync("/config/free-value", new JsonObject { ["compatibility"] = "NONE" });
        foreach (var subject in new[] { "sales-value", "free-value" })
        {
            await registry.RegisterAsync(subject, CreateSale(scale: 2));
            await registry.RegisterAsync(subject, CreateSale(scale: 4));
        }

        Assert.StartsWith(
            "Version 2 of the subject 'sales-value' changes Sale.price", Assert.Single(await ListAsync(registry)));
        await registry.PutAsync("/config/sales-value", new JsonObject { ["acceptedVersion"] = 2 });
        Assert.Empty(await ListAsync(registry));
        Assert.Equal(200, (await registry.GetAsync("/subjects/sales-value/versions/1")).Status);

        await registry.RegisterAsync("sales-value", CreateSale(scale: 5));
        Assert.StartsWith("Version 3 of", Assert.Single(await ListAsync(registry)));
    }

    [Fact]
    public async Task Removing_the_only_logical_type_of_a_schema_is_a_warning_until_it_is_accepted()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("sales-value", CreateSale(scale: 2));
        await registry.RegisterAsync(
            "sales-value", """{"type": "record", "name": "Sale", "fields": [{"name": "price", "type": "bytes"}]}""");

        Assert.StartsWith(
            "Version 2 of the subject 'sales-value' changes Sale.price from decimal with scale 2 to plain bytes.",
            Assert.Single(await ListAsync(registry)));
        await registry.PutAsync("/config/sales-value", new JsonObject { ["acceptedVersion"] = 2 });
        Assert.Empty(await ListAsync(registry));
    }

    [Fact]
    public void Many_subjects_are_checked_in_portions_and_only_once()
    {
        var state = new RegistryState();
        for (var i = 0; i < 10_000; i++)
        {
            state = AddSale(state, $"sales-{i:D4}", version: 1, scale: 2);
            state = AddSale(state, $"sales-{i:D4}", version: 2, scale: i == 9999 ? 4 : 2);
        }

        var hazards = new VersionHazards(new SchemaReader());
        for (var call = 1; call < 20; call++)
        {
            Assert.Empty(hazards.List(state));
        }

        Assert.Equal("units of sales-9999", Assert.Single(hazards.List(state)).About);
        Assert.Equal(2, hazards.List(AddSale(state, "sales-0000", version: 3, scale: 4)).Count);
    }

    [Fact]
    public async Task A_misspelled_tag_is_refused_in_a_first_version_and_under_inherited_rules()
    {
        const string Shared = "/subjects/:.shared:users/versions";
        await using var registry = await StartAsync(milena.Broker);
        var rules = CreateUser("PII", "PII", ["PII"])["ruleSet"]!;
        await registry.PutAsync("/config/:.shared:", new JsonObject { ["defaultRuleSet"] = rules.DeepClone() });

        await AssertRefusedAsync(Users, CreateUser("PIII", "CALL", ["PII"]), "no field has the tag PII");
        await AssertRefusedAsync(Users, CreateUser("PII", "pii", ["PII"]), "'User.phone' has the tag pii");
        await AssertRefusedAsync(Shared, CreateUser("PIII", "CALL", []), "'User.mail' has the tag PIII");

        Assert.Equal(200, (await registry.PostAsync(Shared, CreateUser("PCI", "CALL", []))).Status);
        Assert.Equal(200, (await registry.PostAsync($"{Users}?force=true", CreateUser("PII", "pii", ["PII"]))).Status);

        async Task AssertRefusedAsync(string path, JsonObject version, string reason) =>
            Assert.Contains(reason, (await registry.PostAsync(path, version)).AssertError(42210));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task With_context_search_a_lookup_that_two_contexts_could_answer_is_a_notice(bool searchesContexts)
    {
        await using var registry = await StartAsync(
            milena.Broker, options: WithoutTimeouts with { SearchesContexts = searchesContexts });
        await registry.RegisterAsync("same", "\"string\"");
        await registry.RegisterAsync(":.west:same", "\"string\"");
        await registry.RegisterAsync("other", "\"int\"");
        await registry.RegisterAsync(":.west:users-value", "\"long\"");
        await registry.GetAsync("/schemas/ids/1");
        await registry.GetAsync("/schemas/ids/2?subject=other");
        await registry.GetAsync("/contexts/.west/schemas/ids/2");
        Assert.Empty(registry.ListWarnings());

        Assert.Equal("\"int\"", (await registry.GetAsync("/schemas/ids/2/schema")).Text);

        Assert.Equal(
            searchesContexts,
            registry.ListWarnings().Any(warning => warning.IsNotice && warning.Problem.Contains(":.west:users-value")));
    }

    private static async Task<IEnumerable<string>> ListAsync(RegistryInTest registry)
    {
        await registry.Local.CatchUpAsync();
        return registry.Local.Hazards.List(registry.Local.Log.State).Select(warning => warning.Problem);
    }

    private static RegistryState AddSale(RegistryState state, string subject, int version, int scale)
    {
        var schema = new SchemaVersion(subject, version, Id: 1, null, null, null, null, CreateSale(scale), false);
        var versions = state.VersionsOf(subject).Add(version, schema);
        return state with { Subjects = state.Subjects.SetItem(subject, versions) };
    }

    private static string CreateSale(int scale) => $$"""
        {"type": "record", "name": "Sale", "fields": [
          {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "scale": {{scale}}, "precision": 9} }]}
        """;

    private static JsonObject CreateUser(string mailTag, string phoneTag, string[] encryptedTags)
    {
        var body = Body($$"""
            {"type": "record", "name": "User", "fields": [
              {"name": "mail", "type": "string", "confluent:tags": ["{{mailTag}}"]},
              {"name": "phone", "type": "string", "confluent:tags": ["{{phoneTag}}"]}]}
            """);
        if (encryptedTags.Length > 0)
        {
            body["ruleSet"] = JsonNode.Parse($$"""
                {"domainRules": [{"name": "hide", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT",
                  "tags": ["{{string.Join("\", \"", encryptedTags)}}"], "params": {"encrypt.kek.name": "people"} }]}
                """);
        }

        return body;
    }
}
