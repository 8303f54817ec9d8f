using Milena.Client;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>
/// Copies records to another topic and commits its offsets in the same transaction. The mirror is not told which topic
/// this group writes to.
/// </summary>
internal sealed class ExactlyOnceCopier(string name, Deployment deployment) : ConsumerGroup(name, deployment)
{
    protected override async Task ProcessAsync(
        MilenaClient client, Consumer<string, byte[]> consumer, IReadOnlyList<ConsumedRecord<string, byte[]>> batch)
    {
        await using var producer = client.CreateProducer(
            new ProducerOptions { TransactionalId = Id, TransactionTimeout = TimeSpan.FromMinutes(15) });
        await using var transaction = await producer.BeginTransactionAsync();
        foreach (var record in batch)
        {
            await producer.PostAsync(Output, record.Key, record.Value, Serdes.For<string>(), Serdes.For<byte[]>());
        }

        await transaction.AddPositionsAsync(consumer);
        await transaction.CommitAsync();
        await Site.WhenTransactionsHaveEndedAsync(Output);
        (await Site.Admin.ListGroupOffsetsAsync([Id], requireStable: true)).ThrowIfFailed();
    }

    protected override Task<List<int>> ReadResultsAsync() => ReadOutputAsync();
}
