using System.Buffers;
using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Formats;
using Milena.Sql.Testing;
using Milena.Sql.Types;

namespace Milena.Sql.Tests;

/// <summary>
/// Verifies that other decoders can read the bytes that SQL writes, and that SQL handles corrupt bytes.
/// </summary>
[Trait("Set", "Full")]
public sealed class SerializedFormatTests
{
    private static readonly Column[] Columns =
    [
        new("I", SqlType.Integer),
        new("L", SqlType.Bigint),
        new("T", SqlType.String),
        new("Y", SqlType.Bytes),
        new("SEEN", SqlType.Timestamp),
        new("TAGS", new ArrayType(SqlType.String)),
        new("SIZES", new MapType(SqlType.String, SqlType.Integer)),
        new("BOX", new StructType([("W", SqlType.Double)])),
    ];

    private static readonly object?[] Row =
        [
            -5, 3_000_000_000L, "é", new byte[] { 0, 255 }, 1_700_000_000_123L, new List<object?> { "x" },
            new Dictionary<object, object?> { ["s"] = 7 }, new object?[] { 0.5 }
        ];

    [Theory]
    [InlineData("AVRO", """
        {"I":{"int":-5},"L":{"long":3000000000},"T":{"string":"é"},"Y":{"bytes":"\u0000\u00ff"},"SEEN":{"long":1700000000123},"TAGS":{"array":[{"string":"x"}]},
         "SIZES":{"array":[{"key":{"string":"s"},"value":{"int":7}}]},"BOX":{"io.confluent.ksql.avro_schemas.KsqlDataSourceSchema_BOX":{"W":{"double":0.5}}}}
        """)]
    [InlineData("PROTOBUF", """
        {"I":-5,"L":"3000000000","T":"é","Y":"AP8=","SEEN":"2023-11-14T22:13:20.123Z","TAGS":["x"],"SIZES":[{"key":"s","value":7}],"BOX":{"W":0.5}}
        """)]
    [InlineData("JSON_SR", """
        {"I":-5,"L":3000000000,"T":"é","Y":"AP8=","SEEN":1700000000123,"TAGS":["x"],"SIZES":[{"key":"s","value":7}],"BOX":{"W":0.5}}
        """)]
    public async Task A_serialized_row_conforms_to_its_registered_schema(string format, string expected)
    {
        var schemas = new TestSchemas();
        var bytes = Write(Create(format, Columns, schemas), Row);

        var registered = await schemas.GetVersionAsync("t-value");
        Assert.True(SchemaFrame.TryRead(bytes, registered.Schema.Format, out var frame, out var length));
        Assert.Equal(registered.Id, frame!.Id);
        using var json = new MemoryStream();
        await using (var writer = new Utf8JsonWriter(json))
        {
            registered.Schema.CreateJsonCodec(frame.MessageIndexes).Read(bytes.AsSpan(length), writer);
        }

        using var actual = JsonDocument.Parse(json.ToArray());
        using var wanted = JsonDocument.Parse(expected);
        Assert.True(JsonElement.DeepEquals(wanted.RootElement, actual.RootElement), actual.RootElement.GetRawText());
    }

    [Fact]
    public async Task Null_fields_are_omitted_if_the_schema_does_not_allow_null()
    {
        var schemas = new TestSchemas();
        var registered = await schemas.RegisterAsync("t-value", new SchemaDefinition(
            SchemaFormat.Json,
            """{"type":"object","properties":{"id":{"type":"integer"},"mail":{"type":"string"},"note":{"oneOf":[{"type":"null"},{"type":"string"}]}}}"""));
        Column[] columns = [new("id", SqlType.Bigint), new("mail", SqlType.String), new("note", SqlType.String)];
        var format = RowFormat.Create(
            "JSON_SR",
            columns,
            isWrapped: true,
            ",",
            new SchemaLocation(schemas, "t", IsKey: false, new SchemaSettings { Id = registered.Id }));
        Assert.Equal(
            """{"id":1,"note":null}""", System.Text.Encoding.UTF8.GetString(Write(format, [1L, null, null]).AsSpan(5)));
    }

