using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Describes a KIP-848 group again and again. Each state that a coordinator shows must be consistent.</summary>
internal sealed class ConsumerGroupObserver(SimulatedClient client, string groupId, SimulatedPartition[] partitions)
{
    /// <summary>Short, because the next rebalance replaces a wrong state.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(150);

    public async Task ObserveUntilAsync(Func<bool> isDone)
    {
        var coordinator = client.RouteToGroupCoordinator(groupId);
        var request = new ConsumerGroupDescribeRequest { GroupIds = [groupId] };
        while (!isDone())
        {
            await client.Process.DelayUpToAsync(MaxPause);
            var response = await coordinator.TrySendAsync(
                request, response => response.Groups[0].ErrorCode, ErrorCode.GroupIdNotFound);
            if (response?.Groups[0] is { ErrorCode: ErrorCode.None } group)
            {
                CheckEpochs(group);
                CheckTargets(group);
            }
        }
    }

    private static void CheckEpochs(ConsumerGroupDescribeResponse.DescribedGroup group)
    {
        var memberEpoch = group.Members.Select(member => member.MemberEpoch).DefaultIfEmpty().Max();
        if (memberEpoch > group.AssignmentEpoch || group.AssignmentEpoch > group.GroupEpoch)
        {
            throw new ViolationException(
                $"The group has the epoch {group.GroupEpoch}, its assignment {group.AssignmentEpoch}, "
                + $"and a member {memberEpoch}.");
        }
    }

    private void CheckTargets(ConsumerGroupDescribeResponse.DescribedGroup group)
    {
        var isAssigned = group.Members.Count > 0 && group.AssignmentEpoch == group.GroupEpoch;
        var targets = group.Members
            .SelectMany(member => member.TargetAssignment.TopicPartitions)
            .SelectMany(topic => topic.Partitions)
            .Order()
            .ToList();
        if (isAssigned && !targets.SequenceEqual(partitions.Select(partition => partition.Index)))
        {
            throw new ViolationException(
                $"The assignment of epoch {group.GroupEpoch} has the partitions [{string.Join(' ', targets)}].");
        }
    }
}
