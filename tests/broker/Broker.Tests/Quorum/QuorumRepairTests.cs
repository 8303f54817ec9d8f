using Milena.Metadata.Quorum;
using Milena.Support;

namespace Milena.Broker.Tests.Quorum;

/// <summary>Three replicas with real disks and ports, of which one is damaged.</summary>
public sealed class QuorumRepairTests : IAsyncLifetime
{
    private readonly string _root = Directory.CreateTempSubdirectory("milena-repair-").FullName;
    private readonly QuorumNode[] _nodes;
    private readonly VoterSet _voters;

    public QuorumRepairTests()
    {
        _nodes = [.. Enumerable.Range(1, 3).Select(id => new QuorumNode(id, _root))];
        _voters = VoterSet.Of(_nodes.Select(node => node.Voter));
    }

    public Task InitializeAsync()
    {
        Array.ForEach(_nodes, node => node.Start(_voters));
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        foreach (var node in _nodes)
        {
            await node.DisposeAsync();
        }

        Directory.Delete(_root, recursive: true);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_voter_that_lost_its_log_does_not_elect_a_lagging_voter_and_recovers_from_the_intact_one()
    {
        var (leader, damaged, lagging) = await CommitWithOneFollowerStoppedAsync();
        await damaged.StopAsync();
        await leader.KillAsync();
        Directory.Delete(FolderOf(damaged), recursive: true);
        damaged.Start(_voters);
        lagging.Start(_voters);
        await lagging.WhenAsync(
            () => lagging.Log!.Status.Role != QuorumRole.Unattached, "the lagging voter to ask for votes");
        await lagging.WhenAsync(
            () => lagging.Log!.Status.Role is QuorumRole.Unattached or QuorumRole.Leader, "its election to end");
        Assert.Null(lagging.Log!.Status.LeaderId);
        leader.Start(_voters);
        await QuorumNode.WhenAsync(
            _nodes,
            () => _nodes.All(node => node.Topics.SequenceEqual(["first", "second"])),
            "both topics at every replica");
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_leader_that_finds_damage_while_it_serves_stops_and_is_repaired_by_the_next_leader()
    {
        var (leader, _, lagging) = await CommitWithOneFollowerStoppedAsync();
        var segment = Directory.GetFiles(FolderOf(leader), "*.log").Single();
        using (var file =
            new FileStream(segment, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete))
        {
            file.Seek(-10, SeekOrigin.End);
            file.Write("0123456789"u8);
        }

        lagging.Start(_voters);
        await leader.WhenAsync(() => leader.Log!.Failure is not null, "the leader to find the damage");
        Assert.IsType<MetadataDamagedException>(leader.Log!.Failure);
        await leader.StopAsync();
        await QuorumNode.WaitForLeaderAsync([.. _nodes.Where(node => node != leader)]);
        leader.Start(_voters);
        await QuorumNode.WhenAsync(
            _nodes,
            () => _nodes.All(node => node.Topics.SequenceEqual(["first", "second"])),
            "both topics at every replica");
    }

    [Fact]
    public async Task The_scrubber_passes_intact_files_and_stops_a_replica_whose_snapshot_is_damaged()
    {
        var leader = await QuorumNode.WaitForLeaderAsync(_nodes);
        using var scrubber = leader.StartScrubber();
        for (var round = 0; round < 5; round++)
        {
            await leader.AppendAsync($"topic-{round}");
            leader.Log!.WriteSnapshot(leader.Store.Current);
            await scrubber.NextPass().InTime();
        }

        Assert.Null(leader.Log!.Failure);
        var snapshot = Directory.GetFiles(FolderOf(leader), "*.checkpoint").Max(StringComparer.Ordinal)!;
        using (var file =
            new FileStream(snapshot, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete))
        {
            file.Seek(-10, SeekOrigin.End);
            file.Write("0123456789"u8);
        }

        await leader.WhenAsync(() => leader.Log.Failure is not null, "the scrubber to find the damage");
        Assert.IsType<MetadataDamagedException>(leader.Log.Failure);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task The_scrubber_stops_a_replica_whose_newest_snapshot_is_deleted(int snapshots)
    {
        var leader = await QuorumNode.WaitForLeaderAsync(_nodes);
        for (var round = 0; round < snapshots; round++)
        {
            await leader.AppendAsync($"topic-{round}");
            leader.Log!.WriteSnapshot(leader.Store.Current);
        }

        File.Delete(Directory.GetFiles(FolderOf(leader), "*.checkpoint").Max(StringComparer.Ordinal)!);
        using var scrubber = leader.StartScrubber();

        await leader.WhenAsync(() => leader.Log!.Failure is not null, "the scrubber to miss the snapshot");
        Assert.IsType<MetadataDamagedException>(leader.Log!.Failure);
    }

    private async Task<(QuorumNode Leader, QuorumNode Follower, QuorumNode Lagging)> CommitWithOneFollowerStoppedAsync()
    {
        var leader = await QuorumNode.WaitForLeaderAsync(_nodes);
        var followers = _nodes.Where(node => node != leader).ToList();
        await leader.AppendAsync("first");
        await followers[1].StopAsync();
        await leader.AppendAsync("second");
        return (leader, followers[0], followers[1]);
    }

    private string FolderOf(QuorumNode node) => Path.Combine(_root, $"node-{node.Id}", "__cluster_metadata-0");
}
