using System.Collections;
using System.Collections.Concurrent;
using Avro;
using Avro.Generic;
using Avro.IO;
using Milena.Data.Integration.Tests.RoundTrips.Ways;

namespace Milena.Data.Integration.Tests.RoundTrips.Judges;

/// <summary>
/// Writes and reads with the Apache Avro library. Logical types are replaced by their underlying types, for which the
/// library supports the full range of values.
/// </summary>
internal sealed class ApacheAvro(TestNode node) : Way(node)
{
    private readonly ConcurrentDictionary<string, Schema> _schemas = [];

    public override bool Writes(Cell cell) => cell.Format == Format.Avro;

    public override bool Reads(Cell cell) => Writes(cell);

    public override object Shown(Cell cell, Shape leaf, object value) => Spelling.InAvro(leaf, value);

    /// <summary>Converts nested lists and dictionaries to the library's generic objects.</summary>
    public static object? DatumOf(Schema schema, object? tree)
    {
        switch (schema, tree)
        {
            case (UnionSchema union, not null):
                return DatumOf(union.Schemas[^1], tree);
            case (RecordSchema type, _):
                var record = new GenericRecord(type);
                type.Fields.ForEach(field => record.Add(field.Name, DatumOf(field.Schema, tree.At(field.Name))));
                return record;
            default:
                return (schema, tree) switch
                {
                    (ArraySchema array, List<object?> items) =>
                        items.Select(item => DatumOf(array.ItemSchema, item)).ToArray(),
                    (MapSchema map, Dictionary<string, object?> all) =>
                        all.ToDictionary(pair => pair.Key, pair => DatumOf(map.ValueSchema, pair.Value)),
                    (EnumSchema symbols, string symbol) => new GenericEnum(symbols, symbol),
                    _ => tree,
                };
        }
    }

    public static object? TreeOf(object? datum) => datum switch
    {
        GenericRecord record =>
            record.Schema.Fields.ToDictionary(field => field.Name, field => TreeOf(record[field.Name])),
        GenericEnum symbol => symbol.Value,
        IDictionary<string, object> map => map.ToDictionary(pair => pair.Key, pair => TreeOf(pair.Value)),
        IList items and not byte[] => items.Cast<object?>().Select(TreeOf).ToList(),
        _ => datum,
    };

    public static Schema WithoutLogicalTypes(string text) =>
        Schema.Parse(text.Replace("logicalType", "unused", StringComparison.Ordinal));

    protected override async Task<object?> WriteAsync(Cell cell, Sent row)
    {
        var schema = _schemas.GetOrAdd(cell.Definition.Text, WithoutLogicalTypes);
        using var data = new MemoryStream();
        new GenericWriter<object?>(schema).Write(DatumOf(schema, row.Row), new BinaryEncoder(data));
        return await Node.AddSchemaPrefixAsync(cell, data.ToArray());
    }

    protected override async Task<object?> ReadAsync(Cell cell, byte[] bytes)
    {
        // The wire format is a zero byte, the 4-byte schema ID and the Avro data.
        var registered = await Node.Registry.GetAsync(
            Confluent.Kafka.Deserializers.Int32.Deserialize(bytes.AsSpan(1, 4), false, default));
        var schema = _schemas.GetOrAdd(registered.Schema.CanonicalText, WithoutLogicalTypes);
        using var data = new MemoryStream(bytes[5..]);
        var datum = new GenericReader<object?>(schema, schema).Read(null, new BinaryDecoder(data));
        Assert.Equal(data.Length, data.Position);
        return TreeOf(datum);
    }
}
