using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Operations.Topics;

namespace Milena.Operations.Clusters;

/// <summary>Asks a cluster for everything that a <see cref="ClusterSnapshot"/> has.</summary>
internal sealed class ClusterScanner(AdminClient admin, HealthReader reader, TimeProvider time)
{
    /// <param name="before">The previous survey. It supplies the numbers that are not available now.</param>
    public async Task<ClusterSnapshot> TakeAsync(ClusterSnapshot? before, CancellationToken cancellation)
    {
        var facts = await reader.ReadAsync(cancellation).ConfigureAwait(false);
        var health = new ClusterHealth(facts);
        var sizes = facts.PartitionSizes();
        var numbers = await Numbers.RequestAsync(admin, facts, cancellation).ConfigureAwait(false);
        var hasNumbers = numbers is { First: not null, End: not null } && !facts.Brokers.Any(broker => broker.IsSilent || broker.IsCutOff);
        var known = hasNumbers ? [] : (before?.Topics ?? []).DistinctBy(topic => topic.Id).ToDictionary(topic => topic.Id);
        var topics = facts.Topics.Select(topic => topic.Topic)
            .OrderBy(topic => topic.Name, StringComparer.Ordinal)
            .Select(topic => StateOf(topic, numbers, sizes, known.GetValueOrDefault(topic.Id)) with { Health = health.OfTopic(topic.Name) });
        return new(time.GetUtcNow(), facts.Cluster.Id, facts.Cluster.Controller, BrokersOf(health), [.. topics], hasNumbers) { Health = health };
    }

    private static TopicState StateOf(TopicDescription topic, Numbers numbers, Dictionary<TopicPartition, long?> sizes, TopicState? before) => new(
        topic.Name,
        topic.Id,
        topic.IsInternal || InternalTopics.Contains(topic.Name),
        topic.Partitions.Select(partition => partition.Replicas.Count).DefaultIfEmpty().Max(),
        topic.Partitions.Count(partition => partition.Leader is null),
        topic.Partitions.Count(partition => partition.InSyncReplicas.Count < partition.Replicas.Count))
    {
        Numbers =
        [
            .. topic.Partitions.Select((partition, at) =>
            {
                var one = new TopicPartition(topic.Name, partition.Partition);
                var then = before is not null && at < before.Partitions ? before.Numbers[at] : PartitionNumbers.Unknown;
                return new PartitionNumbers(
                    partition.Leader ?? -1,
                    numbers.First?.GetValueOrDefault(one)?.Offset ?? then.First,
                    numbers.End?.GetValueOrDefault(one)?.Offset ?? then.End,
                    sizes.GetValueOrDefault(one) ?? then.Bytes);
            }),
        ],
    };

    private static List<BrokerState> BrokersOf(ClusterHealth health)
    {
        var leads = new Dictionary<int, int>();
        var replicas = new Dictionary<int, int>();
        var inSync = new Dictionary<int, int>();
        foreach (var partition in health.Facts.Topics.SelectMany(topic => topic.Topic.Partitions))
        {
            Count(leads, partition.Leader is { } leader ? [leader] : []);
            Count(replicas, partition.Replicas);
            Count(inSync, partition.InSyncReplicas);
        }

        return [.. health.Facts.Cluster.Brokers.Select(broker =>
        {
            var own = health.Facts.Brokers.First(facts => facts.Id == broker.Id).Directories;
            return new BrokerState(
                broker.Id,
                broker.Host,
                broker.Port,
                broker.Rack,
                leads.GetValueOrDefault(broker.Id),
                replicas.GetValueOrDefault(broker.Id),
                inSync.GetValueOrDefault(broker.Id),
                own.Count == 0 ? null : own.Sum(directory => directory.Replicas.Sum(replica => replica.SizeBytes)),
                health.OfBroker(broker.Id));
        })];
    }

    private static void Count(Dictionary<int, int> counts, IReadOnlyList<int> brokers)
    {
        foreach (var broker in brokers)
        {
            counts[broker] = counts.GetValueOrDefault(broker) + 1;
        }
    }
}
