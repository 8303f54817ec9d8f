using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Testing;

namespace Milena.Sql.Tests.Execution;

/// <summary>
/// Verifies that a stream whose columns were inferred from a subject writes with that subject's schema. The tests
/// decode the records with the REST proxy's codecs.
/// </summary>
public sealed class SubjectSchemaTests : IDisposable
{
    private const string Avro = """
        {"type": "record", "name": "Order", "namespace": "shop", "fields": [
          {"name": "orderId", "type": "long"}, {"name": "colour", "type": {"type": "enum", "name": "Colour", "symbols": ["RED", "BLUE"]}},
          {"name": "quantity", "type": "int", "default": 1}, {"name": "ratio", "type": ["null", "float"], "default": null},
          {"name": "lines", "default": [], "type": {"type": "array", "items": {"type": "record", "name": "Line", "fields": [
            {"name": "made", "type": {"type": "long", "logicalType": "timestamp-millis"}},
            {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}}]}}},
          {"name": "code", "type": ["null", "int", "string"], "default": null}]}
        """;

    private const string Json = """
        {"type": "object", "title": "Order", "additionalProperties": false, "required": ["orderId", "colour"], "properties": {
          "orderId": {"type": "integer", "minimum": 1}, "colour": {"type": "string", "enum": ["RED", "BLUE"]},
          "note": {"type": "string", "maxLength": 3}, "buyer": {"type": "object", "properties": {"firstName": {"type": "string"}}}}}
        """;

    private const string Protobuf = """
        syntax = "proto3"; package shop;
        message Order {
          int64 order_id = 2; Colour colour = 3; map<int32, string> notes = 4; uint32 count = 5;
          oneof payer { string card = 8; int32 account = 9; }
          enum Colour { RED = 0; BLUE = 1; }
        }
        """;

    /// <summary>Lacks its closing brackets, so that tests can append fields.</summary>
    private const string PersonSchemaPrefix = """
        {"type": "record", "name": "Person", "fields": [{"name": "name", "type": "string", "confluent:tags": ["PII"]}, {"name": "age", "type": "int"}
        """;

    private const string AdultsOnlyRule =
        """{"name": "adult", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "message.age >= 18"}""";

    private const string EncryptionRule = """
        {"name": "secret", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT", "tags": ["PII"], "params": {"encrypt.kek.name": "k"}}
        """;

    private readonly TestHost _host = new();
    private readonly Engine _engine;

    public SubjectSchemaTests() => _engine = new Engine(_host, new Dictionary<string, string>());

    [Theory]
    [InlineData(
        "AVRO",
        "(orderId, colour) VALUES (1, 'BLUE')",
        """{"orderId":1,"colour":"BLUE","quantity":1,"ratio":null,"lines":[],"code":null}""")]
    [InlineData(
        "AVRO",
        "VALUES (1, 'RED', 2, 0.5, ARRAY[STRUCT(made := '1970-01-01T00:00:01', price := 0.65)], STRUCT(`STRING` := 'x'))",
        """{"orderId":1,"colour":"RED","quantity":2,"ratio":{"float":0.5},"lines":[{"made":1000,"price":"A"}],"code":{"string":"x"}}""")]
    [InlineData("JSON_SR", "(orderId, colour) VALUES (1, 'RED')", """{"orderId":1,"colour":"RED"}""")]
    [InlineData(
        "JSON_SR",
        "(orderId, colour, buyer) VALUES (1, 'RED', STRUCT(firstName := 'Ann'))",
        """{"orderId":1,"colour":"RED","buyer":{"firstName":"Ann"}}""")]
    [InlineData(
        "PROTOBUF",
        "VALUES (STRUCT(account := 4), 1, 'BLUE', MAP('2' := 'b'), 3)",
        """{"orderId":"1","colour":"BLUE","notes":{"2":"b"},"count":3,"account":4}""")]
    public void Rows_are_written_with_the_schema_of_the_subject(string format, string row, string expected)
    {
        var registered = Create(format);
        Run($"INSERT INTO orders {row};");
        var written = _host.Records.First(record => record.Topic == "orders").Value!;

        Assert.True(
            JsonElement.DeepEquals(JsonElement.Parse(expected), JsonElement.Parse(Read(registered, written))),
            Read(registered, written));
        Assert.Equal(registered.Schema.CanonicalText, _host.Schemas.TextOf("orders-value"));
    }

