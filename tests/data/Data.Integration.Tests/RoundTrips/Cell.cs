using Milena.Data.Integration.Tests.RoundTrips.Ways;
using Milena.Schemas;

namespace Milena.Data.Integration.Tests.RoundTrips;

internal enum Format
{
    Avro, Protobuf, JsonSchema, Json, Delimited,

    /// <summary>One value, as Kafka's own serializers write it.</summary>
    Plain,
}

/// <summary>
/// One cell of the round-trip test matrix: a data type in a format, and the topic to which every <see cref="Way"/> (an
/// API that writes or reads records) writes it.
/// </summary>
internal sealed record Cell(Shape Shape, Format Format, string Topic)
{
    /// <summary>The shape of a record's whole value.</summary>
    public Shape Row => Format == Format.Plain ? Shape : Shape.WrapIn(Kind.Struct);

    public bool IsJson => Format is Format.Json or Format.JsonSchema;

    public bool HasSchema => Format <= Format.JsonSchema;

    /// <summary>The schema that an application would register. SQL and Connect make their own.</summary>
    public SchemaDefinition Definition => Format switch
    {
        Format.Avro => new(SchemaFormat.Avro, BuildAvroSchema(Row)),
        Format.Protobuf => new(SchemaFormat.Protobuf, BuildProtobufFile()),
        _ => new(SchemaFormat.Json, BuildJsonSchema(Row)),
    };

    /// <summary>Whether the format has a type for the shape.</summary>
    public bool Exists => Format switch
    {
        Format.Plain => Shape.Kind is Kind.Int32 or Kind.Int64 or Kind.Double or Kind.Text or Kind.Bytes,
        Format.Delimited => (Shape.Kind == Kind.Optional ? Shape.Inner! : Shape).Kind < Kind.Enum,
        Format.Json => Shape.Kind is not (Kind.Enum or Kind.Union),
        Format.Protobuf => Shape.Kind != Kind.Union
            && !Shape.Levels.Any(level =>
                level is
                {
                    Kind: Kind.Optional or Kind.Array or Kind.Map, Inner.Kind: Kind.Optional or Kind.Array
                    or Kind.Map
                }),
        _ => true,
    };

    /// <summary>The values of whole records. DELIMITED cannot tell an empty text from null.</summary>
    public List<object?> Rows(int seed) =>
    [
        .. Samples.Of(Shape, seed)
            .Where(value => Format != Format.Delimited || value is not ("" or byte[] { Length: 0 }))
            .Select(value => Format == Format.Plain ? value : Shape.StructOf(value)),
    ];

    /// <summary>Whether the format cannot represent the value, in which case any API may reject it.</summary>
    public bool CannotRepresent(Shape leaf, object value) => value switch
    {
        float or double => IsJson && !double.IsFinite(Convert.ToDouble(value, null)),
        long => Format == Format.Protobuf && Spelling.IsOutsideDotNetTimeRange(leaf, value),
        _ => false,
    };

    private static string BuildAvroSchema(Shape shape) => shape.Kind switch
    {
        Kind.Int8 or Kind.Int16 => $$"""{"type":"int","connect.type":"{{shape.Kind.ToString().ToLowerInvariant()}}"}""",
        Kind.Int32 => "\"int\"",
        Kind.Int64 => "\"long\"",
        Kind.Text => "\"string\"",
        Kind.Decimal =>
            $$"""{"type":"bytes","logicalType":"decimal","precision":{{shape.Precision}},"scale":{{shape.Scale}}}""",
        Kind.Date => """{"type":"int","logicalType":"date"}""",
        Kind.Time => """{"type":"int","logicalType":"time-millis"}""",
        Kind.Timestamp => """{"type":"long","logicalType":"timestamp-millis"}""",
        Kind.Enum => $$"""{"type":"enum","name":"Colour","symbols":{{Trees.Json(Shape.Symbols)}}}""",
        Kind.Union => """["int","string"]""",
        Kind.Optional => $"""["null",{BuildAvroSchema(shape.Inner!)}]""",
        Kind.Array => $$"""{"type":"array","items":{{BuildAvroSchema(shape.Inner!)}}}""",
        Kind.Map => $$"""{"type":"map","values":{{BuildAvroSchema(shape.Inner!)}}}""",
        Kind.Struct =>
            $$"""{"type":"record","name":"{{NameOf(shape)}}","fields":[{"name":"V","type":{{BuildAvroSchema(shape.Inner!)}}},{"name":"Z","type":"int"}]}""",
        _ => $"\"{shape.Kind.ToString().ToLowerInvariant()}\"",
    };

