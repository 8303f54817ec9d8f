using Milena.Schemas;

namespace Milena.Sql.Integration.Tests.ServerApi.Entities;

/// <summary>An in-memory schema registry that accepts every schema and assigns IDs starting at 1.</summary>
internal sealed class MemoryRegistry : ISchemaRegistry
{
    private readonly List<RegisteredSchema> _schemas = [];

    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default) =>
        RequireSchema(_schemas.Find(schema => schema.Id == id));

    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
        RequireSchema(null);

    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default) =>
        RequireSchema(
            _schemas.FindLast(schema => schema.Subject == subject && (version is null || schema.Version == version)));

    public ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        RequireSchema(
            _schemas.Find(registeredSchema => registeredSchema.Subject == subject
                && registeredSchema.Schema.CanonicalText
                    == ParsedSchema.Parse(schema.Format, schema.Text).CanonicalText));

    public ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        var added = new RegisteredSchema(
            _schemas.Count + 1,
            null,
            subject,
            _schemas.Count(registeredSchema => registeredSchema.Subject == subject) + 1,
            ParsedSchema.Parse(schema.Format, schema.Text));
        _schemas.Add(added);
        return new(added);
    }

    private static ValueTask<RegisteredSchema> RequireSchema(RegisteredSchema? schema) =>
        new(schema ?? throw new RegistryException(40403, "Schema not found"));
}
