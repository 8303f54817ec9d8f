using System.Buffers;
using System.Globalization;
using System.Text;
using Milena.Sql.Formats;
using Milena.Sql.Testing;
using Milena.Sql.Types;

namespace Milena.Sql.Tests;

/// <summary>Tests how declared columns read the logical types of CDC sources, and columns that were widened.</summary>
public sealed class CapturedValueTests
{
    private const string Digits = "org.apache.kafka.connect.data.Decimal";

    [Theory]
    [InlineData("int32", "io.debezium.time.Date", "2", "DATE", "2")]
    [InlineData("int32", "io.debezium.time.Date", "2", "TIMESTAMP", "172800000")]
    [InlineData("int32", "io.debezium.time.Time", "1500", "TIME", "1500")]
    [InlineData("int64", "io.debezium.time.MicroTime", "1500999", "TIME", "1500")]
    [InlineData("int64", "io.debezium.time.NanoTime", "1500999900", "TIME", "1500")]
    [InlineData("int64", "io.debezium.time.Timestamp", "-1", "TIMESTAMP", "-1")]
    [InlineData("int64", "io.debezium.time.MicroTimestamp", "-1", "TIMESTAMP", "-1")]
    [InlineData("int64", "io.debezium.time.MicroTimestamp", "1500999", "BIGINT", "1500999")]
    [InlineData("int64", "io.debezium.time.NanoTimestamp", "1500999900", "TIMESTAMP", "1500")]
    [InlineData("string", "io.debezium.time.ZonedTimestamp", "\"1970-01-01T02:00:01.5+02:00\"", "TIMESTAMP", "1500")]
    [InlineData("string", "io.debezium.time.ZonedTime", "\"00:00:01.5Z\"", "TIME", "1500")]
    [InlineData("string", "io.debezium.time.IsoDate", "\"1970-01-03Z\"", "DATE", "2")]
    [InlineData("bytes", Digits, "\"BNI=\"", "DOUBLE", "12.34")]
    [InlineData("bytes", Digits, "\"1234\"", "DECIMAL", "-26588.24")]
    [InlineData("string", "", "\"12.34\"", "DECIMAL", "12.34")]
    [InlineData("int64", "", "7", "INT", "7")]
    [InlineData("int32", "", "7", "DECIMAL", "7.00")]
    [InlineData("bytes", Digits, "\"ZA==\"", "INT", "1")]
    public void A_field_is_read_by_its_schema(
        string stored, string name, string value, string column, string expected) =>
        Assert.Equal(expected, Convert.ToString(Read(stored, name, value, column), CultureInfo.InvariantCulture));

    [Theory]
    [InlineData("int64", "", "3000000000", "INT")]
    [InlineData("bytes", Digits, "\"BNI=\"", "INT")]
    [InlineData("string", "", "\"12.345\"", "DECIMAL")]
    [InlineData("int64", "io.debezium.time.MicroTime", "-1", "TIME")]
    [InlineData("int64", "io.debezium.time.MicroTime", "1", "TIMESTAMP")]
    [InlineData("int32", "io.debezium.time.Date", "1", "TIME")]
    public void A_value_that_its_column_cannot_hold_is_rejected(
        string stored, string name, string value, string column) =>
        Assert.Equal("V", Assert.Throws<FieldException>(() => Read(stored, name, value, column)).Field);

    [Fact]
    public void A_decimal_with_more_places_than_its_declared_column_is_rounded()
    {
        var format = CreateFormat([new("V", new DecimalType(8, 1))], new SchemaSettings());

        Assert.Equal(12.3m, format.Read(CreateRecord("bytes", Digits, "\"BNI=\""))[0]);
    }

    [Fact]
    public void A_widened_key_is_rejected_because_its_row_would_be_doubled() =>
        Assert.Throws<FieldException>(() => Read("int64", "", "7", "INT", isKey: true));

    [Theory]
    [InlineData("TIMESTAMP", "1772359200000000, 1000000", "V microseconds")]
    [InlineData("TIMESTAMP", "1772359200000000000", "V nanoseconds")]
    [InlineData("TIMESTAMP", "1772359200000, 1772359200000000", "")]
    [InlineData("TIMESTAMP", "253402300800000, 9223372036854775807", "")]
    [InlineData("TIME", "37230400000", "V microseconds")]
    [InlineData("DECIMAL", "\"BNI=\", \"BQ==\", \"1234\"", "V base64(2)")]
    [InlineData("TIMESTAMP", "1772359200000, 1772359200000000, 1772359200000000", "")]
    [InlineData("DECIMAL", "\"none\", \"None\", \"NULL\"", "")]
    [InlineData("DECIMAL", "12.34, \"BNI=\", \"BNI=\"", "")]
    public void A_guess_spoils_no_value_that_is_readable_without_it(string column, string values, string expected)
    {
        var guess = new EncodingGuess("JSON", [new Column("V", FindType(column))]);

        guess.Learn(
            values.Split(", ").Select(value => Encoding.UTF8.GetBytes($$"""{"v":{{value}}}""")),
            columns => CreateFormat(columns, new SchemaSettings()));

        Assert.Equal(expected, Encodings.Format(guess.GetEncodings()));
    }

