using Milena.Model;

namespace Milena.Broker.Producing;

/// <summary>
/// Checks the records of one batch against their topic's schema requirements. Null keys and values pass, as in
/// Confluent Server.
/// </summary>
/// <param name="schemas">Null where there is no schema registry.</param>
internal sealed class SchemaCheck(TopicRequirement requirements, IRecordSchemas? schemas) : IRecordCheck
{
    /// <summary>Whether schemas that this broker has not read yet may change the result.</summary>
    public bool MayPassLater { get; private set; }

    public string? FindProblem(in RecordView record)
    {
        if (requirements.Keys is { } keyRequirement && record.HasKey)
        {
            var keyProblem = FindProblem(keyRequirement, record, "__key_schema_id"u8, record.Key);
            if (keyProblem is not null)
            {
                return keyProblem;
            }
        }

        if (requirements.Values is { } valueRequirement && record.HasValue)
        {
            return FindProblem(valueRequirement, record, "__value_schema_id"u8, record.Value);
        }

        return null;
    }

    private string? FindProblem(
        SchemaRequirement requirement, in RecordView record, ReadOnlySpan<byte> headerName, ReadOnlySpan<byte> data)
    {
        if (schemas is null)
        {
            return "The topic demands schemas, and this broker has no schema registry.";
        }

        var problem = schemas.FindProblem(requirement, FindLastHeader(record, headerName), data, out var mayPassLater);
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
