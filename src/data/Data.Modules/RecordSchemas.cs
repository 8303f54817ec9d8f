using Milena.Broker.Producing;
using Milena.SchemaRegistry;
using Milena.Schemas;

namespace Milena.Data.Modules;

/// <summary>Validates records for the broker against this node's copy of the schema registry.</summary>
/// <param name="requiresEncryption">Whether a schema must encrypt what the newest of its subject encrypts.</param>
internal sealed class RecordSchemas(SchemasService schemas, bool requiresEncryption) : IRecordSchemas
{
    public string? FindProblem(
        SchemaRequirement demand, ReadOnlySpan<byte> header, ReadOnlySpan<byte> data, out bool mayPassLater)
    {
        mayPassLater = false;
        var part = demand.OfKeys ? "key" : "value";
        // Read only the schema id, as for Avro. What follows the id depends on the format, which is not known yet.
        var isInHeader = SchemaFrame.TryRead(header, SchemaFormat.Avro, out var frame, out _);
        if (!isInHeader && !SchemaFrame.TryRead(data, SchemaFormat.Avro, out frame, out _))
        {
            return $"The {part} names no schema: the topic takes those of serializers that use a schema registry.";
        }

        try
        {
            var registry = schemas.Open();
            var subject = FindRequiredSubject(demand, registry, frame!);
            if (subject is null || !registry.Has(subject, frame!))
            {
                mayPassLater = true;
                var underSubject = subject is null ? "" : $" under the subject {subject}";
                return $"The {part} names schema {FormatSchemaId(frame!)}, which is not registered{underSubject}.";
            }

            if (requiresEncryption && registry.FindLostEncryption(subject, frame!) is { } loss)
            {
                mayPassLater = true;
                return $"The {part} names schema {FormatSchemaId(frame!)}. {loss}. Write with the newest version.";
            }

            if (demand.ChecksData && !IsValidForSchema(registry.Peek(frame!)!.Schema, header, data, isInHeader))
            {
                return $"The {part} is no data of schema {FormatSchemaId(frame!)}, which it names.";
            }

            return null;
        }
        catch (RegistryException e)
        {
            // Code 0 means that the registry did not respond.
            mayPassLater = e.ErrorCode == 0;
            return $"The schema of the {part} cannot be used: {e.Message}";
        }
    }

    public async Task<string?> RefreshAsync(CancellationToken cancellation)
    {
        try
        {
            await schemas.Open().CatchUpAsync(cancellation);
            return null;
        }
        catch (RegistryException e)
        {
            return e.Message;
        }
        catch (OperationCanceledException)
        {
            return "the connection is closed";
        }
    }

    /// <summary>Returns the subject that must have the schema; null if it is named after an unknown schema.</summary>
    private static string? FindRequiredSubject(
        SchemaRequirement requirement, LocalRegistry registry, SchemaFrame frame) => requirement.Strategy switch
        {
            SubjectStrategy.TopicNameStrategy =>
                requirement.OfKeys ? $"{requirement.Topic}-key" : $"{requirement.Topic}-value",
            SubjectStrategy.RecordNameStrategy => registry.Peek(frame)?.Schema.Name,
            _ => registry.Peek(frame)?.Schema.Name is { } name ? $"{requirement.Topic}-{name}" : null,
        };

    private static bool IsValidForSchema(
        ParsedSchema schema, ReadOnlySpan<byte> header, ReadOnlySpan<byte> data, bool isInHeader)
    {
        var framedBytes = isInHeader ? header : data;
        if (!SchemaFrame.TryRead(framedBytes, schema.Format, out var frame, out var frameLength))
        {
            return false;
        }

        var payload = isInHeader ? data : data[frameLength..];
        return schema.IsData(payload, frame!.MessageIndexes);
    }

    private static string FormatSchemaId(SchemaFrame frame) => frame.Id is { } id ? $"{id}" : $"{frame.Guid}";
}
