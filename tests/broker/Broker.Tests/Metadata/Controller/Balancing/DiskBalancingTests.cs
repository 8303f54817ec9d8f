using Milena.Metadata.Controller.Balancing;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Metadata.Controller.Balancing;

/// <summary>Each cluster starts with 24 partitions, all on brokers 1 to 3.</summary>
public sealed class DiskBalancingTests
{
    [Fact]
    public void A_small_new_broker_gets_only_what_fits()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        var disks = new DiskModel(cluster, id => id == 4 ? 100 : 1000, (_, _) => 10);

        disks.RunUntilIdle();

        Assert.Equal(7, cluster.Image.CountReplicas(4));
    }

    [Fact]
    public void Bytes_are_evened_out_together_with_the_replica_counts()
    {
        var cluster = BalancedCluster.Of(6).EnableBalancer();
        var disks = new DiskModel(cluster, _ => 10_000, (topic, index) => topic == "topic-0" && index < 6 ? 100 : 2);

        disks.RunUntilIdle();

        // Each broker has three of the 18 large replicas.
        Assert.All(cluster.Image.Brokers.Keys, id => Assert.InRange(disks.UsedOn(id), 300, 330));
        Assert.All(cluster.Image.Brokers.Keys, id => Assert.InRange(cluster.Image.CountReplicas(id), 11, 13));
        cluster.FailOver();
        Assert.Equal(0, cluster.RunBalancer());
    }

    [Fact]
    public void A_filling_disk_is_relieved_of_no_more_than_needed()
    {
        var cluster = BalancedCluster.Of(4).EnableBalancer();
        var disks = new DiskModel(cluster, _ => 1000, (_, _) => 10);
        disks.RunUntilIdle();
        Assert.Equal(180, disks.UsedOn(1));

        disks.Capacities[1] = 200;
        disks.RunUntilIdle();

        Assert.Equal(160, disks.UsedOn(1));
    }

    [Fact]
    public void A_filling_disk_is_left_alone_while_the_balancer_is_off_and_reported_if_no_broker_has_room()
    {
        var cluster = BalancedCluster.Of(4);
        var disks = new DiskModel(cluster, id => id == 1 ? 250 : 1000, (_, _) => 10);
        disks.RunUntilIdle();
        Assert.Equal(240, disks.UsedOn(1));

        disks.Capacities[4] = 10;
        cluster.EnableBalancer();
        disks.RunUntilIdle();

        Assert.Equal(["A disk of broker 1 is filling up, and no other broker has room"], cluster.LogMessages);
    }

    [Fact]
    public void A_decommission_says_that_the_rest_has_no_room_and_continues_when_it_has()
    {
        var cluster = BalancedCluster.Of(4);
        var disks = new DiskModel(cluster, id => id == 4 ? 200 : 1000, (_, _) => 10);
        cluster.Apply(Clusters.DecommissionRecord(3));

        disks.RunUntilIdle();

        var progress = Assert.Single(DecommissionProgress.Of(cluster.Image));
        Assert.Equal((6, 6, true), (progress.Replicas, progress.WithoutRoom, progress.IsStuck));
        Assert.StartsWith("6 partitions do not fit on the disks", Assert.Single(progress.Reasons));
        disks.Capacities[4] = 1000;
        disks.RunUntilIdle();
        Assert.Equal(0, cluster.Image.CountReplicas(3));
        Assert.Equal(0, BalancerRecords.CountUnplaced(cluster.Image, 3));
    }

    [Fact]
    public void A_move_is_cancelled_when_its_partition_outgrows_the_new_disk()
    {
        var cluster = BalancedCluster.Of(4, topics: 1, partitions: 1);
        var disks = new DiskModel(cluster, id => id == 4 ? 100 : 1000, (_, _) => 50);
        cluster.Apply(Clusters.DecommissionRecord(3));
        cluster.RunBalancer();
        cluster.RunBalancer();
        Assert.Single(cluster.Reassignments);

        disks.Capacities[4] = 40;
        cluster.RunUntilIdle(completesMoves: false);

        Assert.Empty(cluster.Reassignments);
        Assert.Equal(1, Assert.Single(DecommissionProgress.Of(cluster.Image)).WithoutRoom);
    }

    [Fact]
    public void A_broker_gets_no_replicas_until_it_reports_its_space()
    {
        var cluster = BalancedCluster.Of(4);
        var disks = new DiskModel(cluster, _ => 1000, (_, _) => 10) { Silent = { 4 } };
        cluster.Apply(Clusters.DecommissionRecord(3));
        disks.RunUntilIdle();
        Assert.Equal(0, cluster.Image.CountReplicas(4));
        Assert.Single(cluster.LogMessages, message => message.StartsWith("Broker 4 does", StringComparison.Ordinal));

        disks.Silent.Clear();
        disks.RunUntilIdle();

        Assert.Equal(24, cluster.Image.CountReplicas(4));
    }

    [Fact]
    public void A_broker_that_refuses_to_report_its_space_gets_replicas_with_a_warning()
    {
        var cluster = BalancedCluster.Of(4);
        cluster.DescribeLogDirs = _ => new DescribeLogDirsResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed };
        cluster.Apply(Clusters.DecommissionRecord(3));

        cluster.RunUntilIdle();

        Assert.Equal(24, cluster.Image.CountReplicas(4));
        Assert.Single(cluster.LogMessages, message => message.StartsWith("Broker 4 refuses", StringComparison.Ordinal));
    }
}
