using Milena.Model;

namespace Milena.Broker.Producing;

/// <summary>
/// Checks the records of one batch against their topic's schema requirements, and their subjects' encryption. Null keys
/// and values pass, as in Confluent Server.
/// </summary>
/// <param name="requirements">Null if the topic has no schema validation.</param>
/// <param name="schemas">Null where there is no schema registry.</param>
internal sealed class SchemaCheck(
    string topic, TopicRequirement? requirements, bool checksEncryption, IRecordSchemas? schemas) : IRecordCheck
{
    /// <summary>Whether schemas that this broker has not read yet may change the result.</summary>
    public bool MayPassLater { get; private set; }

    public string? FindProblem(in RecordView record) => FindProblem(record, requirements);

    /// <summary>Checks only the encryption.</summary>
    public string? FindPlaintext(in RecordView record) => FindProblem(record, required: null);

    private string? FindProblem(in RecordView record, TopicRequirement? required)
    {
        if (record.HasKey
            && FindProblem(isKey: true, required?.Keys, FindLastHeader(record, "__key_schema_id"u8), record.Key)
                is { } keyProblem)
        {
            return keyProblem;
        }

        if (record.HasValue)
        {
            return FindProblem(
                isKey: false, required?.Values, FindLastHeader(record, "__value_schema_id"u8), record.Value);
        }

        return null;
    }

    private string? FindProblem(
        bool isKey, SchemaRequirement? requirement, ReadOnlySpan<byte> header, ReadOnlySpan<byte> data)
    {
        if (schemas is null)
        {
            return requirement is null ? null : "The topic demands schemas, and this broker has no schema registry.";
        }

        string? problem = null;
        var mayPassLater = false;
        if (requirement is not null)
        {
            problem = schemas.FindProblem(requirement, header, data, out mayPassLater);
        }

        if (problem is null && checksEncryption)
        {
            problem = schemas.FindPlaintext(topic, isKey, header, data, out mayPassLater);
        }

        MayPassLater |= mayPassLater;
        return problem;
    }

    /// <summary>Finds a header. If several have the same name, the last one counts, as in Kafka's clients.</summary>
    private static ReadOnlySpan<byte> FindLastHeader(in RecordView record, ReadOnlySpan<byte> name)
    {
        ReadOnlySpan<byte> found = default;
        var headers = record.Headers;
        while (record.HeaderCount > 0 && headers.TryRead(out var key, out _, out var value))
        {
            if (key.SequenceEqual(name))
            {
                found = value;
            }
        }

        return found;
    }
}
