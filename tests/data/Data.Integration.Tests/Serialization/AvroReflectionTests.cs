using System.Buffers;
using System.Text.Json;
using Avro.Generic;
using Avro.IO;
using Milena.Schemas;
using Milena.Schemas.Serdes;

namespace Milena.Data.Integration.Tests.Serialization;

public sealed class AvroReflectionTests
{
    [Fact]
    public void A_record_with_every_member_type_round_trips()
    {
        var read = RoundTrip<Everything, Everything>(Everything.Sample);
        // A DateTimeOffset keeps its instant but is read back in UTC.
        Assert.Equal(
            JsonSerializer.Serialize(
                Everything.Sample with { Until = Everything.Sample.Until!.Value.ToUniversalTime() }),
            JsonSerializer.Serialize(read));
        Assert.Equal((DateTimeKind.Utc, TimeSpan.Zero), (read.At.Kind, read.Until!.Value.Offset));
    }

    public sealed record Prices([property: AvroDecimal(29, 2)] decimal Declared, decimal Plain);

    [Theory]
    [InlineData("9.00", "9.00", "9")]
    [InlineData("-9.5", "-9.50", "-9.5")]
    [InlineData("0", "0.00", "0")]
    [InlineData("123456789012.30", "123456789012.30", "123456789012.3")]
    public void A_decimal_has_the_scale_that_was_declared(string written, string declared, string plain)
    {
        var value = JsonSerializer.Deserialize<decimal>(written);
        Assert.Equal(
            $$"""{"Declared":{{declared}},"Plain":{{plain}}}""",
            JsonSerializer.Serialize(RoundTrip<Prices, Prices>(new(value, value))));
    }

    [Fact]
    public void The_schema_is_derived_from_the_type()
    {
        Assert.Equal(
            """
            {"type":"record","name":"User","namespace":"shop","fields":[{"name":"Age","type":"long"},{"name":"Email","type":["null","string"],"default":null},
            {"name":"FullName","type":"string","aliases":["Name"]},{"name":"Stars","type":"int","default":3},{"name":"Country","type":"string","default":"IT"}]}
            """.ReplaceLineEndings(""),
            SchemaOf<Versions.V2>().CanonicalText);
        var everything = SchemaOf<Everything>().CanonicalText;
        Assert.Contains(
            """{"name":"Price","type":{"type":"bytes","logicalType":"decimal","precision":12,"scale":2}}""",
            everything,
            StringComparison.Ordinal);
        Assert.Contains(
            """{"type":"enum","name":"Level","symbols":["Low","MIDDLE","High"]}""",
            everything,
            StringComparison.Ordinal);
        Assert.DoesNotContain("Length", everything, StringComparison.Ordinal);
    }

    [Fact]
    public void Avros_own_library_reads_what_is_written()
    {
        var schema = Avro.Schema.Parse(SchemaOf<Everything>().CanonicalText);
        var record = new GenericDatumReader<GenericRecord>(schema, schema)
            .Read(null!, new BinaryDecoder(new MemoryStream(Serialize(Everything.Sample))));
        Assert.Equal(
            (Everything.Sample.Text, Everything.Sample.At, Everything.Sample.Id),
            (record["Text"], record["At"], record["Id"]));
        Assert.Equal((new Avro.AvroDecimal(-12.50m), Everything.Sample.Alarm), (record["Price"], record["Alarm"]));
        Assert.Equal("MIDDLE", ((GenericEnum)record["Level"]).Value);
    }

