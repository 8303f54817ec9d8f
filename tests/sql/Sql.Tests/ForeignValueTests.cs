using System.Globalization;
using System.Numerics;
using System.Text;
using Milena.Schemas;
using Milena.Sql.Formats;
using Milena.Sql.Testing;
using Milena.Sql.Types;

namespace Milena.Sql.Tests;

/// <summary>Tests reading unusual values that other producers may write.</summary>
public sealed class ForeignValueTests
{
    [Theory]
    [InlineData("79228162514264337593543950335", "792281625142643375935439503.35")]
    [InlineData("-123456789012345678901234567890", "-1234567890123456789012345678.9")]
    [InlineData("123456789012345678901234567891", "1234567890123456789012345678.91")]
    [InlineData("-79228162514264337593543950337", "-792281625142643375935439503.37")]
    public void A_long_decimal_is_read_with_all_its_digits(string unscaled, string expected)
    {
        var digits = BigInteger.Parse(unscaled, CultureInfo.InvariantCulture).ToByteArray(isBigEndian: true);
        // Avro bytes start with their length, which zigzag encoding doubles.
        byte[] data = [(byte)(2 * digits.Length), .. digits];
        var codec = SchemaCodec.Create(
            ParsedSchema.Parse(
                SchemaFormat.Avro, """{"type":"bytes","logicalType":"decimal","precision":38,"scale":2}"""),
            []);

        Assert.Equal(expected, Convert.ToString(codec.Read(data), CultureInfo.InvariantCulture));
    }

    [Theory]
    [InlineData("{\"t\":\"cut \\ud83d\",\"n\":2}", "cut \uFFFD")]
    [InlineData("\uFEFF{\"t\":\"a\",\"n\":2}", "a")]
    [InlineData("{\"t\":\"a\",\"n\":2.0}\0", "a")]
    [InlineData("{\"\\udc00\":1,\"t\":\"a\",\"n\":2,\"m\":{\"k\":1,\"k\":2}}", "a")]
    public void Irregular_JSON_that_Kafka_accepts_is_readable(string json, string text) =>
        Assert.Equal([text, 2], ReadJson(json)[..2]);

    [Theory]
    [InlineData("3000000000")]
    [InlineData("-2147483649")]
    [InlineData("1e40")]
    public void A_number_too_large_for_its_column_is_refused(string number) => Assert.Contains(
        $"{number} is too large for INTEGER",
        Assert.Throws<FieldException>(() => ReadJson($"{{\"n\":{number}}}")).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_column_that_is_not_needed_is_checked_but_not_decoded()
    {
        var format = new JsonFormat(
            [new("T", SqlType.String), new("N", SqlType.Integer)], isWrapped: true, isKey: false)
            .Only(name => name == "N");
        Assert.Equal([null, 2], format.Read("""{"T":"a","N":2}"""u8));
        Assert.Throws<FormatException>(() => format.Read([.. "{\"T\":\""u8, 0xFF, .. "\",\"N\":2}"u8]));
    }

    private static object?[] ReadJson(string json)
    {
        Column[] columns =
        [
            new("T", SqlType.String),
            new("N", SqlType.Integer),
            new("M", new MapType(SqlType.String, SqlType.Integer)),
        ];
        var place = new SchemaLocation(new TestSchemas(), "t", IsKey: false, new SchemaSettings());
        return RowFormat.Create("JSON", columns, isWrapped: true, ",", place).Read(Encoding.UTF8.GetBytes(json));
    }
}
