using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>
/// A job that joins its group, reads to the end, commits and leaves. Its results are outside the clusters.
/// </summary>
internal class ConsumerGroup(string name, Deployment deployment) : GroupApplication(name, deployment)
{
    protected static readonly ConsumerOptions Options = new()
    {
        ReadCommitted = true,
        AutoCommitInterval = TimeSpan.Zero,
    };

    private readonly List<int> _results = [];

    public override async Task RunAsync()
    {
        await using var client = Site.Connect();
        await using var consumer = client.CreateConsumer<string, byte[]>(Id, Options);
        var ends = await Site.GetEndOffsetsAsync(Input);
        var positions = await consumer.CommittedAsync(ends.Keys);
        if (Site == Deployment.Active)
        {
            History.PositionsLieWithinTheLog(Name, positions, ends);
        }

        var unread = (await Site.ReadLastAsync(Input))
            .FindAll(last => last.Offset >= positions.GetValueOrDefault(last.Partition).Offset);
        if (unread.Count > 0)
        {
            consumer.Subscribe([Input]);
        }

        while (unread.Count > 0)
        {
            var batch = await consumer.NextBatchAsync()
                .AsTask()
                .InTime($"{Name} gets {string.Join(", ", unread.Select(last => History[last.Id]))}");
            await ProcessAsync(client, consumer, batch);
            unread.RemoveAll(
                last => batch.Any(record => record.TopicPartition == last.Partition && record.Offset >= last.Offset));
        }
    }

    protected virtual Task ProcessAsync(
        MilenaClient client, Consumer<string, byte[]> consumer, IReadOnlyList<ConsumedRecord<string, byte[]>> batch)
    {
        _results.AddRange(batch.Select(record => IdOf(record.Value)));
        return consumer.CommitAsync();
    }

    protected override Task<List<int>> ReadResultsAsync() => Task.FromResult(_results.ToList());
}
