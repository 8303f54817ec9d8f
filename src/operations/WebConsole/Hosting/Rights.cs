using Milena.Client;
using Milena.Model;
using Milena.Security;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// Checks a user's permissions to decide which controls pages show. Brokers and services still authorize each request.
/// </summary>
internal static class Rights
{
    public static async ValueTask<bool> MayAsync(
        this ClusterClients clients, Right right, CancellationToken cancellation)
    {
        if (clients.IsReadOnly && right.IsChange)
        {
            return false;
        }

        if (right.IsAtService && clients.User is null)
        {
            return true;
        }

        if (await HasRightAsync(clients, right, cancellation))
        {
            return true;
        }

        // Create on the cluster allows creating any topic.
        return right is { Operation: Operation.Create, Type: ResourceType.Topic }
            && await HasRightAsync(clients, Right.Cluster(Operation.Create), cancellation);
    }

    private static async ValueTask<bool> HasRightAsync(
        ClusterClients clients, Right right, CancellationToken cancellation)
    {
        if (clients.Rules is { Authorizer: var authorizer, Requester: { } requester })
        {
            var (principal, host) = requester;
            if (right.Name is null)
            {
                return authorizer.IsAllowedOnAny(principal, host, right.Operation, right.Type);
            }

            return authorizer.IsAllowed(principal, host, right.Operation, new Resource(right.Type, right.Name));
        }

        // Brokers report authorized operations only for existing resources. If they report none, show the control.
        try
        {
            var admin = clients.Client.Admin;
            var operations = right switch
            {
                { Name: null } => null,
                { Type: ResourceType.Topic } =>
                    (await admin.DescribeTopicAsync(right.Name, true, cancellation)).AuthorizedOperations,
                { Type: ResourceType.Group } =>
                    (await admin.DescribeGroupAsync(right.Name, true, cancellation)).AuthorizedOperations,
                _ => (await admin.DescribeClusterAsync(includeAuthorizedOperations: true, cancellation: cancellation))
                    .AuthorizedOperations,
            };
            return operations?.Contains((AclOperation)right.Operation) ?? true;
        }
        catch (ClientException e)
        {
            return e.Code is not (ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed
                or ErrorCode.ClusterAuthorizationFailed);
        }
    }
}
