using Milena.Security.Auditing;

namespace Milena.Security.Rules;

/// <summary>
/// Adds built-in permissions for three services to the ACLs. The schema registry and the audit writer may use their own
/// topics. The metrics service may describe everything and read topics.
/// </summary>
/// <remarks>
/// Services get no more than that, because any principal with ClusterAction, such as a broker, can log in as a service.
/// </remarks>
internal sealed class ServiceAuthorizer(IAuthorizer rules, string? auditTopic) : IAuthorizer
{
    private const string SchemasTopic = "_schemas";
    private const string KeysTopic = "_schemas_keys";

    private static readonly Principal Registry = Principal.Service("schema-registry");
    private static readonly Principal Metrics = Principal.Service("metrics");

    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource)
    {
        if (HasServiceRight(principal, operation, resource))
        {
            return true;
        }

        if (!rules.IsAllowed(principal, host, operation, resource))
        {
            return false;
        }

        // A rule for all topics does not cover the audit topic: writing there also needs ClusterAction.
        if (auditTopic is not null && operation == Operation.Write && resource == Resource.Topic(auditTopic))
        {
            return rules.IsAllowed(principal, host, Operation.ClusterAction, Resource.Cluster);
        }

        return true;
    }

    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
        HasServiceRight(principal, operation, new Resource(type, SchemasTopic))
            || rules.IsAllowedOnAny(principal, host, operation, type);

    private bool HasServiceRight(Principal principal, Operation operation, Resource resource)
    {
        if (principal.Type != Principal.ServiceType)
        {
            return false;
        }

        var describesCluster = operation == Operation.Describe && resource.Type == ResourceType.Cluster;
        if (principal == Registry)
        {
            var usesOwnTopic = resource == Resource.Topic(SchemasTopic) || resource == Resource.Topic(KeysTopic);
            return usesOwnTopic || describesCluster;
        }

        if (principal == AuditTrail.Writer)
        {
            var usesOwnTopic = resource == Resource.Topic(auditTopic ?? "")
                && operation is Operation.Create or Operation.Write or Operation.Describe or Operation.DescribeConfigs;
            return usesOwnTopic || describesCluster;
        }

        if (principal == Metrics)
        {
            var readsTopic = operation == Operation.Read && resource.Type == ResourceType.Topic;
            return readsTopic || operation is Operation.Describe or Operation.DescribeConfigs;
        }

        return false;
    }
}
