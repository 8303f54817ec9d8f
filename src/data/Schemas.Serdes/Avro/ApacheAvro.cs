using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Avro.Generic;
using Avro.IO;
using Avro.Specific;

namespace Milena.Schemas.Serdes;

internal static class ApacheAvro
{
    public static bool IsLibraryType(Type type) =>
        type == typeof(GenericRecord) || typeof(ISpecificRecord).IsAssignableFrom(type);
}

/// <summary>
/// Avro for the types of the Apache Avro library: <see cref="GenericRecord"/>, and classes that avrogen generated.
/// These types carry their schemas, and the library reads and writes them.
/// </summary>
internal sealed class ApacheAvro<T>(SchemaDefinition? schema) : DataFormat<T>
{
    private static readonly bool IsGeneric = typeof(T) == typeof(GenericRecord);

    // Schemas are looked up by reference first, because comparing schemas takes longer than writing a record.
    private readonly ConditionalWeakTable<global::Avro.Schema, ValueSchema> _schemas = [];
    private readonly ConcurrentDictionary<string, ValueSchema> _byText = new();

    public override SchemaFormat Format => SchemaFormat.Avro;

    public override bool NeedsWritersSchema => true;

    public override ValueSchema SchemaOf(T value)
    {
        var librarySchema = value is GenericRecord record ? record.Schema : ((ISpecificRecord)value!).Schema;
        if (_schemas.TryGetValue(librarySchema, out var cached))
        {
            return cached;
        }

        return _schemas.GetValue(librarySchema, GetOrCreateValueSchema);
    }

    public override DataWriter<T> CreateWriter(ParsedSchema schema)
    {
        var parsed = ToLibrarySchema(schema);
        DatumWriter<T> writer = IsGeneric ? new GenericDatumWriter<T>(parsed) : new SpecificDatumWriter<T>(parsed);
        return (value, destination) =>
        {
            var stream = new MemoryStream();
            writer.Write(value, new BinaryEncoder(stream));
            destination.Write(stream.GetBuffer().AsSpan(0, (int)stream.Length));
        };
    }

    public override DataReader<T> CreateReader(ParsedSchema? writer)
    {
        var writerSchema = ToLibrarySchema(writer!);
        DatumReader<T> reader = IsGeneric
            ? new GenericDatumReader<T>(writerSchema, writerSchema)
            : new SpecificDatumReader<T>(writerSchema, GetGeneratedClassSchema() ?? writerSchema);
        return data => reader.Read(default!, new BinaryDecoder(new MemoryStream(data.ToArray(), writable: false)));
    }

    private ValueSchema GetOrCreateValueSchema(global::Avro.Schema librarySchema)
    {
        var text = librarySchema.ToString();
        var recordSchema = (global::Avro.RecordSchema)librarySchema;
        if (_byText.TryGetValue(text, out var cached))
        {
            return cached;
        }

        var derived = new ValueSchema(new SchemaDefinition(SchemaFormat.Avro, text), recordSchema.Fullname);
        return _byText.GetOrAdd(text, derived.WithOverride(schema));
    }

    /// <returns>
    /// Null for an interface or abstract class: each record is then read as the class that its schema names.
    /// </returns>
    private static global::Avro.Schema? GetGeneratedClassSchema()
    {
        if (typeof(T).IsInterface || typeof(T).IsAbstract)
        {
            return null;
        }

        return ((ISpecificRecord)Activator.CreateInstance<T>()!).Schema;
    }

    private static global::Avro.Schema ToLibrarySchema(ParsedSchema schema)
    {
        try
        {
            return global::Avro.Schema.Parse(schema.TextAs("resolved"));
        }
        catch (global::Avro.AvroException e)
        {
            throw new InvalidSchemaException($"Avro's library cannot read the schema: {e.Message}", e);
        }
    }
}
