using System.Buffers;
using System.Numerics;
using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.ClickHouse;
using Milena.Connectors.Elasticsearch;
using Milena.Connectors.Http;
using Milena.Connectors.Jdbc;
using Milena.Connectors.Mqtt;
using Milena.Connectors.S3;
using ColumnType = Milena.Connectors.ClickHouse.ColumnType;

namespace Milena.Connectors.Tests;

public sealed class PlainJsonTests
{
    private static readonly PlainJson Text = new() { Times = JsonTimes.Text };

    /// <summary>Existing pipelines depend on these exact formats.</summary>
    [Theory]
    [InlineData(
        "S3",
        """[1.0,1E+20,0.1,12.50,"YQ==",19844,45000500,1714566600500,[[1,"é\"\n\uD83D\uDE00"]],{"a":null},true,-128]""")]
    [InlineData(
        "HTTP",
        """[1,1E+20,0.1,12.50,"YQ==",19844,45000500,1714566600500,{"1":"é\"\n\uD83D\uDE00"},{"a":null},true,-128]""")]
    [InlineData(
        "Elasticsearch",
        """[1.0,1.0E20,0.1,12.50,"YQ==",1714521600000,45000500,1714566600500,[{"key":1,"value":"é\"\n\uD83D\uDE00"}],{"a":null},true,-128]""")]
    [InlineData(
        "MQTT",
        """[1,1E+20,0.1,12.50,"YQ==","2024-05-01","12:30:00.5000000","2024-05-01T12:30:00.5Z",{"1":"é\"\n\uD83D\uDE00"},{"a":null},true,-128]""")]
    [InlineData(
        "JDBC",
        """[1,1E+20,0.1,12.50,"YQ==","2024-05-01","12:30:00.5","2024-05-01T12:30:00.5Z",{"1":"é\"\n\uD83D\uDE00"},{"a":null},true,-128]""")]
    [InlineData(
        "ClickHouse",
        """[1,1E+20,0.1,12.50,"a","2024-05-01","12:30:00.5000000","2024-05-01T12:30:00.5Z",{"1":"é\"\n\uD83D\uDE00"},{"a":null},true,-128]""")]
    public void Each_connector_keeps_its_JSON_format(string connector, string expected)
    {
        List<object?> value =
        [
            1.0, 1e20, 0.1f, BigDecimal.Parse("12.50"), "a"u8.ToArray(), new DateOnly(2024, 5, 1),
            new TimeOnly(12, 30, 0, 500),
            new DateTime(2024, 5, 1, 12, 30, 0, 500, DateTimeKind.Utc), Map(1, "é\"\n😀"), Map("a", null), true,
            sbyte.MinValue,
        ];

        Assert.Equal(expected, JsonOf(connector, value));
    }

    [Theory]
    [InlineData("S3", @"\uD83D")]
    [InlineData("HTTP", @"\uD83D")]
    [InlineData("Elasticsearch", @"\uD83D")]
    [InlineData("MQTT", @"\uD83D")]
    [InlineData("JDBC", @"\uFFFD")]
    [InlineData("ClickHouse", @"\uFFFD")]
    public void A_lone_surrogate_is_preserved_unless_the_database_rejects_it(string connector, string half) =>
        Assert.Equal(
            $$"""[{"{{half}}":"cut \"{{half}}é\uD83D\uDE00\u0000"},1]""",
            JsonOf(connector, [Map("\ud83d", "cut \"\ud83dé😀\0"), 1]));