    [Fact]
    public void Rules_of_the_schema_are_run()
    {
        using var rules = JsonDocument.Parse("""
            {"domainRules": [
              {"name": "positive", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "message.N > 0"},
              {"name": "double", "mode": "READ", "type": "CEL_FIELD", "expr": "value + value"}
            ]}
            """);
        var schemas = new SchemasWithRules(SchemaRules.Of(metadata: null, rules.RootElement));
        var format = RowFormat.Create(
            "AVRO",
            [new("N", SqlType.Integer)],
            isWrapped: true,
            ",",
            new SchemaLocation(schemas, "t", IsKey: false, new SchemaSettings()));
        Assert.Equal([6], format.Read(Write(format, [3])));
        Assert.Contains(
            "Rule failed: positive",
            Assert.ThrowsAny<FormatException>(() => Write(format, [-3])).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("AVRO")]
    [InlineData("PROTOBUF")]
    [InlineData("PROTOBUF_NOSR")]
    [InlineData("JSON_SR")]
    [InlineData("JSON")]
    [InlineData("DELIMITED")]
    public void Corrupt_data_throws_only_deserialization_errors(string format)
    {
        Column[] simple =
            [.. Columns.Take(5), new("N", new DecimalType(9, 3)), new("DAY", SqlType.Date), new("CLOCK", SqlType.Time)];
        object?[] values = [.. Row.Take(5), 1.250m, 20_000, 3_600_000];
        var isDelimited = format == "DELIMITED";
        var rows = Create(format, isDelimited ? simple : [.. simple, .. Columns.Skip(5)], new TestSchemas());
        var bytes = Write(rows, isDelimited ? values : [.. values, .. Row.Skip(5)]);
        Assert.Equal(bytes, Write(rows, rows.Read(bytes)));

        var random = new Random(7);
        for (var i = 0; i < 20_000; i++)
        {
            var damaged = bytes[..random.Next(1, bytes.Length + 1)];
            for (var changes = random.Next(4); changes > 0; changes--)
            {
                damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            }

            try
            {
                rows.Read(damaged);
            }
            catch (Exception e) when (e is FormatException or JsonException or ArithmeticException or RegistryException)
            {
                // The query leaves such records out.
            }
        }
    }

    private static RowFormat Create(string format, IReadOnlyList<Column> columns, TestSchemas schemas) =>
        RowFormat.Create(
            format,
            columns,
            isWrapped: true,
            ",",
            new SchemaLocation(schemas, "t", IsKey: false, new SchemaSettings()));

    private static byte[] Write(RowFormat format, object?[] row)
    {
        var bytes = new ArrayBufferWriter<byte>();
        format.Write(row, bytes);
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>Has one schema, the last that was registered.</summary>
    private sealed class SchemasWithRules(SchemaRules? rules) : ISchemaRegistry
    {
        private RegisteredSchema? _only;

        public ValueTask<RegisteredSchema> GetAsync(
            int id, string? subject = null, CancellationToken cancellation = default) => new(_only!);

        public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) => new(_only!);

        public ValueTask<RegisteredSchema> GetVersionAsync(
            string subject, int? version = null, CancellationToken cancellation = default) =>
            new(_only!);

        public ValueTask<RegisteredSchema> FindAsync(
            string subject,
            SchemaDefinition schema,
            bool normalize = false,
            CancellationToken cancellation = default) => new(_only!);

        public ValueTask<RegisteredSchema> RegisterAsync(
            string subject,
            SchemaDefinition schema,
            bool normalize = false,
            CancellationToken cancellation = default) =>
            new(_only = new RegisteredSchema(1, null, subject, 1, ParsedSchema.Parse(schema.Format, schema.Text))
            {
                Rules = rules,
            });
    }
}
