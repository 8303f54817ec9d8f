using System.Globalization;
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Milena.Schemas;
using static Milena.Data.Tests.Conversions;

namespace Milena.Data.Tests;

/// <summary>With protoc and Google.Protobuf as the judges.</summary>
public sealed class ProtobufDataTests
{
    private const string Every = """
        syntax = "proto2"; package t;
        message Every {
          required int32 i32 = 1; optional int64 i64 = 2; optional uint32 u32 = 3; optional uint64 u64 = 4; optional sint32 s32 = 5; optional sint64 s64 = 6;
          optional fixed32 f32 = 7; optional fixed64 f64 = 8; optional sfixed32 sf32 = 9; optional sfixed64 sf64 = 10; optional float f = 11; optional double d = 12;
          optional bool b = 13; optional string s = 14; optional bytes y = 15; optional E e = 16; repeated int32 plain = 17; repeated sint32 packed = 18 [packed = true];
          repeated group G = 19 { optional string in_group = 1; } map<int64, Every> m = 200; oneof o { string left = 201; Every right = 202; }
          enum E { A = 1; B = -2; }
        }
        """;

    // What protoc --encode makes of the same values.
    private const string EveryData =
        "08fbffffffffffffffff01108080808080808080800118ffffffff0f20ffffffffffffffffff0128ffffffff0f30ffffffffffffffffff013dffffffff41ffffffffffffffff4dffffffff51feffffffffffffff"
        + "5dcdcccc3d6159f3f8c21f6ea50168017206c3a4f09f98807a0200ff8001feffffffffffffffff018801018801ffffffffffffffffff019201040201d8049b010a01789c019b019c01c20c0f08f9ffffffffffffffff"
        + "0112020800d20c050801ca0c00";

    private static readonly ParsedSchema WellKnown = Parse("""
        syntax = "proto3"; import "google/protobuf/any.proto"; import "google/protobuf/struct.proto"; import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto";
        import "google/protobuf/field_mask.proto"; import "google/protobuf/wrappers.proto"; import "google/protobuf/empty.proto";
        message M {
          google.protobuf.Any any = 1; google.protobuf.Struct struct = 2; google.protobuf.Value value = 3; google.protobuf.ListValue list = 4; google.protobuf.Timestamp time = 5;
          google.protobuf.Duration duration = 6; google.protobuf.FieldMask mask = 7; google.protobuf.Int64Value number = 8; google.protobuf.StringValue text = 9;
          google.protobuf.Empty empty = 10; google.protobuf.NullValue nothing = 11; repeated google.protobuf.Value values = 12;
        }
        """);

    [Fact]
    public void Every_type_has_protocs_bytes()
    {
        const string json = """
            {"i32":-5,"i64":"-9223372036854775808","u32":4294967295,"u64":"18446744073709551615","s32":-2147483648,"s64":"-9223372036854775808","f32":4294967295,
            "f64":"18446744073709551615","sf32":-1,"sf64":"-2","f":0.1,"d":1E-300,"b":true,"s":"ä😀","y":"AP8=","e":"B","plain":[1,-1],"packed":[1,-1,300],
            "g":[{"inGroup":"x"},{}],"m":{"-7":{"i32":0}},"right":{"i32":1,"left":""}}
            """;
        var schema = Parse(Every);
        var data = Convert.FromHexString(EveryData);
        Assert.Equal(EveryData, Convert.ToHexStringLower(schema.Write(json)));
        Assert.True(schema.IsData(data));
        Assert.Equal(EveryData[..40], Convert.ToHexStringLower(schema.Write(schema.Read(data)))[..40]);
        using var read = JsonDocument.Parse(schema.Read(data));
        foreach (var member in JsonDocument.Parse(json).RootElement.EnumerateObject()
            .Where(member => member.Name is not ("m" or "g" or "right")))
        {
            Assert.Equal(member.Value.ToString(), read.RootElement.GetProperty(member.Name).ToString());
        }

        Assert.Equal("x", read.RootElement.GetProperty("g")[0].GetProperty("inGroup").GetString());
        Assert.Equal(1, read.RootElement.GetProperty("right").GetProperty("i32").GetInt32());
        Assert.Equal(0, read.RootElement.GetProperty("m").GetProperty("-7").GetProperty("i32").GetInt32());
    }

    [Theory]
    [InlineData("any", """{"@type":"type.googleapis.com/google.protobuf.Duration","value":"1.500s"}""")]
    [InlineData("any", """{"@type":"x/M","text":"a","nothing":null,"values":[]}""")]
    [InlineData("any", """{"@type":"x/unknown","value":"AAH/"}""")]
    [InlineData("any", "{}")]
    [InlineData("struct", """{"a":null,"b":[1.5,"x",{"c":true}],"":{}}""")]
    [InlineData("value", "null")]
    [InlineData("value", "\"a\"")]
    [InlineData("value", "[false,[]]")]
    [InlineData("list", "[1,null]")]
    [InlineData("time", "\"0001-01-01T00:00:00Z\"")]
    [InlineData("time", "\"9999-12-31T23:59:59.999999999Z\"")]
    [InlineData("time", "\"1969-12-31T23:59:59.500Z\"")]
    [InlineData("duration", "\"-0.000001s\"")]
    [InlineData("duration", "\"315576000000s\"")]
    [InlineData("mask", "\"user.displayName,photo\"")]
    [InlineData("mask", "\"\"")]
    [InlineData("number", "\"0\"")]
    [InlineData("text", "\"\"")]
    [InlineData("empty", "{}")]
    [InlineData("values", "[null,1]")]
    public void Well_known_types_have_their_own_json(string field, string json)
    {
        using var read = JsonDocument.Parse(WellKnown.Read(WellKnown.Write($$"""{"{{field}}":{{json}}}""")));
        Assert.Equal(Normalized(json), JsonSerializer.Serialize(read.RootElement.GetProperty(field)));
    }

