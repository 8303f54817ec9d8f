using Milena.Client;
using Milena.Model;
using Milena.Operations.Clusters;

namespace Milena.Operations.Flow;

/// <summary>An application that writes to topics now.</summary>
/// <param name="TransactionalId">Null for producers without transactions, for which brokers know no name.</param>
/// <param name="Id">Null for producers that are not idempotent, which are visible only through their records.</param>
public sealed record FlowProducer(string? TransactionalId, long? Id, IReadOnlyList<string> Topics)
{
    /// <summary>Only the busiest topics are queried. More would hardly fit in the diagram.</summary>
    private const int MaxPartitions = 1000;

    /// <summary>
    /// Brokers remember producers for a day. A producer counts as active if it wrote within this time of the latest
    /// write.
    /// </summary>
    private static readonly TimeSpan MaxIdleTime = TimeSpan.FromMinutes(5);

    /// <param name="topics">The topics that no connector or query writes.</param>
    public static async Task<IReadOnlyList<FlowProducer>> ListAsync(
        AdminClient admin, IEnumerable<TopicState> topics, CancellationToken cancellation = default)
    {
        var partitions = topics.Where(topic => topic.RecordsPerSecond > 0)
            .OrderByDescending(topic => topic.RecordsPerSecond)
            .SelectMany(
                topic => Enumerable.Range(0, topic.Partitions)
                    .Select(partition => new TopicPartition(topic.Name, partition)))
            .Take(MaxPartitions)
            .ToList();
        if (partitions.Count == 0)
        {
            return [];
        }

        // Partitions that fail to respond are simply omitted.
        var described = (await admin.DescribeProducersAsync(partitions, cancellation).ConfigureAwait(false)).Values;
        var writers = described.GroupBy(pair => pair.Key.Topic)
            .ToDictionary(
                topic => topic.Key, topic => FindActiveProducerIds([.. topic.SelectMany(pair => pair.Value)]));
        var names = writers.Values.Any(ids => ids.Count > 0)
            ? await ReadTransactionalIdsAsync(admin, cancellation).ConfigureAwait(false)
            : [];
        var idempotentProducers = writers.SelectMany(topic => topic.Value.Select(id => (Id: id, Topic: topic.Key)))
            .GroupBy(entry => entry.Id, entry => entry.Topic)
            .Select(
                group => new FlowProducer(
                    names.GetValueOrDefault(group.Key), group.Key, [.. group.Order(StringComparer.Ordinal)]));
        var otherProducers = writers.Where(topic => topic.Value.Count == 0)
            .Select(topic => new FlowProducer(TransactionalId: null, Id: null, [topic.Key]));
        return [.. idempotentProducers, .. otherProducers];
    }

    private static HashSet<long> FindActiveProducerIds(IReadOnlyList<ProducerState> producers)
    {
        var newest = producers.Max(producer => producer.LastTimestamp);
        return
        [
            .. producers.Where(producer => producer.LastTimestamp >= newest - MaxIdleTime)
                .Select(producer => producer.ProducerId),
        ];
    }

    private static async Task<Dictionary<long, string>> ReadTransactionalIdsAsync(
        AdminClient admin, CancellationToken cancellation)
    {
        try
        {
            return (await admin.ListTransactionsAsync(cancellation: cancellation).ConfigureAwait(false))
                .DistinctBy(transaction => transaction.ProducerId)
                .ToDictionary(transaction => transaction.ProducerId, transaction => transaction.TransactionalId);
        }
        catch (ClientException)
        {
            // A broker is away, or this client may not see transactions: the producers are shown without names.
            return [];
        }
    }
}
