using Akka.Actor;
using Milena.Model;
using Milena.Platform;
using Milena.Replication;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests leader changes while the free space of some disks is below <c>milena.disk.reserve.bytes</c>. Below the
/// reserve, a leader rejects produce requests. Below half of it, a follower stops replicating.
/// </summary>
public sealed class DiskReserveLeadershipTests
{
    private const int Reserve = 1 << 20;

    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    /// <summary>
    /// Only broker 1 has the last record when it loses its directory. The other brokers have all earlier records, and
    /// are out of sync only because they lack disk space.
    /// </summary>
    [Fact]
    public async Task An_unclean_election_keeps_the_records_of_replicas_that_lack_disk_space()
    {
        await using var cluster = await StartAsync(directories: 2, settings: ("min.insync.replicas", "1"));
        await cluster.WhenAsync(
            "the controller knows where it lies",
            () => cluster.Controller.Find(Orders).DirectoryOf(1) == GetDirectoryId(cluster, 1));
        SetFreeSpace(cluster, 2, (Reserve / 2) - 1);
        SetFreeSpace(cluster, 3, (Reserve / 2) - 1);
        Assert.Equal(1, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
        await cluster.WhenAsync("broker 1 is alone", () => cluster.Controller.Find(Orders).Isr is [1]);
        var directory = Path.GetDirectoryName(cluster.Nodes[1].Find(Orders)!.Log.Folder)!;
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Controller.Fence(1);
        cluster.DiskOf(1).DeleteFolder(directory);
        cluster.StartNode(1);
        // Wait until broker 2 reports that it can lead. In practice, that happens before an operator reacts.
        await cluster.WhenAsync(
            "broker 2 can lead", () => cluster.Controller.Image.HasOnlineReplica(cluster.Controller.Find(Orders), 2));
        cluster.Controller.ElectUncleanly(Orders);
        SetFreeSpace(cluster, 2, 2 * Reserve);
        SetFreeSpace(cluster, 3, 2 * Reserve);
        Assert.Equal(1, (await cluster.AppendAsync(Orders, Batches.Plain())).BaseOffset);
    }

    /// <summary>Broker 3 has left the in-sync replicas last, and nothing was committed since.</summary>
    [Fact]
    public async Task The_last_eligible_replica_is_elected_even_without_disk_space()
    {
        await using var cluster = await StartAsync(keepsEligibleLeaders: true);
        SetFreeSpace(cluster, 2, (Reserve / 2) - 1);
        SetFreeSpace(cluster, 3, (Reserve / 2) - 1);
        await cluster.Nodes[1].AppendAsync(Orders, Batches.Plain());
        await cluster.WhenAsync("broker 1 is alone", () => cluster.Controller.Find(Orders).Isr is [1]);
        await cluster.CrashAsync(1, losesPower: false);
        cluster.Controller.Fence(1);
        await cluster.WhenAsync(
            "another one leads",
            () => cluster.LeaderOf(Orders)?.Find(Orders) is { Leadership.IsLeader: true },
            () => cluster.Describe(Orders));
    }

    [Fact]
    public async Task Leadership_moves_to_the_only_broker_with_disk_space()
    {
        await using var cluster = await StartAsync();
        SetFreeSpace(cluster, 1, Reserve - 1);
        SetFreeSpace(cluster, 2, Reserve - 1);
        Assert.Equal(ErrorCode.KafkaStorageError, (await cluster.Nodes[1].AppendAsync(Orders, Batches.Plain())).Error);
        await cluster.AppendAsync(Orders, Batches.Plain());
        Assert.Equal(3, cluster.Controller.Find(Orders).Leader);
    }

    /// <summary>
    /// A follower without disk space stays in the ISR until the controller removes it. It lacks the records that the
    /// leader accepts during that time.
    /// </summary>
    [Fact]
    public async Task Leadership_does_not_move_to_a_replica_that_lacks_acknowledged_records()
    {
        await using var cluster = await StartAsync();
        SetFreeSpace(cluster, 2, (Reserve / 2) - 1);
        Assert.Equal(ErrorCode.None, (await cluster.Nodes[1].AppendAsync(Orders, Batches.Plain(), acks: 0)).Error);
        SetFreeSpace(cluster, 1, Reserve - 1);
        await cluster.WhenAsync("broker 3 leads", async () =>
        {
            // Each rejected append makes the leader look for a successor again.
            await cluster.Nodes[1].AppendAsync(Orders, Batches.Plain(), acks: 0);
            return cluster.Controller.Find(Orders).Leader == 3;
        });
        await cluster.WhenAsync(
            "it has both records", () => cluster.LeaderOf(Orders)?.Find(Orders) is { Log.LogEndOffset: >= 2 });
    }

    [Fact]
    public async Task Transaction_markers_are_replicated_even_if_all_disks_are_low_on_space()
    {
        await using var cluster = await StartAsync();
        await cluster.AppendAsync(Orders, Batches.Idempotent(7, 0, 0, transactional: true));
        await cluster.WaitUntilInSyncAsync(Orders);
        Array.ForEach(TestCluster.Ids, id => SetFreeSpace(cluster, id, (Reserve / 2) - 1));
        var completion = new AppendCompletion();
        cluster.LeaderOf(Orders)!.Find(Orders)!.Actor.Tell(
            new ReplicaActor.Append(
                Batches.Marker(7, 0, commit: true), -1, completion, Origin: AppendOrigin.Coordinator),
            ActorRefs.NoSender);
        Assert.Equal(ErrorCode.None, (await completion.Task).Error);
        Assert.Equal(3, cluster.Controller.Find(Orders).Isr.Length);
    }

    private static async Task<TestCluster> StartAsync(
        int directories = 1, bool keepsEligibleLeaders = false, params (string Name, string Value)[] settings)
    {
        var cluster = TestCluster.Start(
            directories: directories, keepsEligibleLeaders: keepsEligibleLeaders,
            settings: [(DiskReserve.Setting, $"{Reserve}"), .. settings]);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        return cluster;
    }

    private static Guid GetDirectoryId(TestCluster cluster, int broker) =>
        cluster.Nodes[broker].Host.LogDirectories.Of(cluster.Nodes[broker].Find(Orders)!.Log).Identity.DirectoryId;

    private static void SetFreeSpace(TestCluster cluster, int broker, long free)
    {
        var disk = cluster.DiskOf(broker);
        disk.CapacityBytes = disk.UsedBytes + free;
        cluster.Nodes[broker].Host.DiskSpace.Measure();
    }
}
