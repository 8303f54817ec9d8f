using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Tests.Mirrors.Failover.Producers;

/// <summary>The producers of one run, by their names in the plan.</summary>
internal sealed class Writers : IAsyncDisposable
{
    private readonly Deployment _deployment;
    private readonly Dictionary<string, ModelProducer> _producers = [];

    public Writers(Deployment deployment)
    {
        _deployment = deployment;
        _producers[Names.Plain] = new PlainProducer(deployment);
        Array.ForEach(Names.IdempotentProducers, name => _producers[name] = new IdempotentProducer(name, deployment));
        Array.ForEach(
            Names.TransactionalProducers, name => _producers[name] = new TransactionalProducer(name, deployment));
    }

    public IEnumerable<(long Id, string Owner)> ProducerIds =>
        _producers.Values.OfType<IdempotentProducer>().SelectMany(producer => producer.Ids);

    private History History => _deployment.History;

    /// <summary>Spreads records over a topic's partitions.</summary>
    public async Task WriteAsync(string producer, string topic, int count)
    {
        var partitions = (await _deployment.Active.Admin.DescribeTopicAsync(topic)).Partitions.Count;
        await _producers[producer].WriteAsync(
            [.. Enumerable.Range(0, count).Select(_ => History.Add(new(topic, History.LastId % partitions)))]);
    }

    /// <summary>Writes to each partition, up to an offset that no cluster has used before.</summary>
    /// <remarks>
    /// An application that wrongly skips records thus still receives the last one, and fails an invariant instead of
    /// timing out.
    /// </remarks>
    public async Task TopUpAsync(string topic)
    {
        const int MarkerOffsets = 3;
        var partitions = new List<TopicPartition>();
        foreach (var (partition, end) in await _deployment.Active.GetEndOffsetsAsync(topic))
        {
            var lost = History.Records.Where(record => record.IsLost && record.Partition == partition)
                .Select(record => record.Offset + MarkerOffsets);
            partitions.AddRange(Enumerable.Repeat(partition, (int)(lost.Append(end).Max() - end + 1)));
        }

        await _producers[Names.Plain].WriteAsync(partitions.ConvertAll(History.Add));
    }

    public async Task EndTransactionAsync(string producer, bool commit)
    {
        await ((TransactionalProducer)_producers[producer]).EndAsync(commit);
        await WhenMarkersAreWrittenAsync();
    }

    public async Task CommitAllAsync()
    {
        foreach (var producer in Names.TransactionalProducers)
        {
            await EndTransactionAsync(producer, commit: true);
        }
    }

    public async Task RenewAsync(string producer)
    {
        await _producers[producer].DisposeAsync();
        await WhenMarkersAreWrittenAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var producer in _producers.Values)
        {
            await producer.DisposeAsync();
        }
    }

    private async Task WhenMarkersAreWrittenAsync()
    {
        if (History.HasOpenTransaction)
        {
            return;
        }

        var topics = History.Records.Where(record => record.IsTransactional)
            .Select(record => record.Partition.Topic)
            .Distinct();
        foreach (var topic in topics)
        {
            await _deployment.Active.WhenTransactionsHaveEndedAsync(topic);
        }
    }
}
