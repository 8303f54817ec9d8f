using Milena.Schemas;

namespace Milena.Sql.Testing;

/// <summary>An in-memory schema registry that accepts any valid schema without checking compatibility.</summary>
internal sealed class TestSchemas : ISchemaRegistry
{
    private const int UnknownSubject = 40401;
    private const int UnknownSchema = 40403;

    private readonly List<RegisteredSchema> _versions = [];

    /// <param name="id">
    /// The schema ID. If null, the ID of an identical schema is reused, or else the next free ID is assigned.
    /// </param>
    /// <exception cref="InvalidSchemaException">The text is not a valid schema of that format.</exception>
    public RegisteredSchema Add(
        string subject,
        SchemaFormat format,
        string text,
        int? id = null,
        IReadOnlyList<ReferencedSchema>? references = null)
    {
        var schema = ParsedSchema.Parse(format, text, references, isRegistered: true);
        var equalSchemas = _versions.Where(
            version =>
                version.Schema.Format == format && version.Schema.CanonicalText == schema.CanonicalText).ToList();
        if (id is null && equalSchemas.Find(registeredSchema => registeredSchema.Subject == subject) is { } known)
        {
            return known;
        }

        var nextFreeId = _versions.Select(version => version.Id).DefaultIfEmpty().Max() + 1;
        var schemaId = id ?? equalSchemas.FirstOrDefault()?.Id ?? nextFreeId;
        var nextVersion = _versions.Count(version => version.Subject == subject) + 1;
        var added = new RegisteredSchema(schemaId, null, subject, nextVersion, schema);
        _versions.Add(added);
        return added;
    }

    /// <summary>Deletes a subject's schemas. Their ids can still be looked up, as in other registries.</summary>
    public void Delete(string subject)
    {
        for (var i = 0; i < _versions.Count; i++)
        {
            if (_versions[i].Subject == subject)
            {
                _versions[i] = _versions[i] with { Subject = null, Version = null };
            }
        }
    }

    /// <summary>The text of a subject's newest schema; null where it has none.</summary>
    public string? TextOf(string subject) =>
        _versions.FindLast(version => version.Subject == subject)?.Schema.CanonicalText;

    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default) =>
        new(_versions.Find(version => version.Id == id)
            ?? throw new RegistryException(UnknownSchema, $"Schema {id} not found"));

    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
        throw new RegistryException(UnknownSchema, $"Schema {guid} not found");

    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default) =>
        new(
            _versions.FindLast(schema => schema.Subject == subject && (version is null || schema.Version == version))
                ?? throw new RegistryException(UnknownSubject, $"Subject '{subject}' not found."));

    public ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        var text = ParsedSchema.Parse(schema.Format, schema.Text, isRegistered: true).CanonicalText;
        return new(
            _versions.Find(version => version.Subject == subject && version.Schema.CanonicalText == text)
                ?? throw new RegistryException(UnknownSchema, "Schema not found"));
    }

    public ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        new(Add(subject, schema.Format, schema.Text));
}
