using Milena.Http;
using Milena.SchemaRegistry.Api;
using Milena.Schemas;
using Milena.Security;

namespace Milena.SchemaRegistry;

/// <summary>
/// Calls an in-process registry with the rights of a client that has logged in elsewhere, such as at the REST proxy.
/// </summary>
internal sealed class GuardedRegistry(LocalRegistry registry, HttpCaller caller) : ISchemaRegistry
{
    public async ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default)
    {
        var found = await registry.GetAsync(id, subject, cancellation);
        var context = subject is null ? SubjectName.DefaultContext : SubjectName.ContextOf(subject);
        AuthorizeSchemaId(new ContextId(context, id));
        return found;
    }

    public async ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default)
    {
        var found = await registry.GetAsync(guid, cancellation);
        AuthorizeSchemaId(registry.Log.State.FindId(guid));
        return found;
    }

    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default) =>
        registry.GetVersionAsync(
            subject, version, resolved => AuthorizeSubject(Operation.Describe, resolved), cancellation);

    public async ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        AuthorizeReferences(schema);
        return await registry.FindAsync(
            subject, schema, normalize, resolved => AuthorizeSubject(Operation.Describe, resolved), cancellation);
    }

    public async ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        AuthorizeReferences(schema);
        return await registry.RegisterAsync(
            subject, schema, normalize, resolved => AuthorizeSubject(Operation.Write, resolved), cancellation);
    }

    public ValueTask DeleteSubjectAsync(string subject, CancellationToken cancellation = default) =>
        registry.DeleteSubjectAsync(subject, resolved => AuthorizeSubject(Operation.Delete, resolved), cancellation);

    private void AuthorizeSchemaId(ContextId? id)
    {
        var isVisible = id is not null
            && registry.Log.State.ById.TryGetValue(id.Value, out var versions)
            && versions.Exists(version => caller.MaySee(version.Subject));
        if (!isVisible)
        {
            throw CreateDeniedError(Operation.Describe, "every subject that has the schema");
        }
    }

    private void AuthorizeReferences(SchemaDefinition schema)
    {
        foreach (var reference in schema.References)
        {
            AuthorizeSubject(Operation.Describe, reference.Subject);
        }
    }

    private void AuthorizeSubject(Operation operation, string subject)
    {
        var resource = SubjectPermissions.GetAclResource(subject);
        if (!caller.May(operation, resource))
        {
            throw CreateDeniedError(operation, $"{resource.Type}:{resource.Name}");
        }
    }

    private RegistryException CreateDeniedError(Operation operation, string resource) =>
        new(HttpAccess.Forbidden, $"{caller.Principal} is denied the operation {operation} on {resource}.");
}
