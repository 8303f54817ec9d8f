namespace Milena.Schemas;

/// <summary>The formats that a registry knows, in the names of its API: AVRO, JSON and PROTOBUF.</summary>
public enum SchemaFormat
{
    Avro,
    Json,
    Protobuf,
}

/// <summary>Another schema that one refers to, under a name of its own choice: a type's full name, a URL, or an imported file.</summary>
/// <param name="Text">As it is registered.</param>
/// <param name="References">Those of that schema.</param>
public sealed record ReferencedSchema(string Name, string Text, IReadOnlyList<ReferencedSchema> References);

/// <summary>What a registry wants to know of two schemas besides whether one reads the other.</summary>
/// <param name="ReaderIsOlder">Messages call the reader "old" and the writer "new", as a check for forward compatibility must; otherwise the other way round.</param>
/// <param name="Lenient">JSON Schema only: properties may be added and removed whatever the content model says (<c>compatibilityPolicy=lenient</c>).</param>
public sealed record ReadingCheck(bool ReaderIsOlder = false, bool Lenient = false)
{
    internal string Reader => ReaderIsOlder ? "old" : "new";

    internal string Writer => ReaderIsOlder ? "new" : "old";
}

/// <summary>A schema that was read and found valid. Safe for several threads.</summary>
public abstract class ParsedSchema
{
    public abstract SchemaFormat Format { get; }

    /// <summary>The text by which a registry tells whether two schemas are the same: without differences that mean nothing in any case, such as white space.</summary>
    public abstract string CanonicalText { get; }

    /// <summary>As <see cref="CanonicalText"/>, and without differences in the order of what has none (<c>normalize=true</c>).</summary>
    public abstract string NormalizedText { get; }

    /// <summary>The name of the record or message that the schema is about; null where it has none.</summary>
    public abstract string? Name { get; }

    /// <summary>The text in one of the forms that a registry's <c>format</c> parameter names.</summary>
    /// <param name="format"><c>resolved</c> writes the referenced types of an Avro schema out, <c>serialized</c> gives a Protobuf schema's descriptor in base64.</param>
    /// <returns><see cref="CanonicalText"/> for every other value, as Confluent's registry does.</returns>
    public virtual string TextAs(string? format) => CanonicalText;

    /// <summary>Whether data written with <paramref name="writer"/> can be read with this schema.</summary>
    /// <param name="writer">Of the same format.</param>
    /// <returns>What stands against it, each in a sentence that names the place; empty where nothing does.</returns>
    public IReadOnlyList<string> FindProblemsReading(ParsedSchema writer) => FindProblemsReading(writer, new ReadingCheck());

    /// <inheritdoc cref="FindProblemsReading(ParsedSchema)"/>
    public IReadOnlyList<string> FindProblemsReading(ParsedSchema writer, ReadingCheck check) =>
        writer.Format == Format ? FindProblems(writer, check) : ["Incompatible because of different schema type"];

    /// <summary>Turns JSON into data of this schema and back. The codec is made once and kept.</summary>
    /// <param name="messageIndexes">Protobuf only: which message of the file, as in <see cref="SchemaFrame.MessageIndexes"/>; null or empty for the first one.</param>
    /// <exception cref="FormatException">The file has no such message.</exception>
    public abstract IJsonCodec CreateJsonCodec(IReadOnlyList<int>? messageIndexes = null);

    /// <summary>Reads data of another schema with this one, as consumers do that know one version of a schema. Making it costs as much as a comparison: keep it.</summary>
    /// <param name="writer">Of the same format. It need not be compatible: what does not fit is an error when it is read.</param>
    /// <param name="messageIndexes">Protobuf only: which message of the writer's file the data is.</param>
    /// <exception cref="FormatException">One of the files has no such message.</exception>
    /// <exception cref="InvalidSchemaException">The schemas are too large to be compared.</exception>
    public IJsonReader CreateJsonReader(ParsedSchema writer, IReadOnlyList<int>? messageIndexes = null) => writer.Format != Format
        ? throw new ArgumentException($"Data of a schema in {writer.Format} cannot be read with one in {Format}.", nameof(writer))
        : writer == this ? CreateJsonCodec(messageIndexes) : CreateReader(writer, messageIndexes);

    /// <summary>Whether bytes are data of this schema, and nothing follows them. The codec's <see cref="IJsonReader.Read"/> tells what is wrong.</summary>
    /// <param name="messageIndexes">As in <see cref="CreateJsonCodec"/>; false where the file has no such message.</param>
    public abstract bool IsData(ReadOnlySpan<byte> data, IReadOnlyList<int>? messageIndexes = null);

    /// <param name="references">Every schema that the text refers to.</param>
    /// <param name="isRegistered">
    /// The text comes out of a registry. It is then not held to rules that registries did not always enforce: an Avro default may be of the wrong type.
    /// </param>
    /// <exception cref="InvalidSchemaException">The text is no schema of that format.</exception>
    public static ParsedSchema Parse(SchemaFormat format, string text, IReadOnlyList<ReferencedSchema>? references = null, bool isRegistered = false) => format switch
    {
        SchemaFormat.Avro => AvroSchema.Parse(SchemaText.Clean(text), references ?? [], isRegistered),
        SchemaFormat.Json => JsonSchema.Parse(SchemaText.Clean(text), references ?? [], isRegistered),
        SchemaFormat.Protobuf => ProtobufSchema.Parse(SchemaText.Clean(text), references ?? [], isRegistered),
        _ => throw new ArgumentOutOfRangeException(nameof(format), format, "There is no such format."),
    };

    private protected abstract IJsonReader CreateReader(ParsedSchema writer, IReadOnlyList<int>? messageIndexes);

    private protected abstract IReadOnlyList<string> FindProblems(ParsedSchema writer, ReadingCheck check);
}

/// <summary>A text is no valid schema.</summary>
/// <param name="message">Names the line or the field.</param>
public sealed class InvalidSchemaException(string message, Exception? inner = null) : Exception(message, inner);
