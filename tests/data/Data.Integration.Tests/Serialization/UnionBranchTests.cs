using System.Buffers;
using Milena.Schemas;
using Milena.Schemas.Serdes;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>Tests which union branch the Avro writer chooses when several could hold the value.</summary>
public sealed class UnionBranchTests
{
    [Theory]
    [InlineData("""["null","double","long"]""", (1L << 53) + 1)]
    [InlineData("""["float","long"]""", (1L << 24) + 1)]
    [InlineData("""["int","long"]""", long.MaxValue)]
    [InlineData("""["null","double","int"]""", 16_777_217)]
    public void An_integer_is_written_to_a_branch_that_preserves_its_value(string union, long value) =>
        Assert.Equal(new Measure(value), RoundTrip(new Measure(value), Record("Value", union)));

    [Fact]
    public void A_record_goes_to_the_branch_with_its_name()
    {
        const string pets = """
            ["null",{"type":"record","name":"pets.Cat","fields":[{"name":"Name","type":"string"}]},
            {"type":"record","name":"pets.Dog","fields":[{"name":"Name","type":"string"},{"name":"Breed","type":["null","string"],"default":null}]}]
            """;
        var owner = new Owner(new Dog("Rex", "Collie"));
        Assert.Equal(owner, RoundTrip(owner, Record("Pet", pets)));
    }

    [Fact]
    public void A_string_prefers_the_string_branch_to_an_enum()
    {
        var address = new Street("Main Road");
        Assert.Equal(
            address,
            RoundTrip(
                address, Record("Name", """["null",{"type":"enum","name":"Known","symbols":["A","B"]},"string"]""")));
    }

    public sealed record Measure(long Value);

    public sealed record Street(string Name);

    public sealed record Owner(Dog Pet);

    [AvroName("pets.Dog")]
    public sealed record Dog(string Name, string? Breed);

    private static string Record(string field, string type) =>
        $$"""{"type":"record","name":"R","fields":[{"name":"{{field}}","type":{{type}}}]}""";

    private static T RoundTrip<T>(T value, string schema)
    {
        var type = ParsedSchema.Parse(SchemaFormat.Avro, schema);
        var data = new ArrayBufferWriter<byte>();
        new PlainAvro<T>(null).CreateWriter(type)(value, data);
        return new PlainAvro<T>(null).CreateReader(type)(data.WrittenSpan);
    }
}
