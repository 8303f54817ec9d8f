using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker;

/// <summary>The versions of an API that a handler serves, both ends included.</summary>
public readonly record struct VersionRange(short Min, short Max);

/// <summary>What a client must be allowed to do with the resources that it names in a request.</summary>
public readonly record struct Permission(Operation Operation, ResourceType Resource);

/// <summary>Serves one API key.</summary>
public interface IApiHandler
{
    ApiKey Key { get; }

    VersionRange Versions { get; }

    /// <summary>
    /// Whether ApiVersions currently lists the API. An unlisted API is still served, because a client caches the list
    /// for the lifetime of its connection.
    /// </summary>
    bool IsAdvertised => true;

    /// <summary>
    /// The permissions that the API checks, as in Kafka's table "Operations and Resources on Protocols"; empty if the
    /// API is open to all clients.
    /// </summary>
    IReadOnlyList<Permission> Permissions { get; }

    /// <inheritdoc cref="IRequestDispatcher.DispatchAsync"/>
    ValueTask<IResponseMessage?> HandleAsync(RequestContext context, IRequestMessage request);
}

/// <summary>
/// A handler for which the dispatcher checks the first of <see cref="IApiHandler.Permissions"/>. If the client lacks
/// that permission, the whole request is rejected.
/// </summary>
public interface IGuardedApiHandler : IApiHandler
{
    /// <summary>The resource on which the dispatcher checks the permission.</summary>
    Resource ResourceOf(IRequestMessage request);

    /// <summary>The response to a client that lacks the permission.</summary>
    IResponseMessage Reject(IRequestMessage request, short version, ErrorCode error);
}

/// <summary>
/// A handler of requests of one type, which checks its permissions itself for each resource that a request names
/// (<see cref="RequestAuthorization"/>).
/// </summary>
public abstract class ApiHandler<TRequest>(ApiKey key, VersionRange versions, IReadOnlyList<Permission> permissions)
    : IApiHandler
    where TRequest : class, IRequestMessage
{
    public ApiKey Key => key;

    public VersionRange Versions => versions;

    public virtual bool IsAdvertised => true;

    public IReadOnlyList<Permission> Permissions => permissions;

    public ValueTask<IResponseMessage?> HandleAsync(RequestContext context, IRequestMessage request) =>
        HandleAsync(context, (TRequest)request);

    protected abstract ValueTask<IResponseMessage?> HandleAsync(RequestContext context, TRequest request);

    protected static ValueTask<IResponseMessage?> ResponseTo(IResponseMessage response) =>
        ValueTask.FromResult<IResponseMessage?>(response);
}

/// <summary>
/// A handler for requests that need one permission as a whole, on the cluster or on the single group that they name.
/// </summary>
/// <param name="permissions">
/// The dispatcher checks the first one, for the request as a whole; the handler checks the others, for each resource.
/// </param>
public abstract class GuardedApiHandler<TRequest>(
    ApiKey key, VersionRange versions, IReadOnlyList<Permission> permissions)
    : ApiHandler<TRequest>(key, versions, permissions), IGuardedApiHandler
    where TRequest : class, IRequestMessage
{
    public Resource ResourceOf(IRequestMessage request) => ResourceOf((TRequest)request);

    public IResponseMessage Reject(IRequestMessage request, short version, ErrorCode error) =>
        Reject((TRequest)request, version, error);

    protected virtual Resource ResourceOf(TRequest request) => Resource.Cluster;

    protected abstract IResponseMessage Reject(TRequest request, short version, ErrorCode error);
}
