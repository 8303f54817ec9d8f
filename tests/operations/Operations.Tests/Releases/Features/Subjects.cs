using System.Net;
using System.Text.Json.Nodes;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>Schemas of each format with references; a context, settings, a mode, rules and encryption keys.</summary>
internal sealed class Subjects(Fixture fixture) : Feature(fixture, "0.2.0")
{
    private const string Address = """{"type":"record","name":"Address","fields":[{"name":"city","type":"string"}]}""";
    private const string Money = """syntax = "proto3"; message Money { int64 cents = 1; }""";
    private const string Invoice = """syntax = "proto3"; import "money.proto"; message Invoice { Money sum = 1; }""";
    private const string Keys = "dek-registry/v1/keks";

    private const string Rules = """
        {"domainRules":[{"name":"named","kind":"CONDITION","mode":"WRITE","type":"CEL","expr":"message.city != ''"}]}
        """;

    private static readonly string[] Names =
        ["address", "customer", "tag", "article", "money", "invoice", ":.test:address", "checked", "retired"];

    private static readonly string[] SchemaFields = ["version", "id", "schema", "references", "metadata", "ruleSet"];

    public override async Task CreateAsync()
    {
        await RegisterAsync("address", "AVRO", Address);
        await RegisterAsync("tag", "JSON", """{"type":"string","maxLength":9}""");
        await RegisterAsync("article", "JSON", """{"properties":{"tag":{"$ref":"tag.json"}}}""", ("tag.json", "tag"));
        await RegisterAsync("money", "PROTOBUF", Money);
        await RegisterAsync("invoice", "PROTOBUF", Invoice, ("money.proto", "money"));
        await RegisterAsync(":.test:address", "AVRO", Address);
        await RegisterAsync("retired", "AVRO", "\"int\"");
        await RegisterAsync("retired", "AVRO", "\"long\"");
        await CallAsync(HttpMethod.Delete, "subjects/retired/versions/1");
        await CallAsync(HttpMethod.Post, "subjects/checked/versions", new JsonObject
        {
            ["schema"] = Address,
            ["metadata"] = JsonNode.Parse("""{"properties":{"owner":"shop"}}"""),
            ["ruleSet"] = JsonNode.Parse(Rules),
        });
        var strict = new JsonObject { ["compatibility"] = "FULL_TRANSITIVE" };
        await CallAsync(HttpMethod.Put, "config/customer", strict);
        if (Fixture.Release is "0.4.0" or "0.5.0")
        {
            // The mirror's failback sends the subject to the source. Their mirror then removes a setting that it lacks.
            await Fixture.MirrorSource.CallAsync(
                HttpMethod.Put, $"{Fixture.MirrorSource.Registry}/config/customer", strict);
        }

        await CallAsync(HttpMethod.Put, "mode/tag", new JsonObject { ["mode"] = "READONLY" });
        if (Fixture.IsAtLeast("0.3.0"))
        {
            var key = new JsonObject { ["name"] = "people", ["kmsType"] = "local-kms", ["kmsKeyId"] = "main" };
            await CallAsync(HttpMethod.Post, Keys, key);
            var dataKey = new JsonObject { ["subject"] = "customer", ["encryptedKeyMaterial"] = "c2VhbGVk" };
            await CallAsync(HttpMethod.Post, $"{Keys}/people/deks", dataKey);
        }
    }

    public override async Task WorkAsync(int round)
    {
        var known = (await CallAsync(HttpMethod.Get, "schemas?deleted=true")).AsArray();
        var added = ListRounds(round, earlier => $$""",{"name":"note{{earlier}}","type":"int","default":0}""");
        var registered = await RegisterCustomerAsync($$"""{"name":"home","type":"Address"}{{string.Concat(added)}}""");
        Assert.DoesNotContain((int)registered["id"]!, known.Select(schema => (int)schema!["id"]!));
        var latest = await CallAsync(HttpMethod.Get, "subjects/customer/versions/latest");
        Assert.Equal(round + 1, (int)latest["version"]!);

        // The default compatibility would allow the removal of a field.
        const string OnlyWork = """{"name":"work","type":["null","Address"],"default":null}""";
        await AssertRejectedAsync(HttpStatusCode.Conflict, RegisterCustomerAsync(OnlyWork));
        await AssertRejectedAsync(HttpStatusCode.UnprocessableEntity, RegisterAsync("tag", "JSON", "{}"));
        await AssertRejectedAsync(HttpStatusCode.UnprocessableEntity, CallAsync(HttpMethod.Delete, "subjects/money"));
    }

    public override async Task DescribeAsync(Facts facts)
    {
        foreach (var subject in Names)
        {
            List<string> lines = [];
            foreach (var version in (await CallAsync(HttpMethod.Get, $"subjects/{subject}/versions")).AsArray())
            {
                var schema = await CallAsync(HttpMethod.Get, $"subjects/{subject}/versions/{version}");
                lines.Add($"type: {schema["schemaType"] ?? "AVRO"}");
                lines.AddRange(JsonText.ListFields(schema, SchemaFields));
            }

            facts[$"subject {subject}"] = [.. lines];
        }

        facts["settings of subjects"] =
        [
            $"customer: {(await CallAsync(HttpMethod.Get, "config/customer"))["compatibilityLevel"]}",
            $"tag: {(await CallAsync(HttpMethod.Get, "mode/tag"))["mode"]}",
            $"retired: {(await CallAsync(HttpMethod.Get, "subjects/retired/versions?deleted=true")).ToJsonString()}",
        ];
        if (Fixture.IsAtLeast("0.3.0"))
        {
            var key = await CallAsync(HttpMethod.Get, $"{Keys}/people");
            var dataKey = await CallAsync(HttpMethod.Get, $"{Keys}/people/deks/customer");
            facts["encryption keys"] =
            [
                .. JsonText.ListFields(key, "kmsType", "kmsKeyId"),
                .. JsonText.ListFields(dataKey, "version", "algorithm", "encryptedKeyMaterial"),
            ];
        }
    }

    private static async Task AssertRejectedAsync(HttpStatusCode expected, Task call) =>
        Assert.Equal(expected, (await Assert.ThrowsAsync<HttpRequestException>(() => call)).StatusCode);

    private Task<JsonNode> RegisterCustomerAsync(string fields) => RegisterAsync(
        "customer", "AVRO", $$"""{"type":"record","name":"Customer","fields":[{{fields}}]}""", ("Address", "address"));

    private Task<JsonNode> RegisterAsync(
        string subject, string type, string schema, (string Name, string Subject)? reference = null)
    {
        var body = new JsonObject { ["schemaType"] = type, ["schema"] = schema };
        if (reference is var (name, referenced))
        {
            body["references"] =
                new JsonArray(new JsonObject { ["name"] = name, ["subject"] = referenced, ["version"] = 1 });
        }

        return CallAsync(HttpMethod.Post, $"subjects/{subject}/versions", body);
    }

    private Task<JsonNode> CallAsync(HttpMethod method, string path, JsonNode? body = null) =>
        Node.CallAsync(method, $"{Node.Registry}/{path}", body);
}
