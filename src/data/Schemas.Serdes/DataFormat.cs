using System.Buffers;

namespace Milena.Schemas.Serdes;

/// <summary>Writes values of a type as data of one schema, without the frame that names it.</summary>
internal delegate void DataWriter<in T>(T value, IBufferWriter<byte> destination);

/// <summary>Reads data of one schema as values of a type.</summary>
internal delegate T DataReader<out T>(ReadOnlySpan<byte> data);

/// <summary>The schema that a value has by itself. The same object for all values with it.</summary>
/// <param name="name">Of the record or message; null where it has none.</param>
/// <param name="messageIndexes">Protobuf only: which message of the file it is.</param>
internal sealed class ValueSchema(SchemaDefinition definition, string? name, params IReadOnlyList<int> messageIndexes)
{
    public SchemaDefinition Definition { get; } = definition;

    public string? Name { get; } = name;

    public IReadOnlyList<int> MessageIndexes { get; } = messageIndexes;

    /// <summary>Those that have to be registered before, each under its name, and after those that it refers to.</summary>
    public IReadOnlyList<ValueSchema> Imports { get; init; } = [];

    /// <summary>One that the application gives in place of that of the type.</summary>
    public ValueSchema Replaced(SchemaDefinition? given) => given is null ? this
        : new ValueSchema(given, given.References.Count == 0 ? ParsedSchema.Parse(given.Format, given.Text).Name : Name, MessageIndexes);
}

/// <summary>What one format makes of a type. Safe for several threads.</summary>
internal abstract class DataFormat<T>
{
    public abstract SchemaFormat Format { get; }

    /// <summary>Whether data can only be read by one that knows the schema it was written with.</summary>
    public abstract bool NeedsWritersSchema { get; }

    public abstract ValueSchema SchemaOf(T value);

    /// <param name="schema">The type's own or another one, which the data is to have.</param>
    /// <exception cref="InvalidSchemaException">The type does not fit the schema.</exception>
    public abstract DataWriter<T> CreateWriter(ParsedSchema schema);

    /// <param name="writer">Null where it is not needed.</param>
    /// <exception cref="InvalidSchemaException">The type does not fit the schema.</exception>
    public abstract DataReader<T> CreateReader(ParsedSchema? writer);
}
