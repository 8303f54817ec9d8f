namespace Milena.Schemas;

/// <summary>
/// A schema registry for tests, without a server. Serializers take it in place of a registry's client. Thread-safe.
/// </summary>
/// <remarks>
/// It enforces the default compatibility level of real registries, BACKWARD: a new version must be able to read the
/// previous version's data. It does not support contexts, data rules or other compatibility levels.
/// </remarks>
public sealed class InMemorySchemaRegistry : ISchemaRegistry
{
    private const int Incompatible = 409;
    private const int UnknownSubject = 40401;
    private const int UnknownVersion = 40402;
    private const int UnknownSchema = 40403;
    private const int InvalidSchema = 42201;

    private readonly Lock _lock = new();
    private readonly List<Entry> _entries = [];

    /// <inheritdoc/>
    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default) =>
        RunUnderLock(() => GetWithoutSubject(schema => schema.Id == id, $"Schema {id} not found."));

    /// <inheritdoc/>
    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
        RunUnderLock(() => GetWithoutSubject(schema => schema.Guid == guid, $"Schema {guid} not found."));

    /// <inheritdoc/>
    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default) =>
        RunUnderLock(() => GetVersionEntry(subject, version).Registered);

    /// <inheritdoc/>
    public ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        RunUnderLock(() => LookUpSchema(subject, schema, normalize));

    /// <inheritdoc/>
    public ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        RunUnderLock(() => RegisterSchema(subject, schema, normalize));

    private RegisteredSchema LookUpSchema(string subject, SchemaDefinition schema, bool normalize)
    {
        var equalSchemas = FindEqualSchemas(schema, ParseDefinition(schema), normalize);
        if (equalSchemas.FirstOrDefault(registered => registered.Subject == subject) is { } existing)
        {
            return existing;
        }

        var errorCode = GetVersions(subject).Count == 0 ? UnknownSubject : UnknownSchema;
        throw new RegistryException(errorCode, $"The subject '{subject}' does not have this schema.");
    }

    private RegisteredSchema RegisterSchema(string subject, SchemaDefinition schema, bool normalize)
    {
        var parsed = ParseDefinition(schema);
        var equalSchemas = FindEqualSchemas(schema, parsed, normalize).ToList();
        if (equalSchemas.Find(registered => registered.Subject == subject) is { } existing)
        {
            return existing;
        }

        var versions = GetVersions(subject);
        if (versions is [.., var last] && parsed.FindProblemsReading(last.Registered.Schema) is { Count: > 0 } problems)
        {
            throw new RegistryException(
                Incompatible,
                $"The schema cannot read the data of version {versions.Count} of '{subject}': {string.Join(' ', problems)}");
        }

        // Equal schemas have one id, whatever their subjects.
        var equalSchema = equalSchemas.FirstOrDefault();
        var id = equalSchema?.Id ?? (_entries.Count + 1);
        var guid = equalSchema?.Guid ?? Guid.NewGuid();
        var added = new RegisteredSchema(id, guid, subject, versions.Count + 1, parsed);
        _entries.Add(new Entry(added, schema));
        return added;
    }

    private ValueTask<RegisteredSchema> RunUnderLock(Func<RegisteredSchema> operation)
    {
        lock (_lock)
        {
            try
            {
                return new(operation());
            }
            catch (RegistryException e)
            {
                return ValueTask.FromException<RegisteredSchema>(e);
            }
        }
    }

    private RegisteredSchema GetWithoutSubject(Func<RegisteredSchema, bool> predicate, string notFoundMessage)
    {
        if (_entries.Select(entry => entry.Registered).FirstOrDefault(predicate) is not { } found)
        {
            throw new RegistryException(UnknownSchema, notFoundMessage);
        }

        return found with { Subject = null, Version = null };
    }

    private List<Entry> GetVersions(string subject) => _entries.FindAll(entry => entry.Registered.Subject == subject);

    private Entry GetVersionEntry(string subject, int? version)
    {
        if (GetVersions(subject) is not { Count: > 0 } versions)
        {
            throw new RegistryException(UnknownSubject, $"Subject '{subject}' not found.");
        }

        return versions.FindLast(entry => version is null || entry.Registered.Version == version)
            ?? throw new RegistryException(UnknownVersion, $"Version {version} of '{subject}' not found.");
    }

    private IEnumerable<RegisteredSchema> FindEqualSchemas(
        SchemaDefinition schema, ParsedSchema parsed, bool normalize) =>
        from entry in _entries
        where entry.Definition.Format == schema.Format && entry.Definition.References.SequenceEqual(schema.References)
        where GetComparedText(entry.Registered.Schema, normalize) == GetComparedText(parsed, normalize)
        select entry.Registered;

    private static string GetComparedText(ParsedSchema schema, bool normalize) =>
        normalize ? schema.NormalizedText : schema.CanonicalText;

    private ParsedSchema ParseDefinition(SchemaDefinition schema)
    {
        try
        {
            return ParsedSchema.Parse(schema.Format, schema.Text, ResolveReferences(schema));
        }
        catch (InvalidSchemaException e)
        {
            throw new RegistryException(InvalidSchema, $"The schema is invalid: {e.Message}", e);
        }
    }

    private List<ReferencedSchema> ResolveReferences(SchemaDefinition schema)
    {
        var resolved = new List<ReferencedSchema>();
        foreach (var reference in schema.References)
        {
            var definition = GetVersionEntry(reference.Subject, reference.Version).Definition;
            resolved.Add(new ReferencedSchema(reference.Name, definition.Text, ResolveReferences(definition)));
        }

        return resolved;
    }

    private sealed record Entry(RegisteredSchema Registered, SchemaDefinition Definition);
}
