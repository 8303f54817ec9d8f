using Milena.Client;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>A member of a share group, which books outside the cluster before it acknowledges.</summary>
internal sealed class ShareWorker(string topic, Deployment deployment) : ConsumerLoop(topic, deployment)
{
    private readonly Recorded<int> _booked = [];
    private readonly Recorded<int> _acknowledged = [];

    public override async Task CreateAsync()
    {
        await base.CreateAsync();
        await Site.RunCommandAsync("config", "set", "group", Topic, "share.auto.offset.reset=earliest");
    }

    public override Task<List<int>> ReadResultAsync() => Task.FromResult(_booked.ToList());

    public override Task WhenCommittedAsync() => _acknowledged.WhenCountAsync(_booked.Count);

    protected override async Task ConsumeAsync(MilenaClient client, CancellationToken stopping)
    {
        await using var consumer = client.CreateShareConsumer<string, string>([Topic], Topic);
        while (true)
        {
            var batch = await consumer.NextBatchAsync(stopping);
            var ids = batch.Select(record => Order.Parse(record.Value!).Id).ToList();
            ids.ForEach(_booked.Add);
            await consumer.CommitAsync(CancellationToken.None);
            ids.ForEach(_acknowledged.Add);
        }
    }
}
