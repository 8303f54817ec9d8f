using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Security;

namespace Milena.Host;

/// <summary>Lets the scheduler use schedule topics and write their targets, and lets others write a schedule topic only with its target.</summary>
/// <remarks>
/// The second rule is here and not in the produce handler, so that it also binds the users for whom a service such as SQL writes. Any principal
/// with ClusterAction can log in as a service, so the scheduler has no rights while there is no schedule topic.
/// </remarks>
public sealed class SchedulerAuthorizer(IAuthorizer rules, MetadataStore metadata, string? auditTopic) : IAuthorizer
{
    public const string ServiceName = "scheduler";

    private static readonly Principal Scheduler = Principal.Service(ServiceName);

    private readonly ScheduleTopics _topics = new();

    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
        (principal == Scheduler && IsNeeded(operation, resource))
        || (rules.IsAllowed(principal, host, operation, resource)
            && (TargetOf(operation, resource) is not { } target || rules.IsAllowed(principal, host, operation, Resource.Topic(target))));

    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
        rules.IsAllowedOnAny(principal, host, operation, type);

    /// <returns>Null unless this is a write to a schedule topic.</returns>
    private string? TargetOf(Operation operation, Resource resource) => operation == Operation.Write && resource.Type == ResourceType.Topic
        ? _topics.TargetsIn(metadata.Current).GetValueOrDefault(resource.Name)
        : null;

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
