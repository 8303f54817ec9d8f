namespace Milena.Schemas;

/// <summary>The formats that a registry knows, in the names of its API: AVRO, JSON and PROTOBUF.</summary>
public enum SchemaFormat
{
    /// <summary>Apache Avro, as in <c>.avsc</c> files.</summary>
    Avro,

    /// <summary>JSON Schema.</summary>
    Json,

    /// <summary>Protocol Buffers, as in <c>.proto</c> files.</summary>
    Protobuf,
}

/// <summary>
/// A schema that another schema refers to. The referring schema chooses the name: a type's full name, a URL, or an
/// imported file.
/// </summary>
/// <param name="Text">The text as it is registered.</param>
/// <param name="References">The references of the referenced schema itself.</param>
public sealed record ReferencedSchema(string Name, string Text, IReadOnlyList<ReferencedSchema> References);

/// <summary>Options for the check whether one schema can read the data of another.</summary>
/// <param name="ReaderIsOlder">
/// True for a forward compatibility check: messages then call the reader "old" and the writer "new". Otherwise the
/// names are swapped.
/// </param>
/// <param name="Lenient">
/// JSON Schema only: properties may be added and removed regardless of the content model
/// (<c>compatibilityPolicy=lenient</c>).
/// </param>
public sealed record ReadingCheck(bool ReaderIsOlder = false, bool Lenient = false)
{
    internal string Reader => ReaderIsOlder ? "old" : "new";

    internal string Writer => ReaderIsOlder ? "new" : "old";
}

/// <summary>A schema that was parsed and is valid. Thread-safe.</summary>
public abstract class ParsedSchema
{
    private IReadOnlyList<ReferencedSchema> _referenced = [];

    /// <summary>The language of the schema's text.</summary>
    public abstract SchemaFormat Format { get; }

    /// <summary>
    /// The text that a registry compares to decide whether two schemas are the same. Differences that never matter,
    /// such as white space, are removed.
    /// </summary>
    public abstract string CanonicalText { get; }

    /// <summary>
    /// Like <see cref="CanonicalText"/>, and elements whose order has no meaning are sorted (<c>normalize=true</c>).
    /// </summary>
    public abstract string NormalizedText { get; }

    /// <summary>The name of the schema's record or message; null if it has none.</summary>
    public abstract string? Name { get; }

    /// <summary>The text in one of the forms that a registry's <c>format</c> parameter names.</summary>
    /// <param name="format">
    /// <c>resolved</c> writes the referenced types of an Avro schema out, <c>serialized</c> gives a Protobuf schema's
    /// descriptor in base64.
    /// </param>
    /// <returns><see cref="CanonicalText"/> for every other value, as Confluent's registry does.</returns>
    public virtual string TextAs(string? format) => CanonicalText;

    /// <summary>Whether data written with <paramref name="writer"/> can be read with this schema.</summary>
    /// <param name="writer">A schema of the same format.</param>
    /// <returns>One sentence for each problem, naming its place in the schema; empty if the data can be read.</returns>
    public IReadOnlyList<string> FindProblemsReading(ParsedSchema writer) =>
        FindProblemsReading(writer, new ReadingCheck());

    /// <inheritdoc cref="FindProblemsReading(ParsedSchema)"/>
    public IReadOnlyList<string> FindProblemsReading(ParsedSchema writer, ReadingCheck check)
    {
        if (writer.Format != Format)
        {
            return ["The schemas are of different types, and neither reads data of the other"];
        }

        return FindProblems(writer, check);
    }

    /// <summary>Returns the codec that converts JSON to data of this schema and back. The codec is cached.</summary>
    /// <param name="messageIndexes">
    /// Protobuf only: selects the message in the file, as <see cref="SchemaFrame.MessageIndexes"/> does; null or empty
    /// for the first message.
    /// </param>
    /// <exception cref="FormatException">The file has no such message.</exception>
    public abstract IJsonCodec CreateJsonCodec(IReadOnlyList<int>? messageIndexes = null);

