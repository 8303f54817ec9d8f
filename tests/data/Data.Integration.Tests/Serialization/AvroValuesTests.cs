using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Data.Integration.Tests.Serialization;

public sealed class AvroValuesTests
{
    [Theory]
    [InlineData("""{"type":"array","items":{"type":"record","name":"R","fields":[]}}""")]
    [InlineData("""{"type":"array","items":{"type":"fixed","name":"F","size":0}}""")]
    public void The_number_of_values_without_bytes_is_limited(string schema)
    {
        var values = DataValues.Of(ParsedSchema.Parse(SchemaFormat.Avro, schema, isRegistered: true), null);
        // Two blocks of 524,288 items each.
        byte[] data = [0x80, 0x80, 0x40, 0x80, 0x80, 0x40, 0];

        var error = Assert.Throws<FormatException>(() => values.Read(data));

        Assert.Contains("values that take no bytes", error.Message, StringComparison.Ordinal);
    }
}
