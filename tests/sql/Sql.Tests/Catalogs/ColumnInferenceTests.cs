using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Postgres.Catalogs.Topics;
using Milena.Sql.Postgres.Types;
using Milena.Sql.PullQueries;
using Milena.Sql.Testing;

namespace Milena.Sql.Tests.Catalogs;

/// <summary>
/// Tests column inference for the SQL schema <c>topics</c>. Inference must never alter or silently omit a value.
/// </summary>
public sealed class ColumnInferenceTests
{
    private readonly TestSchemas _schemas = new();
    private readonly TopicGuess _guess = new();

    [Theory]
    [InlineData("1 | 9223372036854775807 | null", "bigint", "1 | 9223372036854775807 | NULL")]
    [InlineData("1 | 2.50 | 9223372036854775808", "numeric", "1 | 2.50 | 9223372036854775808")]
    [InlineData("0.1234567890123456789012345678901234567", "numeric", "0.1234567890123456789012345678901234567")]
    [InlineData("1e-30 | 1E2", "numeric", "0.000000000000000000000000000001 | 100")]
    [InlineData("1e5000", "json", "1e5000")]
    [InlineData("true | false", "boolean", "True | False")]
    [InlineData(
        "\"007\" | \"2026-05-01T12:00:00.123456789+02:00\"", "text", "007 | 2026-05-01T12:00:00.123456789+02:00")]
    [InlineData("7 | \"7\" | true | 1.50", "json", "7 | \"7\" | true | 1.50")]
    [InlineData("{\"b\": 1.0, \"b\": 2} | [1,[2]]", "json", "{\"b\": 1.0, \"b\": 2} | [1,[2]]")]
    [InlineData("\"a\\u0000b\" | \"\\ud83d\"", "json", "\"a\\u0000b\" | \"\\ud83d\"")]
    [InlineData("null", "json", "NULL")]
    public void A_field_gets_the_narrowest_type_that_holds_all_its_values_exactly(
        string values, string type, string read)
    {
        var records = values.Split(" | ").Select(value => Json($$"""{"other": [], "a": {{value}}}""")).ToArray();
        var source = InferSource(records);
        Assert.Equal(type, PgTypes.Display(source.Values[1].Type));
        Assert.Equal(read, string.Join(" | ", records.Select(record => Read(source, record, "a"))));
    }

    [Fact]
    public void A_value_that_does_not_fit_fails_only_queries_that_need_it_and_widens_its_column()
    {
        var source = InferSource(Json("""{"n": 1, "s": "a"}"""));
        var late = Json("""{"n": 1.5, "s": "b"}""") with { Partition = 2, Offset = 7 };
        Assert.Equal("b", Read(source, late, "s"));
        var error = Assert.Throws<SqlException>(() => Read(source, late, "n"));
        Assert.Equal("42804", error.State);
        Assert.Contains("offset 7 in partition 2 of the topic t", error.Message, StringComparison.Ordinal);
        Assert.Equal("1.5", Read(InferSource(), late, "n"));
    }

    [Theory]
    [InlineData("""{"late": 1}""")]
    [InlineData("""{"n": 2, """)]
    [InlineData("""{"n": 2} {"n": 3}""")]
    [InlineData("[2]")]
    [InlineData("")]
    public void A_record_without_the_inferred_fields_has_null_columns_and_keeps_its_raw_value(string value) =>
        Assert.Equal($"NULL|{value}", Read(InferSource(Json("""{"n": 1}""")), Json(value), "n", "_value"));

    [Fact]
    public void Fields_are_found_beside_deep_nesting_and_text_that_is_not_UTF8()
    {
        var source = InferSource(Json("""{"n": 1}"""));
        Assert.Equal(
            "2",
            Read(source, Json($$"""{"deep": {{new string('[', 5000)}}{{new string(']', 5000)}}, "\u006e": 2}"""), "n"));
        Assert.Equal(
            "3",
            Read(source, new StoredRecord(null, Encoding.Latin1.GetBytes("""{"name": "Jörg", "n": 3}"""), 0), "n"));
    }

    [Fact]
    public void Binary_keys_values_and_headers_keep_their_bytes()
    {
        var record = new StoredRecord(
            [0, 0, 0, 0, 1, 0, 0, 9], [0xFF, 1], 5, [new("a", "x"u8.ToArray()), new("a", [0xFF]), new("b", null)]);
        var before = InferSource(Json("text"));
        Assert.Equal("42804", Assert.Throws<SqlException>(() => Read(before, record, "_value")).State);
        Assert.Equal(
            """0000000001000009|FF01|[{"key":"a","value":"x"},{"key":"a","base64":"/w=="},{"key":"b","value":null}]|5""",
            Read(InferSource(), record, "_key", "_value", "_headers", "_timestamp"));
    }

