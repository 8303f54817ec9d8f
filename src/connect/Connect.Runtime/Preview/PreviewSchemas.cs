using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>The in-memory schema registry of a preview, so that converters register nothing in a real one.</summary>
internal sealed class PreviewSchemas : ISchemaRegistry
{
    private const int NotFound = 40403;

    private readonly Lock _lock = new();
    private readonly List<RegisteredSchema> _schemas = [];

    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default) =>
        GetLatestMatch(schema => schema.Id == id);

    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
        GetLatestMatch(schema => schema.Guid == guid);

    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default) =>
        GetLatestMatch(schema => schema.Subject == subject && (version is null || schema.Version == version));

    public ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        RegisterAsync(subject, schema, normalize, cancellation);

    public ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        var parsed = ParsedSchema.Parse(schema.Format, schema.Text);
        lock (_lock)
        {
            var versions = _schemas.FindAll(candidate => candidate.Subject == subject);
            var registered = versions.Find(version => version.Schema.CanonicalText == parsed.CanonicalText);
            if (registered is null)
            {
                registered = new RegisteredSchema(
                    _schemas.Count + 1, Guid.NewGuid(), subject, versions.Count + 1, parsed);
                _schemas.Add(registered);
            }

            return new ValueTask<RegisteredSchema>(registered);
        }
    }

    private ValueTask<RegisteredSchema> GetLatestMatch(Predicate<RegisteredSchema> isMatch)
    {
        lock (_lock)
        {
            if (_schemas.FindLast(isMatch) is { } schema)
            {
                return ValueTask.FromResult(schema);
            }

            var error = new RegistryException(NotFound, "A preview knows the schemas of its own records alone.");
            return ValueTask.FromException<RegisteredSchema>(error);
        }
    }
}
