using System.Collections;
using System.Collections.Concurrent;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Data.Modules;

namespace Milena.Data.Integration.Tests.RoundTrips.Ways;

/// <summary>Writes and reads with Connect's converters.</summary>
internal class Converters(TestNode node) : Way(node), IDisposable
{
    private readonly ConcurrentDictionary<object, Converter> _converters = [];

    // Connect has neither enums nor unions of its own: it reads them as texts and structs.
    public override bool Writes(Cell cell) => Reads(cell) && cell.Shape.Kind is not (Kind.Enum or Kind.Union);

    public override bool Reads(Cell cell) => cell.Format != Format.Delimited;

    /// <summary>A time outside .NET's range is returned as the underlying number of its logical type.</summary>
    public override object Shown(Cell cell, Shape leaf, object value) =>
        Spelling.IsOutsideDotNetTimeRange(leaf, value) ? Spelling.InAvro(leaf, value) : Spelling.InDotNet(leaf, value);

    public static Schema SchemaOf(Shape shape) => shape.Kind switch
    {
        Kind.Float => Schema.Float32,
        Kind.Double => Schema.Float64,
        Kind.Text => Schema.String,
        Kind.Decimal => LogicalTypes.DecimalSchema(shape.Scale) with
        {
            Parameters = new Dictionary<string, string>
            {
                ["scale"] = $"{shape.Scale}",
                ["connect.decimal.precision"] = $"{shape.Precision}",
            },
        },
        Kind.Date => LogicalTypes.DateSchema,
        Kind.Time => LogicalTypes.TimeSchema,
        Kind.Timestamp => LogicalTypes.TimestampSchema,
        Kind.Optional => SchemaOf(shape.Inner!).Optional(),
        Kind.Array => Schema.OfArray(SchemaOf(shape.Inner!)),
        Kind.Map => Schema.OfMap(Schema.String, SchemaOf(shape.Inner!)),
        Kind.Struct =>
            Schema.OfStruct(Cell.NameOf(shape), new Field("V", SchemaOf(shape.Inner!)), new Field("Z", Schema.Int32)),
        _ => new Schema(Enum.Parse<SchemaType>($"{shape.Kind}")),
    };

    /// <summary>A schema as the JsonConverter writes it.</summary>
    public static async Task<string> JsonOfAsync(Schema schema)
    {
        using var converter = Start(new JsonConverter(), []);
        return Trees.Json(
            Trees.Parse((await converter.WriteAsync("", [], new(schema.Optional(), null), default))!).At("schema"));
    }

    public void Dispose()
    {
        foreach (var converter in _converters.Values)
        {
            converter.Dispose();
        }
    }

    protected override bool IsRejection(Exception e) => e is DataException;

    protected override Task<object?> WriteAsync(Cell cell, Sent row) =>
        SerializeAsync(cell, new(SchemaOf(cell.Row), ValueOf(SchemaOf(cell.Row), row.Row)));

    protected override async Task<object?> ReadAsync(Cell cell, byte[] bytes) =>
        TreeOf((await DeserializeAsync(cell, bytes)).Value);

    protected async Task<object?> SerializeAsync(Cell cell, SchemaAndValue data) =>
        await GetOrStartConverter(cell).WriteAsync(cell.Topic, [], data, default);

    protected async Task<SchemaAndValue> DeserializeAsync(Cell cell, byte[] bytes)
    {
        Converter? converter;
        if (cell.Format != Format.Json)
        {
            converter = GetOrStartConverter(cell);
        }
        else if (!_converters.TryGetValue(cell, out converter))
        {
            converter = Start(
                new JsonConverter(), new() { ["schema.content"] = await JsonOfAsync(SchemaOf(cell.Row)) });
            _converters[cell] = converter;
        }

        return await converter.ReadAsync(cell.Topic, [], bytes, default);
    }

    private static object? ValueOf(Schema schema, object? tree) => (schema.Type, tree) switch
    {
        (_, List<object?> items) => items.ConvertAll(item => ValueOf(schema.ValueSchema!, item)),
        (SchemaType.Map, Dictionary<string, object?> map) =>
            map.ToDictionary(pair => (object)pair.Key, pair => ValueOf(schema.ValueSchema!, pair.Value)),
        (SchemaType.Struct, not null) =>
            new Struct(schema) { ["V"] = ValueOf(schema.Fields[0].Schema, tree.At("V")), ["Z"] = tree.At("Z") },
        _ => tree,
    };

    private static object? TreeOf(object? value) => value switch
    {
        Struct fields => fields.Schema.Fields.ToDictionary(field => field.Name, field => TreeOf(fields[field.Name])),
        IReadOnlyDictionary<object, object?> map =>
            map.ToDictionary(pair => (string)pair.Key, pair => TreeOf(pair.Value)),
        IEnumerable items and not (string or byte[]) => items.Cast<object?>().Select(TreeOf).ToList(),
        _ => value,
    };

    private static Converter Start(Converter converter, Dictionary<string, string?> settings)
    {
        converter.Start(converter.Config.Parse(settings), isKey: false);
        return converter;
    }

    private Converter GetOrStartConverter(Cell cell) =>
        _converters.GetOrAdd(cell.Format == Format.Plain ? cell.Shape : cell.Format, _ => Start(
            (cell.Format, cell.Shape.Kind) switch
            {
                (Format.Avro, _) => new AvroConverter(),
                (Format.Protobuf, _) => new ProtobufConverter(),
                (Format.JsonSchema, _) => new JsonSchemaConverter(),
                (Format.Json, _) => new JsonConverter(),
                (_, Kind.Int32) => new IntegerConverter(),
                (_, Kind.Int64) => new LongConverter(),
                (_, Kind.Double) => new DoubleConverter(),
                (_, Kind.Text) => new StringConverter(),
                _ => new ByteArrayConverter(),
            },
            new()
            {
                ["schema.registry.url"] = $"{Node.Running.AddressOf(RegistryModule.Port)}",
                ["schemas.enable"] = "false",
                ["decimal.format"] = "NUMERIC",
                ["optional.for.nullables"] = "true",
            }));
}
