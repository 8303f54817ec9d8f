using Milena.Host.Configuration;
using Milena.Model;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Recovery;

/// <summary>Tests nodes that return without their disks, or at other addresses.</summary>
[Trait("Set", "Full")]
public sealed class ReturningNodeTests
{
    [SkippableTheory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Initial_voters_with_new_disks_bootstrap_no_second_cluster(int initialVoters)
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts several nodes, which listen for 2 s.");
        Skip.IfNot(OperatingSystem.IsLinux(), "It needs a second loopback address.");
        await using var cluster = new InProcessCluster();
        var first = Enumerable.Range(1, initialVoters).ToList();
        var join = string.Join(',', first.Select(AddressOf));
        await Task.WhenAll(Enumerable.Range(1, initialVoters + 1).Select(id => StartAsync(id, new CapturedLogs())));
        var clusterId = cluster[1].ClusterId;
        await Task.WhenAll(first.Select(cluster.StopAsync));
        first.ForEach(id => Directory.Delete(cluster.FolderOf(id), recursive: true));

        using var logs = new CapturedLogs();
        first.ForEach(id => StartAsync(id, logs));

        Assert.Contains(clusterId, await logs.WhenLoggedAsync("It joins that cluster"));
        await logs.WhenLoggedAsync("milena cluster recover");
        await Wait.UntilAsync(
            () => cluster[initialVoters + 1].Health.NotReady() is [var reason]
                && reason.Contains("has another disk", StringComparison.Ordinal),
            () => "the survivor says what it waits for");

        string AddressOf(int id) => $"127.0.0.2:{cluster.ClusterPortOf(id)}";

        Task StartAsync(int id, CapturedLogs nodeLogs) =>
            cluster.StartAsync(id, nodeLogs, join: join, more: ["--cluster-listen", AddressOf(id)]);
    }

    [Fact]
    public async Task A_second_cluster_ends_when_the_first_one_returns()
    {
        await using var cluster = new InProcessCluster(1);
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        var clusterId = cluster[1].ClusterId;
        await cluster.StopAsync(2);
        await cluster.StopAsync(1);
        Directory.Delete(cluster.FolderOf(1), recursive: true);
        var second = await cluster.StartAsync(1);

        var survivor = cluster.StartAsync(2);

        Assert.Contains($"The cluster {clusterId} expects its node 1", (await second.Ended.InTime()).Reason);
        await cluster.StopAsync(1);
        await Assert.ThrowsAsync<StartupException>(() => cluster.StartAsync(1));
        Assert.False(survivor.IsCompleted);
    }

    [SkippableFact]
    public async Task All_nodes_return_at_new_addresses()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts three nodes twice.");
        int[] ids = [1, 2, 3];
        await using var cluster = await InProcessCluster.StartedAsync(3);
        Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, "kept", replicationFactor: 3).ErrorCode);
        await cluster.UntilProducedAsync(1, "kept");
        await Task.WhenAll(ids.Select(cluster.StopAsync));

        var join = string.Join(',', ids.Select(id => $"127.0.0.1:{cluster.ClusterPortOf(10 + id)}"));
        await Task.WhenAll(
            ids.Select(id => cluster.StartAsync(id, clusterPort: cluster.ClusterPortOf(10 + id), join: join)));

        await cluster.UntilProducedAsync(1, "kept");
        await Wait.UntilAsync(
            () => cluster[1].Context.Broker!.Quorum.Voters.All.All(
                voter => voter.Peer.Port == cluster.ClusterPortOf(10 + voter.Key.Id) + 1),
            () => "the log has the new addresses");
    }
}
