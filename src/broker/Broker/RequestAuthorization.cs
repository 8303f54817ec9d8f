using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Auditing;

namespace Milena.Broker;

/// <summary>Authorization checks for the client of a request, and their mapping to Kafka's error codes.</summary>
public static class RequestAuthorization
{
    private static readonly Operation[] GroupOperations =
        [Operation.Read, Operation.Delete, Operation.Describe, Operation.DescribeConfigs, Operation.AlterConfigs];

    private static readonly Operation[] TopicOperations =
        [.. GroupOperations, Operation.Write, Operation.Create, Operation.Alter];

    private static readonly Operation[] ClusterOperations =
    [
        Operation.Create, Operation.Alter, Operation.Describe, Operation.ClusterAction, Operation.DescribeConfigs,
        Operation.AlterConfigs,
        Operation.IdempotentWrite,
    ];

    /// <summary>Whether the client may perform an operation. The decision is audited.</summary>
    /// <param name="elsewhere">
    /// An alternative resource, such as the cluster, on which the permission also suffices.
    /// </param>
    public static bool Allows(
        this RequestContext context, Operation operation, Resource resource, Resource? elsewhere = null)
    {
        var isAllowedElsewhere = elsewhere is { } other && context.WouldAllow(operation, other);
        var isAllowed = isAllowedElsewhere || context.WouldAllow(operation, resource);
        if (!isAllowed && context.Connection.Principal.Type == Principal.ServiceType)
        {
            // Do not audit every repeated rejection: a service that looks for its topic every second would flood the
            // audit.
            var isReported = context.ServiceRefused?.Invoke(context.Connection.Principal, operation, resource) ?? true;
            if (!isReported && operation == Operation.Describe)
            {
                return false;
            }
        }

        AuditDecision(context, operation, resource, isAllowed);
        return isAllowed;
    }

    private static void AuditDecision(RequestContext context, Operation operation, Resource resource, bool isAllowed)
    {
        var connection = context.Connection;
        if (context.Audit is not { } audit || !audit.Wants(connection.Principal, operation, resource, isAllowed))
        {
            return;
        }

        context.Audited ??= [];
        var isFirstInRequest = context.Audited.Add((operation, resource));
        if (!isFirstInRequest)
        {
            return;
        }

        audit.Add(new AuditEvent.Decision(
            audit.Now, $"kafka.{(ApiKey)context.ApiKey}", connection.Principal, connection.Host, operation, resource,
            isAllowed)
        {
            ClientId = context.ClientId,
            CorrelationId = context.CorrelationId,
            About = [.. AuditedNames.Of(context.Message)],
        });
    }

    /// <summary>
    /// Like <see cref="Allows"/>, but not audited. Use it for checks that do not reject a request, such as filtering a
    /// list of topics.
    /// </summary>
    /// <remarks>Without an authorizer, which the dispatcher sets, a client may do nothing.</remarks>
    public static bool WouldAllow(this RequestContext context, Operation operation, Resource resource) =>
        context.Authorizer is { } authorizer
        && authorizer.IsAllowed(context.Connection.Principal, context.Connection.Host, operation, resource);

    /// <inheritdoc cref="IAuthorizer.IsAllowedOnAny"/>
    public static bool AllowsOnAny(this RequestContext context, Operation operation, ResourceType type) =>
        context.Authorizer is { } authorizer
        && authorizer.IsAllowedOnAny(context.Connection.Principal, context.Connection.Host, operation, type);

    /// <returns>None, or the authorization error for that type of resource.</returns>
    public static ErrorCode Check(this RequestContext context, Operation operation, Resource resource) =>
        context.Allows(operation, resource) ? ErrorCode.None : GetAuthorizationError(resource.Type);

    /// <summary>Removes the items from a list for which the client lacks the permission.</summary>
    /// <param name="elsewhere">As in <see cref="Allows"/>.</param>
    /// <returns>The removed items, in their original order.</returns>
    public static IReadOnlyList<T> TakeRejected<T>(
        this RequestContext context,
        List<T> requested,
        Operation operation,
        Func<T, Resource> resourceOf,
        Resource? elsewhere = null)
    {
        List<T>? rejected = null;
        requested.RemoveAll(item =>
        {
            if (context.Allows(operation, resourceOf(item), elsewhere))
            {
                return false;
            }

            rejected ??= [];
            rejected.Add(item);
            return true;
        });
        return rejected is null ? [] : rejected;
    }

    /// <summary>
    /// All that the client may do with a resource, as a bit set of Kafka's operation codes (KIP-430).
    /// </summary>
    public static int AuthorizedOperations(this RequestContext context, Resource resource)
    {
        var operations = resource.Type switch
        {
            ResourceType.Topic => TopicOperations,
            ResourceType.Group => GroupOperations,
            _ => ClusterOperations,
        };
        var allowed = 0;
        foreach (var operation in operations)
        {
            if (context.WouldAllow(operation, resource))
            {
                allowed |= 1 << (int)operation;
            }
        }

        return allowed;
    }

    /// <summary>As <see cref="AuthorizedOperations"/>; none for a client that may not describe the cluster.</summary>
    public static int OperationsOnCluster(this RequestContext context) =>
        context.WouldAllow(Operation.Describe, Resource.Cluster) ? context.AuthorizedOperations(Resource.Cluster) : 0;

    /// <summary>The error message of an authorization error.</summary>
    public static string Explain(ErrorCode error) => error switch
    {
        ErrorCode.TopicAuthorizationFailed => "Topic authorization failed.",
        ErrorCode.GroupAuthorizationFailed => "Group authorization failed.",
        ErrorCode.TransactionalIdAuthorizationFailed => "Transactional Id authorization failed.",
        _ => "Cluster authorization failed.",
    };

    private static ErrorCode GetAuthorizationError(ResourceType type) => type switch
    {
        ResourceType.Topic => ErrorCode.TopicAuthorizationFailed,
        ResourceType.Group => ErrorCode.GroupAuthorizationFailed,
        ResourceType.TransactionalId => ErrorCode.TransactionalIdAuthorizationFailed,
        ResourceType.DelegationToken => ErrorCode.DelegationTokenAuthorizationFailed,
        _ => ErrorCode.ClusterAuthorizationFailed,
    };
}
