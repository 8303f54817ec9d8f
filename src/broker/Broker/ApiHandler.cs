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
    /// Whether ApiVersions lists the API now. It is served either way, because a client keeps the list for its whole
    /// connection.
    /// </summary>
    bool IsAdvertised => true;

    /// <summary>
    /// Every permission that the API asks for, as in Kafka's table "Operations and Resources on Protocols"; empty where
    /// every client may ask.
    /// </summary>
    IReadOnlyList<Permission> Permissions { get; }

    /// <inheritdoc cref="IRequestDispatcher.DispatchAsync"/>
    ValueTask<IResponseMessage?> HandleAsync(RequestContext context, IRequestMessage request);
}

/// <summary>
/// An API whose requests are refused as a whole to a client that lacks the first of its permissions. The dispatcher
/// checks that one.
/// </summary>
public interface IGuardedApiHandler : IApiHandler
{
    /// <summary>The resource that the request as a whole is about.</summary>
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
/// A handler of requests of one type that need a permission on the cluster, or on the one group that they are about.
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
