using System.Text.Json;

namespace Milena.Schemas.Serdes;

/// <summary>What <see cref="SchemaReader{T}"/> and <see cref="SchemaWriter{T}"/> both need.</summary>
internal static class SerdeExtensions
{
    /// <summary>Gets the subject's latest version that has the metadata which the options name, if any.</summary>
    public static ValueTask<RegisteredSchema> GetLatestVersionAsync(
        this ISchemaRegistry registry, SchemaSerdeOptions options, string subject)
    {
        if (options.UseLatestWithMetadata is { } properties)
        {
            return registry.GetLatestWithMetadataAsync(subject, properties);
        }

        return registry.GetVersionAsync(subject);
    }

    /// <exception cref="FormatException">The JSON does not fit the schema. The message names the place.</exception>
    public static void ValidateJson(this ParsedSchema schema, ReadOnlySpan<byte> data)
    {
        if (!schema.IsData(data))
        {
            // The quick check gives no reason. A full read throws an error that names the location.
            using var discardingWriter = new Utf8JsonWriter(Stream.Null);
            schema.CreateJsonCodec().Read(data, discardingWriter);
        }
    }
}
