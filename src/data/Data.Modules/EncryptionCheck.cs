using Milena.SchemaRegistry;
using Milena.Schemas;
using Milena.Schemas.Rules;

namespace Milena.Data.Modules;

/// <summary>Checks that a key or value of a topic encrypts what the newest version of its subject encrypts.</summary>
/// <remarks>The broker has no keys, so it can only tell whether a field has the form of ciphertext.</remarks>
internal sealed class EncryptionCheck(LocalRegistry registry, string topic, bool isKey)
{
    private readonly string _topicSubject = registry.FindSubjectOf(topic, isKey);

    private string Part => isKey ? "key" : "value";

    /// <returns>An error message for the client, or null.</returns>
    /// <exception cref="RegistryException">A schema is registered, but cannot be parsed.</exception>
    public string? FindProblem(ReadOnlySpan<byte> header, ReadOnlySpan<byte> data)
    {
        var subject = _topicSubject;
        var isInHeader = SchemaFrame.TryRead(header, SchemaFormat.Avro, out var frame, out _);
        if (!isInHeader && !SchemaFrame.TryRead(data, SchemaFormat.Avro, out frame, out _))
        {
            return registry.Encrypts(subject)
                ? $"The subject {subject} encrypts data, and the {Part} names no schema. Write with its newest version."
                : null;
        }

        if (!registry.Has(subject, frame!))
        {
            if (FindRecordSubject(frame!) is { } recordSubject)
            {
                subject = recordSubject;
            }
            else if (registry.Encrypts(subject))
            {
                return $"The subject {subject} encrypts data, and lacks the {Part}'s schema "
                    + $"{RecordSchemas.FormatSchemaId(frame!)}. Write with its newest version.";
            }
        }

        if (!registry.Encrypts(subject) || registry.Peek(frame!) is not { } schema)
        {
            return null;
        }

        var framed = isInHeader ? header : data;
        if (!SchemaFrame.TryRead(framed, schema.Schema.Format, out var fullFrame, out var frameLength))
        {
            return subject == _topicSubject ? DescribeInvalidData(frame!) : null;
        }

        return CheckData(subject, schema, fullFrame!, isInHeader ? data : data[frameLength..]);
    }

    private string? CheckData(string subject, RegisteredSchema schema, SchemaFrame frame, ReadOnlySpan<byte> payload)
    {
        // In any topic, other binary data may happen to begin like the id of a subject that is named after a record.
        if (subject != _topicSubject && !schema.Schema.IsData(payload, frame.MessageIndexes))
        {
            return null;
        }

        if (registry.FindLostEncryption(subject, frame) is { } loss)
        {
            return $"The {Part} names schema {RecordSchemas.FormatSchemaId(frame)}. {loss}. "
                + "Write with the newest version.";
        }

        try
        {
            return DataRules.Of(schema, RuleMode.Write)?.FindPlaintext(payload, frame.MessageIndexes) is { } field
                ? $"The subject {subject} encrypts data, and the {Part} has {field} in clear. "
                    + "Use a serializer that runs the schema's rules."
                : null;
        }
        catch (FormatException)
        {
            return DescribeInvalidData(frame);
        }
    }

    /// <returns>The encrypting subject that has the schema under its record's name; null if there is none.</returns>
    private string? FindRecordSubject(SchemaFrame frame)
    {
        if (registry.Peek(frame)?.Schema.Name is not { } name)
        {
            return null;
        }

        foreach (var subject in (ReadOnlySpan<string>)[$"{topic}-{name}", name])
        {
            if (registry.Has(subject, frame, withDeleted: true) && registry.Encrypts(subject))
            {
                return subject;
            }
        }

        return null;
    }

    private string DescribeInvalidData(SchemaFrame frame) =>
        $"The {Part} is no data of schema {RecordSchemas.FormatSchemaId(frame)}, which it names.";
}
