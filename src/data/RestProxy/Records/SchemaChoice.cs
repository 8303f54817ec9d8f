using Milena.Schemas;

namespace Milena.RestProxy.Records;

/// <summary>
/// The format and schema that a request specifies for its keys or values. Equal choices share one writer.
/// </summary>
/// <remarks>
/// At most one of <see cref="Id"/>, <see cref="Version"/> and <see cref="Text"/> is set. If none is, a format that
/// needs a schema uses the subject's latest version.
/// </remarks>
internal readonly record struct SchemaChoice
{
    /// <summary>Null to take the format from the schema. Required if the schema's text is given.</summary>
    public EmbeddedFormat? Format { get; init; }

    /// <summary>Null to derive the subject with <see cref="Strategy"/>.</summary>
    public string? Subject { get; init; }

    public SubjectNameStrategy Strategy { get; init; }

    public int? Id { get; init; }

    /// <summary>The version of the subject.</summary>
    public int? Version { get; init; }

    /// <summary>The text of a schema, which is registered under the subject.</summary>
    public string? Text { get; init; }

    /// <summary>Whether the choice means the latest version, and so may resolve to another schema later.</summary>
    internal bool IsNewest => Id is null && Version is null && Text is null;

    /// <exception cref="RejectedException">
    /// The strategy needs the name of a schema that is not known yet, or has none.
    /// </exception>
    internal string ResolveSubject(string topic, KeyOrValue part, ParsedSchema? schema)
    {
        if (Subject is not null)
        {
            return Subject;
        }

        if (Strategy == SubjectNameStrategy.TopicName)
        {
            return part == KeyOrValue.Key ? $"{topic}-key" : $"{topic}-value";
        }

        if (schema is null)
        {
            throw DataErrors.Malformed(
                part, "The subject is named after the schema. Give the schema or its id, or name the subject.");
        }

        if (schema.Name is not { } name)
        {
            throw DataErrors.Malformed(
                part, "The subject is named after the schema, and the schema has no name. Name the subject.");
        }

        return Strategy == SubjectNameStrategy.RecordName ? name : $"{topic}-{name}";
    }
}