    [Theory]
    [InlineData("AVRO", "(orderId, colour) VALUES (1, 'PINK')", "colour: PINK is no value")]
    [InlineData("AVRO", "(colour) VALUES ('RED')", "orderId")]
    [InlineData("AVRO", "(orderId, colour, ratio) VALUES (1, 'RED', 1e300)", "too large")]
    [InlineData(
        "AVRO", "(orderId, colour, code) VALUES (1, 'RED', STRUCT(`INT` := 1, `STRING` := 'x'))", "only one field")]
    [InlineData("JSON_SR", "(orderId, colour) VALUES (1, 'PINK')", "colour")]
    [InlineData("JSON_SR", "(colour) VALUES ('RED')", "orderId")]
    [InlineData("JSON_SR", "(orderId, colour) VALUES (0, 'RED')", "orderId")]
    [InlineData("JSON_SR", "(orderId, colour, note) VALUES (1, 'RED', 'long')", "note")]
    [InlineData("PROTOBUF", "(colour) VALUES ('PINK')", "PINK is no value")]
    [InlineData("PROTOBUF", "(count) VALUES (-1)", "count")]
    [InlineData("PROTOBUF", "(notes) VALUES (MAP('two' := 'b'))", "notes")]
    [InlineData("PROTOBUF", "VALUES (STRUCT(card := 'c', account := 4), 1, 'RED', NULL, 3)", "only one field")]
    public void A_value_that_the_schema_cannot_hold_is_refused(string format, string row, string cause)
    {
        Create(format);
        Assert.Contains(
            cause,
            Assert.Throws<SqlException>(() => Run($"INSERT INTO orders {row};")).Message,
            StringComparison.Ordinal);
        Assert.Empty(_host.Records);
    }

    [Fact]
    public void A_query_writes_keys_and_values_with_the_schemas_of_the_subjects()
    {
        var key = _host.Schemas.Add(
            "people-key",
            SchemaFormat.Avro,
            """{"type": "record", "name": "Id", "fields": [{"name": "id", "type": "int"}]}""");
        var value = _host.Schemas.Add("people-value", SchemaFormat.Avro, PersonSchemaPrefix + "]}");
        Run("""
            CREATE STREAM people WITH (KAFKA_TOPIC='people', FORMAT='AVRO', PARTITIONS=1);
            CREATE STREAM plain (rowkey STRUCT<id INT> KEY, name STRING, age INT) WITH (KAFKA_TOPIC='plain', FORMAT='JSON', PARTITIONS=1);
            INSERT INTO people SELECT * FROM plain;
            INSERT INTO plain VALUES (STRUCT(id := 7), 'Ann', 30);
            """);

        var written = _host.Records.Single(record => record.Topic == "people");
        Assert.Equal(
            ("""{"id":7}""", """{"name":"Ann","age":30}"""), (Read(key, written.Key!), Read(value, written.Value!)));
    }

    [Fact]
    public void Keys_keep_the_schema_registered_by_SQL_when_the_subject_changes()
    {
        Run("""
            CREATE TABLE people (id STRUCT<id INT> PRIMARY KEY, age INT) WITH (KAFKA_TOPIC='people', FORMAT='AVRO', PARTITIONS=1);
            INSERT INTO people VALUES (STRUCT(id := 7), 30);
            """);
        _host.Schemas.Add(
            "people-key",
            SchemaFormat.Avro,
            """{"type": "record", "name": "Id", "fields": [{"name": "id", "type": "int"}]}""");
        Run("INSERT INTO people VALUES (STRUCT(id := 7), 31);");

        Assert.Equal(_host.Records[0].Key, _host.Records[1].Key);
    }

    [Fact]
    public void Keys_keep_the_schema_version_from_when_the_table_was_created()
    {
        const string create =
            "CREATE OR REPLACE TABLE people (age INT) WITH (KAFKA_TOPIC='people', FORMAT='AVRO', PARTITIONS=1);";
        const string insert = "INSERT INTO people VALUES (STRUCT(id := 7), 30);";
        _host.Schemas.Add(
            "people-key",
            SchemaFormat.Avro,
            """{"type": "record", "name": "Id", "fields": [{"name": "id", "type": "int"}]}""");
        Run(create + insert);
        _host.Schemas.Add(
            "people-key",
            SchemaFormat.Avro,
            """{"type": "record", "name": "Id", "fields": [{"name": "id", "type": "int", "default": 0}]}""");
        Run(insert + create + insert);

        Assert.Equal([_host.Records[0].Key, _host.Records[0].Key], _host.Records.Skip(1).Select(record => record.Key));
    }

    [Fact]
    public void A_stream_keeps_its_version_when_the_subject_gets_other_fields()
    {
        var first = CreatePeople();
        _host.Schemas.Add(
            "people-value", SchemaFormat.Avro, PersonSchemaPrefix + """, {"name": "town", "type": "string"}]}""");
        Run("INSERT INTO people VALUES ('Ann', 30);");

        Assert.Equal("""{"name":"Ann","age":30}""", Read(first, _host.Records.Single().Value!));
    }