    [Theory]
    [InlineData("milliseconds", 1772359200000, 1772359200000L)]
    [InlineData("milliseconds", 1772359200000000, null)]
    [InlineData("milliseconds", 20513, null)]
    [InlineData("milliseconds", 253402300800000, 253402300800000)]
    [InlineData("microseconds", 1772359200000000, 1772359200000L)]
    [InlineData("microseconds", 1772359200000, null)]
    [InlineData("microseconds", -631152000000, null)]
    [InlineData("microseconds", 1772359200000000000, null)]
    [InlineData("microseconds", 20513, null)]
    [InlineData("microseconds", 2678400000000, 2678400000L)]
    [InlineData("microseconds", 1000000, 1000L)]
    [InlineData("nanoseconds", 1772359200000000, null)]
    public void A_timestamp_in_another_unit_is_rejected(string encoding, long stored, long? expectedMs)
    {
        Column[] columns = [new("AFTER", new StructType([("STOPS", new ArrayType(SqlType.Timestamp))]))];
        var encodings = Encodings.Parse($"after->stops {encoding}", columns);
        var format = CreateFormat(columns, new SchemaSettings { Encodings = encodings });
        var record = Encoding.UTF8.GetBytes($$$"""{"after":{"stops":[null,{{{stored}}}]}}""");

        if (expectedMs is null)
        {
            Assert.Equal("AFTER->STOPS", Assert.Throws<ChangeException>(() => format.Read(record)).Column);
            return;
        }

        var after = (object?[])format.Read(record)[0]!;
        Assert.Equal([null, expectedMs], (IEnumerable<object?>)after[0]!);
    }

    [Fact]
    public void Encoded_columns_are_written_as_they_are_read()
    {
        Column[] columns = [new("AFTER", new StructType([("AT", SqlType.Timestamp), ("FARE", FindType("DECIMAL"))]))];
        var encodings = Encodings.Parse("after->at microseconds, after->fare BASE64(1)", columns);
        var format = CreateFormat(columns, new SchemaSettings { Encodings = encodings });
        var written = new ArrayBufferWriter<byte>();

        format.Write([new object?[] { 1500L, 123.4m }], written);

        Assert.Equal("""{"AFTER":{"AT":1500000,"FARE":"BNI="}}""", Encoding.UTF8.GetString(written.WrittenSpan));
        Assert.Equal([1500L, 123.40m], (object?[])format.Read(written.WrittenSpan)[0]!);
        Assert.Throws<SqlException>(() => Encodings.Parse("after->fare microseconds", columns));
    }

    [Fact]
    public void A_declared_payload_is_read_as_a_field()
    {
        var format = CreateFormat([new("PAYLOAD", new StructType([("V", SqlType.Integer)]))], new SchemaSettings());

        Assert.Equal([7], (object?[])format.Read(CreateRecord("int32", "", "7"))[0]!);
    }

    private static object? Read(string stored, string name, string value, string column, bool isKey = false) =>
        new JsonFormat([new Column("V", FindType(column))], isWrapped: true, isKey)
            .Read(CreateRecord(stored, name, value))[0];

    private static byte[] CreateRecord(string stored, string name, string value)
    {
        var field = $$"""{"type":"{{stored}}","name":"{{name}}","parameters":{"scale":"2"},"field":"v"}""";
        var schema = $$"""{"type":"struct","fields":[{{field}}],"name":"shop.public.t.Value"}""";
        return Encoding.UTF8.GetBytes($$$"""{"schema":{{{schema}}},"payload":{"v":{{{value}}}}}""");
    }

    private static SqlType FindType(string name) => SqlType.Find(name) ?? new DecimalType(8, 2);

    private static RowFormat CreateFormat(IReadOnlyList<Column> columns, SchemaSettings settings) => RowFormat.Create(
        "JSON", columns, isWrapped: true, ",", new SchemaLocation(new TestSchemas(), "t", IsKey: false, settings));
}