    public static TheoryData<string, IMessage> Messages() => new()
    {
        { "google/protobuf/struct.proto", Struct.Parser.ParseJson("""{"a":[1,{"b":null}],"c":"x","d":{"e":false}}""") },
        {
            "google/protobuf/api.proto",
            new Api
            {
                Name = "n", Version = "1", Syntax = Syntax.Proto3, SourceContext = new SourceContext { FileName = "f" },
                Mixins = { new Mixin { Name = "m", Root = "r" } },
                Methods =
                {
                    new Method { Name = "x", RequestStreaming = true },
                    new Method
                    {
                        Options = { new Option { Name = "o", Value = Any.Pack(new Duration { Seconds = 5 }) } },
                    }
                },
            }
        },
        {
            "google/protobuf/type.proto",
            new Google.Protobuf.WellKnownTypes.Type
            {
                Name = "t", Oneofs = { "a", "b" },
                Fields =
                {
                    new Field
                    {
                        Kind = Field.Types.Kind.TypeBool,
                        Cardinality = Field.Types.Cardinality.Repeated,
                        Number = -3,
                        Packed = true,
                    }
                },
            }
        },
    };

    [Theory]
    [MemberData(nameof(Messages))]
    public void Google_Protobuf_reads_what_is_written_and_writes_what_is_read(string file, IMessage message)
    {
        var schema = Parse(
            $"syntax = \"proto3\"; import \"{file}\"; message M {{ google.protobuf.{message.Descriptor.Name} m = 1; }}");
        var types = Google.Protobuf.Reflection.TypeRegistry.FromMessages(Duration.Descriptor);
        var json = new JsonFormatter(JsonFormatter.Settings.Default.WithTypeRegistry(types)).Format(message);
        // The message stands behind the tag and the length of the one that holds it.
        var written = new CodedInputStream(schema.Write($$"""{"m":{{json}}}"""));
        written.ReadTag();
        var read = message.Descriptor.Parser.ParseFrom(written.ReadBytes());
        Assert.Equal(message, read);

        var data = new MemoryStream();
        using (var output = new CodedOutputStream(data, leaveOpen: true))
        {
            output.WriteTag(1, WireFormat.WireType.LengthDelimited);
            output.WriteMessage(message);
        }

        using var back = JsonDocument.Parse(schema.Read(data.ToArray()));
        var parser = new JsonParser(JsonParser.Settings.Default.WithTypeRegistry(types));
        Assert.Equal(message, parser.Parse(back.RootElement.GetProperty("m").GetRawText(), message.Descriptor));
    }

    [Fact]
    public void Fields_come_in_any_order_packed_or_not_and_the_last_of_one_counts()
    {
        var schema = Parse(
            "syntax = \"proto3\"; message M { repeated int32 r = 1; string s = 2; M m = 3; oneof o { M a = 4; int32 b = 5; } map<string, int32> e = 6; }");
        // s, packed r, m with s, unknown 15, unpacked r, s, m with r, a, b, a, a map's key twice.
        var data = Convert.FromHexString(
            "120161" + "0A020102" + "1A03120178" + "7801" + "0803" + "120162" + "1A020804" + "2203120179" + "2807"
                + "22020805" + "32050A016B1001"
                + "32050A016B1002");
        using var read = JsonDocument.Parse(schema.Read(data));
        Assert.Equal("[1,2,3]", read.RootElement.GetProperty("r").ToString());
        Assert.Equal("b", read.RootElement.GetProperty("s").ToString());
        Assert.Equal(
            "x4",
            $"{read.RootElement.GetProperty("m").GetProperty("s")}{read.RootElement.GetProperty("m").GetProperty("r")[0]}");
        Assert.Equal("", read.RootElement.GetProperty("a").GetProperty("s").ToString());
        Assert.False(read.RootElement.TryGetProperty("b", out _));
        Assert.Equal("{\"k\":2}", read.RootElement.GetProperty("e").ToString());
    }

