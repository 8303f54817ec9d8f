using Milena.Coordinators.Groups.Assigned;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>Notices what calls for a new assignment, and makes it.</summary>
internal sealed class Assigning(ConsumerGroupSettings settings, int maxBatchBytes)
{
    private const int BytesOfPartition = sizeof(int);

    private static readonly IReadOnlyList<IPartitionAssignor> Known = [new UniformAssignor(), new RangeAssignor()];

    /// <summary>The assignors that the broker's settings name, as far as there are such here.</summary>
    private readonly IReadOnlyList<IPartitionAssignor> _assignors = [.. settings.Assignors.SelectMany(name => Known.Where(assignor => assignor.Name == name))];

    /// <summary>Takes over what a member says. The group gets a new epoch if that, or the topics in the cluster, call for another assignment.</summary>
    /// <param name="maySee">Whether the member may know of a topic that its regular expression matches.</param>
    public void Subscribe(ConsumerGroup group, ConsumerMember member, Func<string, bool> maySee, in Step step)
    {
        var isChanged = !group.TryGetMember(member.Id, out var former) || !member.HasTopicsOf(former) || member.Pattern != former.Pattern || member.Assignor != former.Assignor;
        group.Write(member, step);
        if (member.Pattern is { } pattern && group.Patterns.Resolve(pattern, maySee, step) is { } resolved)
        {
            group.WritePattern(pattern, resolved, step);
            isChanged = true;
        }

        if (former?.Pattern != member.Pattern)
        {
            group.DropPattern(former?.Pattern, step);
        }

        Refresh(group, isChanged, step);
    }

    /// <summary>Gives the group a new epoch, if it needs one.</summary>
    /// <param name="isChanged">Members or subscriptions are others.</param>
    public static void Refresh(ConsumerGroup group, bool isChanged, in Step step)
    {
        if (group.HaveTopicsChanged(step.Cluster, isChanged, out var hash) || isChanged)
        {
            group.WriteEpoch(group.Epoch + 1, hash, step);
        }
    }

    /// <summary>Makes the assignment of the group's epoch, unless the last one is too young: members that come together are assigned together.</summary>
    public Refusal? Assign(ConsumerGroup group, in Step step)
    {
        var isDue = group.Members.Count == 1 || Math.Abs(step.NowMs - group.AssignedAtMs) >= settings.AssignmentIntervalOf(group.Id, step.Cluster).TotalMilliseconds;
        if (group.Epoch <= group.AssignmentEpoch || !isDue)
        {
            return null;
        }

        var cluster = step.Cluster;
        var subscribers = group.Members.Select(member => new Subscriber(
            member.Id,
            member.InstanceId,
            [.. group.SubscriptionOf(member).Order(StringComparer.Ordinal).Select(name => cluster.FindTopic(name)).OfType<TopicImage>()],
            group.TargetOf(member.Id))).ToList();
        var targets = AssignorOf(group).Assign(subscribers);
        var bytes = targets.Sum(target => (long)RecordSizes.Fixed + RecordSizes.OfText(group.Id) + RecordSizes.OfText(target.Key) + (target.Value.Count * BytesOfPartition));
        if (bytes > maxBatchBytes)
        {
            return new Refusal(ErrorCode.UnknownServerError, $"The assignment of group {group.Id} takes {bytes} bytes, more than a batch may have (message.max.bytes).");
        }

        group.WriteTargets(targets, step);
        return null;
    }

    /// <summary>The one that most members ask for; of several, the one that the broker's settings name first.</summary>
    private IPartitionAssignor AssignorOf(ConsumerGroup group) =>
        _assignors.MaxBy(assignor => group.Members.Count(member => member.Assignor == assignor.Name)) ?? Known[0];

    public string AssignorNameOf(ConsumerGroup group) => AssignorOf(group).Name;
}
