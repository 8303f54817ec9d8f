using Milena.Client;
using Milena.Model;
using Milena.Operations.Clusters;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Topics;

/// <summary>A topic with the offsets and sizes of its partitions.</summary>
public sealed record TopicDetails(
    string Name, Guid Id, bool IsInternal, IReadOnlyList<PartitionDetails> Partitions, ClusterHealth Health)
{
    /// <summary>
    /// The number of offsets between log start and log end. A compacted topic has fewer records than that.
    /// </summary>
    public long Records => Partitions.Sum(partition => partition.Records ?? 0);

    /// <summary>The size of one copy of each partition.</summary>
    public long Bytes => Partitions.Sum(partition => partition.Bytes ?? 0);

    public int Replicas => Partitions.Select(partition => partition.State.Replicas.Count).DefaultIfEmpty().Max();

    /// <exception cref="ClientException">There is no such topic, or the cluster does not respond.</exception>
    public static async Task<TopicDetails> LoadAsync(
        AdminClient admin, string name, CancellationToken cancellation = default)
    {
        var topic = await admin.DescribeTopicAsync(name, cancellation: cancellation).ConfigureAwait(false);
        var facts = await new HealthReader(admin).ReadAsync([topic], cancellation).ConfigureAwait(false);
        var sizes = facts.PartitionSizes();
        var offsets = await Numbers.RequestAsync(admin, facts, cancellation).ConfigureAwait(false);
        var partitions = facts.Partitions().Select(partition => new PartitionDetails(
            partition.State,
            offsets.First?.GetValueOrDefault(partition.Name)?.Offset,
            offsets.End?.GetValueOrDefault(partition.Name)?.Offset,
            sizes.GetValueOrDefault(partition.Name)));
        return new TopicDetails(name, topic.Id, topic.IsInternal, [.. partitions], new ClusterHealth(facts));
    }
}

/// <param name="First">The log start offset; null if the leader did not report it.</param>
/// <param name="End">The offset after the last record; null if the leader did not report it.</param>
/// <param name="Bytes">The size of one replica; null if no broker reported it.</param>
public sealed record PartitionDetails(PartitionDescription State, long? First, long? End, long? Bytes)
{
    public long? Records => End - First;

    public bool IsUnderReplicated => State.InSyncReplicas.Count < State.Replicas.Count;
}
