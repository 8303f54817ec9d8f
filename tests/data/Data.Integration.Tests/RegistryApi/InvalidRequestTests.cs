using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

[Trait("Set", "Full")]
public sealed class InvalidRequestTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly string User = Record("User", "id:int");

    [Theory]
    [InlineData("")]
    [InlineData("{")]
    [InlineData("[]")]
    [InlineData("\"schema\"")]
    [InlineData("""{"schema":5}""")]
    [InlineData("""{"schema":"\"int\"","references":[null]}""")]
    [InlineData("""{"schema":"\"int\"","references":[{"name":"a"}]}""")]
    [InlineData("""{"schema":"\"int\"","id":"x"}""")]
    [InlineData("""{"schema":"\"int\"","metadata":[]}""")]
    [InlineData("""{"schema":"\"int\"","metadata":{"properties":{"a":{}}}}""")]
    [InlineData("""{"schema":"\"int\"","metadata":{"properties":{"a":"1","a":"2"}}}""")]
    [InlineData("""{"schema":"\ud800"}""")]
    public async Task Malformed_bodies_are_rejected_and_store_nothing(string body)
    {
        await using var registry = await StartAsync(milena.Broker);
        (await registry.SendAsync(HttpMethod.Post, "/subjects/s/versions", body)).AssertError(400);
        Assert.Equal("[]", (await registry.GetAsync("/subjects?deleted=true")).Text);
        Assert.Equal(1, await registry.RegisterAsync("s", User));
    }

    [Fact]
    public async Task A_null_body_is_rejected()
    {
        await using var registry = await StartAsync(milena.Broker);
        (await registry.SendAsync(HttpMethod.Post, "/subjects/s/versions", "null")).AssertError(422);
    }

    [Fact]
    public async Task Bodies_with_a_BOM_CRLF_or_UTF16_are_accepted()
    {
        await using var registry = await StartAsync(milena.Broker);
        var body = $$"""{{{"\r\n"}}  "schema": {{JsonValue.Create($"\uFEFF{User.Replace(",", ",\r\n", StringComparison.Ordinal)}").ToJsonString()}}{{"\r\n"}}}""";
        foreach (var encoding
            in new Encoding[]
            {
                new UTF8Encoding(encoderShouldEmitUTF8Identifier: true),
                new UnicodeEncoding(bigEndian: false, byteOrderMark: true),
                new UnicodeEncoding(bigEndian: true, byteOrderMark: true),
                new UnicodeEncoding(bigEndian: false, byteOrderMark: false)
            })
        {
            using var content = new ByteArrayContent([.. encoding.GetPreamble(), .. encoding.GetBytes(body)]);
            content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
            using var response =
                await registry.Http.PostAsync(new Uri("/subjects/users/versions", UriKind.Relative), content);
            Assert.Equal("""{"id":1}""", await response.Content.ReadAsStringAsync());
        }

        var proto = new JsonObject
        {
            ["schemaType"] = "PROTOBUF",
            ["schema"] = "\uFEFFsyntax = \"proto3\";\r\n// of a shop\r\nmessage User {\r\n  int32 id = 1;\r\n}\r\n"
        };
        Assert.Equal("""{"id":2}""", (await registry.PostAsync("/subjects/proto/versions", proto)).Text);
    }

    [Fact]
    public async Task An_oversized_schema_is_rejected_and_later_registrations_succeed()
    {
        await using var registry = await StartAsync(milena.Broker);
        var fields = Enumerable.Range(0, 60_000).Select(number => $"field{number}:string").ToArray();
        (await registry.PostAsync("/subjects/large/versions", Body(Record("Large", fields)))).AssertError(42209);
        (await registry.PostAsync("/subjects/larger/versions", Body(new string(' ', 5 << 20) + User)))
            .AssertError(42201);
        Assert.Equal("[]", (await registry.GetAsync("/subjects?deleted=true")).Text);
        Assert.Equal(1, await registry.RegisterAsync("small", User));
    }

    [Fact]
    public async Task Deep_nesting_is_accepted_and_excessive_nesting_is_rejected()
    {
        await using var registry = await StartAsync(milena.Broker);
        static string Nested(int levels) =>
            string.Concat(Enumerable.Repeat("""{"type":"array","items":""", levels)) + "\"int\""
            + new string('}', levels);
        Assert.Equal(1, await registry.RegisterAsync("deep", Nested(100)));
        Assert.Equal(Nested(100), (await registry.GetAsync("/subjects/deep/versions/1/schema")).Text);
        (await registry.PostAsync("/subjects/deeper/versions", Body(Nested(100_000)))).AssertError(42201);
        (await registry.PostAsync(
            "/subjects/deeper/versions", new JsonObject { ["schemaType"] = "JSON", ["schema"] = Nested(100_000) }))
            .AssertError(42201);
        (await registry.PostAsync(
            "/subjects/deeper/versions",
            new JsonObject
            {
                ["schemaType"] = "PROTOBUF",
                ["schema"] = string.Concat(Enumerable.Repeat("message A {", 100_000)),
            })).AssertError(42201);
    }

    [Fact]
    public async Task Circular_references_are_refused()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        JsonObject CreateBodyWithReference(string name, string field, string other, int version) => new()
        {
            ["schema"] = Record(name, field),
            ["references"] = new JsonArray(
                new JsonObject { ["name"] = other, ["subject"] = other, ["version"] = version }),
        };
        await registry.RegisterAsync("A", Record("A"));
        Assert.Equal(
            200,
            (await registry.PostAsync("/subjects/B/versions", CreateBodyWithReference("B", "a:A", "A", -1))).Status);

        // Version -1 means latest, so the latest A and the latest B would refer to each other.
        (await registry.PostAsync("/subjects/A/versions", CreateBodyWithReference("A", "b:B", "B", -1)))
            .AssertError(42201);
        Assert.Equal([1], (await registry.GetAsync("/subjects/A/versions")).Numbers);
        Assert.Equal(200, (await registry.GetAsync("/subjects/B/versions/1?format=resolved")).Status);
    }

    [Theory]
    [InlineData("%E2%80%AE")]
    [InlineData("..")]
    [InlineData("%2E%2E%2Fetc")]
    [InlineData(":x")]
    [InlineData("'%22%3B--")]
    public async Task Subject_names_with_special_characters_are_stored_unchanged(string subject)
    {
        await using var registry = await StartAsync(milena.Broker);
        var path = subject == ".." ? "%2E%2E" : subject;
        var response = await registry.PostAsync($"/subjects/{path}/versions", Body(User));
        if (response.Status == 200)
        {
            Assert.Equal([Uri.UnescapeDataString(subject)], (await registry.GetAsync("/subjects")).Texts);
        }
        else
        {
            // HTTP clients remove ".." segments from a path before sending the request.
            Assert.Equal("..", subject);
        }
    }
}
