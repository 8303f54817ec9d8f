using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Compares the brokers' logs directly, without a client.</summary>
internal static class ReplicaComparison
{
    /// <returns>Null if all replicas have the same offsets, and no transaction, request or log is left over.</returns>
    public static string? FindUnfinishedWork(SimulatedCluster cluster)
    {
        if (cluster.FindMissingRedundancy() is { } missing)
        {
            return missing;
        }

        var image = cluster.NewestImage;
        foreach (var broker in cluster.RunningBrokers)
        {
            if (broker.Metadata.Store.Current.Offset != image.Offset)
            {
                return $"{broker.Process} has old metadata";
            }

            if (broker.AbandonedRequests.FirstOrDefault() is { } request)
            {
                return $"{broker.Process} still handles a {(ApiKey)request.ApiKey} request of a closed connection";
            }

            if (broker.Replicas.Logs.All.FirstOrDefault(log => !IsAssigned(image, log, broker)) is { } leftOver)
            {
                return $"{broker.Process} has not deleted {leftOver.TopicPartition}";
            }
        }

        return ListLogsByPartition(cluster).Select(FindUnequalOffsets).FirstOrDefault(problem => problem is not null);
    }

    /// <summary>Call it when there is no unfinished work.</summary>
    /// <exception cref="ViolationException">Two replicas differ.</exception>
    public static void CheckEqualContents(SimulatedCluster cluster)
    {
        foreach (var (partition, logs) in ListLogsByPartition(cluster))
        {
            var contents = logs.ConvertAll(log => DescribeRecords(log!));
            for (var offset = logs[0]!.LogStartOffset; offset < logs[0]!.LogEndOffset; offset++)
            {
                var versions = contents.ConvertAll(records => records.GetValueOrDefault(offset));

                // Each replica is compacted on its own.
                if (logs[0]!.Settings.CleanupPolicy.HasFlag(CleanupPolicies.Compact))
                {
                    versions.RemoveAll(version => version is null);
                }

                if (versions.Distinct().Count() > 1)
                {
                    throw new ViolationException(
                        $"The replicas of {partition} differ at offset {offset}: {string.Join("; ", versions)}");
                }
            }
        }
    }

    /// <summary>No fault destroys the last copy of a record. This also covers the coordinators' topics.</summary>
    /// <exception cref="ViolationException">A broker alerts of lost records.</exception>
    public static void CheckNoLossIsReported(SimulatedCluster cluster)
    {
        foreach (var broker in cluster.RunningBrokers)
        {
            if (broker.Replicas.Repairs.Damage.FirstOrDefault() is { } damage)
            {
                throw new ViolationException($"{broker.Process} reports {damage}.");
            }

            if (broker.Replicas.Metadata.Current.Losses.All.FirstOrDefault() is { } loss)
            {
                throw new ViolationException($"The metadata of {broker.Process} has {loss}.");
            }
        }
    }

    public static List<StoredBatch> ReadLog(Log log) => ReadLog(log, log.LogStartOffset, log.LogEndOffset);

    public static List<StoredBatch> ReadLog(Log log, long startOffset, long endOffset)
    {
        List<StoredBatch> batches = [];
        var offset = startOffset;
        while (offset < endOffset)
        {
            using var slice = log.Read(offset, endOffset, int.MaxValue, atLeastOneBatch: true, out var info)
                ?? throw new ViolationException($"{log.TopicPartition} cannot be read at offset {offset}: {info}");
            batches.AddRange(StoredBatch.ParseAll(slice.ToArray()));
            offset = batches[^1].Header.NextOffset;
        }

        return batches;
    }

    private static Dictionary<long, string> DescribeRecords(Log log) => ReadLog(log)
        .SelectMany(batch => batch.Records, (batch, record) => (batch.Header, Record: record))
        .ToDictionary(
            entry => entry.Record.Offset,
            entry => $"{entry.Record.Content} of producer {entry.Header.ProducerId} in epoch {entry.Header.LeaderEpoch}");

    private static bool IsAssigned(MetadataImage image, Log log, SimulatedBroker broker)
    {
        var partition = image.FindTopic(log.TopicId ?? Guid.Empty)?.Find(log.TopicPartition.Partition);
        return partition is not null && partition.Replicas.Contains(broker.Process.Machine.Id);
    }

    private static string? FindUnequalOffsets((TopicPartition Partition, List<Log?> Logs) replicas)
    {
        var offsets = replicas.Logs.ConvertAll(log =>
            (Start: log?.LogStartOffset, Stable: log?.LastStableOffset(log.HighWatermark), End: log?.LogEndOffset));
        if (offsets.TrueForAll(each => each == offsets[0] && each.End is not null && each.Stable == each.End))
        {
            return null;
        }

        return $"{replicas.Partition} has the start, last stable and end offsets {string.Join(' ', offsets)}";
    }

    /// <returns>A log is null if its replica does not run.</returns>
    private static IEnumerable<(TopicPartition Partition, List<Log?> Logs)> ListLogsByPartition(SimulatedCluster cluster)
    {
        foreach (var topic in cluster.NewestImage.TopicsById.Values)
        {
            foreach (var (index, registration) in topic.Partitions.Index())
            {
                var partition = new TopicPartition(topic.Name, index);
                var logs = registration.Replicas.Select(id => cluster.NodeOf(id).Broker?.Replicas.Find(partition)?.Log);
                yield return (partition, [.. logs]);
            }
        }
    }
}
