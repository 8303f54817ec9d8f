namespace Milena.Security;

/// <summary>Decides what principals may do.</summary>
/// <remarks>
/// Called for each topic of each produce and fetch request, by many threads at once. It must be fast and must not
/// allocate.
/// </remarks>
public interface IAuthorizer
{
    /// <param name="host">The client's address without its port.</param>
    bool IsAllowed(Principal principal, string host, Operation operation, Resource resource);

    /// <summary>Whether the operation is allowed on at least one resource of a type, whatever its name.</summary>
    bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type);
}

/// <summary>For clusters without access control.</summary>
public sealed class AllowAllAuthorizer : IAuthorizer
{
    private AllowAllAuthorizer()
    {
    }

    public static AllowAllAuthorizer Instance { get; } = new();

    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) => true;

    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) => true;
}
