using Milena.Operations.Records;
using Milena.Operations.Records.Forms;
using Milena.Schemas;

namespace Milena.Operations.Tests.Records;

public sealed class SchemaFormTests
{
    private const string Order = """
        {"type":"record","name":"Order","fields":[
          {"name":"id","type":"long"},
          {"name":"customer","type":["null","string"],"default":null},
          {"name":"status","type":{"type":"enum","name":"Status","symbols":["OPEN","PAID"]},"default":"PAID"},
          {"name":"placed","type":{"type":"long","logicalType":"timestamp-millis"}},
          {"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}},
          {"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[{"name":"sku","type":"string"},{"name":"count","type":"int","default":1}]}}}]}
        """;

    [Fact]
    public async Task Form_input_is_encoded_with_the_schema()
    {
        var registry = new OneSchema(SchemaFormat.Avro, Order);
        var form = new FormValue(SchemaField.Of(registry.Schema.Schema));
        Assert.Equal("PAID", form.Parts[2].Text);
        form.Parts[0].Text = "12";
        form.Parts[1].Branch = 1;
        form.Parts[1].Chosen.Text = "=x";
        form.Parts[3].Text = "2026-05-01 12:00";
        form.Parts[4].Text = "12.5";
        form.Parts[5].Add().Parts[0].Text = "W-1";
        var bytes = RecordWriter.Encode(form, registry.Schema);
        Assert.NotNull(bytes);
        var record = await new RecordDecoder(registry).DecodeAsync(
            new RawRecord(new Milena.Client.ConsumedRecord<byte[], byte[]>("topic", 0, 0, default, null, bytes, [])),
            PartFormat.Automatic,
            PartFormat.Automatic,
            default);
        Assert.Equal(
            """{"id":12,"customer":"=x","status":"PAID","placed":"2026-05-01T12:00:00Z","total":12.50,"items":[{"sku":"W-1","count":1}]}""",
            record.Value!.Text);
    }

    [Fact]
    public void Errors_are_attached_to_their_fields()
    {
        var registry = new OneSchema(SchemaFormat.Avro, Order);
        var form = new FormValue(SchemaField.Of(registry.Schema.Schema));
        form.Parts[0].Text = "x";
        form.Parts[3].Text = "tomorrow";
        form.Parts[4].Text = "1.234";
        Assert.Null(RecordWriter.Encode(form, registry.Schema));
        Assert.Equal("'x' is no whole number.", form.Parts[0].Problem);
        Assert.Contains("is no date", form.Parts[3].Problem, StringComparison.Ordinal);
        Assert.Contains("up to 2 digits", form.Parts[4].Problem, StringComparison.Ordinal);

        // An error that only the schema's codec finds is shown at its field too.
        form.Parts[0].Text = "1";
        form.Parts[3].Text = "0";
        form.Parts[4].Text = "1";
        var item = form.Parts[5].Add();
        item.Parts[1].Text = "99999999999";
        Assert.Null(RecordWriter.Encode(form, registry.Schema));
        Assert.Contains("'int'", item.Parts[1].Problem, StringComparison.Ordinal);
        Assert.Null(form.Parts[0].Problem);
    }

    [Fact]
    public void Optional_fields_of_Protobuf_and_JSON_Schema_are_left_out_where_they_are_empty()
    {
        var protobuf = new OneSchema(
            SchemaFormat.Protobuf,
            """syntax = "proto3"; message A { string name = 1; A next = 2; repeated int32 counts = 3; Kind kind = 4; enum Kind { NONE = 0; SOME = 1; } }""").Schema;
        var form = new FormValue(SchemaField.Of(protobuf.Schema));
        Assert.Equal([0, 0, 0, 0, 7, 0], RecordWriter.Encode(form, protobuf));
        Assert.Equal(["NONE", "SOME"], form.Parts[3].Field.Choices);

        var json = new OneSchema(
            SchemaFormat.Json,
            """{"type":"object","required":["a"],"properties":{"a":{"type":"integer"},"b":{"type":"string","minLength":3},"c":{"enum":["x","y"]}}}""").Schema;
        form = new FormValue(SchemaField.Of(json.Schema));
        form.Parts[0].Text = "5";
        form.Parts[1].Text = "ab";
        Assert.Null(RecordWriter.Encode(form, json));
        Assert.NotNull(form.Parts[1].Problem);
        form.Parts[1].Text = "";
        Assert.Equal("""{"a":5}""", System.Text.Encoding.UTF8.GetString(RecordWriter.Encode(form, json)![5..]));
    }

    [Theory]
    [InlineData(
        SchemaFormat.Avro,
        """{"type":"record","name":"A","fields":[{"name":"a","type":"A"},{"name":"b","type":"A"}]}""")]
    [InlineData(
        SchemaFormat.Json,
        """{"type":"object","required":["a","b"],"properties":{"a":{"$ref":"#"},"b":{"$ref":"#"}}}""")]
    public void A_recursive_type_produces_a_form_of_bounded_size(SchemaFormat format, string text)
    {
        var form = new FormValue(SchemaField.Of(ParsedSchema.Parse(format, text)));
        Assert.InRange(Count(form), 3, 5000);

        static int Count(FormValue value) => 1 + value.Parts.Sum(Count);
    }
}
