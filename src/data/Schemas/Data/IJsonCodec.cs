using System.Buffers;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Converts data to JSON. Thread-safe.</summary>
public interface IJsonReader
{
    /// <summary>Writes the data as one JSON value.</summary>
    /// <exception cref="FormatException">
    /// The bytes are not valid data of the schema. The JSON that was written so far is incomplete.
    /// </exception>
    void Read(ReadOnlySpan<byte> data, Utf8JsonWriter json);
}

/// <summary>Converts JSON to the data of one schema and back. Thread-safe.</summary>
/// <remarks>
/// The JSON is the same as in Confluent's REST proxy: for Avro its JSON encoding, in which a union names its branch;
/// for Protobuf its JSON mapping; and for JSON Schema the document itself.
/// </remarks>
public interface IJsonCodec : IJsonReader
{
    /// <summary>Appends the data, without the frame that identifies its schema.</summary>
    /// <exception cref="FormatException">
    /// The JSON does not fit the schema. The message names the place. The data that was appended so far is incomplete.
    /// </exception>
    void Write(JsonElement json, IBufferWriter<byte> destination);
}
