using Milena.Schemas;

namespace Milena.Sql.Server.Entities;

/// <summary>A read-only view of a schema registry. It accepts schemas without registering them.</summary>
internal sealed class UnchangedRegistry(ISchemaRegistry registry) : ISchemaRegistry
{
    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default) =>
        registry.GetAsync(id, subject, cancellation);

    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
        registry.GetAsync(guid, cancellation);

    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default) =>
        registry.GetVersionAsync(subject, version, cancellation);

    public ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        registry.FindAsync(subject, schema, normalize, cancellation);

    public ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        new(new RegisteredSchema(0, null, subject, null, ParsedSchema.Parse(schema.Format, schema.Text)));
}
