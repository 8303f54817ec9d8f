using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Data.Integration.Tests.RegistryApi;
using Milena.Schemas;
using Milena.Schemas.Rules;
using Milena.Schemas.Serdes;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>Rules that stand in a registry, registered by plain HTTP, and run by serializers.</summary>
public sealed class SchemaRuleTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private readonly CancellationToken _deadline = Wait.Token();
    private RegistryInTest _server = null!;
    private SchemaRegistryClient _registry = null!;

    private MilenaClient Client => milena.Broker.Client;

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
    public async Task A_condition_lets_good_records_pass_and_refuses_bad_ones()
    {
        await RegisterAsync("payments-value", """
            {
              "schema": "{\"type\":\"record\",\"name\":\"Payment\",\"fields\":[{\"name\":\"Amount\",\"type\":\"long\"},{\"name\":\"Payer\",\"type\":[\"null\",\"string\"],\"default\":null}]}",
              "ruleSet": {"domainRules": [{"name": "positive", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "message.Amount > 0 && message.Payer != null"}]}
            }
            """);
        // With the newest version, and with the same schema registered again, which then has its rules too.
        foreach (var serde in new[]
        {
            _registry.Avro<Payment>(new() { UseLatestVersion = true }),
            _registry.Avro<Payment>(),
        })
        {
            await Client.SendAsync("payments", 1, new Payment(5, "Alice"), serde);
            var rejected = await Assert.ThrowsAsync<RuleException>(
                async () => await Client.SendAsync("payments", 2, new Payment(-5, "Bob"), serde));
            Assert.Equal(
                "Rule failed: positive. Expr failed: 'message.Amount > 0 && message.Payer != null'", rejected.Message);
        }

        await using var consumer = Client.CreateConsumer<int, Payment>(
            ["payments"], group: null, values: _registry.Avro<Payment>());
        Assert.Equal("Alice", (await consumer.NextAsync(_deadline)).Value!.Payer);
        var second = await consumer.NextAsync(_deadline);
        Assert.Equal((1, 1L), (second.Key, second.Offset));
    }

    [Fact]
    public async Task Fields_are_changed_by_their_tags_in_each_format()
    {
        // Written in capitals, and read without all but the last two letters.
        const string rules = """
            {"domainRules": [
              {"name": "capitals", "kind": "TRANSFORM", "mode": "WRITE", "type": "CEL_FIELD", "tags": ["PII"], "expr": "typeName == 'STRING'; value.upperAscii()"},
              {"name": "mask", "kind": "TRANSFORM", "mode": "READ", "type": "CEL_FIELD", "tags": ["PII"], "expr": "typeName == 'STRING'; '***' + value.substring(value.size() - 2)"}
            ]}
            """;
        await AddRulesAsync("people-avro", _registry.Avro<Payment>(), new(1, "Alice"), rules, tagged: "**.Payer");
        await AddRulesAsync("people-json", _registry.Json<Payment>(), new(1, "Alice"), rules, tagged: "$.Payer");
        await AddRulesAsync(
            "people-protobuf",
            _registry.Protobuf<Purchase>(),
            new() { Customer = "Alice" },
            rules,
            tagged: "**.customer");

        await CheckAsync(
            "people-avro",
            _registry.Avro<Payment>(new() { UseLatestVersion = true }),
            _registry.Avro<Payment>(new() { RunRules = false }),
            new(1, "Alice"),
            new(1, "***CE"),
            new(1, "ALICE"));
        await CheckAsync(
            "people-json",
            _registry.Json<Payment>(new() { UseLatestVersion = true }),
            _registry.Json<Payment>(new() { RunRules = false }),
            new(1, "Alice"),
            new(1, "***CE"),
            new(1, "ALICE"));
        await CheckAsync(
            "people-protobuf",
            _registry.Protobuf<Purchase>(new() { UseLatestVersion = true }),
            _registry.Protobuf<Purchase>(new() { RunRules = false }),
            new() { Customer = "Alice", Total = new Money { Cents = 5 } },
            new() { Customer = "***CE", Total = new Money { Cents = 5 } },
            new() { Customer = "ALICE", Total = new Money { Cents = 5 } });

        static async Task CheckAsync<T>(string topic, ISerde<T> serde, ISerde<T> plain, T written, T read, T stored)
        {
            var bytes = await serde.WriteAsync(written, topic);
            Assert.Equal((read, stored), (await serde.ReadAsync(bytes, topic), await plain.ReadAsync(bytes, topic)));
        }
    }

    [Fact]
    public async Task Refused_records_go_to_the_topic_that_the_rule_names()
    {
        await RegisterAsync("orders-value", """
            {
              "schema": "{\"type\":\"record\",\"name\":\"Payment\",\"fields\":[{\"name\":\"Amount\",\"type\":\"long\"},{\"name\":\"Payer\",\"type\":[\"null\",\"string\"],\"default\":null}]}",
              "ruleSet": {"domainRules": [
                {"name": "small", "doc": "Large orders need a signature.", "kind": "CONDITION", "type": "CEL", "expr": "message.Amount < 100", "onFailure": "DLQ,NONE", "params": {"dlq.topic": "refused"}}
              ]}
            }
            """);
        var serde = _registry.Avro<Payment>(new() { DeadLetters = Client });
        var rejected = await Assert.ThrowsAsync<RuleException>(
            async () => await Client.SendAsync("orders", 1, new Payment(500, "Alice"), serde));
        Assert.Equal("Rule failed: small. Large orders need a signature.", rejected.Message);
        await rejected.DeadLetter!;

        await using var consumer = Client.CreateConsumer<byte[], string>(["refused"], group: null);
        var letter = await consumer.NextAsync(_deadline);
        Assert.Equal("""{"Amount":500,"Payer":{"string":"Alice"}}""", letter.Value);
        Assert.Equal(
            [
                "__rule.name=small",
                "__rule.mode=WRITE",
                "__rule.subject=orders-value",
                "__rule.topic=orders",
                "__rule.exception=Large orders need a signature."
            ],
            letter.Headers.Select(header => $"{header.Key}={Encoding.UTF8.GetString(header.Value!)}"));

        // As JSON and with the rule's headers, this record exceeds the limit.
        var large = new Payment(500, new string('x', (1 << 20) - 128));
        await (await Assert.ThrowsAsync<RuleException>(() => serde.WriteAsync(large, "orders"))).DeadLetter!;
        Assert.Contains(large.Payer!, (await consumer.NextAsync(_deadline)).Value);

        // Without a client, the record is refused all the same.
        Assert.Contains(
            "DeadLetters is not set",
            (await Assert.ThrowsAsync<RuleException>(() => _registry.Avro<Payment>().WriteAsync(new(500), "orders")))
                .Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Older_data_is_brought_to_the_newest_version()
    {
        await _server.PutAsync("/config/moves-value", new JsonObject { ["compatibility"] = "NONE" });
        const string first = """{"schema": "{\"type\":\"record\",\"name\":\"Move\",\"fields\":[{\"name\":\"Name\",\"type\":\"string\"},{\"name\":\"Steps\",\"type\":\"int\"}]}"}""";
        await RegisterAsync("moves-value", first);
        var old = await _registry.Avro<OldMove>().WriteAsync(new("Alice", 3), "moves");
        await RegisterAsync("moves-value", first.Replace("Name\\\"", "FullName\\\"", StringComparison.Ordinal).TrimEnd('}') + """
            , "ruleSet": {"migrationRules": [
              {"name": "rename", "kind": "TRANSFORM", "mode": "UPGRADE", "type": "JSONATA", "expr": "$merge([$sift($, function($v, $k) {$k != 'Name'}), {'FullName': $.'Name'}])"},
              {"name": "back", "kind": "TRANSFORM", "mode": "DOWNGRADE", "type": "JSONATA", "expr": "{'Name': FullName, 'Steps': Steps}"}
            ]}}
            """);
        Assert.Equal(
            new NewMove("Alice", 3),
            await _registry.Avro<NewMove>(new() { UseLatestVersion = true }).ReadAsync(old, "moves"));
        var recent = await _registry.Avro<NewMove>().WriteAsync(new("Bob", 4), "moves");
        Assert.Equal(
            new OldMove("Bob", 4),
            await _registry.Avro<OldMove>(new() { SchemaId = old[4] }).ReadAsync(recent, "moves"));
    }

    [Fact]
    public async Task Data_of_deleted_versions_is_migrated_whether_an_id_or_a_guid_names_them()
    {
        await _server.PutAsync("/config/runs-value", new JsonObject { ["compatibility"] = "NONE" });
        var withId = await _registry.Avro<OldMove>().WriteAsync(new("Alice", 7), "runs");
        var serde = (IRecordSerde<OldMove>)_registry.Avro<OldMove>(new() { IdInHeader = true });
        var part = new RecordPart("runs", isKey: false);
        var withGuid = new ArrayBufferWriter<byte>();
        await serde.PrepareToWriteAsync(new("Bob", 8), part);
        serde.Write(new("Bob", 8), withGuid, ref part);
        var small = await _registry.Avro<OldMove>().WriteAsync(new("Carol", 1), "runs");
        await RegisterAsync("runs-value", """
            {
              "schema": "{\"type\":\"record\",\"name\":\"Move\",\"fields\":[{\"name\":\"FullName\",\"type\":\"string\"},{\"name\":\"Steps\",\"type\":\"int\"}]}",
              "ruleSet": {"migrationRules": [
                {"name": "enough", "kind": "CONDITION", "mode": "UPGRADE", "type": "JSONATA", "expr": "Steps > 5"},
                {"name": "rename", "kind": "TRANSFORM", "mode": "UPGRADE", "type": "JSONATA", "expr": "{'FullName': Name, 'Steps': Steps}"}
              ]}
            }
            """);
        Assert.Equal(200, (await _server.DeleteAsync("/subjects/runs-value/versions/1")).Status);

        var newest = _registry.Avro<NewMove>(new() { UseLatestVersion = true });
        Assert.Equal(new NewMove("Alice", 7), await newest.ReadAsync(withId, "runs"));
        Assert.Equal(new NewMove("Bob", 8), await newest.ReadAsync(withGuid.WrittenMemory, part));

        // In a dead letter topic, a record is read without the rule that it has failed.
        await Assert.ThrowsAsync<RuleException>(() => newest.ReadAsync(small, "runs"));
        Assert.Equal(
            new NewMove("Carol", 1),
            await newest.ReadAsync(
                small, new RecordPart("runs", isKey: false, [new("__rule.name", "enough"u8.ToArray())])));
    }

    [Fact]
    public async Task Data_of_a_version_that_was_taken_back_is_read_as_the_one_before()
    {
        await _server.PutAsync("/config/walks-value", new JsonObject { ["compatibility"] = "NONE" });
        await _registry.Avro<OldMove>().WriteAsync(new("Alice", 3), "walks");
        await RegisterAsync("walks-value", """
            {
              "schema": "{\"type\":\"record\",\"name\":\"Move\",\"fields\":[{\"name\":\"FullName\",\"type\":\"string\"},{\"name\":\"Steps\",\"type\":\"int\"}]}",
              "ruleSet": {"migrationRules": [{"name": "back", "kind": "TRANSFORM", "mode": "DOWNGRADE", "type": "JSONATA", "expr": "{'Name': FullName, 'Steps': Steps}"}]}
            }
            """);
        var recent = await _registry.Avro<NewMove>().WriteAsync(new("Bob", 4), "walks");
        Assert.Equal(200, (await _server.DeleteAsync("/subjects/walks-value/versions/2")).Status);

        Assert.Equal(
            new OldMove("Bob", 4),
            await _registry.Avro<OldMove>(new() { UseLatestVersion = true }).ReadAsync(recent, "walks"));
    }

    [Fact]
    public async Task Data_names_its_message_as_the_registered_file_has_it()
    {
        var response = await _server.PostAsync("/subjects/shopping-value/versions", new JsonObject
        {
            ["schemaType"] = "PROTOBUF",
            ["schema"] = """syntax = "proto3"; package shop; message Purchase { string customer = 1; } message Receipt { string text = 1; }""",
        });
        Assert.Equal(200, response.Status);

        // A single 0 stands for the file's first message. In the type's own file it is the second.
        var bytes = await _registry.Protobuf<Purchase>(new() { UseLatestVersion = true })
            .WriteAsync(new() { Customer = "Alice" }, "shopping");
        Assert.Equal(0, bytes[5]);
    }

    [Fact]
    public async Task A_rule_of_an_unknown_type_refuses_records_unless_it_says_otherwise()
    {
        foreach (var (topic, kind, action)
            in new[]
            {
                ("secret", "TRANSFORM", "ERROR"),
                ("open", "TRANSFORM", "NONE"),
                ("strange", "CHANGE", "ERROR"),
            })
        {
            await AddRulesAsync(
                topic,
                _registry.Json<Payment>(),
                new(1),
                $$"""{"domainRules": [{"name": "hide", "kind": "{{kind}}", "mode": "WRITE", "type": "SCRAMBLE", "tags": ["PII"], "onFailure": "{{action}}"}]}""",
                tagged: "$.Payer");
        }

        var serde = _registry.Json<Payment>(new() { UseLatestVersion = true });
        Assert.Equal(
            "Rule failed: hide. Rules of the type SCRAMBLE cannot be run here.",
            (await Assert.ThrowsAsync<RuleException>(() => serde.WriteAsync(new(1), "secret"))).Message);
        Assert.Contains(
            "no kind of rules 'CHANGE'",
            (await Assert.ThrowsAsync<RuleException>(() => serde.WriteAsync(new(1), "strange"))).Message,
            StringComparison.Ordinal);
        Assert.Equal(new Payment(1), await serde.ReadAsync(await serde.WriteAsync(new(1), "open"), "open"));
    }

    [Fact]
    public async Task A_field_does_not_become_the_message_that_holds_it()
    {
        await RegisterAsync("nodes-value", """
            {
              "schema": "{\"type\":\"record\",\"name\":\"Node\",\"fields\":[{\"name\":\"Next\",\"type\":[\"string\",\"Node\"]}]}",
              "ruleSet": {"domainRules": [
                {"name": "circle", "kind": "TRANSFORM", "mode": "WRITE", "type": "CEL_FIELD", "expr": "message"},
                {"name": "walk", "kind": "CONDITION", "mode": "WRITE", "type": "CEL_FIELD", "expr": "true"}
              ]}
            }
            """);
        var schema = await _registry.GetVersionAsync("nodes-value", cancellation: _deadline);
        var rejected = Assert.Throws<RuleException>(
            () => DataRules.Of(schema, RuleMode.Write)!.Run(new byte[] { 0, 2, (byte)'a' }));
        Assert.Contains("cannot take the place of a field", rejected.Message, StringComparison.Ordinal);
    }

    /// <summary>Gives the schema that a serializer registers a second version, with rules.</summary>
    private async Task AddRulesAsync<T>(string topic, ISerde<T> serde, T value, string rules, string tagged)
    {
        await serde.WriteAsync(value, topic);
        var schema = (await _server.GetAsync($"/subjects/{topic}-value/versions/latest")).Json.AsObject();
        schema["ruleSet"] = JsonNode.Parse(rules);
        schema["metadata"] = new JsonObject { ["tags"] = new JsonObject { [tagged] = new JsonArray("PII") } };
        foreach (var known in new[] { "id", "version", "subject", "guid" })
        {
            schema.Remove(known);
        }

        await RegisterAsync($"{topic}-value", schema.ToJsonString());
    }

    private async Task<int> RegisterAsync(string subject, string body)
    {
        var response = await _server.SendAsync(HttpMethod.Post, $"/subjects/{subject}/versions", body);
        Assert.True(response.Status == 200, response.Text);
        return (int)response.Json["id"]!;
    }

    public sealed record Payment(long Amount, string? Payer = null);

    [AvroName("Move")]
    public sealed record OldMove(string Name, int Steps);

    [AvroName("Move")]
    public sealed record NewMove(string FullName, int Steps);
}
