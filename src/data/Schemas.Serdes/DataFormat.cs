using System.Buffers;

namespace Milena.Schemas.Serdes;

/// <summary>Writes a value as data of one schema, without the frame that identifies the schema.</summary>
internal delegate void DataWriter<in T>(T value, IBufferWriter<byte> destination);

/// <summary>Reads data of one schema as a value of a .NET type.</summary>
internal delegate T DataReader<out T>(ReadOnlySpan<byte> data);

/// <summary>
/// The schema that is derived from a value or its type. All values with this schema share one instance.
/// </summary>
/// <param name="name">The name of the record or message; null if it has none.</param>
/// <param name="messageIndexes">Protobuf only: the position of the message in its file.</param>
internal sealed class ValueSchema(SchemaDefinition definition, string? name, params IReadOnlyList<int> messageIndexes)
{
    public SchemaDefinition Definition { get; } = definition;

    public string? Name { get; } = name;

    public IReadOnlyList<int> MessageIndexes { get; } = messageIndexes;

    /// <summary>
    /// The schemas that must be registered before this one. Each is registered under its name as subject, after its own
    /// imports.
    /// </summary>
    public IReadOnlyList<ValueSchema> Imports { get; init; } = [];

    /// <summary>
    /// Returns the schema that the application gave in place of the type's own, or this schema if it gave none.
    /// </summary>
    public ValueSchema WithOverride(SchemaDefinition? given)
    {
        if (given is null)
        {
            return this;
        }

        // A schema with references cannot be parsed on its own, so it keeps the type's name.
        var recordName = given.References.Count == 0 ? ParsedSchema.Parse(given.Format, given.Text).Name : Name;
        return new ValueSchema(given, recordName, MessageIndexes);
    }
}

/// <summary>Serializes a .NET type in one format. Thread-safe.</summary>
internal abstract class DataFormat<T>
{
    public abstract SchemaFormat Format { get; }

    /// <summary>Whether reading data requires the schema that it was written with.</summary>
    public abstract bool NeedsWritersSchema { get; }

    /// <summary>The type's name in its schema; null for Avro, which is read by the writer's schema.</summary>
    public virtual string? RecordName => null;

    /// <exception cref="FormatException">The data was written as another type.</exception>
    public void RequireOwnRecordName(ParsedSchema writer, IReadOnlyList<int>? messageIndexes)
    {
        var name = writer is ProtobufSchema file ? file.GetMessageShape(messageIndexes).Name : writer.Name;
        if (RecordName is not null && name != RecordName)
        {
            throw new FormatException($"It was written as '{name}', and is read as '{RecordName}'.");
        }
    }

    public abstract ValueSchema SchemaOf(T value);

    /// <param name="schema">The schema to write with: the type's own or another one.</param>
    /// <exception cref="InvalidSchemaException">The type does not fit the schema.</exception>
    public abstract DataWriter<T> CreateWriter(ParsedSchema schema);

    /// <param name="writer">The schema that the data was written with; null if the format does not need it.</param>
    /// <exception cref="InvalidSchemaException">The type does not fit the schema.</exception>
    public abstract DataReader<T> CreateReader(ParsedSchema? writer);
}
