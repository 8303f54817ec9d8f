using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>A member of a consumer group that writes a record for each order.</summary>
internal sealed class Copier(string topic, Deployment deployment) : ConsumerLoop(topic, deployment)
{
    public bool IsTransactional { get; init; }

    public override Task CreateAsync() => Task.WhenAll(base.CreateAsync(), CreateTopicAsync(Output));

    public override Task<List<int>> ReadResultAsync() => ReadIdsAsync(Output);

    public override Task WhenCommittedAsync() => WhenGroupHasCommittedAsync(Topic);

    protected override async Task ConsumeAsync(MilenaClient client, CancellationToken stopping)
    {
        await using var consumer = client.CreateConsumer<string, string>(
            Topic, new ConsumerOptions { ReadCommitted = true, AutoCommitInterval = TimeSpan.Zero });
        await using var producer = client.CreateProducer(new() { TransactionalId = IsTransactional ? Topic : null });
        consumer.Subscribe([Topic]);
        while (true)
        {
            await CopyBatchAsync(await consumer.NextBatchAsync(stopping), consumer, producer).InTime();
        }
    }

    private async Task CopyBatchAsync(
        IReadOnlyList<ConsumedRecord<string, string>> batch, Consumer<string, string> consumer, Producer producer)
    {
        await using var transaction = IsTransactional ? await producer.BeginTransactionAsync() : null;
        var text = Serdes.For<string>();
        await Task.WhenAll(
            batch.Select(record => producer.SendAsync(Output, record.Key, record.Value, text, text).AsTask()));
        if (transaction is null)
        {
            await consumer.CommitAsync();
            return;
        }

        await transaction.AddPositionsAsync(consumer);
        await transaction.CommitAsync();
    }
}
