using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Operations.Topics;

namespace Milena.Operations.Clusters;

/// <summary>Queries a cluster to build a <see cref="ClusterSnapshot"/>.</summary>
internal sealed class ClusterScanner(AdminClient admin, HealthReader reader, TimeProvider time)
{
    /// <param name="before">The previous snapshot, which supplies offsets and sizes that cannot be read now.</param>
    public async Task<ClusterSnapshot> TakeAsync(ClusterSnapshot? before, CancellationToken cancellation)
    {
        var facts = await reader.ReadAsync(cancellation).ConfigureAwait(false);
        var health = new ClusterHealth(facts);
        var sizes = facts.PartitionSizes();
        var offsets = await Numbers.RequestAsync(admin, facts, cancellation).ConfigureAwait(false);
        var hasNumbers = offsets is { First: not null, End: not null }
            && !facts.Brokers.Any(broker => broker.IsSilent || broker.IsCutOff);
        var fallbackTopics = hasNumbers
            ? []
            : (before?.Topics ?? []).DistinctBy(topic => topic.Id).ToDictionary(topic => topic.Id);
        var topics = facts.Topics.Select(topic => topic.Topic)
            .OrderBy(topic => topic.Name, StringComparer.Ordinal)
            .Select(
                topic => CreateTopicState(topic, offsets, sizes, fallbackTopics.GetValueOrDefault(topic.Id)) with
                {
                    Health = health.OfTopic(topic.Name),
                });
        return new(
            time.GetUtcNow(),
            facts.Cluster.Id,
            facts.Cluster.Controller,
            CreateBrokerStates(health),
            [.. topics],
            hasNumbers)
        { Health = health };
    }

    private static TopicState CreateTopicState(
        TopicDescription topic, Numbers offsets, Dictionary<TopicPartition, long?> sizes, TopicState? before)
    {
        var partitionNumbers = new PartitionNumbers[topic.Partitions.Count];
        foreach (var (index, partition) in topic.Partitions.Index())
        {
            var id = new TopicPartition(topic.Name, partition.Partition);
            var previous = before is not null && index < before.Partitions
                ? before.Numbers[index]
                : PartitionNumbers.Unknown;
            partitionNumbers[index] = new PartitionNumbers(
                partition.Leader ?? -1,
                offsets.First?.GetValueOrDefault(id)?.Offset ?? previous.First,
                offsets.End?.GetValueOrDefault(id)?.Offset ?? previous.End,
                sizes.GetValueOrDefault(id) ?? previous.Bytes);
        }

        return new TopicState(
            topic.Name,
            topic.Id,
            IsInternal: topic.IsInternal || InternalTopics.Contains(topic.Name),
            Replicas: topic.Partitions.Select(partition => partition.Replicas.Count).DefaultIfEmpty().Max(),
            WithoutLeader: topic.Partitions.Count(partition => partition.Leader is null),
            UnderReplicated: topic.Partitions.Count(
                partition => partition.InSyncReplicas.Count < partition.Replicas.Count))
        {
            Numbers = partitionNumbers,
        };
    }

    private static List<BrokerState> CreateBrokerStates(ClusterHealth health)
    {
        var leaderCounts = new Dictionary<int, int>();
        var replicas = new Dictionary<int, int>();
        var inSync = new Dictionary<int, int>();
        foreach (var partition in health.Facts.Topics.SelectMany(topic => topic.Topic.Partitions))
        {
            if (partition.Leader is { } leader)
            {
                IncrementCounts(leaderCounts, [leader]);
            }

            IncrementCounts(replicas, partition.Replicas);
            IncrementCounts(inSync, partition.InSyncReplicas);
        }

        var states = new List<BrokerState>();
        foreach (var broker in health.Facts.Cluster.Brokers)
        {
            var directories = health.Facts.Brokers.First(facts => facts.Id == broker.Id).Directories;
            long? bytes = null;
            if (directories.Count > 0)
            {
                bytes = directories.Sum(directory => directory.Replicas.Sum(replica => replica.SizeBytes));
            }

            states.Add(new BrokerState(
                broker.Id,
                broker.Host,
                broker.Port,
                broker.Rack,
                leaderCounts.GetValueOrDefault(broker.Id),
                replicas.GetValueOrDefault(broker.Id),
                inSync.GetValueOrDefault(broker.Id),
                bytes,
                health.OfBroker(broker.Id)));
        }

        return states;
    }

    private static void IncrementCounts(Dictionary<int, int> counts, IReadOnlyList<int> brokers)
    {
        foreach (var broker in brokers)
        {
            counts[broker] = counts.GetValueOrDefault(broker) + 1;
        }
    }
}