    [Fact]
    public void Recursive_types_round_trip_and_cyclic_values_are_rejected()
    {
        var tree = new Tree
        {
            Name = "root",
            Branches = [new() { Name = "left", Next = new() { Name = "behind" } }, new() { Name = "right" }],
        };
        Assert.Equal(JsonSerializer.Serialize(tree), JsonSerializer.Serialize(RoundTrip<Tree, Tree>(tree)));

        var ring = new Tree();
        ring.Next = ring;
        Assert.Contains(
            "contain itself", Assert.Throws<FormatException>(() => Serialize(ring)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Old_data_is_readable_with_a_newer_type_only_if_the_type_is_compatible()
    {
        Assert.Equal(
            new Versions.V2(30, null, "Alice", 3, "IT"), RoundTrip<Versions.V1, Versions.V2>(new("Alice", 30)));
        var problem = Assert.Throws<InvalidSchemaException>(
            () => RoundTrip<Versions.V1, Versions.Incompatible>(new("Alice", 30)));
        Assert.Contains("IsNew", problem.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_error_for_null_in_a_non_nullable_member_names_the_member()
    {
        var problem = Assert.Throws<FormatException>(() => Serialize(new Address(null!)));
        Assert.StartsWith("Address.Street is null", problem.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"type":"long","logicalType":"timestamp-millis"}""", 86_400_000L)]
    [InlineData("""{"type":"long","logicalType":"timestamp-micros"}""", 86_400_000_000L)]
    [InlineData("""{"type":"long","logicalType":"timestamp-nanos"}""", 86_400_000_000_000L)]
    public void A_time_is_read_and_written_in_the_unit_of_the_schema(string schema, long value)
    {
        var type = ParsedSchema.Parse(SchemaFormat.Avro, schema);
        var time = new DateTime(1970, 1, 2, 0, 0, 0, DateTimeKind.Utc);
        var data = new ArrayBufferWriter<byte>();
        new PlainAvro<DateTime>(null).CreateWriter(type)(time, data);
        Assert.Equal(value, new BinaryDecoder(new MemoryStream(data.WrittenSpan.ToArray())).ReadLong());
        Assert.Equal(time, new PlainAvro<DateTime>(null).CreateReader(type)(data.WrittenSpan));
    }

    [Fact]
    public void Types_without_a_schema_are_refused_with_a_reason()
    {
        Assert.Contains(
            "strings as keys",
            Assert.Throws<NotSupportedException>(() => new PlainAvro<Dictionary<int, string>>(null)).Message,
            StringComparison.Ordinal);
        Assert.Contains(
            "constructor",
            Assert.Throws<NotSupportedException>(() => new PlainAvro<Uri>(null)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Types_that_would_be_serialized_as_empty_objects_are_rejected()
    {
        var registry = new InMemorySchemaRegistry();
        Action[] lossySerdeFactories =
        [
            () => registry.Avro<(int Sum, int Count)>(), () => registry.Avro<List<System.Numerics.BigInteger>>(),
            () => registry.Json<(int Sum, int Count)>(), () => registry.Json<List<(int Sum, int Count)>>(),
        ];
        Assert.All(
            lossySerdeFactories,
            make => Assert.Contains(
                "empty", Assert.Throws<NotSupportedException>(make).Message, StringComparison.Ordinal));
        Assert.Equal(new Ping(), RoundTrip<Ping, Ping>(new()));
        Assert.NotNull(registry.Json<Ping>());
        Assert.NotNull(registry.Json<(int Sum, int Count)>(new() { Json = new() { IncludeFields = true } }));
    }

    public sealed record Ping;

    [Fact]
    public void An_anonymous_type_has_a_valid_name()
    {
        Check(new { Sum = 9L, Count = 2 });

        static void Check<T>(T value) =>
            Assert.Equal(("AnonymousOfInt64AndInt32", value), (SchemaOf<T>().Name, RoundTrip<T, T>(value)));
    }

    [Fact]
    public void Damaged_data_is_refused()
    {
        var data = Serialize(Everything.Sample);
        var read = new PlainAvro<Everything>(null).CreateReader(SchemaOf<Everything>());
        for (var length = 0; length < data.Length; length++)
        {
            Assert.ThrowsAny<FormatException>(() => read(data.AsSpan(0, length)));
        }

        Assert.Throws<FormatException>(() => read([.. data, 0]));
        // An extremely deep tree. Each node is the bytes 0, 0, 2: an empty Name, no Branches, and a non-null Next.
        var deep = new byte[10_000_000];
        Array.Fill(deep, (byte)0);
        for (var i = 2; i < deep.Length; i += 3)
        {
            deep[i] = 2;
        }

        Assert.Throws<FormatException>(() => new PlainAvro<Tree>(null).CreateReader(SchemaOf<Tree>())(deep));
    }

    [Fact]
    public void Resolving_a_mismatched_recursive_schema_does_not_take_exponential_time()
    {
        // Each record refers to the next one twice, and none fits. Without memoization, each would double the work.
        const int count = 60;
        var records = Enumerable.Range(0, count).Select(i => $$$"""
            {"type":"record","name":"R{{{i}}}","fields":[{"name":"Next","type":["null","R{{{(i + 1) % count}}}"]},
            {"name":"Branches","type":{"type":"array","items":["null","R{{{(i + 1) % count}}}"]}},{"name":"Name","type":"int"}]}
            """);
        var read = new PlainAvro<Tree>(null)
            .CreateReader(ParsedSchema.Parse(SchemaFormat.Avro, $"[{string.Join(',', records)}]"));
        Assert.Contains(
            "Tree.Name", Assert.Throws<FormatException>(() => read([0, 0, 0, 0])).Message, StringComparison.Ordinal);
    }

    private static ParsedSchema SchemaOf<T>() =>
        ParsedSchema.Parse(SchemaFormat.Avro, new PlainAvro<T>(null).SchemaOf(default!).Definition.Text);

    private static byte[] Serialize<T>(T value)
    {
        var data = new ArrayBufferWriter<byte>();
        new PlainAvro<T>(null).CreateWriter(SchemaOf<T>())(value, data);
        return data.WrittenSpan.ToArray();
    }

    private static TRead RoundTrip<TWritten, TRead>(TWritten value) =>
        new PlainAvro<TRead>(null).CreateReader(SchemaOf<TWritten>())(Serialize(value));
}
