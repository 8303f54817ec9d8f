using Milena.Coordinators.Groups.Assigned;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>Detects when a consumer group needs a new target assignment, and computes it.</summary>
internal sealed class TargetAssignments(ConsumerGroupSettings settings, int maxBatchBytes)
{
    private const int BytesPerPartition = sizeof(int);

    private static readonly IReadOnlyList<IPartitionAssignor> BuiltInAssignors =
        [new UniformAssignor(), new RangeAssignor()];

    /// <summary>The assignors that the broker's settings name, without those that are not implemented.</summary>
    private readonly IReadOnlyList<IPartitionAssignor> _assignors =
        [.. settings.Assignors.SelectMany(name => BuiltInAssignors.Where(assignor => assignor.Name == name))];

    /// <summary>
    /// Stores a member's subscription. The group gets a new epoch if the subscription or the cluster's topics require a
    /// new assignment.
    /// </summary>
    /// <param name="maySee">
    /// Whether the member is authorized to see a topic that its regular expression matches.
    /// </param>
    public void Subscribe(ConsumerGroup group, ConsumerMember member, Func<string, bool> maySee, in Step step)
    {
        var isChanged = !group.TryGetMember(member.Id, out var former)
            || !member.HasSameTopics(former)
            || member.Pattern != former.Pattern
            || member.Assignor != former.Assignor;
        group.WriteMember(member, step);

        // As in Kafka, a member first receives the topics that it subscribes to by name. If it also has a new regular
        // expression, that expression is resolved on its next heartbeat.
        var isDeferred = member.Topics.Count > 0 && member.Pattern != former?.Pattern;
        if (!isDeferred && member.Pattern is { } pattern)
        {
            var resolved = group.Patterns.Resolve(pattern, maySee, step);
            if (resolved is not null)
            {
                group.WritePattern(pattern, resolved, step);
                isChanged = true;
            }
        }

        if (former?.Pattern != member.Pattern)
        {
            group.DeletePatternIfUnused(former?.Pattern, step);
        }

        BumpEpochIfChanged(group, isChanged, step);
    }

    /// <summary>Gives the group a new epoch, if it needs one.</summary>
    /// <param name="isChanged">True if members or subscriptions have changed.</param>
    public static void BumpEpochIfChanged(ConsumerGroup group, bool isChanged, in Step step)
    {
        if (group.HaveTopicsChanged(step.Cluster, isChanged, out var hash) || isChanged)
        {
            group.WriteEpoch(group.Epoch + 1, hash, step);
        }
    }

    /// <summary>
    /// Computes the assignment for the group epoch, unless the last one is too recent: members that join together are
    /// assigned together.
    /// </summary>
    /// <param name="isResubscribed">
    /// Whether the member has just changed its topics. If so, the assignment interval applies even to a group with a
    /// single member, because librdkafka can hang if it unsubscribes during a revocation.
    /// </param>
    public GroupError? Assign(ConsumerGroup group, in Step step, bool isResubscribed = false)
    {
        var skipsInterval = group.Members.Count == 1 && !isResubscribed;
        var assignmentAgeMs = Math.Abs(step.WallTimeMs - group.AssignedAtMs);
        var isDue = skipsInterval
            || assignmentAgeMs >= settings.AssignmentIntervalOf(group.Id, step.Cluster).TotalMilliseconds;
        if (group.Epoch <= group.AssignmentEpoch || !isDue)
        {
            return null;
        }

        var cluster = step.Cluster;
        var subscribers = group.Members.Select(member => CreateSubscriber(group, member, cluster)).ToList();
        var targets = SelectAssignor(group).Assign(subscribers);
        var bytes = targets.Sum(target =>
            (long)RecordSizes.MaxOverheadBytes + RecordSizes.OfText(group.Id) + RecordSizes.OfText(target.Key)
                + (target.Value.Count * BytesPerPartition));
        if (bytes > maxBatchBytes)
        {
            return new GroupError(
                ErrorCode.UnknownServerError,
                $"The assignment of group {group.Id} takes {bytes} bytes, more than a batch may have (message.max.bytes).");
        }

        group.WriteTargets(targets, step);
        return null;
    }

    private static Subscriber CreateSubscriber(ConsumerGroup group, ConsumerMember member, MetadataImage cluster)
    {
        var existingTopics = group.GetSubscribedTopics(member)
            .Order(StringComparer.Ordinal)
            .Select(cluster.FindTopic)
            .OfType<TopicImage>();
        return new Subscriber(member.Id, member.InstanceId, [.. existingTopics], group.GetTarget(member.Id));
    }

    /// <summary>The assignor that most members ask for. In a tie, the first in the broker's settings wins.</summary>
    private IPartitionAssignor SelectAssignor(ConsumerGroup group) =>
        _assignors.MaxBy(assignor => group.Members.Count(member => member.Assignor == assignor.Name))
        ?? BuiltInAssignors[0];

    public string AssignorNameOf(ConsumerGroup group) => SelectAssignor(group).Name;
}
