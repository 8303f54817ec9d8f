using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Partitions;

/// <summary>A partition that moves to other brokers, and how far the new replicas are.</summary>
/// <param name="From">The replicas that a cancellation returns to.</param>
/// <param name="TotalBytes">The leader's size, once for each new replica; null if the leader has reported none.</param>
/// <param name="BytesLeft">What the new replicas still lack; null as for the total.</param>
internal sealed record PartitionMove(
    TopicPartition Partition, IReadOnlyList<int> From, IReadOnlyList<int> To, long? TotalBytes, long? BytesLeft)
{
    /// <summary>From 0 to 1; null if the sizes are unknown.</summary>
    public double? CopiedShare => TotalBytes == 0 ? 1 : 1 - ((double?)BytesLeft / TotalBytes);

    /// <summary>Lists the moves, ordered by partition. It needs Describe on the cluster.</summary>
    /// <param name="topic">Null for all topics that the client may see.</param>
    /// <exception cref="ClientException">The cluster does not respond, or refuses.</exception>
    public static async Task<IReadOnlyList<PartitionMove>> ListAsync(
        AdminClient admin, string? topic, CancellationToken cancellation)
    {
        var moving = await admin.ListReassignmentsAsync(cancellation: cancellation).ConfigureAwait(false);
        var names = moving.Keys.Select(partition => partition.Topic)
            .Where(name => topic is null || name == topic)
            .ToHashSet();
        if (names.Count == 0)
        {
            return [];
        }

        var topics = await admin.DescribeTopicsAsync(names, cancellation: cancellation).ConfigureAwait(false);
        var facts = await new HealthReader(admin).ReadAsync(topics.Values.Values, cancellation).ConfigureAwait(false);
        var sizes = ReadReplicaSizes(facts);
        return
        [
            .. facts.Partitions()
                .Where(partition => moving.ContainsKey(partition.Name))
                .OrderBy(partition => partition.Name.Topic, StringComparer.Ordinal)
                .ThenBy(partition => partition.Name.Partition)
                .Select(partition => Measure(partition.Name, moving[partition.Name], partition.State.Leader, sizes)),
        ];
    }

    /// <param name="sizes">A new replica without a size counts as empty: its broker may be down.</param>
    public static PartitionMove Measure(
        TopicPartition partition, Reassignment reassignment, int? leader, IReadOnlyDictionary<Replica, long> sizes)
    {
        List<int> from = [.. reassignment.Replicas.Except(reassignment.Adding)];
        List<int> to = [.. reassignment.Replicas.Except(reassignment.Removing)];
        if (leader is null || !sizes.TryGetValue(new Replica(partition, leader.Value), out var leaderBytes))
        {
            return new PartitionMove(partition, from, to, TotalBytes: null, BytesLeft: null);
        }

        // A follower may be larger than its leader, which compacts and deletes at other times.
        var bytesLeft = reassignment.Adding.Sum(
            broker => Math.Max(0, leaderBytes - sizes.GetValueOrDefault(new Replica(partition, broker))));
        return new PartitionMove(partition, from, to, leaderBytes * reassignment.Adding.Count, bytesLeft);
    }

    private static Dictionary<Replica, long> ReadReplicaSizes(Facts facts)
    {
        var sizes = new Dictionary<Replica, long>();
        foreach (var broker in facts.Brokers)
        {
            var replicas = broker.Directories.SelectMany(directory => directory.Replicas);
            foreach (var replica in replicas.Where(replica => !replica.IsFuture))
            {
                sizes[new Replica(replica.Partition, broker.Id)] = replica.SizeBytes;
            }
        }

        return sizes;
    }
}
