using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>A broker reports which of its log directories hold its replicas (KIP-858).</summary>
/// <remarks>A replica in a directory that is not online leaves the ISR and loses leadership.</remarks>
public static class AssignReplicasToDirsDecision
{
    public static Decision Decide(MetadataImage image, AssignReplicasToDirsRequest request, ControllerContext context)
    {
        if (!image.Brokers.TryGetValue(request.BrokerId, out var broker) || broker.Epoch != request.BrokerEpoch)
        {
            return Decision.Reject(new AssignReplicasToDirsResponse { ErrorCode = ErrorCode.StaleBrokerEpoch });
        }

        var records = new List<IMessage>();
        var seen = new HashSet<(Guid, int)>();
        var response = new AssignReplicasToDirsResponse();
        foreach (var directory in request.Directories)
        {
            response.Directories.Add(new()
            {
                Id = directory.Id,
                Topics = directory.Topics.ConvertAll(topic => new AssignReplicasToDirsResponse.TopicData
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.ConvertAll(partition => new AssignReplicasToDirsResponse.PartitionData
                    {
                        PartitionIndex = partition.PartitionIndex,
                        ErrorCode = seen.Add((topic.TopicId, partition.PartitionIndex))
                            ? AssignReplicaToDirectory(
                                image, broker, image.FindTopic(topic.TopicId), partition.PartitionIndex, directory.Id,
                                context, records)
                            : ErrorCode.InvalidRequest,
                    }),
                }),
            });
        }

        return new Decision(records, response);
    }

    private static ErrorCode AssignReplicaToDirectory(
        MetadataImage image,
        BrokerRegistration broker,
        TopicImage? topic,
        int index,
        Guid directory,
        ControllerContext context,
        List<IMessage> records)
    {
        if (topic is null)
        {
            return ErrorCode.UnknownTopicId;
        }

        if (topic.Find(index) is not { } partition)
        {
            return ErrorCode.UnknownTopicOrPartition;
        }

        if (!partition.Replicas.Contains(broker.Id))
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        // This special directory id reports that the replica's disk is full.
        if (directory == DirectoryIds.NoSpace)
        {
            if (context.CreatePartitionChanges(image, _ => true).OnDiskFull(topic, index, partition, broker.Id)
                is { } diskFullChange)
            {
                records.Add(diskFullChange);
            }

            return ErrorCode.None;
        }

        if (partition.DirectoryOf(broker.Id) == directory)
        {
            return ErrorCode.None;
        }

        var assigned = partition with
        {
            Directories = partition.Directories.SetItem(partition.Replicas.IndexOf(broker.Id), directory),
        };
        var changes = context.CreatePartitionChanges(image, mayLead: _ => true);
        var previousDirectory = partition.DirectoryOf(broker.Id);
        PartitionChangeRecord? record;
        if (!broker.IsOnline(directory))
        {
            record = changes.ReplicaFailed(topic, index, assigned, broker.Id);
        }
        else if (previousDirectory != DirectoryIds.Lost && !broker.IsOnline(previousDirectory))
        {
            // The replica was in a directory that the broker no longer has. Its log started empty here, so it may lack
            // committed records.
            record = changes.ChangePartition(topic, index, assigned, assigned, mayLack: broker.Id);
        }
        else
        {
            record = changes.ChangeIsr(topic, index, assigned, assigned.Isr);
        }

        record ??= new PartitionChangeRecord { TopicId = topic.Id, PartitionId = index };
        record.Directories ??= [.. assigned.Directories];
        records.Add(record);
        return ErrorCode.None;
    }
}
