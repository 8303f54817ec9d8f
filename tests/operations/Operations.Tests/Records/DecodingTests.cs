using System.Text;
using Milena.Client;
using Milena.Operations.Records;
using Milena.Schemas;

namespace Milena.Operations.Tests.Records;

public sealed class DecodingTests
{
    [Theory]
    [InlineData("68656c6c6f", PartFormat.Text, "hello")]
    [InlineData("7b2261223a317d", PartFormat.Json, """{"a":1}""")]
    [InlineData("7b2261223a31", PartFormat.Text, """{"a":1""")]
    [InlineData("0000002a", PartFormat.Integer, "42")]
    [InlineData("000000000000002a", PartFormat.Integer, "42")]
    [InlineData("fffffffffffffffe", PartFormat.Integer, "-2")]
    [InlineData("3ff8000000000000", PartFormat.Decimal, "1.5")]
    [InlineData("82a16101a162c3", PartFormat.MessagePack, """{"a":1,"b":true}""")]
    [InlineData("93ccffd1ff38cb3ff8000000000000", PartFormat.MessagePack, "[255,-200,1.5]")]
    [InlineData("82ffc40101a161cfffffffffffffffff", PartFormat.MessagePack, """{"-1":"AQ==","a":18446744073709551615}""")]
    [InlineData("93d40501c0ca7fc00000", PartFormat.MessagePack, """["AQ==",null,"NaN"]""")]
    [InlineData("a26161016162f5", PartFormat.Cbor, """{"a":1,"b":true}""")]
    [InlineData("bf61619f3903e7f9c400ffff", PartFormat.Cbor, """{"a":[-1000,-4]}""")]
    [InlineData("a2017f61616162ff20c15f4101ff", PartFormat.Cbor, """{"1":"ab","-1":"AQ=="}""")]
    [InlineData("843bfffffffffffffffff6f7f97e00", PartFormat.Cbor, """[-18446744073709551616,null,null,"NaN"]""")]
    [InlineData("1b5b33326d4f4b1b5b306d", PartFormat.Text, "\u001b[32mOK\u001b[0m")]
    [InlineData("ff00ff", PartFormat.Hex, "ff00ff")]
    public async Task The_format_of_bytes_without_a_schema_is_detected(string hex, PartFormat format, string text)
    {
        var value = (await DecodeAsync(null, Convert.FromHexString(hex))).Value!;
        Assert.Equal((format, text), (value.Format, value.Text));
    }

    [Theory]
    [InlineData("dfffffffff")]
    [InlineData("9fffffffff9f")]
    [InlineData("bbffffffffffffffff")]
    [InlineData("dbffffffff61")]
    [InlineData("c6ffffffff61")]
    [InlineData("c9ffffffff0161")]
    [InlineData("ddffffffff01")]
    [InlineData("df7fffffff01")]
    public async Task Counts_and_lengths_that_exceed_the_data_are_rejected(string hex)
    {
        foreach (var format in new[] { PartFormat.MessagePack, PartFormat.Cbor })
        {
            var value = (await DecodeAsync(null, Convert.FromHexString(hex), format)).Value!;
            Assert.Equal((PartFormat.Hex, $"The data is no {format}."), (value.Format, value.Problem));
        }
    }

    [Theory]
    [InlineData(PackedJson.MaxDepth, true)]
    [InlineData(PackedJson.MaxDepth + 1, false)]
    public void CBOR_is_shown_up_to_the_limit_of_nesting(int depth, bool isShown)
    {
        var json = CborReader.ToJson([.. Enumerable.Repeat((byte)0x81, depth), 1], anyValue: true);

        Assert.Equal(isShown ? $"{new string('[', depth)}1{new string(']', depth)}" : null, json);
    }

    [Fact]
    public void Damaged_CBOR_is_refused_or_shown_as_valid_JSON()
    {
        var random = new Random(7);
        var whole = Convert.FromHexString("bf61619f3903e7f9c400c17f6161ff5f4101fff6f7ff01a120fb3ff8000000000000ff");
        for (var round = 0; round < 5000; round++)
        {
            var bytes = whole[..random.Next(whole.Length - 3, whole.Length + 1)];
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            System.Text.Json.JsonDocument.Parse(CborReader.ToJson(bytes, anyValue: true) ?? "null").Dispose();
        }

        Assert.Null(CborReader.ToJson([], anyValue: true));
        Assert.Null(CborReader.ToJson([.. Enumerable.Repeat((byte)0x81, 100_000), 0], anyValue: true));
    }

    [Fact]
    public async Task Avro_is_shown_without_names_of_branches_and_with_readable_times_and_amounts()
    {
        var registry = new OneSchema(SchemaFormat.Avro, """
            {"type":"record","name":"Order","namespace":"shop","fields":[
              {"name":"customer","type":["null","string"]},
              {"name":"placed","type":{"type":"long","logicalType":"timestamp-millis"}},
              {"name":"day","type":{"type":"int","logicalType":"date"}},
              {"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}},
              {"name":"tags","type":{"type":"map","values":"int"}}]}
            """);
        var bytes = RecordWriter.Encode(
            """{"customer":{"string":"Zoë 😭 \\uD83D"},"placed":1777636800000,"day":20574,"total":"\u00fb\u002e","tags":{"a":1}}""",
            PartFormat.Avro,
            registry.Schema);
        var value = (await DecodeAsync(registry, bytes)).Value!;
        Assert.Equal(
            """{"customer":"Zoë 😭 \\uD83D","placed":"2026-05-01T12:00:00Z","day":"2026-05-01","total":-12.34,"tags":{"a":1}}""",
            value.Text);
        Assert.Equal(
            (PartFormat.Avro, 7, "shop.Order", null), (value.Format, value.SchemaId, value.SchemaName, value.Problem));
    }