    [Fact]
    public void Fields_whose_names_collide_get_columns_of_their_own()
    {
        var record = Json("""{"ID": 1, "id": 2, "_offset": 3, "camelCase": 4, "rowtime": 5}""") with { Offset = 6 };
        Assert.Equal(
            "1|2|3|4|5|6",
            Read(InferSource(record), record, "id", "id_", "_offset_", "camelCase", "rowtime_", "_offset"));
    }

    [Fact]
    public void Fields_beyond_the_limit_get_no_columns()
    {
        var record = Json(
            $"{{{string.Join(',', Enumerable.Range(0, TopicGuess.MaxFields + 1).Select(number => $"\"f{number}\": 1"))}}}");
        Assert.Equal(TopicGuess.MaxFields, InferSource(record).Values.Count(column => column.Name[0] == 'f'));
    }

    [Fact]
    public void Avro_records_have_the_fields_of_all_their_schemas()
    {
        var first = CreateFramedRecord(
            SchemaFormat.Avro,
            """{"type": "record", "name": "R", "fields": [{"name": "n", "type": "int"}]}""",
            """{"n": 1}""");
        var second = CreateFramedRecord(
            SchemaFormat.Avro,
            """
            {"type": "record", "name": "R", "fields": [{"name": "n", "type": "long"}, {"name": "s", "type": ["null", "string"]},
              {"name": "list", "type": {"type": "array", "items": "double"}}]}
            """,
            """{"n": 5000000000, "s": {"string": "x"}, "list": [0.1]}""");
        var source = InferSource(first, second);
        Assert.Equal("""1|NULL|NULL|{"n":1}""", Read(source, first, "n", "s", "list", "_value"));
        Assert.Equal("5000000000|x|[0.1]", Read(source, second, "n", "s", "list"));
    }

    [Fact]
    public void Protobuf_keeps_unsigned_numbers_nanoseconds_and_defaults()
    {
        var record = CreateFramedRecord(
            SchemaFormat.Protobuf,
            """
            syntax = "proto3"; import "google/protobuf/timestamp.proto";
            message M { uint64 big_count = 1; google.protobuf.Timestamp at = 2; int64 zero = 3; bytes data = 4; double ratio = 5; }
            """,
            """{"bigCount": "18446744073709551615", "at": "2026-05-01T12:00:00.123456789Z", "data": "/wE=", "ratio": "NaN"}""");
        Assert.Equal(
            "18446744073709551615|2026-05-01T12:00:00.123456789Z|0|FF01|NaN",
            Read(InferSource(record), record, "big_count", "at", "zero", "data", "ratio"));
    }

    [Fact]
    public void JSON_with_a_schema_keeps_fields_that_the_schema_lacks()
    {
        var record = CreateFramedRecord(
            SchemaFormat.Json,
            """{"type": "object", "properties": {"n": {"type": "number"}}}""",
            """{"n":0.10,"more":true}""");
        Assert.Equal("0.10|True", Read(InferSource(record), record, "n", "more"));
    }

    private static StoredRecord Json(string value) => new(null, Encoding.UTF8.GetBytes(value), 0);

    private static string Read(Source source, StoredRecord record, params string[] columns)
    {
        var names = source.Values.Select(column => column.Name).ToList();
        var row = source.Decoder!(names.ConvertAll(columns.Contains))(record);
        return string.Join('|', columns.Select(name => row[names.IndexOf(name)] switch
        {
            null => "NULL",
            byte[] bytes => Convert.ToHexString(bytes),
            var value => Convert.ToString(value, CultureInfo.InvariantCulture),
        }));
    }

    private Source InferSource(params StoredRecord[] records)
    {
        Array.ForEach(records, record => _guess.Learn(record, new Payloads(_schemas)));
        return _guess.ToColumns("t").ToSource(_schemas);
    }

    private StoredRecord CreateFramedRecord(SchemaFormat format, string schema, string json)
    {
        var registered = _schemas.Add("t-value", format, schema);
        var data = new ArrayBufferWriter<byte>();
        int[] message = format == SchemaFormat.Protobuf ? [0] : [];
        SchemaFrame.OfId(registered.Id, message).Write(data);
        registered.Schema.CreateJsonCodec(message).Write(JsonElement.Parse(json), data);
        return new StoredRecord(null, data.WrittenSpan.ToArray(), 0);
    }
}
