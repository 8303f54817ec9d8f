using System.Buffers;
using System.Text;
using System.Text.Json;
using Milena.Schemas;

namespace Milena.Data.Tests;

/// <summary>Tests the readable JSON that the console and the command line display and accept as input.</summary>
public sealed class DisplayJsonTests
{
    [Theory]
    [InlineData("""{"type":"int","logicalType":"date"}""", "-1", "\"1969-12-31\"")]
    [InlineData("""{"type":"int","logicalType":"date"}""", "3000000", "3000000")]
    [InlineData("""{"type":"int","logicalType":"time-millis"}""", "66600500", "\"18:30:00.5\"")]
    [InlineData("""{"type":"int","logicalType":"time-millis"}""", "86400000", "86400000")]
    [InlineData("""{"type":"long","logicalType":"timestamp-nanos"}""", "-1", "\"1969-12-31T23:59:59.999999999Z\"")]
    [InlineData(
        """{"type":"long","logicalType":"local-timestamp-micros"}""", "1000001", "\"1970-01-01T00:00:01.000001\"")]
    [InlineData(
        """{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":4,"scale":2}""",
        "\"\\u00ff\\u00fb\"",
        "-0.05")]
    [InlineData("""["null","bytes"]""", """{"bytes":"\u0000\u0001\u0002"}""", "\"AAEC\"")]
    [InlineData("""["null",{"type":"map","values":"int"}]""", """{"map":{"map":1}}""", """{"map":1}""")]
    [InlineData("\"float\"", "0.1", "0.1")]
    public void Avro_values_round_trip_through_their_readable_form(string text, string encoded, string shown)
    {
        var schema = (AvroSchema)ParsedSchema.Parse(SchemaFormat.Avro, text);
        var data = Write(schema.CreateJsonCodec(), encoded);
        var plain = new AvroJsonCodec(schema.Type, isPlain: true);

        Assert.Equal(shown, Read(plain, data));
        Assert.Equal(data, Write(plain, shown));
    }

    [Fact]
    public void A_decimal_may_be_a_number_but_not_a_number_in_quotes()
    {
        var codec = ParsedSchema.Parse(
            SchemaFormat.Avro, """["null",{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}]""")
            .CreateJsonCodec();

        // Union branch 1 and length 2 (both zigzag-encoded), then 12345 = 0x3039. As raw bytes, that is the text "09".
        Assert.Equal([2, 4, 0x30, 0x39], Write(codec, "123.45"));
        Assert.Equal([2, 4, 0x30, 0x39], Write(codec, "\"09\""));
        Assert.Contains(
            "without quotes",
            Assert.Throws<FormatException>(() => Write(codec, "\"123.45\"")).Message,
            StringComparison.Ordinal);

        var fixedCodec = ParsedSchema.Parse(
            SchemaFormat.Avro,
            """{"type":"fixed","name":"F","size":4,"logicalType":"decimal","precision":8,"scale":2}""")
            .CreateJsonCodec();
        Assert.Contains(
            "without quotes",
            Assert.Throws<FormatException>(() => Write(fixedCodec, "\"1.25\"")).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Google_and_Confluent_Protobuf_types_are_shown_as_ordinary_messages()
    {
        var codec = ParsedSchema.Parse(SchemaFormat.Protobuf, """
            syntax = "proto3";
            import "google/type/date.proto";
            import "google/type/dayofweek.proto";
            import "confluent/type/decimal.proto";
            message M { google.type.Date day = 1; google.type.DayOfWeek weekday = 2; confluent.type.Decimal price = 3; }
            """).CreateJsonCodec();
        const string json = """{"day":{"year":1,"month":2,"day":3},"weekday":"FRIDAY","price":{"value":"Dg==","precision":4,"scale":2}}""";
        byte[] data = [0x0A, 6, 8, 1, 0x10, 2, 0x18, 3, 0x10, 5, 0x1A, 7, 0x0A, 1, 14, 0x10, 4, 0x18, 2];

        Assert.Equal(json, Read(codec, data));
        Assert.Equal(data, Write(codec, json));
    }

    [Fact]
    public void A_field_number_with_a_leading_zero_is_octal() => Assert.Equal(
        [8 << 3, 1],
        Write(
            ParsedSchema.Parse(SchemaFormat.Protobuf, "syntax = 'proto3'; message M { int32 a = 010; }")
                .CreateJsonCodec(),
            """{"a":1}"""));

    [Fact]
    public void An_unpaired_surrogate_is_rejected_with_its_path()
    {
        var codec = ParsedSchema.Parse(SchemaFormat.Json, "{}").CreateJsonCodec();

        var rejected = Assert.Throws<FormatException>(() => Write(codec, """{"a":["cut \ud83d"]}"""));

        Assert.StartsWith("""/a/0: "cut \ud83d" holds half""", rejected.Message, StringComparison.Ordinal);
    }

    private static byte[] Write(IJsonCodec codec, string json)
    {
        using var document = JsonDocument.Parse(json);
        var data = new ArrayBufferWriter<byte>();
        codec.Write(document.RootElement, data);
        return data.WrittenSpan.ToArray();
    }

    private static string Read(IJsonCodec codec, byte[] data)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            codec.Read(data, json);
        }

        return Encoding.UTF8.GetString(text.WrittenSpan);
    }
}
