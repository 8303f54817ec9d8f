using System.Buffers;
using System.Text.Json;

namespace Milena.Schemas.Rules;

/// <summary>A field that a rule looks at, in the names that expressions use.</summary>
/// <param name="Message">The record that holds it.</param>
/// <param name="FullName">With the name of the record: <c>shop.Order.price</c>; in JSON with its path: <c>$.price</c>.</param>
/// <param name="TypeName">STRING, INT and so on.</param>
/// <param name="Tags">Those that the schema itself gives the field.</param>
internal sealed record FieldPlace(ValueMap Message, string FullName, string Name, string TypeName, IReadOnlyList<string> Tags);

/// <summary>Gives the value that a field is to have.</summary>
internal delegate object? FieldChange(FieldPlace place, object? value);

/// <summary>Turns data of a schema into values that expressions understand, and back. Safe for several threads.</summary>
internal abstract class DataValues(IJsonCodec? codec)
{
    /// <summary>As deep as codecs write.</summary>
    public static JsonDocumentOptions Deep { get; } = new() { MaxDepth = 1000 };

    /// <param name="writer">Protobuf only: the file that the indexes are about, where it is another version. The message is then the one with the same name.</param>
    /// <exception cref="FormatException">The schema has no such message.</exception>
    public static DataValues Of(ParsedSchema schema, IReadOnlyList<int>? messageIndexes, ParsedSchema? writer = null) => schema switch
    {
        AvroSchema avro => new AvroValues(avro),
        ProtobufSchema protobuf => ProtobufValues.Of(protobuf, ((ProtobufSchema)(writer ?? schema)).ShapeOf(messageIndexes)),
        JsonSchema json => new JsonSchemaValues(json),
        _ => throw new ArgumentException($"There are no rules for {schema.Format}.", nameof(schema)),
    };

    /// <exception cref="FormatException">The bytes are no data of the schema.</exception>
    public abstract object? Read(ReadOnlySpan<byte> data);

    /// <exception cref="FormatException">The value does not fit the schema.</exception>
    public abstract void Write(object? value, IBufferWriter<byte> destination);

    /// <summary>The value as the JSON that the schema's format has for it, as JSONata sees it.</summary>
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
        return PlainJson.Read(document.RootElement);
    }

    /// <exception cref="FormatException">The JSON does not fit the schema.</exception>
    public object? OfJson(object? json)
    {
        if (codec is null)
        {
            return json;
        }

        var data = new ArrayBufferWriter<byte>();
        WriteJson(codec, json, data);
        return Read(data.WrittenSpan);
    }

    protected static JsonDocument ReadJson(IJsonReader codec, ReadOnlySpan<byte> data)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            codec.Read(data, json);
        }

        return JsonDocument.Parse(text.WrittenMemory, Deep);
    }

    protected static void WriteJson(IJsonCodec codec, object? value, IBufferWriter<byte> destination)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            PlainJson.Write(json, value);
        }

        using var document = JsonDocument.Parse(text.WrittenMemory, Deep);
        codec.Write(document.RootElement, destination);
    }

    /// <summary>Visits the scalars that fields hold, also within lists, and in the fields of records within records. The value is changed in place.</summary>
    public abstract object? ChangeFields(object? value, FieldChange change);
}