    [Fact]
    public async Task Protobuf_and_JSON_Schema_are_read_by_their_ids()
    {
        var protobuf = new OneSchema(
            SchemaFormat.Protobuf, """syntax = "proto3"; message Order { string name = 1; int32 count = 2; }""");
        var json = new OneSchema(SchemaFormat.Json, """{"type":"object","properties":{"a":{"type":"integer"}}}""");
        Assert.Equal(
            """{"name":"x","count":2}""",
            (await DecodeAsync(
                protobuf,
                RecordWriter.Encode("""{"name":"x","count":2}""", PartFormat.Protobuf, protobuf.Schema))).Value!.Text);
        Assert.Equal(
            """{"a":1}""",
            (await DecodeAsync(json, RecordWriter.Encode("""{"a":1}""", PartFormat.JsonSchema, json.Schema)))
                .Value!.Text);
    }

    [Fact]
    public async Task Decimals_of_Protobuf_are_shown_as_numbers_and_written_from_them()
    {
        var registry = new OneSchema(SchemaFormat.Protobuf, """
            syntax = "proto3"; import "confluent/type/decimal.proto";
            message Order { confluent.type.Decimal total = 1; repeated confluent.type.Decimal prices = 2; }
            """);
        const string shown = """{"total":-12.34,"prices":[0,123456789012345678901234567890.10]}""";
        var bytes = RecordWriter.Encode(
            """{"total":{"value":"+y4=","scale":2},"prices":[{}]}""", PartFormat.Protobuf, registry.Schema);
        Assert.Equal("""{"total":-12.34,"prices":[0]}""", (await DecodeAsync(registry, bytes)).Value!.Text);
        Assert.Equal(
            shown,
            (await DecodeAsync(registry, RecordWriter.Encode(shown, PartFormat.Protobuf, registry.Schema)))
                .Value!.Text);
    }

    [Theory]
    [InlineData("""{"total":"+y4=","note":"+y4="}""")]
    [InlineData("""{"total":-12.34,"note":"+y4="}""")]
    public async Task Decimals_of_JSON_Schema_are_shown_as_numbers(string data)
    {
        var registry = new OneSchema(SchemaFormat.Json, """
            {"type":"object","properties":{"note":{"type":"string"},"total":{"oneOf":[{"type":"null"},
              {"type":"number","title":"org.apache.kafka.connect.data.Decimal","connect.type":"bytes","connect.parameters":{"scale":"2"}}]}}}
            """);
        var value = (await DecodeAsync(registry, [0, 0, 0, 0, 7, .. Encoding.UTF8.GetBytes(data)])).Value!;
        Assert.Equal("""{"total":-12.34,"note":"+y4="}""", value.Text);
    }

    [Fact]
    public async Task Data_that_does_not_fit_its_schema_is_shown_as_bytes_with_the_reason()
    {
        var registry = new OneSchema(
            SchemaFormat.Avro, """{"type":"record","name":"R","fields":[{"name":"a","type":"string"}]}""");
        var damaged = (await DecodeAsync(registry, [0, 0, 0, 0, 7, 200])).Value!;
        Assert.Equal((PartFormat.Hex, "0000000007c8", 7), (damaged.Format, damaged.Text, damaged.SchemaId));
        Assert.StartsWith("The data does not fit schema 7", damaged.Problem, StringComparison.Ordinal);

        var unknown = (await DecodeAsync(registry, [0, 0, 0, 0, 8, 200])).Value!;
        Assert.Equal((false, true), (damaged.LacksSchema, unknown.LacksSchema));
        Assert.Contains("Schema 8 not found", unknown.Problem, StringComparison.Ordinal);
        Assert.Contains(
            "no schema registry",
            (await DecodeAsync(null, [0, 0, 0, 0, 8, 200])).Value!.Problem,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "_schemas",
        """{"keytype":"SCHEMA","subject":"a-value","version":2,"magic":1}""",
        """{"subject":"a-value","version":2,"id":5,"deleted":false}""",
        "a-value version 2 is schema 5")]
    [InlineData(
        "connect-status",
        "status-connector-files",
        """{"state":"RUNNING","worker_id":"a"}""",
        "connector-files is running")]
    [InlineData("connect-configs", "connector-files", null, "connector files is deleted")]
    [InlineData(
        "connect-offsets",
        """["files",{"file":"a.txt"}]""",
        """{"line":7}""",
        """files has read up to {"line":7} of {"file":"a.txt"}""")]
    [InlineData("_schemas", "[1]", "no json", null)]
    [InlineData("orders", """["files",{}]""", "1", null)]
    public async Task Records_of_internal_service_topics_get_a_readable_description(
        string topic, string key, string? value, string? meaning)
    {
        var record = await new RecordDecoder(null).DecodeAsync(
            Raw(topic, Encoding.UTF8.GetBytes(key), value is null ? null : Encoding.UTF8.GetBytes(value)),
            PartFormat.Automatic,
            PartFormat.Automatic,
            default);
        Assert.Equal(meaning, record.Meaning);
    }

    private static async Task<ShownRecord> DecodeAsync(
        ISchemaRegistry? registry, byte[] value, PartFormat format = PartFormat.Automatic) =>
        await new RecordDecoder(registry).DecodeAsync(Raw("topic", null, value), PartFormat.Automatic, format, default);

    private static RawRecord Raw(string topic, byte[]? key, byte[]? value) =>
        new(new ConsumedRecord<byte[], byte[]>(topic, 0, 0, default, key, value, []));
}
