using System.Buffers;
using System.Text;
using System.Text.Json;
using Milena.Http;
using Milena.RestProxy.Records;
using Milena.Schemas;

namespace Milena.Data.Integration.Tests.RestApi.Records;

public sealed class RecordEncodingTests
{
    private const string User = """{"type":"record","name":"User","fields":[{"name":"name","type":"string"}]}""";

    private readonly MemoryRegistry _registry = new();
    private readonly RecordCodecs _codecs;

    public RecordEncodingTests() => _codecs = new RecordCodecs(_registry);

    [Theory]
    [InlineData("\"S2Fma2E=\"", "Kafka")]
    [InlineData("\"S2Fma2E\"", "Kafka")]
    [InlineData("\"S2Fma2Eh\"", "Kafka!")]
    [InlineData("\"S2Fma2\\u0045=\"", "Kafka")]
    [InlineData("\"\"", "")]
    public async Task Binary_data_is_decoded_from_base64(string json, string expected) =>
        Assert.Equal(expected, await WriteTextAsync(new SchemaChoice { Format = EmbeddedFormat.Binary }, json));

    [Theory]
    [InlineData("\"int\"", "1.0", "1")]
    [InlineData("\"int\"", "-2.147483648e9", "-2147483648")]
    [InlineData("\"int\"", "2147483648.0", null)]
    [InlineData("\"int\"", "1.5", null)]
    [InlineData("\"long\"", "1.0000000000000000000000000000000000000001", null)]
    [InlineData("\"long\"", "1e-400", null)]
    [InlineData("\"long\"", "9007199254740993.0", "9007199254740993")]
    [InlineData("\"long\"", "1e19", null)]
    [InlineData("""["null","int"]""", "1.0", """{"int":1}""")]
    [InlineData("""["null","int"]""", """{"int":1e2}""", """{"int":100}""")]
    [InlineData("""["int","double"]""", "1e2", """{"double":100}""")]
    public void An_Avro_integer_may_have_any_notation_but_no_fraction(string type, string json, string? expected)
    {
        var codec = ParsedSchema.Parse(SchemaFormat.Avro, type).CreateJsonCodec();
        if (expected is null)
        {
            Assert.Throws<FormatException>(() => Encode(json));
        }
        else
        {
            Assert.Equal(Encode(expected), Encode(json));
        }

        byte[] Encode(string text)
        {
            using var document = JsonDocument.Parse(text);
            var bytes = new ArrayBufferWriter<byte>();
            codec.Write(document.RootElement, bytes);
            return bytes.WrittenSpan.ToArray();
        }
    }