    /// <summary>
    /// Creates a reader that reads data of another schema with this one, like a consumer that knows only one version.
    /// Creating it costs as much as a compatibility check, so keep it.
    /// </summary>
    /// <param name="writer">
    /// A schema of the same format. It need not be compatible: data that does not fit causes an error when it is read.
    /// </param>
    /// <param name="messageIndexes">Protobuf only: selects the data's message in the writer's file.</param>
    /// <exception cref="FormatException">One of the files has no such message.</exception>
    /// <exception cref="InvalidSchemaException">The schemas are too large to be compared.</exception>
    public IJsonReader CreateJsonReader(ParsedSchema writer, IReadOnlyList<int>? messageIndexes = null)
    {
        if (writer.Format != Format)
        {
            throw new ArgumentException(
                $"Data of a schema in {writer.Format} cannot be read with one in {Format}.", nameof(writer));
        }

        return writer == this ? CreateJsonCodec(messageIndexes) : CreateReader(writer, messageIndexes);
    }

    /// <summary>
    /// Whether the bytes are exactly one value of this schema. To learn what is wrong, call the codec's
    /// <see cref="IJsonReader.Read"/>.
    /// </summary>
    /// <param name="messageIndexes">
    /// As in <see cref="CreateJsonCodec"/>. The result is false if the file has no such message.
    /// </param>
    public abstract bool IsData(ReadOnlySpan<byte> data, IReadOnlyList<int>? messageIndexes = null);

    /// <summary>Parses and checks the text of a schema.</summary>
    /// <param name="references">Every schema that the text refers to.</param>
    /// <param name="isRegistered">
    /// True if the text comes from a registry. Rules that registries did not always enforce are then not checked: for
    /// example, an Avro default may have the wrong type.
    /// </param>
    /// <exception cref="InvalidSchemaException">The text is not a valid schema of that format.</exception>
    public static ParsedSchema Parse(
        SchemaFormat format, string text, IReadOnlyList<ReferencedSchema>? references = null, bool isRegistered = false)
    {
        ParsedSchema schema = format switch
        {
            SchemaFormat.Avro =>
                AvroSchema.Parse(SchemaText.CheckLengthAndTrimBom(text), references ?? [], isRegistered),
            SchemaFormat.Json =>
                JsonSchema.Parse(SchemaText.CheckLengthAndTrimBom(text), references ?? [], isRegistered),
            SchemaFormat.Protobuf =>
                ProtobufSchema.Parse(SchemaText.CheckLengthAndTrimBom(text), references ?? [], isRegistered),
            _ => throw new ArgumentOutOfRangeException(nameof(format), format, "There is no such format."),
        };
        schema._referenced = references ?? [];
        return schema;
    }

    /// <summary>Whether a text occurs in the schema, or in one that it refers to.</summary>
    internal bool Mentions(string text)
    {
        // Search each list once, because the number of paths to a schema may double with each level.
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        return CanonicalText.Contains(text, StringComparison.Ordinal) || IsMentionedIn(_referenced);

        bool IsMentionedIn(IReadOnlyList<ReferencedSchema> schemas)
        {
            if (!seen.Add(schemas))
            {
                return false;
            }

            return schemas.Any(
                schema => schema.Text.Contains(text, StringComparison.Ordinal) || IsMentionedIn(schema.References));
        }
    }

    private protected abstract IJsonReader CreateReader(ParsedSchema writer, IReadOnlyList<int>? messageIndexes);

    private protected abstract IReadOnlyList<string> FindProblems(ParsedSchema writer, ReadingCheck check);
}

/// <summary>A text is not a valid schema.</summary>
/// <param name="message">Names the line or the field.</param>
public sealed class InvalidSchemaException(string message, Exception? inner = null) : Exception(message, inner);
