using System.Buffers;
using System.Text;
using Milena.Sql.Formats;
using Milena.Sql.Testing;
using Milena.Sql.Types;

namespace Milena.Sql.Tests;

public sealed class JsonDecimalTests
{
    // System.Decimal can hold this number, but not with a ninth decimal place.
    private const decimal Number = -94837065044758008162.00608901m;

    [Theory]
    [InlineData("JSON", false, "-94837065044758008162.006089010")]
    [InlineData("JSON_SR", false, "-94837065044758008162.006089010")]
    [InlineData("JSON", true, "-94837065044758008162.00608901")]
    [InlineData("JSON_SR", true, "-94837065044758008162.00608901")]
    public void Values_are_padded_to_the_scale_of_their_type_but_keys_are_not(
        string format, bool isKey, string expected)
    {
        var type = new DecimalType(38, 9);
        Column[] columns = [new("N", type), new("L", new ArrayType(type))];
        var rows = RowFormat.Create(
            format,
            columns,
            isWrapped: true,
            ",",
            new SchemaLocation(new TestSchemas(), "t", isKey, new SchemaSettings()));
        var bytes = new ArrayBufferWriter<byte>();
        rows.Write([Number, new List<object?> { Number }], bytes);
        Assert.EndsWith(
            $$"""{"N":{{expected}},"L":[{{expected}}]}""",
            Encoding.UTF8.GetString(bytes.WrittenSpan),
            StringComparison.Ordinal);
        Assert.Equal(Number, rows.Read(bytes.WrittenSpan)[0]);
    }
}
