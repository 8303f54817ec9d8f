using System.Diagnostics;
using Milena.Faults.Nodes;
using Milena.Model;

namespace Milena.Faults.Damage;

/// <summary>
/// Waits until the replicas of running nodes are intact on their disks, and have each other's records.
/// </summary>
/// <param name="topic">The topic under load. All others count as compacted.</param>
internal sealed class ReplicaAudit(RealCluster cluster, string topic)
{
    private static readonly TimeSpan RepairTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Long, because each attempt reads whole logs.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private static readonly TopicPartition MetadataLog = new(TopicNames.ClusterMetadata, 0);

    /// <summary>The partitions of the load and of the brokers' internal topics, and the metadata log.</summary>
    public IReadOnlyList<TopicPartition> All() =>
    [
        MetadataLog,
        .. from described in cluster.DescribeAll()
           where described.Name == topic || described.IsInternal
           from partition in described.Partitions
           select new TopicPartition(described.Name!, partition.PartitionIndex),
    ];

    /// <returns>What is still wrong when the time is over; empty as soon as each partition was found intact.</returns>
    public IReadOnlyList<string> WaitUntilIntact(IEnumerable<TopicPartition> partitions)
    {
        var clock = Stopwatch.StartNew();
        var remaining = partitions.Distinct().ToList();
        while (true)
        {
            var problems = remaining.Select(partition => (Partition: partition, Text: FindProblem(partition)))
                .Where(found => found.Text is not null).ToList();
            remaining = problems.ConvertAll(problem => problem.Partition);
            // The metrics of busy nodes take many seconds, and a follower that lags needs several attempts.
            List<string> texts = problems.Count > 0
                ? [.. problems.Select(problem => $"{problem.Partition}: {problem.Text}")]
                : [.. DescribePendingRepairs()];
            if (texts.Count == 0 || clock.Elapsed > RepairTimeout)
            {
                return texts;
            }

            Thread.Sleep(Pause);
        }
    }

    private IEnumerable<string> DescribePendingRepairs() =>
        from id in cluster.Ids
        let count = cluster.GaugeOf(id, "milena_log_damaged_replicas")
        where count > 0
        select $"node {id} reports {count} damaged replicas";

    private string? FindProblem(TopicPartition partition)
    {
        IReadOnlyList<int> ids = partition == MetadataLog
            ? cluster.Ids
            : cluster.Describe(partition.Topic)[partition.Partition].ReplicaNodes;
        try
        {
            // Each replica is compared with one that was read before it, because the logs grow meanwhile.
            var replicas = ids.Append(ids[0]).Select(id => (Id: id, Content: ReadReplica(id, partition))).ToList();
            foreach (var (earlier, later) in replicas.Zip(replicas.Skip(1)))
            {
                if (FindFirstMissingOffset(partition, earlier.Content, later.Content) is { } offset)
                {
                    var end = later.Content.EndOffset;
                    return $"node {later.Id}, whose log ends at {end}, lacks offset {offset} of node {earlier.Id}";
                }
            }

            return null;
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            return e.Message;
        }
    }

    private ReplicaContent ReadReplica(int id, TopicPartition partition) =>
        ReplicaContent.Read(
            cluster.FolderOf(id, partition.Topic, partition.Partition),
            partition.Topic != topic && partition != MetadataLog);

    /// <summary>
    /// Each node replaces the beginning of its metadata log by snapshots of its own, so only the ends are compared
    /// there.
    /// </summary>
    private static long? FindFirstMissingOffset(TopicPartition partition, ReplicaContent earlier, ReplicaContent later)
    {
        if (partition != MetadataLog)
        {
            return later.FirstLacking(earlier);
        }

        return later.EndOffset > 0 && later.EndOffset < earlier.EndOffset ? later.EndOffset : null;
    }
}
