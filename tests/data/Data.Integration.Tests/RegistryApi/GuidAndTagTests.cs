using System.Text.Json.Nodes;
using Milena.SchemaRegistry;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class GuidAndTagTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly string User = Record("User", "id:int");

    /// <summary>Hashes that were computed apart from this code, as Confluent's registry does.</summary>
    [Fact]
    public async Task A_schema_has_the_guid_that_confluents_registry_gives_it()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("text", "\"string\"");
        await registry.RegisterAsync("address", Record("Address", "street:string"));
        var person = JsonNode.Parse("""
            {
              "references": [{"name": "Address", "subject": "address", "version": 1}],
              "metadata": {"properties": {"team": 7, "owner": "bob"}, "tags": {"a.b": ["PII"]}, "sensitive": ["owner"]},
              "ruleSet": {"domainRules": [{"name": "r1", "mode": "WRITE", "type": "CEL", "tags": ["x"], "params": {"k": "v"}, "expr": "true"}]}
            }
            """)!;
        person["schema"] = Record("Person", "home:Address");
        Assert.Equal("""{"id":3}""", (await registry.PostAsync("/subjects/person/versions", person)).Text);
        Assert.Equal(
            "\"string\"",
            (string?)(await registry.GetAsync("/schemas/guids/095d71cf-1255-6b9d-5e33-0ad575b3df5d")).Json["schema"]);
        Assert.Equal(
            """[{"context":".","id":3}]""",
            (await registry.GetAsync("/schemas/guids/c7c1ef82-51a9-657d-29d8-d0a6e62cb9ab/ids")).Text);
        Assert.Equal("[]", (await registry.GetAsync($"/schemas/guids/{Guid.Empty}/ids")).Text);
        (await registry.GetAsync($"/schemas/guids/{Guid.Empty}")).AssertError(40403);
        (await registry.GetAsync("/schemas/guids/none")).AssertError(40403);
    }

    [Theory]
    [InlineData("/schemas/ids/1")]
    [InlineData("/subjects/users/versions/1")]
    public async Task The_guid_is_the_same_in_every_format(string path)
    {
        await using var registry = await StartAsync(milena.Broker);
        registry.Http.DefaultRequestHeaders.Add("Confluent-Accept-Unknown-Properties", "true");
        var body = new JsonObject
        {
            ["schemaType"] = "PROTOBUF",
            ["schema"] = "syntax = \"proto3\"; message User { int32 id = 1; }",
        };
        var guid = (string?)(await registry.PostAsync("/subjects/users/versions", body)).Json["guid"];
        Assert.NotNull(guid);
        Assert.Equal(guid, (string?)(await registry.GetAsync($"{path}?format=serialized")).Json["guid"]);
    }

    [Theory]
    [InlineData("Confluent-Accept-Unknown-Properties", "true")]
    [InlineData("User-Agent", "curl/8.5.0")]
    public async Task All_clients_but_old_ones_for_Java_get_all_members(string header, string value)
    {
        await using var registry = await StartAsync(milena.Broker);
        registry.Http.DefaultRequestHeaders.Remove(header);
        registry.Http.DefaultRequestHeaders.Add(header, value);
        var registered = (await registry.PostAsync("/subjects/text/versions", Body("\"string\""))).Json;
        Assert.Equal(
            """{"version":1,"id":1,"guid":"095d71cf-1255-6b9d-5e33-0ad575b3df5d","schemaType":"AVRO","schema":"\"string\""}""",
            registered.ToJsonString(RegistryJson.Relaxed.Options));
        Assert.Equal(
            "095d71cf-1255-6b9d-5e33-0ad575b3df5d",
            (string?)(await registry.GetAsync("/subjects/text/versions/1")).Json["guid"]);
        Assert.Null((await registry.GetAsync("/schemas/ids/1")).Json["version"]);
        Assert.Equal(1, (int?)(await registry.GetAsync("/schemas/ids/1?subject=text")).Json["version"]);
    }

    [Fact]
    public async Task Tags_are_changed_with_a_new_version_and_found_by_their_paths()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync(
            "users",
            """{"type":"record","name":"User","namespace":"shop","fields":[{"name":"id","type":"int"},{"name":"home","type":{"type":"record","name":"Home","fields":[]}}]}""");
        var change = JsonNode.Parse("""
            {
              "tagsToAdd": [
                {"schemaEntity": {"entityPath": "shop.User.id", "entityType": "sr_field"}, "tags": ["PII", "KEY"]},
                {"schemaEntity": {"entityPath": ".shop.Home", "entityType": "sr_record"}, "tags": ["PRIVATE"]}
              ],
              "rulesToMerge": {"domainRules": [{"name": "encrypt", "type": "ENCRYPT"}]}
            }
            """)!;
        Assert.Equal("""{"id":2}""", (await registry.PostAsync("/subjects/users/versions/latest/tags", change)).Text);
        var tagged = (await registry.GetAsync("/subjects/users/versions/2?findTags=PII")).Json;
        Assert.Equal(
            """[{"schemaEntity":{"entityPath":"shop.User.id","entityType":"sr_field"},"tags":["PII","KEY"]}]""",
            tagged["schemaTags"]!.ToJsonString());
        Assert.Equal(
            ("2", "encrypt"),
            ((string?)tagged["metadata"]!["properties"]!["confluent:version"],
                (string?)tagged["ruleSet"]!["domainRules"]![0]!["name"]));
        Assert.Equal(2, (await registry.GetAsync("/schemas/ids/2?findTags=*")).Json["schemaTags"]!.AsArray().Count);

        var removal = JsonNode.Parse(
            """{"tagsToRemove":[{"schemaEntity":{"entityPath":"shop.User.id","entityType":"sr_field"},"tags":["PII","KEY"]}],"rulesToRemove":["encrypt"]}""")!;
        Assert.Equal("""{"id":3}""", (await registry.PostAsync("/subjects/users/versions/2/tags", removal)).Text);
        var left = (await registry.GetAsync("/subjects/users/versions/3?findTags=*")).Json;
        Assert.Equal(
            ("shop.Home", 0),
            ((string?)left["schemaTags"]!.AsArray().Single()!["schemaEntity"]!["entityPath"],
                left["ruleSet"]!["domainRules"]!.AsArray().Count));
        removal["tagsToRemove"]![0]!["schemaEntity"]!["entityPath"] = "shop.Nobody";
        (await registry.PostAsync("/subjects/users/versions/2/tags", removal)).AssertError(42201);
        (await registry.PostAsync("/subjects/users/versions/9/tags", change)).AssertError(40402);
    }

    [Fact]
    public async Task Tags_in_json_schemas_have_paths_too()
    {
        await using var registry = await StartAsync(milena.Broker);
        var body = JsonNode.Parse(
            """{"schemaType":"JSON","schemaTagsToAdd":[{"schemaEntity":{"entityPath":"object.home.object.street","entityType":"sr_field"},"tags":["PII"]}]}""")!;
        body["schema"] = """{"type":"object","properties":{"home":{"type":"object","properties":{"street":{"type":"string"}}}}}""";
        Assert.Equal("""{"id":1}""", (await registry.PostAsync("/subjects/users/versions", body)).Text);
        Assert.Equal(
            """[{"schemaEntity":{"entityPath":"object.home.object.street","entityType":"sr_field"},"tags":["PII"]}]""",
            (await registry.GetAsync("/schemas/ids/1?findTags=PII")).Json["schemaTags"]!.ToJsonString());
    }

    [Fact]
    public async Task The_newest_version_with_some_metadata_is_found()
    {
        await using var registry = await StartAsync(milena.Broker);
        foreach (var major in new[] { "1", "2" })
        {
            var body = Body(User);
            body["metadata"] = new JsonObject
            {
                ["properties"] = new JsonObject { ["major"] = major, ["team"] = "shop" },
            };
            Assert.Equal(200, (await registry.PostAsync("/subjects/users/versions", body)).Status);
        }

        Assert.Equal(
            2, (int?)(await registry.GetAsync("/subjects/users/metadata?key=team&value=shop")).Json["version"]);
        Assert.Equal(
            1,
            (int?)(await registry.GetAsync("/subjects/users/metadata?key=team&value=shop&key=major&value=1"))
                .Json["version"]);
        (await registry.GetAsync("/subjects/users/metadata?key=major&value=3")).AssertError(40403);
        (await registry.GetAsync("/subjects/nobody/metadata?key=major&value=3")).AssertError(40401);
    }

    [Fact]
    public async Task A_version_keeps_the_metadata_and_rules_of_the_one_before_unless_it_brings_others()
    {
        await using var registry = await StartAsync(milena.Broker);
        var body = Body(User);
        body["metadata"] = new JsonObject { ["properties"] = new JsonObject { ["owner"] = "bob" } };
        body["ruleSet"] = JsonNode.Parse("""{"domainRules":[{"name":"encrypt","type":"ENCRYPT"}]}""");
        await registry.PostAsync("/subjects/users/versions", body);

        // A producer that knows the schema alone neither makes a version nor takes the rules away.
        Assert.Equal(1, await registry.RegisterAsync("users", User));
        Assert.Equal(1, (int?)(await registry.PostAsync("/subjects/users", Body(User))).Json["version"]);
        Assert.Equal(
            2,
            await registry.RegisterAsync(
                "users", Record("User", "id:int", """{"name":"name","type":"string","default":""}""")));
        Assert.Equal(
            "encrypt",
            (string?)(await registry.GetAsync("/schemas/ids/2")).Json["ruleSet"]!["domainRules"]![0]!["name"]);
        Assert.Equal(
            3,
            (int?)(
                await registry.PostAsync(
                    "/subjects/users/versions",
                    JsonNode.Parse("""{"metadata":{"properties":{"owner":"alice"}}}""")!)).Json["id"]);
        Assert.Equal(
            "alice",
            (string?)(await registry.GetAsync("/subjects/users/versions/latest")).Json["metadata"]!["properties"]!["owner"]);
    }

    [Fact]
    public async Task Malformed_json_with_tags_is_an_invalid_schema()
    {
        await using var registry = await StartAsync(milena.Broker);
        var body = JsonNode.Parse(
            """{"schema":"{","schemaTagsToAdd":[{"schemaEntity":{"entityPath":"R.a","entityType":"sr_field"},"tags":["PII"]}]}""")!;

        (await registry.PostAsync("/subjects/users/versions", body)).AssertError(42201);
    }

    [Theory]
    [InlineData("""{"domainRules":[{"type":"CEL"}]}""", 42210)]
    [InlineData("""{"domainRules":[{"name":"1st","type":"CEL"}]}""", 42210)]
    [InlineData("""{"domainRules":[{"name":"a"}]}""", 42210)]
    [InlineData("""{"domainRules":[{"name":"a","type":"CEL"},{"name":"a","type":"CEL"}]}""", 42210)]
    [InlineData("""{"domainRules":[{"name":"a","type":"CEL","mode":"UPGRADE"}]}""", 42210)]
    [InlineData("""{"domainRules":[{"name":"a","type":"CEL","mode":"READ","onFailure":"DLQ,NONE"}]}""", 42210)]
    [InlineData("""{"domainRules":"all"}""", 400)]
    [InlineData("[]", 400)]
    public async Task Rules_that_no_client_could_follow_are_refused(string rules, int code)
    {
        await using var registry = await StartAsync(milena.Broker);
        var body = Body(User);
        body["ruleSet"] = JsonNode.Parse(rules);
        (await registry.PostAsync("/subjects/users/versions", body)).AssertError(code);
        (await registry.PutAsync("/config", new JsonObject { ["defaultRuleSet"] = JsonNode.Parse(rules) }))
            .AssertError(code);
        Assert.Equal("[]", (await registry.GetAsync("/subjects")).Text);
    }
}