    /// <summary>Builds a JSON Schema, using the keywords of Confluent's converter for types that JSON lacks.</summary>
    private static string BuildJsonSchema(Shape shape) => shape.Kind switch
    {
        Kind.Boolean => """{"type":"boolean"}""",
        Kind.Float or Kind.Double =>
            $$"""{"type":"number","connect.type":"float{{(shape.Kind == Kind.Float ? 32 : 64)}}"}""",
        Kind.Text => """{"type":"string"}""",
        Kind.Bytes => """{"type":"string","connect.type":"bytes"}""",
        Kind.Decimal => $$"""
            {"type":"number","title":"org.apache.kafka.connect.data.Decimal","connect.type":"bytes",
             "connect.parameters":{"scale":"{{shape.Scale}}","connect.decimal.precision":"{{shape.Precision}}"} }
            """,
        Kind.Date or Kind.Time or Kind.Timestamp => $$"""
            {"type":"integer","title":"org.apache.kafka.connect.data.{{shape.Kind}}","connect.type":"int{{(shape.Kind == Kind.Timestamp ? 64 : 32)}}"}
            """,
        Kind.Enum => $$"""{"type":"string","enum":{{Trees.Json(Shape.Symbols)}}}""",
        Kind.Union => """{"oneOf":[{"type":"integer","connect.type":"int32"},{"type":"string"}]}""",
        Kind.Optional => $$"""{"oneOf":[{"type":"null"},{{BuildJsonSchema(shape.Inner!)}}]}""",
        Kind.Array => $$"""{"type":"array","items":{{BuildJsonSchema(shape.Inner!)}}}""",
        Kind.Map =>
            $$"""{"type":"object","connect.type":"map","additionalProperties":{{BuildJsonSchema(shape.Inner!)}}}""",
        Kind.Struct => $$"""{"type":"object","properties":{"V":{{BuildJsonSchema(shape.Inner!)}},"Z":{{BuildJsonSchema(Shape.Int32)}} } }""",
        _ => $$"""{"type":"integer","connect.type":"{{shape.Kind.ToString().ToLowerInvariant()}}"}""",
    };

    private string BuildProtobufFile()
    {
        string[] imports = Shape.Leaf.Kind switch
        {
            Kind.Decimal => ["confluent/meta", "confluent/type/decimal"],
            Kind.Date => ["google/type/date"],
            Kind.Time => ["google/type/timeofday"],
            Kind.Timestamp => ["google/protobuf/timestamp"],
            _ => [],
        };
        var messages = Row.Levels.Where(level => level.Kind == Kind.Struct)
            .Select(
                level => $"message {NameOf(level)} {{ {GetProtobufType(level.Inner!)} V = 1{FormatFieldOptions(level.Inner!)}; int32 Z = 2; }}\n");
        return $"syntax = \"proto3\";\n{string.Concat(imports.Select(file => $"import \"{file}.proto\";\n"))}{string.Concat(messages)}"
            + $"enum Colour {{ {string.Concat(Shape.Symbols.Select((symbol, number) => $"{symbol} = {number}; "))}}}\n";

        static string FormatFieldOptions(Shape field)
        {
            var type = field.Kind == Kind.Struct ? field : field.Inner ?? field;
            if (type is not { Kind: Kind.Decimal } number)
            {
                return "";
            }

            return $$"""
                [(confluent.field_meta) = {
                  params: [{ key: "precision", value: "{{number.Precision}}" }, { key: "scale", value: "{{number.Scale}}" }] }]
                """;
        }
    }

    private static string GetProtobufType(Shape shape) => shape.Kind switch
    {
        Kind.Boolean => "bool",
        Kind.Int8 or Kind.Int16 => "int32",
        Kind.Text => "string",
        Kind.Decimal => "confluent.type.Decimal",
        Kind.Date => "google.type.Date",
        Kind.Time => "google.type.TimeOfDay",
        Kind.Timestamp => "google.protobuf.Timestamp",
        Kind.Enum => "Colour",
        Kind.Optional => $"optional {GetProtobufType(shape.Inner!)}",
        Kind.Array => $"repeated {GetProtobufType(shape.Inner!)}",
        Kind.Map => $"map<string, {GetProtobufType(shape.Inner!)}>",
        Kind.Struct => NameOf(shape),
        _ => shape.Kind.ToString().ToLowerInvariant(),
    };

    public static string NameOf(Shape record) => $"Level{record.Levels.Count()}";
}