    [Theory]
    [InlineData("date", -719_162, "0001-01-01")]
    [InlineData("date", -719_163, "0000-12-31")]
    [InlineData("date", -735_160, "-0043-03-15")]
    [InlineData("date", 6_585_322, "+20000-01-01")]
    [InlineData("date", int.MinValue + 1, "-5877641-06-24")]
    [InlineData("date", int.MaxValue - 1, "+5881580-07-10")]
    [InlineData("timestamp", 9_223_372_036_825_200_000, "infinity")]
    [InlineData("time", 86_400_000, "24:00:00")]
    [InlineData("timestamp", -1L, "1969-12-31T23:59:59.999Z")]
    [InlineData("timestamp", -62_135_769_600_000, "0000-12-30T00:00:00Z")]
    [InlineData("timestamp", long.MaxValue, "+292278994-08-17T07:12:55.807Z")]
    [InlineData("timestamp", long.MinValue, "-292275055-05-16T16:47:04.192Z")]
    public void Dates_and_times_cover_Kafkas_full_range(string type, object number, string text)
    {
        var schema = type switch
        {
            "date" => LogicalTypes.DateSchema,
            "time" => LogicalTypes.TimeSchema,
            _ => LogicalTypes.TimestampSchema,
        };

        Assert.Equal($"\"{text}\"", Text.ToText(schema, number));
        Assert.Equal($"{number}", new PlainJson().ToText(schema, number));
        Assert.Equal(
            $"{(type == "date" ? (int)number * 86_400_000L : number)}",
            new PlainJson { Times = JsonTimes.Milliseconds }.ToText(schema, number));
    }

    [Fact]
    public void Numbers_keep_all_digits()
    {
        var digits = new string('9', 400);
        List<object?> numbers =
        [
            BigDecimal.Parse($"-{digits}.5"), new BigDecimal(12, int.MinValue), new BigDecimal(12, int.MaxValue),
            BigInteger.Parse(digits),
            ulong.MaxValue, double.NaN, float.NegativeInfinity, -0.0, double.Epsilon,
        ];

        Assert.Equal(
            $"""[-{digits}.5,12E2147483648,12E-2147483647,{digits},18446744073709551615,"NaN","-Infinity",-0.0,5E-324]""",
            Text.ToText(null, numbers));
    }

    [Fact]
    public void Map_keys_of_any_type_become_distinct_property_names()
    {
        var keys = new object[]
        {
            true,
            "a"u8.ToArray(),
            new byte[] { 0xFF },
            new DateTime(2024, 5, 1).AddMilliseconds(1),
            new List<object?> { 1 },
        };

        Assert.Equal(
            """[{"true":0,"a":0,"/w==":0,"2024-05-01T00:00:00.001Z":0,"[1]":0}]""",
            JsonOf("MQTT", [keys.ToDictionary(key => key, _ => (object?)0)]));
    }

    [Fact]
    public void The_error_for_an_unserializable_value_suggests_a_fix()
    {
        var loop = new Dictionary<object, object?>();
        loop[1] = loop;

        Assert.Matches(
            "^NaN .*Cast", Assert.Throws<DataException>(() => JsonOf("Elasticsearch", [double.NaN])).Message);
        Assert.Matches(
            "^-1 .*ReplaceField", Assert.Throws<DataException>(() => Text.ToText(LogicalTypes.TimeSchema, -1)).Message);
        Assert.Matches(
            "1.2, .*Version.*converter",
            Assert.Throws<DataException>(() => Text.ToText(null, new Version(1, 2))).Message);
        Assert.Matches("1000 levels", Assert.Throws<DataException>(() => Text.ToText(null, loop)).Message);
    }

    private static Dictionary<object, object?> Map(object key, object? value) => new() { [key] = value };

    private static string JsonOf(string connector, List<object?> value)
    {
        switch (connector)
        {
            case "S3":
                var line = new ArrayBufferWriter<byte>();
                new JsonFormat(default, hasNumericDecimals: true).Begin().Add(null, value, line);
                return Encoding.UTF8.GetString(line.WrittenSpan[..^1]);
            case "HTTP":
                return RecordText.Format(value)!;
            case "Elasticsearch":
                return DocumentValues.Json(compactsMaps: true).ToText(null, value);
            case "MQTT":
                return Payload.ToText(null, value);
            case "JDBC":
                return JsonText.Serialize(value);
            default:
                var row = new ValueWriter(namesElements: false).Write([("x", ColumnType.Parse("Dynamic"), value)]);
                return Encoding.UTF8.GetString(row)["{\"x\":".Length..^"}\n".Length];
        }
    }
}
