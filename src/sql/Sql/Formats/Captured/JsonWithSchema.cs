using System.Text.Json;
using Milena.Schemas;

namespace Milena.Sql.Formats;

/// <summary>A value with the schema that it was written with.</summary>
/// <param name="Schema">The same object for records that follow each other with the same schema.</param>
/// <param name="PrefixLength">The number of bytes before the value, which hold or name the schema.</param>
internal readonly record struct TypedValue(DataType Schema, object? Value, int PrefixLength);

/// <summary>
/// Reads <c>{"schema":{…},"payload":…}</c>, as Connect's <c>JsonConverter</c> writes it with schemas. Thread-safe.
/// </summary>
internal sealed class JsonWithSchema
{
    private const int MaxKnownSchemas = 16;

    /// <summary>The newest first. It is replaced without a lock: a race only parses a schema twice.</summary>
    private KnownSchema[] _known = [];

    private static ReadOnlySpan<byte> SchemaLabel => "{\"schema\":"u8;

    private static ReadOnlySpan<byte> PayloadLabel => ",\"payload\":"u8;

    /// <summary>A quick check, which <see cref="TryRead"/> completes.</summary>
    public static bool MayMatch(ReadOnlySpan<byte> bytes) =>
        bytes.StartsWith(SchemaLabel) && bytes[SchemaLabel.Length..] is [(byte)'{', .., (byte)'}'];

    /// <returns>Null if the bytes are something else.</returns>
    /// <exception cref="FormatException">The payload does not fit its schema.</exception>
    public TypedValue? TryRead(ReadOnlySpan<byte> bytes)
    {
        if (!MayMatch(bytes) || (FindKnown(bytes) ?? TryLearn(bytes)) is not { } schema)
        {
            return null;
        }

        var payload = schema.Codec.Read(bytes[schema.Prefix.Length..^1]);
        return new TypedValue(schema.Codec.Schema, payload, schema.Prefix.Length);
    }

    /// <summary>Comparing bytes is much faster than parsing a schema, which is most of a record.</summary>
    private KnownSchema? FindKnown(ReadOnlySpan<byte> bytes)
    {
        foreach (var schema in _known)
        {
            if (bytes.StartsWith(schema.Prefix))
            {
                return schema;
            }
        }

        return null;
    }

    private KnownSchema? TryLearn(ReadOnlySpan<byte> bytes)
    {
        try
        {
            var reader = new Utf8JsonReader(bytes[SchemaLabel.Length..]);
            using var document = JsonDocument.ParseValue(ref reader);
            var end = SchemaLabel.Length + (int)reader.BytesConsumed;
            if (!bytes[end..].StartsWith(PayloadLabel)
                || ConnectJsonSchema.TryRead(document.RootElement) is not { } type)
            {
                return null;
            }

            var schema = new KnownSchema(bytes[..(end + PayloadLabel.Length)].ToArray(), SchemaCodec.ForJson(type));
            _known = [schema, .. _known.Take(MaxKnownSchemas - 1)];
            return schema;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The caller reads the bytes as plain JSON, which repairs or reports them.
            return null;
        }
    }

    /// <param name="Prefix">The bytes of a record up to its payload.</param>
    private sealed record KnownSchema(byte[] Prefix, SchemaCodec Codec);
}