    [Fact]
    public void The_rules_of_a_later_version_apply()
    {
        CreatePeople();
        var later = _host.Schemas.Add(
            "people-value",
            SchemaFormat.Avro,
            PersonSchemaPrefix + """, {"name": "town", "type": "string", "default": ""}]}""");

        Assert.Equal(
            """{"name":"Ann","age":30,"town":""}""", Read(later, InsertWithRule(AdultsOnlyRule, "('Ann', 30)")));
        Assert.Contains(
            "adult",
            Assert.Throws<SqlException>(() => InsertWithRule(AdultsOnlyRule, "('Ben', 3)")).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_field_that_a_rule_encrypts_is_never_written_in_clear()
    {
        CreatePeople();
        Assert.Contains(
            "secret",
            Assert.Throws<SqlException>(() => InsertWithRule(EncryptionRule, "('Ann', 30)")).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(AdultsOnlyRule)]
    [InlineData(EncryptionRule)]
    public void Writing_with_an_older_schema_cannot_bypass_the_rules_of_the_latest_version(string rule)
    {
        CreatePeople();
        _host.Schemas.Add(
            "people-value",
            SchemaFormat.Avro,
            """{"type": "record", "name": "Person", "fields": [{"name": "age", "type": "int"}]}""");
        Assert.Contains(
            "bypass",
            Assert.Throws<SqlException>(() => InsertWithRule(rule, "('Ann', 30)")).Message,
            StringComparison.Ordinal);
    }

    public void Dispose() => _host.Dispose();

    private static string Read(RegisteredSchema expected, byte[] data)
    {
        Assert.True(SchemaFrame.TryRead(data, expected.Schema.Format, out var frame, out var length));
        Assert.Equal(expected.Id, frame!.Id);
        using var text = new MemoryStream();
        using (var json = new Utf8JsonWriter(text))
        {
            expected.Schema.CreateJsonCodec(frame.MessageIndexes).Read(data.AsSpan(length), json);
        }

        return System.Text.Encoding.UTF8.GetString(text.ToArray());
    }

    private RegisteredSchema Create(string format)
    {
        var registered = format switch
        {
            "AVRO" => _host.Schemas.Add("orders-value", SchemaFormat.Avro, Avro),
            "JSON_SR" => _host.Schemas.Add("orders-value", SchemaFormat.Json, Json),
            _ => _host.Schemas.Add("orders-value", SchemaFormat.Protobuf, Protobuf),
        };
        Run($"CREATE STREAM orders WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='{format}', PARTITIONS=1);");
        return registered;
    }

    private RegisteredSchema CreatePeople()
    {
        var registered = _host.Schemas.Add("people-value", SchemaFormat.Avro, PersonSchemaPrefix + "]}");
        Run("CREATE STREAM people WITH (KAFKA_TOPIC='people', VALUE_FORMAT='AVRO', PARTITIONS=1);");
        return registered;
    }

    private void Run(string statements)
    {
        foreach (var statement in _engine.Parse(statements))
        {
            _engine.Execute(statement);
        }
    }

    private byte[] InsertWithRule(string rule, string row)
    {
        var rules = SchemaRules.Of(null, JsonElement.Parse($$"""{"domainRules": [{{rule}}]}"""));
        var sink = _engine.Find("PEOPLE") with { Registry = new NewestWithRules(_host.Schemas, rules!) };
        return RowInsertion.CreateRecord(
            (InsertValues)_engine.Parse($"INSERT INTO people VALUES {row};")[0], sink, _engine.Settings).Value!;
    }

    private sealed class NewestWithRules(ISchemaRegistry schemas, SchemaRules rules) : ISchemaRegistry
    {
        public async ValueTask<RegisteredSchema> GetVersionAsync(
            string subject, int? version = null, CancellationToken cancellation = default) =>
            await schemas.GetVersionAsync(subject, version, cancellation) with
            {
                Rules = version is null ? rules : null,
            };

        public ValueTask<RegisteredSchema> GetAsync(
            int id, string? subject = null, CancellationToken cancellation = default) =>
            schemas.GetAsync(id, subject, cancellation);

        public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
            schemas.GetAsync(guid, cancellation);

        public ValueTask<RegisteredSchema> FindAsync(
            string subject,
            SchemaDefinition schema,
            bool normalize = false,
            CancellationToken cancellation = default) =>
            schemas.FindAsync(subject, schema, normalize, cancellation);

        public ValueTask<RegisteredSchema> RegisterAsync(
            string subject,
            SchemaDefinition schema,
            bool normalize = false,
            CancellationToken cancellation = default) =>
            schemas.RegisterAsync(subject, schema, normalize, cancellation);
    }
}
