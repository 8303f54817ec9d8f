using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>Starts or cancels partition reassignments.</summary>
public static class AlterPartitionReassignmentsDecision
{
    public static Decision Decide(
        MetadataImage image, AlterPartitionReassignmentsRequest request, ControllerContext context)
    {
        var response = new AlterPartitionReassignmentsResponse
        {
            AllowReplicationFactorChange = request.AllowReplicationFactorChange,
            ErrorMessage = null,
        };
        if (PartitionAssignment.CheckCount(request.Topics.Sum(topic => topic.Partitions.Count), before: 0)
            is { } tooMany)
        {
            response.ErrorCode = ErrorCode.InvalidRequest;
            response.ErrorMessage = tooMany;
            return Decision.Reject(response);
        }

        var changes = context.CreatePartitionChanges(image, mayLead: _ => true);
        var records = new Dictionary<(string, int), PartitionChangeRecord>();
        var handovers = new List<IMessage>();
        var loweredTargets = new Dictionary<string, int>();
        foreach (var topic in request.Topics)
        {
            response.Responses.Add(new()
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(wanted =>
                {
                    var error = ReassignPartition(
                        image, topic.Name, wanted, request.AllowReplicationFactorChange, changes, records);
                    if (error is null)
                    {
                        var found = image.TopicsByName[topic.Name];
                        handovers.AddRange(BalancerRecords.HandOverToOperator(image, found, wanted.PartitionIndex));
                        LowerTarget(image, found, wanted, context, loweredTargets);
                    }

                    return new AlterPartitionReassignmentsResponse.ReassignablePartitionResponse
                    {
                        PartitionIndex = wanted.PartitionIndex,
                        ErrorCode = error?.Error ?? ErrorCode.None,
                        ErrorMessage = ErrorText.Clip(error?.Message),
                    };
                }),
            });
        }

        var targets = loweredTargets.Select(target => TargetReplicationFactor.CreateRecord(target.Key, target.Value));
        return new Decision([.. records.Values, .. handovers, .. targets], response);
    }

    /// <summary>The partition with the fewest replicas decides a topic's new target.</summary>
    private static void LowerTarget(
        MetadataImage image,
        TopicImage topic,
        AlterPartitionReassignmentsRequest.ReassignablePartition requested,
        ControllerContext context,
        Dictionary<string, int> targets)
    {
        var partition = topic.Partitions[requested.PartitionIndex];
        if (requested.Replicas is { Count: var replicas }
            && TargetReplicationFactor.IsLoweredBy(image, topic.Name, partition, replicas, context))
        {
            targets[topic.Name] = Math.Min(replicas, targets.GetValueOrDefault(topic.Name, replicas));
        }
    }

    private static (ErrorCode Error, string? Message)? ReassignPartition(
        MetadataImage image,
        string name,
        AlterPartitionReassignmentsRequest.ReassignablePartition requested,
        bool mayChangeFactor,
        PartitionChanges changes,
        Dictionary<(string, int), PartitionChangeRecord> records)
    {
        if (image.FindTopic(name) is not { } topic)
        {
            return (ErrorCode.UnknownTopicOrPartition, $"The topic '{name}' does not exist.");
        }

        if (topic.Find(requested.PartitionIndex) is not { } partition)
        {
            return (ErrorCode.UnknownTopicOrPartition,
                $"The topic '{name}' has no partition {requested.PartitionIndex}.");
        }

        var (error, moved) = requested.Replicas is { } target
            ? StartReassignment(image, partition, target, mayChangeFactor)
            : CancelReassignment(partition, name, requested.PartitionIndex);
        if (moved is not null
            && changes.ChangePartition(topic, requested.PartitionIndex, partition, moved) is { } change)
        {
            // If a request names a partition twice, the last entry wins.
            records[(name, requested.PartitionIndex)] = change;
        }

        return error;
    }

    private static ((ErrorCode, string?)? Error, PartitionRegistration? Moved) StartReassignment(
        MetadataImage image, PartitionRegistration partition, List<int> target, bool mayChangeFactor)
    {
        // During a reassignment, the replication factor is that of the target.
        var factor = partition.Replicas.Length - partition.RemovingReplicas.Length;
        var (error, message) = PartitionAssignment.TakeManual(
            image, [target], target.Count, out var assignment, partition.Replicas);
        if (error != ErrorCode.None)
        {
            return ((error, message), null);
        }

        if (!mayChangeFactor && target.Count != factor)
        {
            return ((ErrorCode.InvalidReplicationFactor,
                $"The move would change the replication factor from {factor} to {target.Count}, which the request forbids."), null);
        }

        return (null, Reassignment.Begin(partition, assignment[0]));
    }

    private static ((ErrorCode, string?)? Error, PartitionRegistration? Moved) CancelReassignment(
        PartitionRegistration partition, string name, int index)
    {
        if (!Reassignment.IsInProgress(partition))
        {
            return ((ErrorCode.NoReassignmentInProgress,
                "The partition is not being moved, so there is nothing to cancel."),
                null);
        }

        if (Reassignment.Cancel(partition) is { } before)
        {
            return (null, before);
        }

        return ((ErrorCode.InvalidReplicaAssignment,
            $"The move of {name}:{index} cannot be cancelled: none of its original replicas is in sync, so records could be lost."), null);
    }
}

/// <summary>Lists the running reassignments of an image.</summary>
public static class OngoingReassignments
{
    /// <param name="topics">The partitions to list; null for all. Unknown topics and partitions are left out.</param>
    public static ListPartitionReassignmentsResponse List(
        MetadataImage image, List<ListPartitionReassignmentsRequest.ListPartitionReassignmentsTopics>? topics)
    {
        var wanted = topics?.Select(
            topic => (Topic: image.FindTopic(topic.Name), Indexes: (IEnumerable<int>)topic.PartitionIndexes))
            ?? image.TopicsByName.Values.Select(
                topic => ((TopicImage?)topic, Enumerable.Range(0, topic.Partitions.Length)));
        var response = new ListPartitionReassignmentsResponse { ErrorMessage = null };
        foreach (var (topic, indexes) in wanted)
        {
            var ongoing = indexes.Distinct().Select(index => DescribeReassignment(topic?.Find(index), index))
                .OfType<ListPartitionReassignmentsResponse.OngoingPartitionReassignment>()
                .ToList();
            if (ongoing.Count > 0)
            {
                response.Topics.Add(new() { Name = topic!.Name, Partitions = ongoing });
            }
        }

        return response;
    }

    private static ListPartitionReassignmentsResponse.OngoingPartitionReassignment? DescribeReassignment(
        PartitionRegistration? partition, int index)
    {
        if (partition is not null && Reassignment.IsInProgress(partition))
        {
            return new()
            {
                PartitionIndex = index,
                Replicas = [.. partition.Replicas],
                AddingReplicas = [.. partition.AddingReplicas],
                RemovingReplicas = [.. partition.RemovingReplicas],
            };
        }

        return null;
    }
}
