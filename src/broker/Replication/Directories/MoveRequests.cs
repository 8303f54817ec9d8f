using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Requests to move a replica to another log directory of this broker (AlterReplicaLogDirs).</summary>
internal sealed class MoveRequests(
    ReplicaMetadata metadata,
    ReplicaDirectory replicas,
    LogDirectories directories,
    DirectoryCordons cordons,
    LostReplicas lost,
    ReplicaMoves moves)
{
    /// <summary>
    /// Starts a move: the records are copied while the replica keeps working, then the copy replaces it.
    /// </summary>
    /// <param name="path">The directory as it is configured.</param>
    /// <returns>
    /// The Kafka error code; none if the move starts. REPLICA_NOT_AVAILABLE also means that the replica is created in
    /// that directory if it is assigned to this broker later.
    /// </returns>
    public ErrorCode Begin(TopicPartition partition, string path)
    {
        if (!LogFiles.CanNameFutureFolder(partition))
        {
            return ErrorCode.InvalidTopicException;
        }

        if (directories.Find(path) is not { } target)
        {
            var hasFailed = directories.Failures.Any(failure => failure.Key == path);
            return hasFailed ? ErrorCode.KafkaStorageError : ErrorCode.LogDirNotFound;
        }

        if (directories.IsOffline(path))
        {
            return ErrorCode.KafkaStorageError;
        }

        if (cordons.PathsIn(metadata.Current).Contains(path))
        {
            return ErrorCode.InvalidReplicaAssignment;
        }

        var topic = metadata.Current.FindTopic(partition.Topic);
        if (topic is null)
        {
            return ErrorCode.ReplicaNotAvailable;
        }

        if (replicas.Find(topic.Id, partition.Partition) is not { } replica)
        {
            if (lost.Contains(new ReplicaId(topic.Id, partition.Partition, metadata.BrokerId)))
            {
                return ErrorCode.KafkaStorageError;
            }

            if (topic.Find(partition.Partition) is not null)
            {
                directories.Prefer(partition, target);
            }

            return ErrorCode.ReplicaNotAvailable;
        }

        if (replica.Leadership.IsOffline)
        {
            return ErrorCode.KafkaStorageError;
        }

        moves.Begin(replica, target);
        return ErrorCode.None;
    }
}
