using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Security;

namespace Milena.Host;

/// <summary>Adds the rights of the scheduler to those of the access rules: it reads and writes schedule topics, and writes their targets.</summary>
/// <remarks>Any principal with ClusterAction can log in as a service. So this one has no rights while there is no schedule topic.</remarks>
public sealed class SchedulerAuthorizer(IAuthorizer rules, MetadataStore metadata, string? auditTopic) : IAuthorizer
{
    public const string ServiceName = "scheduler";

    private static readonly Principal Scheduler = Principal.Service(ServiceName);

    private readonly ScheduleTopics _topics = new();

    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
        (principal == Scheduler && IsNeeded(operation, resource)) || rules.IsAllowed(principal, host, operation, resource);

    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
        rules.IsAllowedOnAny(principal, host, operation, type);

    private bool IsNeeded(Operation operation, Resource resource)
    {
        var targets = _topics.TargetsIn(metadata.Current);
        var writes = operation is Operation.Write or Operation.Describe;
        return targets.Count > 0 && resource.Type switch
        {
            ResourceType.Topic when targets.ContainsKey(resource.Name) => writes || operation == Operation.Read,
            ResourceType.Topic => writes && resource.Name != auditTopic && targets.Values.Contains(resource.Name),
            ResourceType.TransactionalId => writes && resource.Name.StartsWith(Schedules.TransactionalIdPrefix, StringComparison.Ordinal),
            _ => false,
        };
    }
}
