using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Handlers;

/// <summary>
/// Describes this broker's log directories: partition sizes, the progress of incoming moves, free space, and whether
/// each is cordoned.
/// </summary>
public sealed class DescribeLogDirsHandler(BrokerContext broker) : GuardedApiHandler<DescribeLogDirsRequest>(
    ApiKey.DescribeLogDirs, new(1, 5), [new(Operation.Describe, ResourceType.Cluster)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, DescribeLogDirsRequest request)
    {
        var partitionFilter = request.Topics?.SelectMany(
            topic => topic.Partitions.Select(partition => new TopicPartition(topic.Topic, partition)))
            .ToHashSet();
        var directories = broker.Replicas.LogDirectories;
        var cordoned = broker.Replicas.CordonedDirectories;
        var response = new DescribeLogDirsResponse();
        response.Results.AddRange(directories.Failures.Select(failure => DescribeFailedDirectory(failure.Key)));
        foreach (var directory in directories.All.Where(directory => !directories.IsOffline(directory.FullPath)))
        {
            response.Results.Add(DescribeDirectory(directory, partitionFilter, cordoned.Contains(directory.FullPath)));
        }

        return ResponseTo(response);
    }

    protected override IResponseMessage Reject(DescribeLogDirsRequest request, short version, ErrorCode error) =>
        new DescribeLogDirsResponse { ErrorCode = error };

    private static DescribeLogDirsResponse.DescribeLogDirsResult DescribeFailedDirectory(string path) =>
        new() { LogDir = path, ErrorCode = ErrorCode.KafkaStorageError };

    private DescribeLogDirsResponse.DescribeLogDirsResult DescribeDirectory(
        LogDirectory directory, HashSet<TopicPartition>? partitionFilter, bool isCordoned)
    {
        try
        {
            var (total, usable) = directory.Space();
            var partitions = DescribeCurrentLogs(directory).Concat(DescribeFutureLogs(directory))
                .Where(log => partitionFilter is null || partitionFilter.Contains(log.Partition));
            var topics = partitions
                .GroupBy(entry => entry.Partition.Topic)
                .Select(topic => new DescribeLogDirsResponse.DescribeLogDirsTopic
                {
                    Name = topic.Key,
                    Partitions = [.. topic.Select(entry => entry.Described)],
                });
            return new()
            {
                LogDir = directory.FullPath,
                TotalBytes = total,
                UsableBytes = usable,
                IsCordoned = isCordoned,
                Topics = [.. topics],
            };
        }
        catch (LogIOException)
        {
            // The directory has just failed, and the failure is already reported.
            return DescribeFailedDirectory(directory.FullPath);
        }
    }

    private IEnumerable<(TopicPartition Partition, DescribeLogDirsResponse.DescribeLogDirsPartition Described)> DescribeCurrentLogs(LogDirectory directory) =>
        from replica in broker.Replicas.Directory.All
        let log = replica.Log
        where Path.GetDirectoryName(log.Folder) == directory.FullPath
        select (replica.TopicPartition, new DescribeLogDirsResponse.DescribeLogDirsPartition
        {
            PartitionIndex = replica.TopicPartition.Partition,
            PartitionSize = log.SizeInBytes,
            OffsetLag = Math.Max(0, replica.HighWatermark - log.LogEndOffset),
        });

    private IEnumerable<(TopicPartition Partition, DescribeLogDirsResponse.DescribeLogDirsPartition Described)> DescribeFutureLogs(LogDirectory directory) =>
        from future in directory.Futures
        let currentReplica = broker.Replicas.Find(future.Key)
        where currentReplica is not null
        select (future.Key, new DescribeLogDirsResponse.DescribeLogDirsPartition
        {
            PartitionIndex = future.Key.Partition,
            PartitionSize = future.Value.SizeInBytes,
            OffsetLag = new LogCopy(currentReplica.Log, future.Value).Lag,
            IsFutureKey = true,
        });
}

/// <summary>
/// Moves replicas between this broker's log directories (KIP-113). The response reports which moves start;
/// DescribeLogDirs shows their progress.
/// </summary>
public sealed class AlterReplicaLogDirsHandler(BrokerContext broker) : GuardedApiHandler<AlterReplicaLogDirsRequest>(
    ApiKey.AlterReplicaLogDirs, new(1, 2), [new(Operation.Alter, ResourceType.Cluster)])
{
    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, AlterReplicaLogDirsRequest request) =>
        ResponseTo(MoveReplicas(request, broker.Replicas.MoveReplica));

    protected override IResponseMessage Reject(AlterReplicaLogDirsRequest request, short version, ErrorCode error) =>
        MoveReplicas(request, (_, _) => error);

    /// <param name="move">
    /// Starts moving a partition to the directory with the given path, and returns the result.
    /// </param>
    private static AlterReplicaLogDirsResponse MoveReplicas(
        AlterReplicaLogDirsRequest request, Func<TopicPartition, string, ErrorCode> move)
    {
        var results =
            from directory in request.Dirs
            from topic in directory.Topics
            from partition in topic.Partitions
            let error = move(new TopicPartition(topic.Name, partition), directory.Path)
            group new AlterReplicaLogDirsResponse.AlterReplicaLogDirPartitionResult
            {
                PartitionIndex = partition,
                ErrorCode = error,
            } by topic.Name;
        return new AlterReplicaLogDirsResponse
        {
            Results = [.. results.Select(topic => new AlterReplicaLogDirsResponse.AlterReplicaLogDirTopicResult
            {
                TopicName = topic.Key,
                Partitions = [.. topic]
            })],
        };
    }
}
