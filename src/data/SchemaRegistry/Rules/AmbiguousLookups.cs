using Milena.Model;

namespace Milena.SchemaRegistry.Rules;

/// <summary>
/// Remembers the latest lookup without a subject whose id means different schemas in two contexts. Thread-safe.
/// </summary>
/// <remarks>
/// With context search, a writer may get its id from any context. The registry cannot refuse such a lookup, because
/// the result is right for the readers of the default context.
/// </remarks>
internal sealed class AmbiguousLookups
{
    private volatile ServiceWarning? _notice;

    /// <summary>Stays until the registry restarts, because readers cache the schema.</summary>
    public IEnumerable<ServiceWarning> Notices => _notice is { } notice ? [notice] : [];

    /// <param name="returned">The default context's schema, which the client gets.</param>
    public void CheckLookup(RegistryState state, SchemaVersion returned)
    {
        var other = state.HighestIds.Keys
            .Select(context => state.ById.GetValueOrDefault(new ContextId(context, returned.Id))?[0])
            .FirstOrDefault(version => version is not null && version.Schema != returned.Schema);
        if (other is null)
        {
            return;
        }

        var problem = $"A client has fetched the schema id {returned.Id} without a subject, and got the schema of "
            + $"'{returned.Subject}'. In '{other.Subject}', that id means another schema.";
        const string Remedy = "Make all readers name the subject, or turn milena.registry.search-contexts off. "
            + "This notice ends when the node restarts.";
        _notice = new ServiceWarning("ambiguous schema id", problem, Remedy) { IsNotice = true };
    }
}