    [Fact]
    public void Schema_rules_validate_and_transform_data()
    {
        using var rules = JsonDocument.Parse("""
            {"domainRules": [
              {"name": "named", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "message.name != ''"},
              {"name": "tidy", "mode": "WRITE", "type": "CEL_FIELD", "expr": "value.trim()"}
            ]}
            """);
        var schema = new RegisteredSchema(
            1, null, "users-value", 1, ParsedSchema.Parse(SchemaFormat.Avro, User))
        { Rules = SchemaRules.Of(metadata: null, rules.RootElement) };
        var writer = new DataWriter(schema, schema.Schema.CreateJsonCodec(), KeyOrValue.Value);
        using var users = JsonDocument.Parse("""[{"name": " A "}, {"name": ""}]""");
        var bytes = new ArrayBufferWriter<byte>();
        Assert.True(writer.Write(users.RootElement[0], bytes));
        Assert.Equal([0, 0, 0, 0, 1, 2, (byte)'A'], bytes.WrittenSpan.ToArray());
        Assert.Contains(
            "Rule failed: named",
            Assert.Throws<RejectedException>(() => writer.Write(users.RootElement[1], bytes)).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\"S2Fma2E*\"", "is not valid base64")]
    [InlineData("\"S2Fma2E=x\"", "is not valid base64")]
    [InlineData("17", "not a JSON number")]
    [InlineData("true", "not a boolean")]
    public async Task Invalid_base64_is_rejected(string json, string reason)
    {
        var error = await Assert.ThrowsAsync<RejectedException>(
            () => WriteTextAsync(new SchemaChoice { Format = EmbeddedFormat.Binary }, json));
        Assert.Equal(400, error.ErrorCode);
        Assert.Contains("the record's value", error.Message, StringComparison.Ordinal);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{ "a" : [ 1, 2.50 ],  "b": "x y" }""", """{"a":[1,2.50],"b":"x y"}""")]
    [InlineData(""" "caf\u00e9 \uD83D\uDE00 \/ \" \\ \n \u0022 \u000a \u0001" """, """
        "café 😀 / \" \\ \n \" \n \u0001"
        """)]
    [InlineData("""["\ud83d", "\uD83D\n"]""", """["\ud83d","\uD83D\n"]""")]
    [InlineData("12345678901234567890.0123456789", "12345678901234567890.0123456789")]
    public async Task Json_whitespace_and_escapes_are_normalized(string json, string expected) =>
        Assert.Equal(expected, await WriteTextAsync(new SchemaChoice { Format = EmbeddedFormat.Json }, json));

    [Theory]
    [InlineData(EmbeddedFormat.Binary)]
    [InlineData(EmbeddedFormat.Json)]
    [InlineData(EmbeddedFormat.String)]
    internal async Task Json_null_is_written_as_a_null_value(EmbeddedFormat format) =>
        Assert.Null(await WriteAsync(new SchemaChoice { Format = format }, "null"));

    [Fact]
    public async Task The_text_of_a_schema_is_registered_under_the_subject_of_the_topic()
    {
        var choice = new SchemaChoice { Format = EmbeddedFormat.Avro, Text = User };
        // A zero byte, the 4-byte schema ID 1, and the Avro string (length 3, zigzag-encoded as 6).
        Assert.Equal("\0\0\0\0\u0001\u0006Ann", await WriteTextAsync(choice, """{"name":"Ann"}"""));
        Assert.Equal(1, (await _registry.GetVersionAsync("users-value")).Id);
        Assert.Same(
            await _codecs.FindWriterAsync("users", KeyOrValue.Value, choice),
            await _codecs.FindWriterAsync("users", KeyOrValue.Value, choice));
    }

    [Fact]
    public async Task A_permanently_deleted_id_is_not_written()
    {
        const string json = """{"name":"Ann"}""";
        var byText = new SchemaChoice { Format = EmbeddedFormat.Avro, Text = User };
        var byId = new SchemaChoice { Id = 1 };
        var byVersion = new SchemaChoice { Version = 1 };
        foreach (var choice in new[] { byText, byId, byVersion })
        {
            Assert.Equal("\0\0\0\0\u0001\u0006Ann", await WriteTextAsync(choice, json));
        }

        _registry.DeletePermanently("users-value");
        Assert.Equal("\0\0\0\0\u0002\u0006Ann", await WriteTextAsync(byText, json));
        Assert.Equal("\0\0\0\0\u0002\u0006Ann", await WriteTextAsync(byVersion, json));
        await Assert.ThrowsAsync<RejectedException>(() => WriteTextAsync(byId, json));
    }

    [Fact]
    public async Task A_schema_is_found_by_id_by_version_and_as_the_newest()
    {
        await _registry.RegisterAsync("users-value", new SchemaDefinition(SchemaFormat.Avro, "\"long\""));
        var user = await _registry.RegisterAsync("users-value", new SchemaDefinition(SchemaFormat.Avro, User));
        foreach (var choice
            in new SchemaChoice[]
            {
                new() { Id = user.Id },
                new() { Version = 2 },
                new(),
                new() { Subject = "users-value" },
                new() { Format = EmbeddedFormat.Avro, Id = user.Id }
            })
        {
            var writer = await _codecs.FindWriterAsync("users", KeyOrValue.Value, choice);
            Assert.Equal(
                (EmbeddedFormat.Avro, user.Id, "users-value"),
                (writer.Format, writer.Schema!.Id, writer.Schema.Subject));
        }

        await _registry.RegisterAsync("users-value", new SchemaDefinition(SchemaFormat.Avro, "\"string\""));
        Assert.Equal(3, (await _codecs.FindWriterAsync("users", KeyOrValue.Value, new SchemaChoice())).Schema!.Version);
    }

    [Theory]
    [InlineData(SubjectNameStrategy.RecordName, "User")]
    [InlineData(SubjectNameStrategy.TopicRecordName, "users-User")]
    internal async Task A_subject_may_be_named_after_the_schema(SubjectNameStrategy strategy, string subject)
    {
        var writer = await _codecs.FindWriterAsync(
            "users",
            KeyOrValue.Key,
            new SchemaChoice { Format = EmbeddedFormat.Avro, Text = User, Strategy = strategy });
        Assert.Equal(subject, writer.Schema!.Subject);
        Assert.Equal(
            subject,
            (await _codecs.FindWriterAsync("users", KeyOrValue.Key, new SchemaChoice { Id = 1, Strategy = strategy }))
                .Schema!.Subject);
        await AssertRejectedAsync(400, new SchemaChoice { Strategy = strategy });
    }

    [Fact]
    public async Task Invalid_and_missing_schemas_are_rejected_with_distinct_error_codes()
    {
        await _registry.RegisterAsync("users-value", new SchemaDefinition(SchemaFormat.Avro, User));
        await AssertRejectedAsync(42205, new SchemaChoice { Format = EmbeddedFormat.Avro, Text = "{" });
        await AssertRejectedAsync(42205, new SchemaChoice { Format = EmbeddedFormat.Protobuf, Id = 1 });
        await AssertRejectedAsync(42207, new SchemaChoice { Id = 99 });
        await AssertRejectedAsync(42207, new SchemaChoice { Version = 99 });
    }

    [Fact]
    public async Task Data_that_does_not_fit_its_schema_is_refused()
    {
        var error = await Assert.ThrowsAsync<RejectedException>(
            () => WriteAsync(new SchemaChoice { Format = EmbeddedFormat.Avro, Text = User }, """{"name":1}"""));
        Assert.Equal(400, error.ErrorCode);
        Assert.Contains("name", error.Message, StringComparison.Ordinal);
    }

    private async Task AssertRejectedAsync(int code, SchemaChoice choice) =>
        Assert.Equal(
            code,
            (await Assert.ThrowsAsync<RejectedException>(
                async () => await _codecs.FindWriterAsync("users", KeyOrValue.Value, choice))).ErrorCode);

    private async Task<string?> WriteTextAsync(SchemaChoice choice, string json) =>
        Encoding.UTF8.GetString((await WriteAsync(choice, json))!);

    private async Task<byte[]?> WriteAsync(SchemaChoice choice, string json)
    {
        var bytes = new ArrayBufferWriter<byte>();
        var writer = await _codecs.FindWriterAsync("users", KeyOrValue.Value, choice);
        return writer.Write(JsonDocument.Parse(json).RootElement, bytes) ? bytes.WrittenSpan.ToArray() : null;
    }
}
