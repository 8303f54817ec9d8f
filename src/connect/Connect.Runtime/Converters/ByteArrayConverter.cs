using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Passes byte arrays through unchanged.</summary>
[Plugin("org.apache.kafka.connect.converters.ByteArrayConverter")]
public sealed class ByteArrayConverter : PlainConverter
{
    private static readonly Schema Bytes = Schema.Bytes.Optional();

    internal override byte[]? Write(SchemaAndValue data)
    {
        if (data.Schema is { Type: not SchemaType.Bytes } schema)
        {
            throw new DataException(
                $"ByteArrayConverter writes only bytes, and the schema is {schema.Type.ToString().ToUpperInvariant()}. Choose another converter.");
        }

        return data.Value switch
        {
            null => null,
            byte[] bytes => bytes,
            var other => throw new DataException(
                $"ByteArrayConverter writes only bytes, and the value is a {other.GetType().Name}. Choose another converter."),
        };
    }

    internal override SchemaAndValue Read(byte[]? bytes) => new(Bytes, bytes);
}

/// <summary>The byte array converter for header values.</summary>
[Plugin("org.apache.kafka.connect.converters.ByteArrayConverter")]
public sealed class ByteArrayHeaderConverter() : PlainHeaderConverter(new ByteArrayConverter());
