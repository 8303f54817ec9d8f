using Milena.Broker.Producing;
using Milena.Metadata.Image;
using Milena.SchemaRegistry;
using Milena.Schemas;

namespace Milena.Data.Modules;

/// <summary>Validates records for the broker against this node's copy of the schema registry.</summary>
/// <param name="metadata">Null on a node without a broker, which checks no records.</param>
internal sealed class RecordSchemas(SchemasService schemas, MetadataStore? metadata) : IRecordSchemas
{
    private const string KeysTopic = RegistryOptions.DefaultTopic + "_keys";

    private volatile Reading? _reading;

    /// <summary>The outcome of the attempts to read one incarnation of the schemas' topic.</summary>
    private sealed record Reading(Guid TopicId, bool HasSucceeded);

    public bool ChecksEncryption(string topic)
    {
        if (metadata?.Current.FindTopic(RegistryOptions.DefaultTopic) is null
            || topic is RegistryOptions.DefaultTopic or KeysTopic)
        {
            return false;
        }

        return MustWaitForSchemas() || MayEncryptRecordsOf(topic);
    }

    public string? FindPlaintext(
        string topic, bool isKey, ReadOnlySpan<byte> header, ReadOnlySpan<byte> data, out bool mayPassLater)
    {
        // A newer version, or the first read of the schemas, can change every result.
        mayPassLater = true;
        try
        {
            var problem = MustWaitForSchemas()
                ? "The broker has not read the schemas yet."
                : new EncryptionCheck(schemas.OpenForReading(), topic, isKey).FindProblem(header, data);
            mayPassLater = problem is not null;
            return problem;
        }
        catch (RegistryException e)
        {
            return $"The schema of the {(isKey ? "key" : "value")} cannot be used: {e.Message}";
        }
    }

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
        var topicId = metadata?.Current.FindTopic(RegistryOptions.DefaultTopic)?.Id ?? Guid.Empty;
        try
        {
            await schemas.OpenForReading().CatchUpAsync(cancellation);
            _reading = new Reading(topicId, HasSucceeded: true);
            return null;
        }
        catch (RegistryException e)
        {
            if (_reading?.TopicId != topicId)
            {
                _reading = new Reading(topicId, HasSucceeded: false);
            }

            return e.Message;
        }
        catch (OperationCanceledException)
        {
            return "the connection is closed";
        }
    }

    /// <summary>
    /// Whether records wait for the first read of the schemas. While no writer has made a data key, schemas that cannot
    /// be read hold up no topic.
    /// </summary>
    private bool MustWaitForSchemas()
    {
        var image = metadata!.Current;
        if (image.FindTopic(RegistryOptions.DefaultTopic) is not { } topic)
        {
            return false;
        }

        var reading = _reading;
        var wasTried = reading?.TopicId == topic.Id;
        if (wasTried && reading!.HasSucceeded)
        {
            return false;
        }

        var seemsReadable = !wasTried && topic.Find(0)?.Leader >= 0;
        return seemsReadable || image.FindTopic(KeysTopic) is not null;
    }

    /// <summary>A separate method, so that a cluster without schemas does not load the registry's assembly.</summary>
    private bool MayEncryptRecordsOf(string topic)
    {
        try
        {
            return schemas.OpenForReading().MayEncryptRecordsOf(topic);
        }
        catch (RegistryException)
        {
            // The node stops. The check reports that, so that the producer tries again.
            return true;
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

    internal static string FormatSchemaId(SchemaFrame frame) => frame.Id is { } id ? $"{id}" : $"{frame.Guid}";
}
