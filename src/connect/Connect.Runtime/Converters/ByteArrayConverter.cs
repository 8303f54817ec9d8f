using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Bytes as they are.</summary>
[Plugin("org.apache.kafka.connect.converters.ByteArrayConverter")]
public sealed class ByteArrayConverter : PlainConverter
{
    private static readonly Schema Bytes = Schema.Bytes.Optional();

    internal override byte[]? Write(SchemaAndValue data)
    {
        if (data.Schema is { Type: not SchemaType.Bytes } schema)
        {
            throw new DataException($"Invalid schema type for ByteArrayConverter: {schema.Type.ToString().ToUpperInvariant()}");
        }

        return data.Value switch
        {
            null => null,
            byte[] bytes => bytes,
            var other => throw new DataException($"ByteArrayConverter is not compatible with objects of type {other.GetType().Name}"),
        };
    }

    internal override SchemaAndValue Read(byte[]? bytes) => new(Bytes, bytes);
}

/// <summary>The byte array converter for header values.</summary>
[Plugin("org.apache.kafka.connect.converters.ByteArrayConverter")]
public sealed class ByteArrayHeaderConverter() : PlainHeaderConverter(new ByteArrayConverter());
