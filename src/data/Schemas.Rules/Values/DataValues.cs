using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Milena.Schemas.Rules;

/// <summary>Describes the field that a rule is applied to, as the variables of its expression show it.</summary>
/// <param name="Message">The record that contains the field.</param>
/// <param name="FullName">
/// The field's name with the record's name, <c>shop.Order.price</c>, or its JSON path, <c>$.price</c>.
/// </param>
/// <param name="TypeName">STRING, INT and so on.</param>
/// <param name="Tags">The tags that the schema's own text declares for the field.</param>
internal sealed record FieldContext(
    ValueMap Message, string FullName, string Name, string TypeName, IReadOnlyList<string> Tags)
{
    /// <summary>
    /// The type name of a nested record. A <see cref="FieldChange"/> is called for the record before its fields, and
    /// the result of that call is ignored.
    /// </summary>
    public const string Record = "RECORD";

    /// <summary>
    /// The type name of a value that rules cannot change. It is still visited, so that an encryption rule that selects
    /// the value can reject the record.
    /// </summary>
    public const string Other = "OTHER";
}

/// <summary>Returns the new value of a field.</summary>
internal delegate object? FieldChange(FieldContext place, object? value);

/// <summary>
/// Converts a schema's serialized data to the values that expressions work on, and back. Thread-safe.
/// </summary>
internal abstract class DataValues(IJsonCodec? codec)
{
    /// <summary>Allows JSON that is nested as deeply as the codecs can write it.</summary>
    public static JsonDocumentOptions DeepNestingOptions { get; } = new() { MaxDepth = 1000 };

    /// <param name="writer">
    /// Protobuf only: the schema that the indexes refer to, if it is another version. The message type is then looked
    /// up by its name.
    /// </param>
    /// <exception cref="FormatException">The schema has no such message.</exception>
    public static DataValues Of(ParsedSchema schema, IReadOnlyList<int>? messageIndexes, ParsedSchema? writer = null) =>
        schema switch
        {
            AvroSchema avro => new AvroValues(avro),
            ProtobufSchema protobuf =>
                ProtobufValues.Of(protobuf, ((ProtobufSchema)(writer ?? schema)).GetMessageShape(messageIndexes)),
            JsonSchema json => new JsonSchemaValues(json),
            _ => throw new ArgumentException($"There are no rules for {schema.Format}.", nameof(schema)),
        };

    /// <exception cref="FormatException">The bytes do not fit the schema.</exception>
    public abstract object? Read(ReadOnlySpan<byte> data);

    /// <exception cref="FormatException">The value does not fit the schema.</exception>
    public abstract void Write(object? value, IBufferWriter<byte> destination);

    /// <summary>
    /// Describes a field in the data that the schema lacks and <see cref="Read"/> drops; null if there is none. The
    /// data must already have been read successfully.
    /// </summary>
    public virtual string? FindUnknown(ReadOnlySpan<byte> data) => null;

    /// <summary>As <see cref="FindUnknown"/>, and also looks into the message that a Protobuf Any holds.</summary>
    public virtual string? FindDropped(ReadOnlySpan<byte> data) => null;

    /// <inheritdoc cref="ProtobufPackedFields.FindSecret"/>
    public virtual string? FindPackedSecret(
        ReadOnlySpan<byte> data, Func<string, IReadOnlyList<string>, bool> isSecret) => null;

    /// <summary>
    /// Copies the unknown fields of the original data into rewritten data that differs only in scalars.
    /// </summary>
    /// <exception cref="FormatException">The structure has changed, so unknown fields would be lost.</exception>
    public virtual ReadOnlyMemory<byte> KeepUnknown(ReadOnlySpan<byte> before, ReadOnlyMemory<byte> after) => after;

    /// <summary>Converts a value to the JSON encoding of the schema's format, which JSONata works on.</summary>
    /// <exception cref="FormatException">The value does not fit the schema.</exception>
    public object? ToJson(object? value)
    {
        if (codec is null)
        {
            return value;
        }

        var data = new ArrayBufferWriter<byte>();
        Write(value, data);
        using var document = ReadJson(codec, data.WrittenSpan);
        return RuleJsonCodec.Read(document.RootElement);
    }

    /// <exception cref="FormatException">The JSON does not fit the schema.</exception>
    public object? FromJson(object? json)
    {
        if (codec is null)
        {
            return json;
        }

        var data = new ArrayBufferWriter<byte>();
        WriteJson(codec, json, data);
        return Read(data.WrittenSpan);
    }

    public static JsonDocument ReadJson(IJsonReader codec, ReadOnlySpan<byte> data)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            codec.Read(data, json);
        }

        return JsonDocument.Parse(text.WrittenMemory, DeepNestingOptions);
    }

    protected static void WriteJson(IJsonCodec codec, object? value, IBufferWriter<byte> destination)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            RuleJsonCodec.Write(json, value);
        }

        using var document = JsonDocument.Parse(text.WrittenMemory, DeepNestingOptions);
        codec.Write(document.RootElement, destination);
    }

    /// <summary>
    /// Widens an int to long and a float to double, because expressions have only 64-bit numbers.
    /// </summary>
    [return: NotNullIfNotNull(nameof(scalar))]
    protected static object? WidenNumber(object? scalar) => scalar switch
    {
        int number => (long)number,
        float number => (double)number,
        _ => scalar,
    };

    /// <summary>
    /// Applies the change to every scalar field, including those in lists and nested records. The value is changed in
    /// place.
    /// </summary>
    public abstract object? ChangeFields(object? value, FieldChange change);

    /// <summary>
    /// Calls the check for every non-null record and field, passing the rules that the schema declares on it.
    /// </summary>
    public abstract void CheckFields(object? value, FieldCheck check);
}
