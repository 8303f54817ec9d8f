using System.Buffers;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Turns data into JSON. Safe for several threads.</summary>
public interface IJsonReader
{
    /// <summary>Writes the data as one JSON value.</summary>
    /// <exception cref="FormatException">The bytes are no data of the schema. What was written until then is incomplete.</exception>
    void Read(ReadOnlySpan<byte> data, Utf8JsonWriter json);
}

/// <summary>Turns JSON, as people write and read it, into the data of one schema and back. Safe for several threads.</summary>
/// <remarks>The JSON is that of Confluent's REST proxy: Avro's own JSON encoding, where a union names its branch; Protobuf's JSON mapping; and for JSON Schema the document itself.</remarks>
public interface IJsonCodec : IJsonReader
{
    /// <summary>Appends the data, without the frame that names its schema.</summary>
    /// <exception cref="FormatException">The JSON does not fit the schema. The message names the place. What was appended until then is incomplete.</exception>
    void Write(JsonElement json, IBufferWriter<byte> destination);
}
