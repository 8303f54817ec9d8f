using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>One of the directories that a broker keeps its logs in.</summary>
/// <param name="Error">The directory's error; null if it is healthy.</param>
/// <param name="TotalBytes">The size of its volume; null if the broker does not report it.</param>
/// <param name="UsableBytes">The free space on the volume; null if the broker does not report it.</param>
/// <param name="IsCordoned">Whether the directory is closed to new partitions.</param>
public sealed record LogDirectory(
    string Path,
    ErrorCode? Error,
    long? TotalBytes,
    long? UsableBytes,
    bool IsCordoned,
    IReadOnlyList<LogDirectoryReplica> Replicas);

/// <summary>A partition's replica in a log directory, with its size in bytes.</summary>
/// <param name="OffsetLag">
/// How many offsets the replica is behind the high watermark. For a future replica: behind the current replica.
/// </param>
/// <param name="IsFuture">Whether it is still being moved here.</param>
public sealed record LogDirectoryReplica(TopicPartition Partition, long SizeBytes, long OffsetLag, bool IsFuture);

/// <summary>
/// Describes the log directories of brokers, and moves replicas between the directories of one broker.
/// </summary>
public static class LogDirectoryAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>The log directories of brokers, and the replicas in them.</summary>
        /// <param name="brokers">The brokers to query; null for all.</param>
        /// <param name="partitions">The partitions whose replicas to list; null for all.</param>
        public async Task<Results<int, IReadOnlyList<LogDirectory>>> DescribeLogDirectoriesAsync(
            IReadOnlyCollection<int>? brokers = null, IReadOnlyCollection<TopicPartition>? partitions = null,
            CancellationToken cancellation = default) =>
            await admin.Calls.ForEachAsync<int, IReadOnlyList<LogDirectory>>(
                "list the log directories of broker",
                brokers ?? await admin.Calls.ListBrokersAsync(cancellation).ConfigureAwait(false),
                admin.Calls.Routes.Broker<int>(broker => broker),
                async request =>
                {
                    var response = await request.RequestAsync(new DescribeLogDirsRequest
                    {
                        Topics = partitions?.GroupBy(partition => partition.Topic)
                            .Select(topic => new DescribeLogDirsRequest.DescribableLogDirTopic
                            {
                                Topic = topic.Key,
                                Partitions = [.. topic.Select(partition => partition.Partition)]
                            }).ToList(),
                    }).ConfigureAwait(false);
                    request.SetResult(
                        request.Broker, response.ErrorCode, null, [.. response.Results.Select(ToLogDirectory)]);
                },
                cancellation).ConfigureAwait(false);

        /// <summary>
        /// Starts to move a replica to another log directory of its broker. <see cref="DescribeLogDirectoriesAsync"/>
        /// shows the progress.
        /// </summary>
        /// <param name="directory">The absolute path of the target directory.</param>
        /// <exception cref="ClientException">The broker has no such directory or replica.</exception>
        public async Task MoveReplicaAsync(
            Replica replica, string directory, CancellationToken cancellation = default) =>
            (await admin.MoveReplicasAsync(new Dictionary<Replica, string> { [replica] = directory }, cancellation)
                .ConfigureAwait(false))
                .ThrowIfFailed();

        /// <inheritdoc cref="MoveReplicaAsync"/>
        public async Task<Results<Replica>> MoveReplicasAsync(
            IReadOnlyDictionary<Replica, string> directories, CancellationToken cancellation = default) =>
            await admin.Calls.ForEachAsync<Replica, bool>(
                "move",
                directories.Keys,
                admin.Calls.Routes.Broker<Replica>(replica => replica.Broker),
                async request =>
                {
                    var response = await request.RequestAsync(new AlterReplicaLogDirsRequest
                    {
                        Dirs = [.. request.Keys.GroupBy(replica => directories[replica]).Select(ToTargetDirectory)],
                    }).ConfigureAwait(false);
                    foreach (var topic in response.Results)
                    {
                        foreach (var result in topic.Partitions)
                        {
                            var partition = new TopicPartition(topic.TopicName, result.PartitionIndex);
                            request.SetResult(
                                new Replica(partition, request.Broker), result.ErrorCode, message: null, value: true);
                        }
                    }
                },
                cancellation).ConfigureAwait(false);
    }

    private static AlterReplicaLogDirsRequest.AlterReplicaLogDir ToTargetDirectory(IGrouping<string, Replica> directory)
    {
        var topics = directory
            .GroupBy(replica => replica.Partition.Topic)
            .Select(topic => new AlterReplicaLogDirsRequest.AlterReplicaLogDirTopic
            {
                Name = topic.Key,
                Partitions = [.. topic.Select(replica => replica.Partition.Partition)],
            });
        return new() { Path = directory.Key, Topics = [.. topics] };
    }

    private static LogDirectory ToLogDirectory(DescribeLogDirsResponse.DescribeLogDirsResult directory)
    {
        ErrorCode? error = directory.ErrorCode == ErrorCode.None ? null : directory.ErrorCode;
        long? totalBytes = directory.TotalBytes < 0 ? null : directory.TotalBytes;
        long? usableBytes = directory.UsableBytes < 0 ? null : directory.UsableBytes;
        var replicas = directory.Topics.SelectMany(
            topic => topic.Partitions,
            (topic, partition) => new LogDirectoryReplica(
                new TopicPartition(topic.Name, partition.PartitionIndex),
                partition.PartitionSize,
                partition.OffsetLag,
                partition.IsFutureKey));
        return new LogDirectory(directory.LogDir, error, totalBytes, usableBytes, directory.IsCordoned, [.. replicas]);
    }
}
