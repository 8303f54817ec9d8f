using Milena.Schemas;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>A registry that a test can make fail.</summary>
/// <param name="onLookUp">Called before a schema is read by its id or version.</param>
internal sealed class WatchedRegistry(ISchemaRegistry schemas, Action onLookUp) : ISchemaRegistry
{
    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default)
    {
        onLookUp();
        return schemas.GetAsync(id, subject, cancellation);
    }

    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default)
    {
        onLookUp();
        return schemas.GetVersionAsync(subject, version, cancellation);
    }

    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
        schemas.GetAsync(guid, cancellation);

    public ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        schemas.FindAsync(subject, schema, normalize, cancellation);

    public ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        schemas.RegisterAsync(subject, schema, normalize, cancellation);
}
