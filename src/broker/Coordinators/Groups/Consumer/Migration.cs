using Milena.Coordinators.Groups.Classic;
using Milena.Model;

namespace Milena.Coordinators.Groups.Consumer;

/// <summary>
/// Migrates a running group to the consumer protocol when the first member of that protocol joins, and back to the
/// classic protocol when the last one leaves.
/// </summary>
internal sealed class Migration(GroupSettings settings, GroupTable groups)
{
    private readonly ClassicRebalancer _rebalancer = new(settings);

    /// <summary>
    /// Creates the group for the first member of the consumer protocol. Members of an existing classic group stay and
    /// keep their protocol.
    /// </summary>
    /// <param name="group">The new consumer group. Valid only if no error is returned.</param>
    public GroupError? CreateOrUpgradeGroup(string groupId, in Step step, out ConsumerGroup group)
    {
        group = new ConsumerGroup(groupId) { Epoch = ConsumerGroup.FirstEpoch };
        if (!groups.TryGet(groupId, out var former))
        {
            groups.Set(group);
            return null;
        }

        if (former is not ClassicGroup classic || !TryConvertMembers(classic, group, step))
        {
            return new GroupError(ErrorCode.GroupIdNotFound, $"Group {groupId} is not a consumer group.");
        }

        AbortClassicRebalance(classic, step);
        classic.Remove(step);
        groups.Set(group);
        AppendGroupRecords(group, step);
        return null;
    }

    /// <summary>
    /// Downgrades a group that has only classic members left. They then assign their partitions themselves again.
    /// </summary>
    /// <returns>Whether the group is a classic one now.</returns>
    public bool TryDowngradeToClassic(ConsumerGroup group, in Step step)
    {
        if (!CanDowngrade(group))
        {
            return false;
        }

        var classic = new ClassicGroup(group.Id) { Generation = group.Epoch, ProtocolType = group.ProtocolType };
        foreach (var member in group.Members)
        {
            classic.Add(new ClassicMember(member.Id, member.InstanceId, member.ClientId, member.ClientHost)
            {
                RebalanceTimeoutMs = member.RebalanceTimeoutMs,
                SessionTimeoutMs = member.Classic!.SessionTimeoutMs,
                Protocols = member.Classic.Protocols,
                Assignment = EmbeddedProtocol.WriteAssignment(
                    member.Share, member.Classic.Protocols[0].Metadata, step.Cluster),
            });
        }

        classic.ProtocolName = classic.SelectProtocol();
        classic.Restore(GroupState.Stable, step.WallTimeMs);
        classic.ReadSubscriptions();
        group.Remove(step);
        groups.Set(classic);
        step.Effects.Append(ClassicRecords.OfGroup(classic));
        foreach (var member in classic.Members)
        {
            ClassicRebalancer.RenewSession(classic, member, step);
        }

        _rebalancer.PrepareRebalance(classic, step);
        return true;
    }

    private bool CanDowngrade(ConsumerGroup group)
    {
        var isAllowed = settings.Consumer.MigrationPolicy is MigrationPolicy.Downgrade or MigrationPolicy.Bidirectional;
        var hasValidSize = group.Members.Count > 0 && group.Members.Count <= settings.MaxSize;
        return isAllowed && hasValidSize && group.Members.All(member => member.Classic is not null);
    }

    /// <summary>Copies the members of a classic group. They keep the partitions of the last generation.</summary>
    /// <returns>False if the group may not change, or its members are not consumers.</returns>
    private bool TryConvertMembers(ClassicGroup classic, ConsumerGroup group, in Step step)
    {
        if (classic.Members.Count == 0)
        {
            return classic.State == GroupState.Empty;
        }

        var mayUpgrade = settings.Consumer.MigrationPolicy is MigrationPolicy.Upgrade or MigrationPolicy.Bidirectional;
        if (!mayUpgrade || !classic.UsesConsumerProtocol || classic.Members.Count > settings.Consumer.MaxSize)
        {
            return false;
        }

        group.Epoch = classic.Generation;
        group.AssignmentEpoch = classic.Generation;
        foreach (var member in classic.Members)
        {
            if (!EmbeddedProtocol.TryReadSubscription(member.Protocols[0].Metadata, out var subscription)
                || !EmbeddedProtocol.TryReadAssignment(member.Assignment, step.Cluster, out var share))
            {
                return false;
            }

            // A client-side assignor may have given one partition to two members. The consumer protocol allows only
            // one owner, so skip the partitions that another member already owns.
            share = share.Where(partition => group.IsFree(partition, member.Id));
            group.SetTarget(member.Id, share);
            group.Set(new ConsumerMember(
                member.Id,
                member.ClientId,
                member.ClientHost,
                subscription.RackId,
                [.. subscription.Topics.Distinct().Order(StringComparer.Ordinal)],
                Assignor: null,
                member.RebalanceTimeoutMs)
            {
                InstanceId = member.InstanceId,
                Epoch = classic.Generation,
                PreviousEpoch = classic.Generation,
                Share = share,
                Since = PartitionEpochs.Empty.WithPartitions(share, classic.Generation),
                Classic = new ClassicMetadata(member.SessionTimeoutMs, member.Protocols),
            });
        }

        return true;
    }

    /// <summary>
    /// Asks the members that wait for the classic rebalance to join again, and cancels the classic timers.
    /// </summary>
    private static void AbortClassicRebalance(ClassicGroup classic, in Step step)
    {
        foreach (var member in classic.Members)
        {
            step.FailParkedRequests(classic, member, member.Id, ErrorCode.RebalanceInProgress);
            step.Effects.CancelTimer(TimerKinds.SessionOf(classic.Id, member.Id));
        }

        step.Effects.CancelTimer(TimerKinds.JoinOf(classic.Id));
        step.Effects.CancelTimer(TimerKinds.SyncOf(classic.Id));
    }

    private static void AppendGroupRecords(ConsumerGroup group, in Step step)
    {
        if (group.Members.Count == 0)
        {
            return;
        }

        foreach (var member in group.Members)
        {
            step.Effects.Append(ConsumerRecords.OfMember(group.Id, member));
            step.Effects.Append(ConsumerRecords.OfCurrentAssignment(group.Id, member));
            step.Effects.Append(ConsumerRecords.OfTarget(group.Id, member.Id, group.GetTarget(member.Id)));
        }

        step.Effects.Append(ConsumerRecords.OfEpoch(group));
        step.Effects.Append(ConsumerRecords.OfAssignment(group));
    }
}
