namespace Milena.Security.Rules;

/// <summary>
/// Lets a user read or change one of the <see cref="ProtectedTopics"/> only by an ACL that has the topic's whole name.
/// </summary>
/// <remarks>Users with Alter on the cluster are exempt, because they could add that ACL themselves.</remarks>
/// <param name="rules">Decides by all ACLs.</param>
/// <param name="namingRules">Decides by the ACLs that have the whole name of a protected topic.</param>
internal sealed class ProtectedTopicAuthorizer(IAuthorizer rules, IAuthorizer namingRules, ProtectedTopics topics)
    : IAuthorizer
{
    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource)
    {
        if (!rules.IsAllowed(principal, host, operation, resource))
        {
            return false;
        }

        if (principal.Type == Principal.ServiceType || !IsProtected(operation, resource))
        {
            return true;
        }

        return namingRules.IsAllowed(principal, host, operation, resource)
            || rules.IsAllowed(principal, host, Operation.Alter, Resource.Cluster);
    }

    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
        rules.IsAllowedOnAny(principal, host, operation, type);

    private bool IsProtected(Operation operation, Resource resource) =>
        resource.Type == ResourceType.Topic
        && operation is not (Operation.Describe or Operation.DescribeConfigs)
        && topics.Contains(resource.Name);
}
