using System.Collections.Immutable;
using System.Runtime.Serialization;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Data.Integration.Tests.RegistryApi;
using Milena.Schemas;
using Milena.Schemas.Rules;
using Milena.Schemas.Serdes;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>Which version a serializer chooses, and which values it refuses.</summary>
public sealed class SerializerValidationTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private static readonly SchemaSerdeOptions Latest = new() { UseLatestVersion = true };

    private RegistryInTest _server = null!;
    private SchemaRegistryClient _registry = null!;

    public async Task InitializeAsync()
    {
        _server = await RegistryInTest.StartAsync(milena.Broker);
        _registry = new SchemaRegistryClient(_server.Url);
    }

    public async Task DisposeAsync()
    {
        _registry.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_version_is_chosen_by_its_metadata()
    {
        var first = await RegisterAsync("users", RegistryInTest.Record("Count", "Cents:long"), release: "1 & 2");
        await RegisterAsync("users", RegistryInTest.Record("Count", "Cents:long"), release: "3");
        var serde = _registry.Avro<Count>(
            new() { UseLatestWithMetadata = new Dictionary<string, string> { ["release"] = "1 & 2" } });
        var bytes = await serde.WriteAsync(new(1));
        Assert.Equal([0, 0, 0, 0, (byte)first, 2], bytes);
        Assert.Equal(new Count(1), await serde.ReadAsync(await _registry.Avro<Count>(Latest).WriteAsync(new(1))));
    }

    [Fact]
    public async Task A_strict_serializer_refuses_a_version_that_cannot_read_its_own_schema()
    {
        await RegisterAsync("narrow", RegistryInTest.Record("Count", "Cents:int"));
        await RegisterAsync("wide", RegistryInTest.Record("Count", "Cents:double"));
        await _registry.Protobuf<Purchase>().WriteAsync(new(), "purchases");
        var strict = Latest with { StrictCompatibility = true };

        await _registry.Avro<Count>(Latest).WriteAsync(new(1), "narrow");
        await _registry.Avro<Count>(strict).WriteAsync(new(1), "wide");
        await _registry.Protobuf<Purchase>(strict).WriteAsync(new(), "purchases");
        await Assert.ThrowsAsync<InvalidSchemaException>(
            () => _registry.Avro<Count>(strict).WriteAsync(new(1), "narrow"));
    }

    [Fact]
    public async Task Json_is_validated_when_it_is_written_and_read()
    {
        await RegisterAsync("users", """{"properties":{"Cents":{"type":"integer","minimum":0}}}""", "JSON");
        var serde = _registry.Json<Count>(Latest with { ValidateJson = true });
        Assert.Equal(new Count(1), await serde.ReadAsync(await serde.WriteAsync(new(1))));
        Assert.StartsWith(
            "/Cents", (await Assert.ThrowsAsync<FormatException>(() => serde.WriteAsync(new(-1)))).Message);
        var wrong = await _registry.Json<Count>(Latest).WriteAsync(new(-1));
        await Assert.ThrowsAsync<FormatException>(() => serde.ReadAsync(wrong));
    }

    [Fact]
    public async Task Field_rules_are_checked_in_each_format()
    {
        const string rules = """ "confluent:rules":[{"name":"positive","expr":"this > 0 ? '' : 'too small'"}]""";
        await RegisterAsync("avro", RegistryInTest.Record("Count", $$"""{"name":"Cents","type":"long",{{rules}}}"""));
        await RegisterAsync("json", $$"""{"properties":{"Cents":{"type":"integer",{{rules}} } } }""", "JSON");
        await RegisterAsync(
            "protobuf",
            """
            syntax = "proto3"; package shop; import "confluent/meta.proto";
            message Money { int64 cents = 1 [(confluent.field_meta) = {rules: [{name: "positive", expr: "this > 0", doc: "too small"}]}]; }
            """,
            "PROTOBUF");
        var checking = Latest with { CheckFieldRules = true };

        await CheckAsync("avro", _registry.Avro<Count>(checking), new(1), new(0));
        await CheckAsync("json", _registry.Json<Count>(checking), new(1), new(0));
        await CheckAsync("protobuf", _registry.Protobuf<Money>(checking), new() { Cents = 1 }, new());
        await _registry.Avro<Count>(Latest).WriteAsync(new(0), "avro");

        static async Task CheckAsync<T>(string topic, ISerde<T> serde, T good, T bad)
        {
            await serde.WriteAsync(good, topic);
            var rejected = await Assert.ThrowsAsync<RuleException>(() => serde.WriteAsync(bad, topic));
            Assert.Equal("Rule failed: positive. $.cents: too small", rejected.Message, ignoreCase: true);
        }
    }

    [Fact]
    public async Task Avro_refuses_a_value_whose_data_it_would_lose()
    {
        var serde = _registry.Avro<Account>();
        var account = new Account("alice") { Note = "ignored" };
        Assert.Equal("ALICE", (await serde.ReadAsync(await serde.WriteAsync(account))).Shown);
        Assert.Equal(await serde.WriteAsync(account), await serde.WriteAsync(new Proxy("alice")));

        account.Pay(5);
        await AssertLostAsync("Account.Balance", account);
        await AssertLostAsync("Account.Tags", new Account("alice") { Tags = { "new" } });
        await AssertLostAsync("its member Rate", new Savings("alice"));

        async Task AssertLostAsync(string member, Account value) =>
            Assert.Contains(
                member, (await Assert.ThrowsAsync<NotSupportedException>(() => serde.WriteAsync(value))).Message);
    }

    [Fact]
    public async Task Avro_accepts_read_only_members_only_if_the_constructor_recreates_their_values()
    {
        var serde = _registry.Avro<Route>();
        var route = new Route("a b");
        Assert.Equal("b", (await serde.ReadAsync(await serde.WriteAsync(route))).Stops[1].Name);

        route.Stops[1].Name = "c";
        Assert.Contains(
            "Route.Stops", (await Assert.ThrowsAsync<NotSupportedException>(() => serde.WriteAsync(route))).Message);
    }

    [Fact]
    public async Task SearchesContexts_finds_unqualified_subjects_in_other_contexts_except_for_serializers()
    {
        await _server.RegisterAsync("other", "\"int\"");
        Assert.Equal(1, await _server.RegisterAsync(":.west:users-value", "\"long\""));
        (await _server.GetAsync("/subjects/users-value/versions/latest")).AssertError(40401);
        (await _server.PostAsync("/subjects/users-value", RegistryInTest.Body("\"long\""))).AssertError(40401);

        await using var searching =
            await RegistryInTest.StartAsync(milena.Broker, _server.Topic, new() { SearchesContexts = true });
        using var client = new SchemaRegistryClient(searching.Url);
        Assert.Equal(
            ":.west:users-value",
            (string?)(await searching.GetAsync("/subjects/users-value/versions/latest")).Json["subject"]);
        Assert.Equal(200, (await searching.PostAsync("/subjects/users-value", RegistryInTest.Body("\"long\""))).Status);
        Assert.Equal("\"long\"", (await searching.GetAsync("/schemas/ids/1/schema?subject=users-value")).Text);
        Assert.Equal("\"int\"", (await searching.GetAsync("/schemas/ids/1/schema")).Text);
        (await searching.GetAsync("/subjects/:.east:users-value/versions/latest")).AssertError(40401);
        Assert.Equal(
            40401,
            (await Assert.ThrowsAsync<RegistryException>(() => client.Avro<long>(Latest).WriteAsync(1))).ErrorCode);
    }

    [Fact]
    public async Task A_registry_that_cannot_catch_up_does_not_guess_the_context_of_an_id()
    {
        await using var broker = await MilenaTestBroker.StartAsync();
        await using var searching = await RegistryInTest.StartAsync(broker, options: new() { SearchesContexts = true });
        await searching.RegisterAsync("other", "\"int\"");
        await broker.KillAsync();

        Assert.Equal("\"int\"", (await searching.GetAsync("/schemas/ids/1/schema?subject=other")).Text);
        (await searching.GetAsync("/schemas/ids/1/schema?subject=users-value")).AssertError(50002);
    }

    [Fact]
    public async Task Schemas_are_listed_by_their_rules_and_aliases()
    {
        await _server.RegisterAsync("plain", "\"int\"");
        await _server.SendAsync(
            HttpMethod.Post,
            "/subjects/ruled/versions",
            """{"schema":"\"long\"","ruleSet":{"domainRules":[{"name":"a","type":"CEL"}]}}""");
        await _server.PutAsync("/config/nick", new JsonObject { ["alias"] = "plain" });

        Assert.Equal(
            "ruled",
            (string?)Assert.Single((await _server.GetAsync("/schemas?ruleType=CEL")).Json.AsArray())!["subject"]);
        Assert.Equal("[]", (await _server.GetAsync("/schemas?subjectPrefix=ni")).Text);
        var found = Assert.Single((await _server.GetAsync("/schemas?subjectPrefix=ni&aliases=true")).Json.AsArray())!;
        Assert.Equal(("plain", """["nick"]"""), ((string?)found["subject"], found["aliases"]!.ToJsonString()));
    }

    private async Task<int> RegisterAsync(string topic, string schema, string type = "AVRO", string release = "0")
    {
        var metadata = new JsonObject { ["properties"] = new JsonObject { ["release"] = release } };
        var response = await _server.PostAsync(
            $"/subjects/{topic}-value/versions",
            new JsonObject { ["schema"] = schema, ["schemaType"] = type, ["metadata"] = metadata });
        Assert.True(response.Status == 200, response.Text);
        return (int)response.Json["id"]!;
    }

    public sealed record Count(long Cents);

    public class Account(string name)
    {
        public string Name { get; } = name;

        public string Shown { get; } = name.ToUpperInvariant();

        public long Balance { get; private set; }

        public List<string> Tags { get; } = [];

        [IgnoreDataMember]
        public string? Note { get; set; }

        public void Pay(long cents) => Balance += cents;
    }

    public sealed class Route
    {
        public Route(string text)
        {
            Text = text;
            Stops = [.. text.Split(' ').Select(name => new Stop(this) { Name = name })];
        }

        public string Text { get; }

        public List<Stop> Stops { get; }

        public object SyncRoot { get; } = new();

        public ImmutableArray<int> Unset { get; }
    }

    public sealed class Stop(Route route)
    {
        public Route Route { get; } = route;

        public string Name { get; set; } = "";
    }

    private sealed class Proxy(string name) : Account(name);

    private sealed class Savings(string name) : Account(name)
    {
        public int Rate { get; set; }
    }
}
