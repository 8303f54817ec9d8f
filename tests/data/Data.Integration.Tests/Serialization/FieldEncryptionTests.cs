using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Data.Integration.Tests.RegistryApi;
using Milena.Model;
using Milena.Schemas;
using Milena.Schemas.Rules;
using Milena.Schemas.Serdes;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>Rules that encrypt, with the key registry of a real registry.</summary>
[Trait("Set", "Full")]
public sealed class FieldEncryptionTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private const string Secret = "mysecret";
    private const string Deks = "/dek-registry/v1/keks/people/deks";
    private const string PersonSchema = """
        {"type":"record","name":"Person","fields":[{"name":"Id","type":"long"},{"name":"Mail","type":["null","string"],"confluent:tags":["PII"]}]}
        """;

    private static readonly SchemaSerdeOptions Latest = new() { UseLatestVersion = true };
    private static readonly Person Alice = new(1, "alice@example.org");

    private readonly Clock _clock = new();
    private RegistryInTest _server = null!;
    private SchemaRegistryClient _registry = null!;

    public async Task InitializeAsync()
    {
        _server = await RegistryInTest.StartAsync(milena.Broker);
        _registry = Connect(Secret);
    }

    public async Task DisposeAsync()
    {
        _registry.Dispose();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData("AES256_GCM")]
    [InlineData("AES128_GCM")]
    [InlineData("AES256_SIV")]
    public async Task Tagged_fields_are_encrypted_in_each_format(string algorithm)
    {
        var rule = CreateRule(parameter: ("encrypt.dek.algorithm", algorithm));
        await RegisterAsync("avro", PersonSchema, rule);
        await RegisterAsync(
            "json", """{"properties":{"Mail":{"type":["null","string"],"confluent:tags":["PII"]}}}""", rule, "JSON");
        await RegisterAsync(
            "protobuf",
            """
            syntax = "proto3"; package shop; import "confluent/meta.proto";
            message Receipt { string text = 1 [(confluent.field_meta).tags = "PII"]; }
            """,
            rule, "PROTOBUF");
        using var other = Connect(Secret);

        await CheckAsync("avro", Alice, registry => registry.Avro<Person>(Latest));
        await CheckAsync("avro", new Person(2, null), registry => registry.Avro<Person>(Latest));
        await CheckAsync("json", Alice, registry => registry.Json<Person>(Latest));
        await CheckAsync("protobuf", new Receipt { Text = Alice.Mail }, registry => registry.Protobuf<Receipt>(Latest));
        var serde = _registry.Avro<Person>(Latest);
        var first = await serde.WriteAsync(Alice, "avro");
        var second = await serde.WriteAsync(Alice, "avro");
        Assert.Equal(algorithm == "AES256_SIV", first.SequenceEqual(second));

        async Task CheckAsync<T>(string topic, T value, Func<SchemaRegistryClient, ISerde<T>> serdeOf)
        {
            var bytes = await serdeOf(_registry).WriteAsync(value, topic);
            AssertNoPlaintext(bytes);
            Assert.Equal(value, await serdeOf(other).ReadAsync(bytes, topic));
        }
    }

    [Fact]
    public async Task A_repeated_append_is_compared_by_its_decrypted_values()
    {
        const string Topic = "encrypted-events";
        var client = milena.Broker.Client;
        await RegisterAsync(Topic, PersonSchema, CreateRule());
        await client.Admin.CreateTopicAsync(
            Topic, configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true" });

        Assert.Equal(await AppendAsync(Alice), await AppendAsync(Alice));
        await Assert.ThrowsAsync<AppendIdConflictException>(() => AppendAsync(Alice with { Mail = "bob@example.org" }));

        Task<long> AppendAsync(Person person) => client.Keys.AppendRecordsAsync(
            Topic, "a", KeyVersion.Any, [new KeyRecord<Person>(person)], _registry.Avro<Person>(Latest), appendId: "1");
    }

    [Fact]
    public async Task An_append_of_a_narrower_or_other_type_is_no_retry()
    {
        const string Topic = "typed-events";
        var client = milena.Broker.Client;
        await client.Admin.CreateTopicAsync(
            Topic, configs: new Dictionary<string, string> { [KeyIndexes.Setting] = "true" });
        var rated = new RatedPerson(Alice.Id, Alice.Mail, Stars: 5);
        var json = new SchemaSerdeOptions { Subject = SubjectNames.Record };
        var avro = new SchemaSerdeOptions { Subject = SubjectNames.TopicRecord };

        await AppendAsync("plain", rated, Milena.Client.Serdes.Json<RatedPerson>());
        await AssertConflictAsync("plain", Alice, Milena.Client.Serdes.Json<Person>());
        await AppendAsync("json", rated, _registry.Json<RatedPerson>(json));
        await AssertConflictAsync("json", Alice, _registry.Json<Person>(json));
        await AppendAsync("avro", rated, _registry.Avro<RatedPerson>(avro));
        await AssertConflictAsync("avro", Alice, _registry.Avro<Person>(avro));
        await AppendAsync("same fields", Alice, _registry.Json<Person>(json));
        await AssertConflictAsync("same fields", new Leaver(Alice.Id, Alice.Mail), _registry.Json<Leaver>(json));

        await RegisterAsync(Topic, PersonSchema, CreateRule());
        var version = await AppendAsync("upgraded", Alice, _registry.Avro<Person>(Latest));
        var withStars = PersonSchema[..^2] + """,{"name":"Stars","type":"int","default":3}]}""";
        await RegisterAsync(Topic, withStars, CreateRule());
        using var upgraded = Connect(Secret);
        Assert.Equal(version, await AppendAsync("upgraded", Alice, upgraded.Avro<Person>(Latest)));
        await AppendAsync("encrypted", rated, upgraded.Avro<RatedPerson>(Latest));
        await AssertConflictAsync("encrypted", Alice, upgraded.Avro<Person>(Latest));

        Task<long> AppendAsync<T>(string id, T value, ISerde<T> serde) =>
            client.Keys.AppendRecordsAsync(Topic, "a", KeyVersion.Any, [new KeyRecord<T>(value)], serde, appendId: id);

        Task AssertConflictAsync<T>(string id, T value, ISerde<T> serde) =>
            Assert.ThrowsAsync<AppendIdConflictException>(() => AppendAsync(id, value, serde));
    }

    /// <summary>
    /// The stored keys and the data are what Confluent's .NET serializer wrote for <see cref="Alice"/>.
    /// </summary>
    [Theory]
    [InlineData(
        "ENCRYPT", "AES256_GCM", "0",
        "Jwe1oklNX5ou4/T2fYp22XGbX9rDXFPxv9Vddd+Zuh88rek49dZDt5ir6ARNdgzmaOkubunjdphTfQTPdc4=",
        "AgJ4Z3ljMkpEVFpoeXBxY296SEVIN1ByUVFvdm9CRmpaOTY0VTJZU0JLdUdaNXV2ZitwM2pQN0c5MG44MTFU")]
    [InlineData(
        "ENCRYPT", "AES128_GCM", "1",
        "Pkk/qjXh3f1FEel1CDMizbr1WRo6jAHdCs7GOVD3VO5sitY3rTMy7Alw+sQ15A==",
        "AgKIAUFBQUFBQUc0Z3FnUExlTy9kZVl3NkNHdFlZOWh5QXNES0srcGdmYVNidWJVa0F4WlpOZC8vUHYydlQwTTQrWE5ZNzA9")]
    [InlineData(
        "ENCRYPT", "AES256_SIV", "0",
        "Aq9f6GuZYCgjleZy6AnBsIBkXfyue/FRhnbcT8VOXwd/Pk89RUeZAVdl8m411r90yznBM6/GDVSImTVcMGM72jxLqV9GXU1R7+QRfmy25DRtsADHdK7hs8TJm6z8UA==",
        "AgJYczlBcWh3Nm1xTU16Yy8yeHU3OU91Snk2NzNibk1ZK3RTK1RoMFFKV0dBZlI=")]
    [InlineData(
        "ENCRYPT_PAYLOAD", "AES256_GCM", "0",
        "9Hsz2GsgRzxMTua/GKNgGeQyACTDprxDsG/iDPar/H+kMaJrFTo1A+IyqXihyEct/XkvTVZNeLb7Ps89ZgI=",
        "RX5tPwvzrrppE3EyhHdpAq8Usz59mm/vq3EiulQwrey1Voj5MDptb2dUT/FpnMPP")]
    public async Task Records_of_Confluents_serializer_are_read(
        string type, string algorithm, string expiryDays, string key, string data)
    {
        var rule = CreateRule(type, parameter: ("encrypt.dek.algorithm", algorithm));
        rule["params"]!["encrypt.dek.expiry.days"] = expiryDays;
        await RegisterAsync("users", PersonSchema, rule, list: type == "ENCRYPT" ? "domainRules" : "encodingRules");
        await _server.PostAsync(
            "/dek-registry/v1/keks",
            new JsonObject { ["name"] = "people", ["kmsType"] = "local-kms", ["kmsKeyId"] = "mykey" });
        await _server.PostAsync(
            $"{Deks}/users-value", new JsonObject { ["algorithm"] = algorithm, ["encryptedKeyMaterial"] = key });

        Assert.Equal(
            Alice, await _registry.Avro<Person>().ReadAsync([0, 0, 0, 0, 1, .. Convert.FromBase64String(data)]));
    }

    [Fact]
    public async Task A_whole_record_is_encrypted_on_its_way_through_a_topic()
    {
        await RegisterAsync("sealed", PersonSchema, CreateRule("ENCRYPT_PAYLOAD"), list: "encodingRules");
        var client = milena.Broker.Client;
        await client.SendAsync("sealed", 1, Alice, _registry.Avro<Person>(Latest));

        var deadline = Wait.Token();
        using var other = Connect(Secret);
        await using var consumer = client.CreateConsumer<int, Person>(
            ["sealed"], group: null, values: other.Avro<Person>());
        Assert.Equal(Alice, (await consumer.NextAsync(deadline)).Value);
        AssertNoPlaintext(await _registry.Avro<Person>(Latest).WriteAsync(Alice, "sealed"));
    }

    [Fact]
    public async Task A_person_whose_key_is_deleted_is_forgotten_by_running_readers_and_others_are_not()
    {
        await RegisterAsync(
            "users", PersonSchema, CreateRule("ENCRYPT_BY_OWNER", parameter: ("encrypt.owner.field", "Id")));
        var serde = _registry.Avro<Person>(Latest);
        var bob = new Person(2, "bob@example.org");
        var ofAlice = await serde.WriteAsync(Alice);
        var ofBob = await serde.WriteAsync(bob);
        Assert.Equal(Alice, await serde.ReadAsync(ofAlice));

        Assert.Equal(204, (await _server.DeleteAsync($"{Deks}/users-value@1")).Status);
        _clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(Alice, await serde.ReadAsync(ofAlice));
        await AssertRejectedAsync("is deleted", () => serde.WriteAsync(Alice));

        Assert.Equal(204, (await _server.DeleteAsync($"{Deks}/users-value@1?permanent=true&force=true")).Status);
        _clock.Advance(TimeSpan.FromMinutes(1));
        await AssertRejectedAsync("no data key of 'users-value@1'", () => serde.ReadAsync(ofAlice));
        Assert.Equal(bob, await serde.ReadAsync(ofBob));

        // A person who comes back gets a new key, which opens none of the old records.
        Assert.Equal(Alice, await serde.ReadAsync(await serde.WriteAsync(Alice)));
        await AssertRejectedAsync("cannot be decrypted", () => serde.ReadAsync(ofAlice));
    }

    [Fact]
    public async Task A_person_who_returns_right_after_the_deletion_has_readable_records()
    {
        await RegisterAsync(
            "users", PersonSchema, CreateRule("ENCRYPT_BY_OWNER", parameter: ("encrypt.owner.field", "Id")));
        using var runningReader = Connect(Secret);
        var writer = _registry.Avro<Person>(Latest);
        var reader = runningReader.Avro<Person>();
        var old = await writer.WriteAsync(Alice);
        Assert.Equal(Alice, await reader.ReadAsync(old));

        await _server.DeleteAsync($"{Deks}/users-value@1");
        Assert.Equal(204, (await _server.DeleteAsync($"{Deks}/users-value@1?permanent=true&force=true")).Status);
        // The registry has delayed its response by this time.
        _clock.Advance(TimeSpan.FromSeconds(1));
        var returned = await writer.WriteAsync(Alice);

        using var newReader = Connect(Secret);
        Assert.Equal(Alice, await newReader.Avro<Person>().ReadAsync(returned));
        Assert.Equal(Alice, await reader.ReadAsync(returned));
        await AssertRejectedAsync("cannot be decrypted", () => reader.ReadAsync(old));
        Assert.DoesNotContain("earlyErasures", (await _server.GetAsync("/dek-registry/v1/keks/people")).Text);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(HttpStatusCode.Forbidden)]
    public async Task A_writer_does_not_poll_a_registry_that_tells_no_deletions(HttpStatusCode? rejection)
    {
        await RegisterAsync(
            "users", PersonSchema, CreateRule("ENCRYPT_BY_OWNER", parameter: ("encrypt.owner.field", "Id")));
        await _registry.Avro<Person>(Latest).WriteAsync(Alice);
        using var handler = new RegistryWithoutCount(rejection);
        using var registry = new SchemaRegistryClient(
            _server.Url, new() { KeyServices = [new LocalKeyService(Secret)], Time = _clock, Handler = handler });
        var writer = registry.Avro<Person>(Latest);

        for (var i = 0; i < 10; i++)
        {
            AssertNoPlaintext(await writer.WriteAsync(Alice));
            _clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(1, handler.CountRequests);
    }

    [Fact]
    public async Task A_writer_sees_a_soft_deletion_within_a_minute_whatever_its_cache()
    {
        await RegisterAsync("users", PersonSchema, CreateRule());
        using var registry = new SchemaRegistryClient(
            _server.Url,
            new() { KeyServices = [new LocalKeyService(Secret)], Time = _clock, KeyMaxAge = TimeSpan.FromHours(1) });
        var writer = registry.Avro<Person>(Latest);
        await writer.WriteAsync(Alice);

        await _server.DeleteAsync($"{Deks}/users-value");
        _clock.Advance(TimeSpan.FromMinutes(1));

        await AssertRejectedAsync("is deleted", () => writer.WriteAsync(Alice));
    }

    [Theory]
    [InlineData("shop.Card", "shop.Card.number")]
    [InlineData("other.Card", "/other.Card")]
    [InlineData("shop.Note", null)]
    public async Task An_Any_holds_no_secret_field_and_no_unknown_type(string packedType, string? refused)
    {
        const string schema = """
            syntax = "proto3"; package shop; import "confluent/meta.proto"; import "google/protobuf/any.proto";
            message Envelope { google.protobuf.Any content = 1; }
            message Card { string number = 1 [(confluent.field_meta).tags = "PII"]; }
            message Note { string text = 1; }
            """;
        await RegisterAsync("users", schema, CreateRule(), "PROTOBUF");
        var rules = DataRules.Of(await _registry.GetVersionAsync("users-value"), RuleMode.Write)!;
        var url = Encoding.ASCII.GetBytes($"/{packedType}");
        byte[] any = [10, (byte)url.Length, .. url, 18, 3, 10, 1, 65];
        byte[] envelope = [10, (byte)any.Length, .. any];

        var error = Xunit.Record.Exception(() => rules.Run(envelope, [0]));

        Assert.Equal(refused, error?.Message.Split(" is in a google.protobuf.Any")[0]);
        Assert.Equal(refused, rules.FindPlaintext(envelope, [0]));
    }

    [Fact]
    public async Task An_expired_key_gets_a_new_version_and_old_records_stay_readable()
    {
        await RegisterAsync("users", PersonSchema, CreateRule(parameter: ("encrypt.dek.expiry.days", "1")));
        var serde = _registry.Avro<Person>(Latest);
        var old = await serde.WriteAsync(Alice);
        _clock.Advance(TimeSpan.FromDays(2));
        var young = await serde.WriteAsync(Alice);

        Assert.Equal([1, 2], (await _server.GetAsync($"{Deks}/users-value/versions")).Numbers);
        Assert.Equal((Alice, Alice), (await serde.ReadAsync(old), await serde.ReadAsync(young)));
    }

    [Fact]
    public async Task Without_the_key_a_record_is_never_written_and_is_read_only_as_its_rule_allows()
    {
        await RegisterAsync("users", PersonSchema, CreateRule(onFailure: "NONE"));
        await RegisterAsync("strict", PersonSchema, CreateRule());
        var bytes = await _registry.Avro<Person>(Latest).WriteAsync(Alice);
        var strict = await _registry.Avro<Person>(Latest).WriteAsync(Alice, "strict");
        foreach (var secret in new[] { null, "wrong" })
        {
            using var stranger = Connect(secret);
            var serde = stranger.Avro<Person>(Latest);
            await AssertRejectedAsync("Rule failed: hide", () => serde.WriteAsync(Alice));
            await AssertRejectedAsync("Rule failed: hide", () => serde.ReadAsync(strict, "strict"));
            Assert.NotEqual(Alice.Mail, (await serde.ReadAsync(bytes)).Mail);
        }

        // So the REST proxy, SQL, Connect and the command line run rules. The name of a failed rule comes from a
        // header.
        var rules = DataRules.Of(await _registry.GetVersionAsync("users-value"), RuleMode.Write)!;
        Assert.Contains(
            "no encryption keys",
            Assert.Throws<RuleException>(() => rules.Run(new byte[] { 2, 2, 2, 97 }, passed: "hide")).Message);
        await Assert.ThrowsAsync<InvalidSchemaException>(
            () => _registry.Avro<Person>(Latest with { RunRules = false }).WriteAsync(Alice));
    }

    [Theory]
    [InlineData("""{"properties":{"Id":{"type":"integer","confluent:tags":["PII"]}}}""")]
    [InlineData("""{"properties":{"Mail":{"confluent:tags":["PII"]}}}""")]
    [InlineData("""{"properties":{"mail":{"type":"string","confluent:tags":["PII"]}}}""")]
    [InlineData("""{"properties":{"Mail":{"oneOf":[{"type":"null"},{"type":"string","confluent:tags":["PII"]}]}}}""")]
    [InlineData("""{"properties":{"Id":{}},"additionalProperties":{"type":"string","confluent:tags":["PII"]}}""")]
    public async Task A_tagged_value_that_cannot_be_encrypted_is_refused(string schema)
    {
        await RegisterAsync("users", schema, CreateRule(), "JSON");
        await AssertRejectedAsync("cannot be encrypted", () => _registry.Json<Person>(Latest).WriteAsync(Alice));
    }

    /// <summary>TAGGED stands for a string with the tag, and MAIL for an object that has one as its property.</summary>
    [Theory]
    [InlineData("""{"anyOf":[{"properties":{"Id":{"type":"integer"}}},MAIL]}""")]
    [InlineData("""{"oneOf":[{"additionalProperties":false},{"properties":{"Id":{"const":2},"Mail":TAGGED}}]}""")]
    [InlineData("""{"dependentSchemas":{"Id":MAIL}}""")]
    [InlineData("""{"dependencies":{"Id":MAIL,"Mail":["Id"]}}""")]
    [InlineData("""{"if":MAIL,"then":true}""")]
    [InlineData("""{"properties":{"Id":{}},"unevaluatedProperties":TAGGED}""")]
    [InlineData("""{"$dynamicRef":"#/$defs/it","$defs":{"it":MAIL}}""")]
    [InlineData("""{"items":[{}],"additionalItems":MAIL}""", """[1,{"Mail":"a@example.org"}]""")]
    [InlineData("""{"type":"array","unevaluatedItems":MAIL}""", """[{"Mail":"a@example.org"}]""")]
    [InlineData("""{"type":"array","contains":MAIL}""", """[{"Mail":"a@example.org"}]""")]
    [InlineData(
        """{"properties":{"Mail":{"oneOf":[{"$ref":"#/$defs/it","confluent:tags":["PII"]}]}},"$defs":{"it":{"type":"string"}}}""")]
    [InlineData(
        """{"items":{"$ref":"#/$defs/it","confluent:tags":["PII"]},"$defs":{"it":{"type":"string"}}}""",
        """["a@example.org"]""")]
    [InlineData("""{"items":TAGGED}""", """["a@example.org"]""")]
    [InlineData("TAGGED", "\"a@example.org\"")]
    public async Task A_tag_anywhere_in_a_json_schema_keeps_its_value_from_being_written_in_clear(
        string schema, string data = """{"Id":1,"Mail":"a@example.org"}""")
    {
        await RegisterAsync("users", WithTags(schema), CreateRule(), "JSON");
        await AssertRejectedAsync(
            "cannot be encrypted", () => _registry.Json<JsonElement>(Latest).WriteAsync(JsonElement.Parse(data)));
    }

    [Theory]
    [InlineData("""{"anyOf":[MAIL,{"properties":{"Id":{},"Mail":TAGGED}}]}""")]
    [InlineData(
        """{"oneOf":[{"properties":{"Id":{"const":2},"Mail":{}}},{"properties":{"Id":{"const":1},"Mail":TAGGED}}]}""")]
    [InlineData(
        """{"oneOf":[{"properties":{"Id":{"const":1}}},{"properties":{"Id":{"const":2,"confluent:tags":["PII"]}}}],"allOf":[MAIL]}""")]
    [InlineData("""{"properties":{"Mail":TAGGED},"dependentSchemas":{"Id":MAIL}}""")]
    public async Task A_value_that_several_parts_of_a_json_schema_describe_is_encrypted(string schema)
    {
        await RegisterAsync("users", WithTags(schema), CreateRule(), "JSON");
        var serde = _registry.Json<Person>(Latest);
        var bytes = await serde.WriteAsync(Alice);
        AssertNoPlaintext(bytes);
        Assert.Equal(Alice, await serde.ReadAsync(bytes));
    }

    [Fact]
    public async Task A_record_is_refused_if_its_ciphertext_would_lead_readers_to_another_alternative()
    {
        const string schema = """
            {"oneOf":[{"properties":{"Id":{"const":2}}},
                      {"properties":{"Id":{"const":1},"Mail":{"type":"string","pattern":"@","confluent:tags":["PII"]}}}]}
            """;
        await RegisterAsync("users", schema, CreateRule(), "JSON");
        await AssertRejectedAsync("Readers would not decrypt", () => _registry.Json<Person>(Latest).WriteAsync(Alice));
    }

    [Fact]
    public async Task A_tagged_value_is_found_at_any_depth()
    {
        const int levels = 130;
        const string schema =
            """{"type":["null","object"],"properties":{"Mail":TAGGED,"Next":{"allOf":[{"anyOf":[{"$ref":"#"}]}]}}}""";
        await RegisterAsync("users", WithTags(schema), CreateRule(), "JSON");
        var rules = DataRules.Of(await _registry.GetVersionAsync("users-value"), RuleMode.Write)!;
        var data = string.Concat(Enumerable.Repeat("""{"Next":""", levels)) + """{"Mail":"a"}"""
            + new string('}', levels);
        Assert.Contains(
            "no encryption keys", Assert.Throws<RuleException>(() => rules.Run(Encoding.UTF8.GetBytes(data))).Message);
    }

    [Fact]
    public async Task A_producer_cannot_lose_a_tag_that_stands_in_a_referenced_schema()
    {
        await _server.RegisterAsync("person", PersonSchema);
        var first = RegistryInTest.Body(
            """{"type":"record","name":"Visit","fields":[{"name":"Guest","type":"Person"}]}""");
        first["references"] = JsonNode.Parse("""[{"name":"Person","subject":"person","version":1}]""");
        first["ruleSet"] = new JsonObject { ["domainRules"] = new JsonArray(CreateRule()) };
        await _server.PostAsync("/subjects/users-value/versions", first);

        AssertNoPlaintext(await _registry.Avro<Visit>(Latest).WriteAsync(new(Alice)));
        Assert.Equal(
            42210,
            (await Assert.ThrowsAsync<RegistryException>(() => _registry.Avro<Visit>().WriteAsync(new(Alice))))
                .ErrorCode);
    }

    [Fact]
    public async Task A_producer_cannot_look_up_a_version_that_has_the_rule_and_not_yet_the_tag()
    {
        var untagged = PersonSchema.Replace(""","confluent:tags":["PII"]""", "", StringComparison.Ordinal);
        var rules = new JsonObject { ["domainRules"] = new JsonArray(CreateRule()) };
        await _server.PutAsync("/config/users-value", new JsonObject { ["defaultRuleSet"] = rules });
        await _server.RegisterAsync("users-value", untagged);
        await RegisterAsync("users", PersonSchema, CreateRule());

        var serde = _registry.Avro<Person>(new() { AutoRegister = false, Schema = new(SchemaFormat.Avro, untagged) });
        Assert.Contains(
            "in clear", (await Assert.ThrowsAsync<InvalidSchemaException>(() => serde.WriteAsync(Alice))).Message);
    }

    [Fact]
    public async Task An_owner_that_another_rule_encrypts_is_refused_and_gets_no_keys()
    {
        var first = CreateRule();
        var second = CreateRule("ENCRYPT_BY_OWNER", parameter: ("encrypt.owner.field", "Mail"));
        second["name"] = "forget";
        second["tags"] = new JsonArray("OWN");
        var body = RegistryInTest.Body(RegistryInTest.Record("Note", "Text:string", "Mail:string"));
        body["metadata"] = JsonNode.Parse("""{"tags":{"**Mail":["PII"],"**Text":["OWN"]}}""");
        body["ruleSet"] = new JsonObject { ["domainRules"] = new JsonArray(first, second) };
        await _server.PostAsync("/subjects/users-value/versions", body);

        var writing = _registry.Avro<Note>(Latest).WriteAsync(new("hello", "a@example.org"));
        while (!writing.IsCompleted)
        {
            Assert.DoesNotContain("@", (await _server.GetAsync(Deks)).Text, StringComparison.Ordinal);
        }

        await AssertRejectedAsync("names the owner", () => writing);
    }

    [Fact]
    public async Task Writers_that_race_for_keys_at_two_registries_use_the_same_ones()
    {
        var body = RegistryInTest.Body(RegistryInTest.Record("Note", "Text:string", "Mail:string"));
        body["metadata"] = JsonNode.Parse("""{"tags":{"**Text":["PII"]}}""");
        body["ruleSet"] = new JsonObject
        {
            ["domainRules"] = new JsonArray(CreateRule("ENCRYPT_BY_OWNER", parameter: ("encrypt.owner.field", "Mail"))),
        };
        await _server.PostAsync("/subjects/users-value/versions", body);
        await using var next = await RegistryInTest.StartAsync(milena.Broker, _server.Topic);
        using var other = new SchemaRegistryClient(next.Url, new() { KeyServices = [new LocalKeyService(Secret)] });
        Note[] notes = [new("1", "a/b"), new("2", "a%2Fb"), new("3", "a b+c?"), new("4", ":.x:ä@"), new("5", "a/../b")];

        var written = await Task.WhenAll(
            from note in notes
            from client in new[] { _registry, other }
            select client.Avro<Note>(Latest)
                .WriteAsync(note));

        using var reader = Connect(Secret);
        Assert.Equal(notes.SelectMany(note => new[] { note, note }),
            await Task.WhenAll(written.Select(bytes => reader.Avro<Note>().ReadAsync(bytes))));
    }

    [Fact]
    public async Task A_field_of_protobuf_that_the_encrypting_version_lacks_is_not_dropped()
    {
        const string schema = """
            syntax = "proto3"; package shop; import "confluent/meta.proto";
            message Purchase { string customer = 1 [(confluent.field_meta) = { tags: ["PII"] }]; }
            """;
        await RegisterAsync("users", schema, CreateRule(), "PROTOBUF");
        var serde = _registry.Protobuf<Purchase>(Latest);
        AssertNoPlaintext(await serde.WriteAsync(new() { Customer = Alice.Mail }));
        var purchase = new Purchase { Customer = Alice.Mail, Total = new() { Cents = 5 } };
        Assert.Contains(
            "field 4 of 'shop.Purchase'",
            (await Assert.ThrowsAsync<FormatException>(() => serde.WriteAsync(purchase))).Message);
    }

    [Fact]
    public async Task A_producer_with_the_schema_of_its_type_cannot_get_around_the_rule()
    {
        // The first version is the type's own, and has no rule.
        var clear = await _registry.Avro<Person>().WriteAsync(Alice);
        var follower = _registry.Avro<Person>(Latest);
        await follower.WriteAsync(Alice);
        await RegisterAsync("users", PersonSchema, CreateRule());

        using var restarted = Connect(Secret);
        Assert.Equal(
            42210,
            (await Assert.ThrowsAsync<RegistryException>(() => restarted.Avro<Person>().WriteAsync(Alice))).ErrorCode);
        await Assert.ThrowsAsync<InvalidSchemaException>(
            () => restarted.Avro<Person>(new() { AutoRegister = false }).WriteAsync(Alice));
        // A new version would inherit the rule, but not the tag.
        var untagged =
            await Assert.ThrowsAsync<RegistryException>(() => restarted.Avro<RatedPerson>().WriteAsync(new(1, "a")));
        Assert.Contains("no field with the tag 'PII'", untagged.Message);
        Assert.Equal(Alice, await restarted.Avro<Person>(Latest).ReadAsync(clear));

        _clock.Advance(TimeSpan.FromMinutes(1));
        AssertNoPlaintext(
            await Wait.UntilAsync(() => follower.WriteAsync(Alice), bytes => !bytes.SequenceEqual(clear)));
    }

    [Fact]
    public async Task A_new_version_must_keep_the_field_that_the_metadata_tags()
    {
        const string path = "/subjects/users-value/versions";
        await _server.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        var first = RegistryInTest.Body(RegistryInTest.Record("User", "Mail:string"));
        first["metadata"] = JsonNode.Parse("""{"tags":{"**.Mail":["PII"]}}""");
        first["ruleSet"] = new JsonObject { ["domainRules"] = new JsonArray(CreateRule()) };
        await _server.PostAsync(path, first);

        (await _server.PostAsync(path, RegistryInTest.Body(RegistryInTest.Record("User", "MAIL:string"))))
            .AssertError(42210);
        await _server.RegisterAsync("users-value", RegistryInTest.Record("User", "Mail:string", "Age:int"));
    }

    [Theory]
    [InlineData("AVRO", """
        {"type":"record","name":"User","fields":[{"name":"mail","type":"string","confluent:tags":["PII"]},
        {"name":"friend","type":["null","User"]},
        {"name":"OTHER","type":"string"},{"name":"phone","type":"string","confluent:tags":["TAG"]}]}
        """)]
    [InlineData("JSON", """
        {"type":"object","properties":{"mail":{"type":"string","confluent:tags":["PII"]},"OTHER":{"type":"string"},
        "home":{"type":"object","properties":{"phone":{"type":"string","confluent:tags":["TAG"]}}}}}
        """)]
    [InlineData("PROTOBUF", """
        syntax = "proto3"; package shop; import "confluent/meta.proto";
        message User {
          message Home { string phone = 1 [(confluent.field_meta) = { tags: ["TAG"] }]; }
          string mail = 1 [(confluent.field_meta) = { tags: ["PII"] }]; string OTHER = 2; Home home = 3; }
        """)]
    public async Task A_new_version_must_keep_the_tag_of_each_field(string format, string template)
    {
        await _server.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        var tagged = template.Replace("TAG", "PII", StringComparison.Ordinal);
        var misspelled = template.Replace("TAG", "PIII", StringComparison.Ordinal);
        await RegisterAsync("users", tagged, CreateRule(), format);

        Assert.Matches(
            "42210.*lacks the tag of the field .*phone", await RegisterWithoutRulesAsync(misspelled, format));

        var otherChange = tagged.Replace("OTHER", "town", StringComparison.Ordinal);
        Assert.Contains("\"id\"", await RegisterWithoutRulesAsync(otherChange, format), StringComparison.Ordinal);
    }

    /// <summary>PARTS stands for copies of the part, each with a name for OWNER and a tag for TAG.</summary>
    [Theory]
    [InlineData(
        "AVRO",
        """{"type":"record","name":"User","fields":[PARTS{"name":"mail","type":"string","confluent:tags":["PII"]}]}""",
        """
        {"name":"OWNER","type":{"type":"record","name":"OWNER.Address",
        "fields":[{"name":"street","type":"string","confluent:tags":["TAG"]}]}},
        """)]
    [InlineData(
        "JSON",
        """{"oneOf":[PARTS{"properties":{"mail":{"type":"string","confluent:tags":["PII"]}}}]}""",
        """{"title":"OWNER","properties":{"street":{"type":"string","confluent:tags":["TAG"]}}},""")]
    [InlineData(
        "PROTOBUF",
        """
        syntax = "proto3"; import "confluent/meta.proto";
        message User { string mail = 1 [(confluent.field_meta).tags = "PII"]; } PARTS
        """,
        """
        message OWNER {
          message Address { string street = 1 [(confluent.field_meta).tags = "TAG"]; }
          Address address = 1; }
        """)]
    public async Task An_unencrypted_field_may_have_the_name_of_an_encrypted_one(
        string format, string template, string part)
    {
        await _server.PutAsync("/config", new JsonObject { ["compatibility"] = "NONE" });
        var billing = CreatePart("billing", "PII");
        var warehouse = CreatePart("warehouse", "PUBLIC");
        await RegisterAsync("users", CreateSchema(billing), CreateRule(), format);

        var added = await RegisterWithoutRulesAsync(CreateSchema(billing + warehouse), format);
        var untagged = await RegisterWithoutRulesAsync(CreateSchema(CreatePart("billing", "PIII") + warehouse), format);
        var removed = await RegisterWithoutRulesAsync(CreateSchema(warehouse), format);

        Assert.Contains("\"id\"", added, StringComparison.Ordinal);
        Assert.Matches("42210.*lacks the tag of the field .*street", untagged);
        Assert.Contains("\"id\"", removed, StringComparison.Ordinal);

        string CreatePart(string owner, string tag) =>
            part.Replace("OWNER", owner, StringComparison.Ordinal).Replace("TAG", tag, StringComparison.Ordinal);

        string CreateSchema(string parts) => template.Replace("PARTS", parts, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_request_may_name_tags_to_remove_while_one_field_keeps_the_tag()
    {
        const string Schema = """
            {"type":"record","name":"User","fields":[{"name":"mail","type":"string","confluent:tags":["PII"]},
            {"name":"phone","type":"string","confluent:tags":["PII"]}]}
            """;
        await RegisterAsync("users", Schema, CreateRule());

        Assert.Contains("\"id\"", await RemoveTagsAsync("User.phone"), StringComparison.Ordinal);
        Assert.Matches("42210.*no field with the tag", await RemoveTagsAsync("User.phone", "User.mail"));

        async Task<string> RemoveTagsAsync(params string[] fields)
        {
            var removals = fields.Select(
                field => new
                {
                    schemaEntity = new { entityPath = field, entityType = "sr_field" },
                    tags = new JsonArray("PII"),
                });
            var body = RegistryInTest.Body(Schema);
            body["schemaTagsToRemove"] = JsonSerializer.SerializeToNode(removals);
            return (await _server.PostAsync("/subjects/users-value/versions", body)).Text;
        }
    }

    [Fact]
    public async Task Keys_outlive_their_registry_and_are_deleted_in_two_steps()
    {
        await RegisterAsync("users", PersonSchema, CreateRule());
        var bytes = await _registry.Avro<Person>(Latest).WriteAsync(Alice);
        await using var next = await RegistryInTest.StartAsync(milena.Broker, _server.Topic);
        using var reader = new SchemaRegistryClient(next.Url, new() { KeyServices = [new LocalKeyService(Secret)] });
        Assert.Equal(Alice, await reader.Avro<Person>().ReadAsync(bytes));

        const string kek = "/dek-registry/v1/keks/people";
        (await next.PostAsync(Deks, new JsonObject { ["subject"] = "users-value", ["encryptedKeyMaterial"] = "AAAA" }))
            .AssertError(40971);
        (await next.PostAsync(Deks, new JsonObject { ["subject"] = "other", ["encryptedKeyMaterial"] = "?" }))
            .AssertError(42271);
        (await next.DeleteAsync(kek)).AssertError(42272);
        (await next.DeleteAsync($"{Deks}/users-value?permanent=true")).AssertError(40471);
        await next.DeleteAsync($"{Deks}/users-value");
        Assert.Empty((await _server.GetAsync(Deks)).Texts);
        await next.DeleteAsync(kek);
        (await next.PostAsync($"{Deks}/users-value/undelete", new JsonObject())).AssertError(40472);
        await next.PostAsync($"{kek}/undelete", new JsonObject());
        await next.PostAsync($"{Deks}/users-value/undelete", new JsonObject());
        Assert.Equal(["users-value"], (await _server.GetAsync(Deks)).Texts);
    }

    [Fact]
    public void Aes_siv_gives_the_vector_of_rfc_5297()
    {
        var key = Convert.FromHexString("fffefdfcfbfaf9f8f7f6f5f4f3f2f1f0f0f1f2f3f4f5f6f7f8f9fafbfcfdfeff");
        var associated = Convert.FromHexString("101112131415161718191a1b1c1d1e1f2021222324252627");
        var data = AesSiv.Encrypt(key, associated, Convert.FromHexString("112233445566778899aabbccddee"));
        Assert.Equal("85632d07c6e8f37f950acd320a2ecc9340c02b9690c4dc04daef7f6afe5c", Convert.ToHexStringLower(data));
        data[^1] ^= 1;
        Assert.ThrowsAny<System.Security.Cryptography.CryptographicException>(
            () => AesSiv.Decrypt(key, associated, data));
    }

    private static string WithTags(string schema) => schema
        .Replace("MAIL", """{"properties":{"Mail":TAGGED}}""", StringComparison.Ordinal)
        .Replace("TAGGED", """{"type":"string","confluent:tags":["PII"]}""", StringComparison.Ordinal);

    private static void AssertNoPlaintext(byte[] bytes) =>
        Assert.DoesNotContain("example.org", Encoding.Latin1.GetString(bytes), StringComparison.Ordinal);

    private static async Task AssertRejectedAsync(string reason, Func<Task> call) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<RuleException>(call)).Message, StringComparison.Ordinal);

    private static JsonObject CreateRule(
        string type = "ENCRYPT", string onFailure = "ERROR", (string Name, string Value)? parameter = null)
    {
        var parameters = new JsonObject
        {
            ["encrypt.kek.name"] = "people",
            ["encrypt.kms.type"] = "local-kms",
            ["encrypt.kms.key.id"] = "mykey",
        };
        if (parameter is { } extra)
        {
            parameters[extra.Name] = extra.Value;
        }

        return new()
        {
            ["name"] = "hide",
            ["type"] = type,
            ["tags"] = new JsonArray("PII"),
            ["params"] = parameters,
            ["onFailure"] = onFailure,
        };
    }

    private SchemaRegistryClient Connect(string? secret) =>
        new(_server.Url, new() { KeyServices = secret is null ? [] : [new LocalKeyService(secret)], Time = _clock });

    private async Task RegisterAsync(
        string topic, string schema, JsonObject rule, string type = "AVRO", string list = "domainRules")
    {
        var response = await _server.PostAsync(
            $"/subjects/{topic}-value/versions",
            new JsonObject
            {
                ["schema"] = schema,
                ["schemaType"] = type,
                ["ruleSet"] = new JsonObject { [list] = new JsonArray(rule.DeepClone()) },
            });
        Assert.True(response.Status == 200, response.Text);
    }

    /// <returns>The text of the response.</returns>
    private async Task<string> RegisterWithoutRulesAsync(string schema, string format)
    {
        var body = RegistryInTest.Body(schema);
        body["schemaType"] = format;
        return (await _server.PostAsync("/subjects/users-value/versions", body)).Text;
    }

    [AvroName("Person")]
    public sealed record Person(long Id, string? Mail);

    [AvroName("Visit")]
    public sealed record Visit(Person Guest);

    public sealed record Leaver(long Id, string? Mail);

    public sealed record Note(string Text, string Mail);

    [AvroName("Person")]
    public sealed record RatedPerson(long Id, string? Mail, int Stars = 3);

    /// <param name="rejection">Null to ignore the parameter that asks for the count, as other registries do.</param>
    private sealed class RegistryWithoutCount(HttpStatusCode? rejection) : DelegatingHandler(new SocketsHttpHandler())
    {
        public int CountRequests { get; private set; }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request.RequestUri is { Query: "?erasures=true" } uri)
            {
                CountRequests++;
                if (rejection is { } status)
                {
                    return new HttpResponseMessage(status);
                }

                request.RequestUri = new Uri(uri.GetLeftPart(UriPartial.Path));
            }

            return await base.SendAsync(request, cancellationToken);
        }
    }

    /// <summary>
    /// Keys and cached responses age by it. Timeouts and retries of requests follow the machine's clock, as the
    /// registry does.
    /// </summary>
    private sealed class Clock() : FakeTimeProvider(DateTimeOffset.UtcNow)
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            // On a busy machine, a writer would stop waiting for the registry, and keep its cached key.
            var isErasureCheck = dueTime == TimeSpan.FromMilliseconds(500);
            return System.CreateTimer(callback, state, isErasureCheck ? Wait.Timeout : dueTime, period);
        }
    }
}
