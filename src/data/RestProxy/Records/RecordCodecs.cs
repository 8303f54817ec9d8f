using System.Text.Json;
using Microsoft.Extensions.Caching.Memory;
using Milena.Schemas;

namespace Milena.RestProxy.Records;

/// <summary>
/// Converts the JSON of requests to record keys and values, and back. Thread-safe.
/// </summary>
/// <remarks>Writers are cached for each schema, so that later records do not wait for the registry.</remarks>
internal sealed class RecordCodecs(ISchemaRegistry registry) : IDisposable
{
    /// <summary>The cache's capacity. An entry costs its schema text's length plus <see cref="EntrySize"/>.</summary>
    private const long CacheSize = 16 << 20;

    private const long EntrySize = 1000;

    /// <summary>Indexed by <see cref="KeyOrValue"/>, then by <see cref="EmbeddedFormat"/>.</summary>
    private static readonly DataWriter[][] SchemalessWriters =
    [
        CreateSchemalessWriters(KeyOrValue.Key),
        CreateSchemalessWriters(KeyOrValue.Value),
    ];

    /// <summary>The writers by topic, <see cref="KeyOrValue"/> and <see cref="SchemaChoice"/>.</summary>
    private readonly MemoryCache _writers = new(new MemoryCacheOptions { SizeLimit = CacheSize });

    public void Dispose() => _writers.Dispose();

    /// <summary>
    /// Finds the writer for the format and schema of a request, and registers the schema if necessary.
    /// </summary>
    /// <param name="topic">Used to derive the subject if the request names none.</param>
    /// <exception cref="RejectedException">The schema is invalid, unknown, or rejected by the registry.</exception>
    public ValueTask<DataWriter> FindWriterAsync(
        string topic, KeyOrValue part, SchemaChoice choice, CancellationToken cancellation = default)
    {
        if (choice.Format is { HasSchema: false } format)
        {
            return new(SchemalessWriters[(int)part][(int)format]);
        }

        if (_writers.Get<DataWriter>((topic, part, choice)) is { } writer)
        {
            return ReuseWriterAsync(writer, topic, part, choice, cancellation);
        }

        return ResolveWriterAsync(topic, part, choice, cancellation);
    }

    /// <summary>Writes a key or value as one JSON value.</summary>
    /// <param name="format">
    /// Any of the formats with schemas has the same effect, because the data itself names its schema.
    /// </param>
    /// <param name="headers">The record's headers, which may name the schema.</param>
    /// <exception cref="RejectedException">
    /// The data is not of that format, or the registry does not know its schema. What was written until then is
    /// incomplete.
    /// </exception>
    public ValueTask WriteJsonAsync(
        Utf8JsonWriter json,
        EmbeddedFormat format,
        KeyOrValue part,
        byte[]? data,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        CancellationToken cancellation = default)
    {
        if (data is null)
        {
            json.WriteNullValue();
            return ValueTask.CompletedTask;
        }

        if (format.HasSchema)
        {
            return WriteWithSchemaAsync(json, part, data, headers, cancellation);
        }

        try
        {
            switch (format)
            {
                case EmbeddedFormat.Binary:
                    json.WriteBase64StringValue(data);
                    break;
                case EmbeddedFormat.Json:
                    PlainData.ReadJson(data, json);
                    break;
                default:
                    PlainData.ReadString(data, json);
                    break;
            }

            return ValueTask.CompletedTask;
        }
        catch (FormatException e)
        {
            throw DataErrors.Unreadable(part, e.Message, e);
        }
    }

    private static DataWriter[] CreateSchemalessWriters(KeyOrValue part) =>
        [new(EmbeddedFormat.Binary, part), new(EmbeddedFormat.Json, part), new(EmbeddedFormat.String, part)];

    /// <summary>
    /// Checks that the writer's schema still exists, because a record with a permanently deleted id cannot be read.
    /// </summary>
    private async ValueTask<DataWriter> ReuseWriterAsync(
        DataWriter writer, string topic, KeyOrValue part, SchemaChoice choice, CancellationToken cancellation)
    {
        if (await IsRegisteredAsync(writer.Schema!, cancellation))
        {
            return writer;
        }

        // Resolving the choice again registers the schema, or reports the registry's error.
        _writers.Remove((topic, part, choice));
        return await ResolveWriterAsync(topic, part, choice, cancellation);
    }

    private async ValueTask<bool> IsRegisteredAsync(RegisteredSchema schema, CancellationToken cancellation)
    {
        try
        {
            // Registries respond from memory for a known id.
            await registry.GetAsync(schema.Id, schema.Subject, cancellation);
            return true;
        }
        catch (RegistryException)
        {
            return false;
        }
    }