    [Fact]
    public void Fields_with_their_default_are_written_by_presence_alone_and_always_read()
    {
        var three = Parse(
            "syntax = \"proto3\"; message M { int32 a = 1; optional int32 b = 2; string c = 3; repeated int32 d = 4; M e = 5; optional bytes f = 6; }");
        Assert.Equal(
            "1000" + "3200", Convert.ToHexString(three.Write("""{"a":0,"b":0,"c":"","d":[],"e":null,"f":""}""")));
        Assert.Equal("""{"a":0,"b":0,"c":"","d":[]}""", three.Read(Convert.FromHexString("1000")));
        var two = Parse(
            "message M { optional int32 a = 1 [default = -7]; optional string b = 2 [default = \"x\"]; optional E c = 3; enum E { P = 5; Q = 6; } optional double d = 4 [default = inf]; }");
        Assert.Equal("""{"a":-7,"b":"x","c":"P","d":"Infinity"}""", two.Read([]));
    }

    [Theory]
    [InlineData("""{"i32":1,"x":2}""", "/: 't.Every' has no field 'x'.")]
    [InlineData("""{"i32":2147483648}""", "/i32: 2147483648 is no value of the type 'int32'.")]
    [InlineData("""{"i32":1.5}""", "/i32: 1.5 is")]
    [InlineData("""{"i32":1,"u32":-1}""", "/u32: -1 is")]
    [InlineData("""{"i32":1,"f":1e39}""", "/f: 1e39 is")]
    [InlineData("""{"i32":1,"b":"true"}""", "/b: \"true\" is")]
    [InlineData("""{"i32":1,"y":"*"}""", "/y: \"*\" is no string in base64.")]
    [InlineData("""{"i32":1,"e":"C"}""", "/e: \"C\" is no value of the type 't.Every.E'.")]
    [InlineData("""{"i32":1,"plain":[1,null]}""", "/plain/1: null is")]
    [InlineData("""{"i32":1,"m":{"a":{"i32":1}}}""", "/m/a: The key 'a' is none of the type 'int64'.")]
    [InlineData("""{"i32":1,"left":"","right":{"i32":1}}""", "/right: Another field of the same oneof")]
    [InlineData("""{"i32":1,"right":{}}""", "/right: A required field of 't.Every' is missing")]
    [InlineData("""{"i32":1,"in_group":1,"i_32":1}""", "has no field")]
    [InlineData("[]", "/: An array is no message 't.Every'.")]
    public void What_does_not_fit_is_refused_by_its_place(string json, string message) =>
        Assert.Contains(message, Assert.Throws<FormatException>(() => Parse(Every).Write(json)).Message);

    [Theory]
    [InlineData("1.0", 1)]
    [InlineData("\"1e2\"", 100)]
    [InlineData("\"-3\"", -3)]
    public void Numbers_are_also_read_from_other_forms(string json, int number) =>
        Assert.Contains($"\"i32\":{number},", Parse(Every).Read(Parse(Every).Write($$"""{"i32":{{json}}}""")));

    [Fact]
    public void A_message_is_chosen_by_its_indexes()
    {
        var schema = Parse(
            "syntax = \"proto3\"; message A { int32 a = 1; } message B { int32 b = 1; message C { int32 c = 1; } message D { int32 d = 1; } }");
        Assert.Equal("""{"a":1}""", schema.Read([8, 1]));
        Assert.Equal("""{"d":1}""", schema.Read([8, 1], 1, 1));
        Assert.Contains("1/2", Assert.Throws<FormatException>(() => schema.CreateJsonCodec([1, 2])).Message);
        Assert.False(schema.IsData([8, 1], [1, 2]));
    }

    [Fact]
    public void A_required_field_may_stand_in_another_part_of_its_message()
    {
        var schema = Parse("message M { optional N n = 1; } message N { required int32 a = 1; required int32 b = 2; }");
        Assert.True(schema.IsData(Convert.FromHexString("0A0208010A021002")));
        Assert.Equal("""{"n":{"a":1,"b":2}}""", schema.Read(Convert.FromHexString("0A0208010A021002")));
        Assert.False(schema.IsData(Convert.FromHexString("0A0208010A020801")));
    }

    [Fact]
    public void A_timestamp_is_formatted_alike_in_every_culture()
    {
        var original = CultureInfo.CurrentCulture;
        var culture = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        culture.DateTimeFormat.TimeSeparator = ".";
        CultureInfo.CurrentCulture = culture;
        try
        {
            Assert.Equal("1970-01-01T00:00:00Z", ProtoTimes.FormatTimestamp([]));
        }
        finally
        {
            CultureInfo.CurrentCulture = original;
        }
    }

    [Fact]
    public void Short_messages_and_packed_lists_keep_their_bytes_where_the_buffer_grows()
    {
        var schema = Parse("""
            syntax = "proto3"; message M { string padding = 1; N inner = 2; repeated fixed64 packed = 3; } message N { string text = 1; }
            """);
        // The padding moves both values over the first three sizes of the buffer. They differ each time, because a
        // pooled array keeps old bytes.
        for (var length = 1; length < 4200; length++)
        {
            var json =
                $$"""{"padding":"{{new string('x', length)}}","inner":{"text":"{{length}}"},"packed":["{{length}}"]}""";
            Assert.Equal(json, schema.Read(schema.Write(json)));
        }
    }

    private static ParsedSchema Parse(string text) => ParsedSchema.Parse(SchemaFormat.Protobuf, text);
}
