using System.Text.Json;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Schemas;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

public sealed class AvroConverterTests
{
    private readonly RegistryInMemory _registry = new();

    [Fact]
    public async Task Generated_schemas_match_Confluents_converter()
    {
        var user = Schema.OfStruct(
            "com.example.User",
            new Field("id", Schema.Int32),
            new Field("name", Schema.String.Optional()),
            new Field("age", Schema.Int16.WithDefault((short)18)),
            new Field("price", LogicalTypes.DecimalSchema(2)));
        await _registry.Start<AvroConverter>()
            .WriteAsync(user, new Struct(user) { ["id"] = 1, ["price"] = BigDecimal.Parse("1.5") });

        Assert.Equal(
            """{"type":"record","name":"User","namespace":"com.example","fields":[{"name":"id","type":"int"},{"name":"name","type":["null","string"],"default":null},"""
            + """{"name":"age","type":{"type":"int","connect.default":18,"connect.type":"int16"},"default":18},"""
            + """{"name":"price","type":{"type":"bytes","scale":2,"precision":64,"connect.version":1,"connect.parameters":{"scale":"2"},"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}}],"connect.name":"com.example.User"}""",
            _registry.All[0].Schema.CanonicalText);
    }

    [Fact]
    public async Task Schema_rules_are_applied_on_write_and_read()
    {
        using var rules = JsonDocument.Parse("""
            {"domainRules": [
              {"name": "named", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "message.name != ''"},
              {"name": "hidden", "mode": "READ", "type": "CEL_FIELD", "expr": "name == 'name'; '***'"}
            ]}
            """);
        _registry.Rules = SchemaRules.Of(metadata: null, rules.RootElement);
        var user = Schema.OfStruct("User", new Field("name", Schema.String));
        var converter = _registry.Start<AvroConverter>();
        Assert.Equal(
            "***",
            ((Struct)(await converter.ReadAsync(
                await converter.WriteAsync(user, new Struct(user) { ["name"] = "Alice" }))).Value!)["name"]);
        Assert.Contains(
            "Rule failed: named",
            (await Assert.ThrowsAsync<DataException>(
                () => converter.WriteAsync(user, new Struct(user) { ["name"] = "" }))).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Default_values_round_trip()
    {
        var schema = Schema.OfStruct(
            "Defaults",
            new Field("text", Schema.String.Optional().WithDefault("none")),
            new Field("price", LogicalTypes.DecimalSchema(1).WithDefault(BigDecimal.Parse("0.5"))),
            new Field("tags", Schema.OfArray(Schema.String).WithDefault(new List<object?> { "a" })));
        var converter = _registry.Start<AvroConverter>();
        var read = await converter.ReadAsync(await converter.WriteAsync(schema, new Struct(schema)));

        Assert.Equal(schema, read.Schema);
        Assert.Equal("Struct{text=none,price=0.5,tags=[a]}", JavaText.Of(read.Value));
    }

    [Fact]
    public async Task A_field_default_does_not_leak_to_other_fields_of_the_same_record_type()
    {
        var money = Schema.OfStruct("Money", new Field("cents", Schema.Int32));
        var order = Schema.OfStruct(
            "Order",
            new Field("total", money.WithDefault(new Struct(money) { ["cents"] = 0 })),
            new Field("discount", money.Optional()));
        await _registry.Start<AvroConverter>().WriteAsync(order, new Struct(order));

        Assert.Contains("\"default\":{\"cents\":0}", _registry.All[0].Schema.CanonicalText, StringComparison.Ordinal);
        Assert.DoesNotContain("connect.default", _registry.All[0].Schema.CanonicalText, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Enums_are_read_as_strings_and_written_back_as_enums()
    {
        var id = await RegisterAsync(
            """{"type":"record","name":"Shirt","fields":[{"name":"size","type":{"type":"enum","name":"Size","symbols":["S","M"]}}]}""");
        var converter = _registry.Start<AvroConverter>(("enhanced.avro.schema.support", "true"));
        // The five-byte schema id header, then symbol index 1, which zigzag encoding writes as 2.
        var read = await converter.ReadAsync([0, 0, 0, 0, id, 2]);
        Assert.Equal("M", ((Struct)read.Value!)["size"]);

        Assert.Equal(2, (await converter.WriteAsync(read.Schema, read.Value, "shirts"))[5]);
        Assert.Contains("\"symbols\":[\"S\",\"M\"]", _registry.All[^1].Schema.CanonicalText, StringComparison.Ordinal);

        // One field's default must not leak to other fields of the same enum type.
        var size = read.Schema!.Fields[0].Schema;
        var order = Schema.OfStruct(
            "Order", new Field("wanted", size.WithDefault("S")), new Field("sent", size.Optional()));
        await converter.WriteAsync(order, new Struct(order), "orders");
        Assert.DoesNotContain("connect.default", _registry.All[^1].Schema.CanonicalText, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_union_is_read_as_a_struct_with_one_field_set()
    {
        var id = await RegisterAsync(
            """{"type":"record","name":"Any","fields":[{"name":"value","type":["null","int","string"]}]}""");
        var converter = _registry.Start<AvroConverter>();
        // The five-byte schema id header, then union branch 2 and string length 1, both zigzag-encoded.
        var read = await converter.ReadAsync([0, 0, 0, 0, id, 4, 2, (byte)'a']);
        Assert.Equal("Struct{value=Struct{string=a}}", JavaText.Of(read.Value));
        Assert.Equal("Struct{}", JavaText.Of((await converter.ReadAsync([0, 0, 0, 0, id, 0])).Value));

        Assert.Equal([4, 2, (byte)'a'], (await converter.WriteAsync(read.Schema, read.Value, "others"))[5..]);
    }

    [Fact]
    public async Task Recursive_types_are_rejected()
    {
        var id = await RegisterAsync(
            """{"type":"record","name":"Node","fields":[{"name":"next","type":["null","Node"]}]}""");
        Assert.Contains(
            "holds itself",
            (await Assert.ThrowsAsync<DataException>(
                () => _registry.Start<AvroConverter>().ReadAsync([0, 0, 0, 0, id, 0]))).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unnamed_structs_round_trip_without_keeping_generated_names()
    {
        var schema = Schema.OfStruct(
            null,
            new Field("first", Schema.OfStruct(null, new Field("a", Schema.Int32))),
            new Field("second", Schema.OfStruct(null, new Field("b", Schema.Int32))));
        var value = new Struct(schema)
        {
            ["first"] = new Struct(schema.Fields[0].Schema) { ["a"] = 1 },
            ["second"] = new Struct(schema.Fields[1].Schema) { ["b"] = 2 },
        };
        var converter = _registry.Start<AvroConverter>();
        Assert.Equal(
            new SchemaAndValue(schema, value), await converter.ReadAsync(await converter.WriteAsync(schema, value)));
    }

    private async Task<byte> RegisterAsync(string schema) =>
        (byte)(await _registry.RegisterAsync("given", new SchemaDefinition(SchemaFormat.Avro, schema))).Id;
}
