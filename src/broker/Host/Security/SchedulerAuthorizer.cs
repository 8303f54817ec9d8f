using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Security;

namespace Milena.Host;

/// <summary>
/// Lets the scheduler use schedule topics and write their targets. Other principals may write a schedule topic only if
/// they may also write its target.
/// </summary>
/// <remarks>
/// The target topic is checked here and not in the produce handler, so that the check also applies when a service such
/// as SQL writes on a user's behalf. The scheduler is granted nothing while no schedule topic exists, because any
/// principal with ClusterAction can log in as a service.
/// </remarks>
public sealed class SchedulerAuthorizer(IAuthorizer rules, MetadataStore metadata, string? auditTopic) : IAuthorizer
{
    public const string ServiceName = "scheduler";

    private static readonly Principal Scheduler = Principal.Service(ServiceName);

    private readonly ScheduleTopics _topics = new();

    public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource)
    {
        if (principal == Scheduler && IsNeededByScheduler(operation, resource))
        {
            return true;
        }

        if (!rules.IsAllowed(principal, host, operation, resource))
        {
            return false;
        }

        var target = FindScheduleTarget(operation, resource);
        return target is null || rules.IsAllowed(principal, host, operation, Resource.Topic(target));
    }

    public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
        rules.IsAllowedOnAny(principal, host, operation, type);

    /// <returns>Null unless this is a write to a schedule topic.</returns>
    private string? FindScheduleTarget(Operation operation, Resource resource)
    {
        if (operation != Operation.Write || resource.Type != ResourceType.Topic)
        {
            return null;
        }

        return _topics.TargetsIn(metadata.Current).GetValueOrDefault(resource.Name);
    }

    private bool IsNeededByScheduler(Operation operation, Resource resource)
    {
        var targets = _topics.TargetsIn(metadata.Current);
        if (targets.Count == 0)
        {
            return false;
        }

        var isForProducing = operation is Operation.Write or Operation.Describe;
        return resource.Type switch
        {
            ResourceType.Topic when targets.ContainsKey(resource.Name) => isForProducing || operation == Operation.Read,
            ResourceType.Topic =>
                isForProducing && resource.Name != auditTopic && targets.Values.Contains(resource.Name),
            ResourceType.TransactionalId =>
                isForProducing && resource.Name.StartsWith(Schedules.TransactionalIdPrefix, StringComparison.Ordinal),
            _ => false,
        };
    }
}
