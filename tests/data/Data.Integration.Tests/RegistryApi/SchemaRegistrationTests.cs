using System.Text.Json.Nodes;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class SchemaRegistrationTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly string User = Record("User", "id:int");
    private static readonly string UserWithName = Record(
        "User", "id:int", """{"name":"name","type":"string","default":""}""");

    [Fact]
    public async Task A_schema_is_found_by_its_id_its_version_and_its_text()
    {
        await using var registry = await StartAsync(milena.Broker);
        var response = await registry.PostAsync("/subjects/users-value/versions", Body(User));
        Assert.Equal((200, """{"id":1}""", MediaType), (response.Status, response.Text, response.MediaType));
        Assert.Equal(
            new JsonObject { ["schema"] = User }.ToString(),
            (await registry.GetAsync("/schemas/ids/1")).Json.ToString());
        Assert.Equal(User, (await registry.GetAsync("/schemas/ids/1/schema")).Text);
        Assert.Equal(User, (await registry.GetAsync("/subjects/users-value/versions/latest/schema")).Text);
        Assert.Equal(["users-value"], (await registry.GetAsync("/subjects")).Texts);
        Assert.Equal([1], (await registry.GetAsync("/subjects/users-value/versions")).Numbers);
        Assert.Equal(
            """[{"subject":"users-value","version":1}]""", (await registry.GetAsync("/schemas/ids/1/versions")).Text);
        foreach (var found
            in new[]
            {
                await registry.GetAsync("/subjects/users-value/versions/1"),
                await registry.PostAsync("/subjects/users-value", Body(User)),
            })
        {
            Assert.Equal(
                ("users-value", 1, 1, User),
                ((string?)found.Json["subject"], (int?)found.Json["version"], (int?)found.Json["id"],
                    (string?)found.Json["schema"]));
        }
    }

    [Fact]
    public async Task The_same_schema_has_one_id_in_all_subjects_and_one_version_in_each()
    {
        await using var registry = await StartAsync(milena.Broker);
        Assert.Equal(1, await registry.RegisterAsync("a", User));
        Assert.Equal(1, await registry.RegisterAsync("a", User.Replace(",", " ,\n ")));
        Assert.Equal(2, await registry.RegisterAsync("a", UserWithName));
        Assert.Equal(2, await registry.RegisterAsync("b", UserWithName));
        Assert.Equal([1, 2], (await registry.GetAsync("/subjects/a/versions")).Numbers);
        Assert.Equal([1], (await registry.GetAsync("/subjects/b/versions")).Numbers);
        Assert.Equal(["a", "b"], (await registry.GetAsync("/schemas/ids/2/subjects")).Texts);
    }

    [Fact]
    public async Task Missing_resources_return_Confluent_error_codes()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("users", User);
        Assert.Contains("subject 'nobody'", (await registry.GetAsync("/subjects/nobody/versions")).AssertError(40401));
        (await registry.GetAsync("/subjects/nobody/versions/1")).AssertError(40401);
        (await registry.PostAsync("/subjects/nobody", Body(User))).AssertError(40401);
        Assert.Contains("has no version 7", (await registry.GetAsync("/subjects/users/versions/7")).AssertError(40402));
        Assert.Contains("has the id 99", (await registry.GetAsync("/schemas/ids/99")).AssertError(40403));
        (await registry.PostAsync("/subjects/users", Body(UserWithName))).AssertError(40403);
        (await registry.GetAsync("/subjects/users/versions/0")).AssertError(42202);
        (await registry.GetAsync("/subjects/users/versions/newest")).AssertError(42202);
        (await registry.GetAsync("/exporters")).AssertError(404);
    }

    [Fact]
    public async Task Bad_requests_are_refused_and_store_nothing()
    {
        await using var registry = await StartAsync(milena.Broker);
        (await registry.PostAsync("/subjects/s/versions", Body("""{"type":"record","name":"User"}""")))
            .AssertError(42201);
        (await registry.PostAsync("/subjects/s/versions", Body(""))).AssertError(42201);
        (await registry.PostAsync("/subjects/s/versions", new JsonObject { ["schema"] = User, ["schemaType"] = "XML" }))
            .AssertError(42201);
        (await registry.PostAsync("/subjects/a%0Ab/versions", Body(User))).AssertError(42208);
        (await registry.SendAsync(HttpMethod.Post, "/subjects/s/versions", "{")).AssertError(400);
        (await registry.SendAsync(
            HttpMethod.Post, "/subjects/s/versions", "schema=x", "application/x-www-form-urlencoded")).AssertError(415);
        (await registry.SendAsync(HttpMethod.Patch, "/subjects/s/versions", "{}")).AssertError(405);
        Assert.Equal("[]", (await registry.GetAsync("/subjects?deleted=true")).Text);
    }

    [Fact]
    public async Task A_subject_may_have_slashes_percent_signs_and_any_letters()
    {
        await using var registry = await StartAsync(milena.Broker);
        string[] names = ["a/b", "a%2Fb", "100%", "größe", "a b", "a+b"];
        foreach (var name in names)
        {
            await registry.RegisterAsync(Uri.EscapeDataString(name), User);
            Assert.Equal(
                name,
                (string?)(await registry.GetAsync($"/subjects/{Uri.EscapeDataString(name)}/versions/1"))
                    .Json["subject"]);
        }

        Assert.Equal(names.Order(StringComparer.Ordinal), (await registry.GetAsync("/subjects")).Texts);
    }

    [Fact]
    public async Task References_are_resolved_and_protect_their_targets_from_deletion()
    {
        await using var registry = await StartAsync(milena.Broker);
        await registry.RegisterAsync("address", Record("Address", "street:string"));
        var person = new JsonObject
        {
            ["schema"] = Record("Person", "home:Address"),
            ["references"] = new JsonArray(
                new JsonObject { ["name"] = "Address", ["subject"] = "address", ["version"] = 1 }),
        };
        Assert.Equal(2, (int?)(await registry.PostAsync("/subjects/person/versions", person)).Json["id"]);
        Assert.Equal(
            "address", (string?)(await registry.GetAsync("/schemas/ids/2")).Json["references"]![0]!["subject"]);

        // Serializers send the schema with its references inlined. That text must map to the same ID.
        var resolved = (await registry.GetAsync("/schemas/ids/2/schema?format=resolved")).Text;
        Assert.Contains("street", resolved, StringComparison.Ordinal);
        Assert.Equal(2, await registry.RegisterAsync("person", resolved));
        Assert.Equal([2], (await registry.GetAsync("/subjects/address/versions/1/referencedby")).Numbers);
        (await registry.DeleteAsync("/subjects/address/versions/1")).AssertError(42206);
        (await registry.DeleteAsync("/subjects/address")).AssertError(42206);

        // Existing data may still need the soft-deleted Person, so Address cannot be permanently deleted first.
        Assert.Equal([1], (await registry.DeleteAsync("/subjects/person")).Numbers);
        Assert.Equal([1], (await registry.DeleteAsync("/subjects/address")).Numbers);
        (await registry.DeleteAsync("/subjects/address?permanent=true")).AssertError(42206);
        Assert.Equal([1], (await registry.DeleteAsync("/subjects/person?permanent=true")).Numbers);
        Assert.Equal([1], (await registry.DeleteAsync("/subjects/address?permanent=true")).Numbers);
    }

    [Fact]
    public async Task A_reference_to_a_missing_subject_makes_a_schema_invalid()
    {
        await using var registry = await StartAsync(milena.Broker);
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
    public async Task A_protobuf_schema_has_the_same_id_as_text_and_as_a_serialized_descriptor()
    {
        await using var registry = await StartAsync(milena.Broker);
        var body = new JsonObject
        {
            ["schemaType"] = "PROTOBUF",
            ["schema"] = "syntax = \"proto3\"; message User { int32 id = 1; }",
        };
        Assert.Equal("""{"id":1}""", (await registry.PostAsync("/subjects/users/versions", body)).Text);
        Assert.Contains(
            "message User", (await registry.GetAsync("/schemas/ids/1/schema")).Text, StringComparison.Ordinal);
        var descriptor = (await registry.GetAsync("/schemas/ids/1/schema?format=serialized")).Text;
        Assert.NotEmpty(Convert.FromBase64String(descriptor));
        body["schema"] = descriptor;
        Assert.Equal("""{"id":1}""", (await registry.PostAsync("/subjects/users/versions", body)).Text);
    }

    [Fact]
    public async Task Each_context_has_its_own_id_sequence()
    {
        await using var registry = await StartAsync(milena.Broker);
        Assert.Equal(1, await registry.RegisterAsync("a", User));
        Assert.Equal(1, await registry.RegisterAsync(":.test:a", UserWithName));
        Assert.Equal(UserWithName, (await registry.GetAsync("/contexts/.test/subjects/a/versions/1/schema")).Text);
        Assert.Equal(UserWithName, (await registry.GetAsync("/contexts/.test/schemas/ids/1/schema")).Text);
        Assert.Equal(UserWithName, (await registry.GetAsync("/schemas/ids/1/schema?subject=:.test:a")).Text);
        Assert.Equal(User, (await registry.GetAsync("/schemas/ids/1/schema")).Text);
        Assert.Equal([".", ".test"], (await registry.GetAsync("/contexts")).Texts);
        Assert.Equal([":.test:a"], (await registry.GetAsync("/contexts/.test/subjects")).Texts);
        Assert.Equal([":.test:a", "a"], (await registry.GetAsync("/subjects?subjectPrefix=:*:a")).Texts);
    }
}
