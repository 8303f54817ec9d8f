using System.Collections.Concurrent;
using Avro;
using Avro.Generic;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using Milena.Data.Integration.Tests.RoundTrips.Ways;
using Milena.Data.Modules;
using Kafka = Confluent.Kafka;

namespace Milena.Data.Integration.Tests.RoundTrips.Judges;

/// <summary>
/// Writes and reads with Confluent's .NET serializers for primitives and for Avro with logical types.
/// </summary>
internal sealed class ConfluentSerializers(TestNode node) : Way(node), IDisposable
{
    private readonly CachedSchemaRegistryClient _registry =
        new(new SchemaRegistryConfig { Url = $"{node.Running.AddressOf(RegistryModule.Port)}" });

    // One pair per cell, because the serializers' caches confuse schemas that differ only in a logical type.
    private readonly ConcurrentDictionary<Cell, (AvroSerializer<GenericRecord> Writer, AvroDeserializer<GenericRecord> Reader)> _avro = [];

    // The library has no logical types within arrays and maps.
    public override bool Writes(Cell cell) =>
        cell.Format == Format.Plain || (cell.Format == Format.Avro && cell.Shape.Inner is null);

    public override bool Reads(Cell cell) => Writes(cell);

    // The library supports only .NET's range of times. It also converts timestamps through a double when writing, which
    // loses a millisecond for dates far from 1970.
    public override bool Passes(Cell cell, Way writer, Shape leaf, object value) =>
        Spelling.IsOutsideDotNetTimeRange(leaf, value)
        || (writer == this && leaf.Kind == Kind.Timestamp && Math.Abs((long)value) > 1L << 42);

    public override object Shown(Cell cell, Shape leaf, object value) => Spelling.InDotNet(leaf, value) switch
    {
        sbyte or short => Convert.ToInt32(value, null),
        DateOnly date => date.ToDateTime(default, DateTimeKind.Utc),
        TimeOnly time => time.ToTimeSpan(),
        Connect.Api.BigDecimal number => new AvroDecimal(number.Unscaled, number.Scale),
        var other => other,
    };

    public void Dispose() => _registry.Dispose();

    protected override async Task<object?> WriteAsync(Cell cell, Sent row) => row.Row switch
    {
        int number => Kafka.Serializers.Int32.Serialize(number, default),
        long number => Kafka.Serializers.Int64.Serialize(number, default),
        double number => Kafka.Serializers.Double.Serialize(number, default),
        string text => Kafka.Serializers.Utf8.Serialize(text, default),
        byte[] bytes => bytes,
        _ => await GetOrCreateAvroSerdes(cell).Writer.SerializeAsync(
            (GenericRecord)ApacheAvro.DatumOf(Avro.Schema.Parse(cell.Definition.Text), row.Row)!, ContextOf(cell)),
    };

    protected override async Task<object?> ReadAsync(Cell cell, byte[] bytes) => cell.Row.Kind switch
    {
        Kind.Int32 => Deserializers.Int32.Deserialize(bytes, false, default),
        Kind.Int64 => Deserializers.Int64.Deserialize(bytes, false, default),
        Kind.Double => Deserializers.Double.Deserialize(bytes, false, default),
        Kind.Text => Deserializers.Utf8.Deserialize(bytes, false, default),
        Kind.Bytes => bytes,
        _ => ApacheAvro.TreeOf(
            await GetOrCreateAvroSerdes(cell).Reader.DeserializeAsync(bytes, false, ContextOf(cell))),
    };

    private static SerializationContext ContextOf(Cell cell) => new(MessageComponentType.Value, cell.Topic);

    private (AvroSerializer<GenericRecord> Writer, AvroDeserializer<GenericRecord> Reader) GetOrCreateAvroSerdes(
        Cell cell) => _avro.GetOrAdd(
        cell,
        _ => (new(_registry, new AvroSerializerConfig { SubjectNameStrategy = SubjectNameStrategy.Topic }),
            new(_registry)));
}