    private async ValueTask<DataWriter> ResolveWriterAsync(
        string topic, KeyOrValue part, SchemaChoice choice, CancellationToken cancellation)
    {
        RegisteredSchema schema;
        try
        {
            schema = await GetOrRegisterSchemaAsync(topic, part, choice, cancellation);
        }
        catch (RegistryException e)
        {
            throw DataErrors.FromRegistryError(part, e);
        }

        if (choice.Format is { } format && format.SchemaFormat != schema.Schema.Format)
        {
            throw DataErrors.InvalidSchema(
                part,
                $"Schema {schema.Id} is one for {schema.Schema.Format.Embedded.Name}, and the data is {format.Name}.");
        }

        // Cache "latest" under the resolved id and version: the latest schema may change, but the writer of a given
        // schema does not.
        var resolvedChoice = choice.IsNewest ? choice with { Id = schema.Id, Version = schema.Version } : choice;
        var cacheKey = (topic, part, resolvedChoice);
        if (_writers.Get<DataWriter>(cacheKey) is not { } writer)
        {
            writer = new DataWriter(schema, schema.Schema.CreateJsonCodec(), part);
            // The lookup makes a remote registry's client cache the id, so that the writer can be reused during an
            // outage.
            if (choice.IsNewest || await IsRegisteredAsync(schema, cancellation))
            {
                var size = EntrySize + (choice.Text?.Length ?? 0);
                _writers.Set(cacheKey, writer, new MemoryCacheEntryOptions { Size = size });
            }
        }

        return writer;
    }

    private async ValueTask<RegisteredSchema> GetOrRegisterSchemaAsync(
        string topic, KeyOrValue part, SchemaChoice choice, CancellationToken cancellation)
    {
        var usesTopicName = choice.Strategy == SubjectNameStrategy.TopicName;
        if (choice.Id is { } id)
        {
            var knownSubject = usesTopicName ? choice.ResolveSubject(topic, part, schema: null) : choice.Subject;
            var found = await registry.GetAsync(id, knownSubject, cancellation);
            return found with { Subject = found.Subject ?? choice.ResolveSubject(topic, part, found.Schema) };
        }

        if (choice.Text is not { } text)
        {
            return await registry.GetVersionAsync(
                choice.ResolveSubject(topic, part, schema: null), choice.Version, cancellation);
        }

        if (choice.Format is not { } embeddedFormat)
        {
            throw DataErrors.Malformed(part, "The text of a schema comes with its format.");
        }

        var format = embeddedFormat.SchemaFormat;
        var needsSchemaName = choice.Subject is null && !usesTopicName;
        var parsedSchema = needsSchemaName ? ParseSchema(part, format, text) : null;
        var subject = choice.ResolveSubject(topic, part, parsedSchema);
        return await registry.RegisterAsync(subject, new SchemaDefinition(format, text), cancellation: cancellation);
    }

    private static ParsedSchema ParseSchema(KeyOrValue part, SchemaFormat format, string text)
    {
        try
        {
            using var reservation = RequestMemory.ReserveForSchema(text);
            return ParsedSchema.Parse(format, text);
        }
        catch (InvalidSchemaException e)
        {
            throw DataErrors.InvalidSchema(part, e.Message, e);
        }
    }

    private async ValueTask WriteWithSchemaAsync(
        Utf8JsonWriter json,
        KeyOrValue part,
        byte[] data,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        CancellationToken cancellation)
    {
        var headerName = part == KeyOrValue.Key ? SchemaFrame.KeyHeader : SchemaFrame.ValueHeader;
        var header = FindLastHeader(headers, headerName);
        // The format is unknown until the schema is fetched, so first read only the schema id, as for Avro.
        if (!SchemaFrame.TryRead(header ?? data, SchemaFormat.Avro, out var frame, out var length))
        {
            throw DataErrors.Unreadable(
                part, "It does not begin with the id of a schema, so it was written without a schema registry.");
        }

        try
        {
            var schema = (await GetSchemaAsync(frame!, cancellation)).Schema;
            if (schema.Format == SchemaFormat.Protobuf
                && !SchemaFrame.TryRead(header ?? data, SchemaFormat.Protobuf, out frame, out length))
            {
                throw new FormatException("It does not name its message in the schema.");
            }

            var payloadStart = header is null ? length : 0;
            schema.CreateJsonCodec(frame!.MessageIndexes).Read(data.AsSpan(payloadStart), json);
        }
        catch (RegistryException e)
        {
            throw DataErrors.Unreadable(part, e.Message, e);
        }
        catch (FormatException e)
        {
            throw DataErrors.Unreadable(part, e.Message, e);
        }
    }

    private ValueTask<RegisteredSchema> GetSchemaAsync(SchemaFrame frame, CancellationToken cancellation)
    {
        if (frame.Guid is { } guid)
        {
            return registry.GetAsync(guid, cancellation);
        }

        return registry.GetAsync(frame.Id!.Value, cancellation: cancellation);
    }

    private static byte[]? FindLastHeader(IReadOnlyList<KeyValuePair<string, byte[]?>> headers, string name)
    {
        // If the header occurs several times, the last one is used, as in Kafka's clients.
        for (var i = headers.Count - 1; i >= 0; i--)
        {
            if (headers[i].Key == name)
            {
                return headers[i].Value;
            }
        }

        return null;
    }
}
