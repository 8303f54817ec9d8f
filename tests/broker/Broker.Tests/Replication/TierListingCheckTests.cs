using Microsoft.Extensions.Logging.Abstractions;
using Milena.Broker.Tests.Storage;
using Milena.Broker.Tests.Storage.Tiering;
using Milena.Model;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;
using Milena.Tier;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests what a leader decides about tiered records that its log lacks.</summary>
public sealed class TierListingCheckTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    private readonly TierContext _context = new(
        new FaultyStore(new Random(1)),
        new TierCache(1 << 20, TimeProvider.System, NullLogger.Instance),
        TimeProvider.System,
        NullLogger.Instance);

    /// <summary>A mirror's source may have deleted them, or may never have had them.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_leader_keeps_the_records_beyond_its_log_also_if_the_topic_is_mirrored(bool isMirrored)
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        var node = cluster.Nodes[1];
        var replica = node.Find(Orders)!;
        await CopyThreeRecordsAsync(replica.Id);
        if (isMirrored)
        {
            cluster.Controller.MarkAsMirrored(TestCluster.Topic);
            await node.Metadata.WhenAppliedAsync(cluster.Controller.Image.Offset).InTime();
        }

        var tier = await ListStoreAsync(replica.Id, replica.Log, leaderEpoch: 1);
        await new TierListingCheck(node.Host.Metadata, node.Host.Repairs).RunAsync(replica, tier, 0, Wait.Token());

        Assert.Equal(1, tier.ConflictOffset);
    }

    private async Task CopyThreeRecordsAsync(ReplicaId id)
    {
        var fixture = new LogFixture(new LogSettings { RemoteStorageEnable = true });
        fixture.Append(Batches.Plain(), 0);
        fixture.Append(Batches.Plain(records: 2), 0);
        fixture.Log.Roll();
        var tier = await ListStoreAsync(id, fixture.Log, leaderEpoch: 0);
        Assert.True(await tier.CopyNextAsync(fixture.Log, fixture.Log.LogEndOffset, Wait.Token()));
    }

    private Task<TieredPartition> ListStoreAsync(ReplicaId id, Log log, int leaderEpoch) =>
        TieredPartition.OpenAsync(_context, id.TopicId, id.Partition, leaderEpoch, log, () => { }, Wait.Token());
}
