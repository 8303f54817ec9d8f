using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// A leader proposes a new ISR for its partition, and uses it only after the response says that it is committed.
/// </summary>
public static class AlterPartitionDecision
{
    private const long UncheckedEpoch = -1;
    private const sbyte Recovered = 0;

    public static Decision Decide(MetadataImage image, AlterPartitionRequest request, ControllerContext context)
    {
        if (!image.Brokers.TryGetValue(request.BrokerId, out var broker) || broker.Epoch != request.BrokerEpoch)
        {
            return Decision.Reject(new AlterPartitionResponse { ErrorCode = ErrorCode.StaleBrokerEpoch });
        }

        var records = new List<IMessage>();
        var seen = new HashSet<(Guid, int)>();
        var response = new AlterPartitionResponse();
        foreach (var requestedTopic in request.Topics)
        {
            var topic = image.FindTopic(requestedTopic.TopicId);
            var results = new List<AlterPartitionResponse.PartitionData>();
            foreach (var partition in requestedTopic.Partitions)
            {
                var isFirstMention = seen.Add((requestedTopic.TopicId, partition.PartitionIndex));
                results.Add(isFirstMention
                    ? AlterIsr(image, request.BrokerId, topic, partition, context, records)
                    : CreateRejection(partition, ErrorCode.InvalidRequest));
            }

            response.Topics.Add(new() { TopicId = requestedTopic.TopicId, Partitions = results });
        }

        return new Decision(records, response);
    }

    private static AlterPartitionResponse.PartitionData AlterIsr(
        MetadataImage image,
        int leader,
        TopicImage? topic,
        AlterPartitionRequest.PartitionData proposal,
        ControllerContext context,
        List<IMessage> records)
    {
        if (topic is null)
        {
            return CreateRejection(proposal, ErrorCode.UnknownTopicId);
        }

        if (topic.Find(proposal.PartitionIndex) is not { } partition)
        {
            return CreateRejection(proposal, ErrorCode.UnknownTopicOrPartition);
        }

        List<AlterPartitionRequest.BrokerState> isr = proposal.NewIsrWithEpochs.Count > 0
            ? proposal.NewIsrWithEpochs
            : proposal.NewIsr.ConvertAll(
                id => new AlterPartitionRequest.BrokerState { BrokerId = id, BrokerEpoch = UncheckedEpoch });
        var error = ValidateIsrProposal(image, leader, partition, proposal, isr);
        if (error != ErrorCode.None)
        {
            return CreateRejection(proposal, error);
        }

        var altered = partition with
        {
            Isr = [.. isr.Select(state => state.BrokerId)],
            LeaderRecoveryState = proposal.LeaderRecoveryState,
        };
        var change = context.CreatePartitionChanges(image, mayLead: _ => true)
            .ChangePartition(topic, proposal.PartitionIndex, partition, altered);
        if (change is not null)
        {
            records.Add(change);
        }

        if (change is { Leader: >= PartitionRegistration.NoLeader })
        {
            // This ISR completes a reassignment. Removing the old replicas changes the leader, or at least the leader
            // epoch.
            return CreateRejection(proposal, ErrorCode.NewLeaderElected);
        }

        return new()
        {
            PartitionIndex = proposal.PartitionIndex,
            LeaderId = partition.Leader,
            LeaderEpoch = partition.LeaderEpoch,
            Isr = [.. isr.Select(state => state.BrokerId)],
            LeaderRecoveryState = proposal.LeaderRecoveryState,
            PartitionEpoch = partition.PartitionEpoch + (change is null ? 0 : 1),
        };
    }

    private static ErrorCode ValidateIsrProposal(
        MetadataImage image, int leader, PartitionRegistration partition, AlterPartitionRequest.PartitionData proposal,
        List<AlterPartitionRequest.BrokerState> isr)
    {
        // A leader with a newer epoch than this image learned it from a later controller.
        if (proposal.LeaderEpoch > partition.LeaderEpoch || proposal.PartitionEpoch > partition.PartitionEpoch)
        {
            return ErrorCode.NotController;
        }

        if (proposal.LeaderEpoch < partition.LeaderEpoch)
        {
            return ErrorCode.FencedLeaderEpoch;
        }

        if (partition.Leader != leader)
        {
            return ErrorCode.InvalidRequest;
        }

        if (proposal.PartitionEpoch < partition.PartitionEpoch)
        {
            return ErrorCode.InvalidUpdateVersion;
        }

        var hasOnlyDistinctReplicas = isr.TrueForAll(state => partition.Replicas.Contains(state.BrokerId))
            && isr.Select(state => state.BrokerId).Distinct().Count() == isr.Count;
        if (!hasOnlyDistinctReplicas || isr.TrueForAll(state => state.BrokerId != leader))
        {
            return ErrorCode.InvalidRequest;
        }

        // A recovered leader cannot return to recovering, and a recovering leader cannot add replicas to the ISR.
        if (proposal.LeaderRecoveryState != Recovered
            && (proposal.LeaderRecoveryState != partition.LeaderRecoveryState || isr.Count > 1))
        {
            return ErrorCode.InvalidRequest;
        }

        return isr.TrueForAll(state => IsEligible(image, partition, state))
            ? ErrorCode.None
            : ErrorCode.IneligibleReplica;
    }

    /// <summary>
    /// Whether a replica may be in the ISR. It may not if its broker restarted or was fenced since the leader last saw
    /// it, or if its log directory is offline: it may have lost records.
    /// </summary>
    private static bool IsEligible(
        MetadataImage image, PartitionRegistration partition, AlterPartitionRequest.BrokerState replica) =>
        image.Brokers.TryGetValue(replica.BrokerId, out var broker)
        && !broker.Fenced
        && !broker.InControlledShutdown
        && broker.IsOnline(partition.DirectoryOf(replica.BrokerId))
        && (replica.BrokerEpoch == UncheckedEpoch || replica.BrokerEpoch == broker.Epoch);

    private static AlterPartitionResponse.PartitionData CreateRejection(
        AlterPartitionRequest.PartitionData partition, ErrorCode error) =>
        new() { PartitionIndex = partition.PartitionIndex, ErrorCode = error, Isr = [] };
}

/// <summary>
/// Elects leaders on request: the preferred replica or, if the whole ISR is absent, a replica that may lack records.
/// </summary>
public static class ElectLeadersDecision
{
    private const sbyte Preferred = 0;
    private const sbyte Unclean = 1;

    /// <summary>The most leaders that one periodic rebalance moves, so that not all move at once.</summary>
    private const int MaxLeaderMovesPerRebalance = 1000;

    /// <summary>Gives leaders back to their preferred replicas, as <c>auto.leader.rebalance.enable</c> asks.</summary>
    public static IReadOnlyList<IMessage> Balance(MetadataImage image, ControllerContext context)
    {
        var changes = context.CreatePartitionChanges(image, mayLead: _ => true);
        var balanced = from topic in image.TopicsById.Values
                       from index in Enumerable.Range(0, topic.Partitions.Length)
                       let change = changes.ElectPreferredLeader(topic, index, topic.Partitions[index])
                       where change is not null
                       select change;
        return [.. balanced.Take(MaxLeaderMovesPerRebalance)];
    }

    public static Decision Decide(MetadataImage image, ElectLeadersRequest request, ControllerContext context)
    {
        if (request.ElectionType is not (Preferred or Unclean))
        {
            return Decision.Reject(new ElectLeadersResponse { ErrorCode = ErrorCode.InvalidRequest });
        }

        var isForAllPartitions = request.TopicPartitions is null;
        var requestedTopics = request.TopicPartitions
            ?? image.TopicsByName.Values.Select(topic => new ElectLeadersRequest.TopicPartitionsStruct
            {
                Topic = topic.Name,
                Partitions = [.. Enumerable.Range(0, topic.Partitions.Length)],
            }).ToList();
        var changes = context.CreatePartitionChanges(
            image, mayLead: _ => true, electUncleanly: request.ElectionType == Unclean);
        var records = new Dictionary<(string, int), IMessage>();
        var response = new ElectLeadersResponse();
        foreach (var requestedTopic in requestedTopics)
        {
            var results = requestedTopic.Partitions
                .Select(index =>
                    ElectPartitionLeader(
                        image.FindTopic(requestedTopic.Topic),
                        requestedTopic.Topic,
                        index,
                        request.ElectionType,
                        changes,
                        records))
                .Where(result => !isForAllPartitions || result.ErrorCode != ErrorCode.ElectionNotNeeded)
                .ToList();
            if (results.Count > 0)
            {
                response.ReplicaElectionResults.Add(
                    new() { Topic = requestedTopic.Topic, PartitionResult = results });
            }
        }

        return new Decision([.. records.Values], response);
    }

    private static ElectLeadersResponse.PartitionResultStruct ElectPartitionLeader(
        TopicImage? topic,
        string name,
        int index,
        sbyte type,
        PartitionChanges changes,
        Dictionary<(string, int), IMessage> records)
    {
        if (topic?.Find(index) is not { } partition)
        {
            return CreatePartitionResult(
                index,
                ErrorCode.UnknownTopicOrPartition,
                topic is null ? $"No such topic as {name}" : $"No such partition as {name}-{index}");
        }

        var isNeeded = type == Preferred
            ? partition.Leader != partition.Replicas[0]
            : partition.Leader == PartitionRegistration.NoLeader;
        if (!isNeeded)
        {
            return CreatePartitionResult(index, ErrorCode.ElectionNotNeeded, message: null);
        }

        var change = type == Preferred
            ? changes.ElectPreferredLeader(topic, index, partition)
            : ElectUncleanly(changes, topic, index, partition);
        if (change is null)
        {
            return CreatePartitionResult(
                index,
                type == Preferred ? ErrorCode.PreferredLeaderNotAvailable : ErrorCode.EligibleLeadersNotAvailable,
                message: null);
        }

        records[(name, index)] = change;
        return CreatePartitionResult(index, ErrorCode.None, message: null);
    }

    private static PartitionChangeRecord? ElectUncleanly(
        PartitionChanges changes, TopicImage topic, int index, PartitionRegistration partition)
    {
        var election = changes.ChangeIsr(topic, index, partition, partition.Isr);
        return election is { Leader: >= 0 } ? election : changes.AcceptLoss(topic, index, partition);
    }

    private static ElectLeadersResponse.PartitionResultStruct CreatePartitionResult(
        int index, ErrorCode error, string? message) =>
        new() { PartitionId = index, ErrorCode = error, ErrorMessage = ErrorText.Clip(message) };
}
