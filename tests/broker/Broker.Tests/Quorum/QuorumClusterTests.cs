using System.Diagnostics;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Broker.Tests.Quorum;

/// <summary>Runs complete quorum replicas in one process, with real disks and loopback ports.</summary>
public sealed class QuorumClusterTests : IAsyncLifetime
{
    private readonly ITestOutputHelper _output;
    private readonly string _root = Directory.CreateTempSubdirectory("milena-quorum-").FullName;
    private readonly QuorumNode[] _nodes;
    private readonly VoterSet _initialVoters;

    public QuorumClusterTests(ITestOutputHelper output)
    {
        _output = output;
        _nodes = [.. Enumerable.Range(1, 3).Select(id => new QuorumNode(id, _root))];
        _initialVoters = VoterSet.Of(_nodes.Select(node => node.Voter));
    }

    public Task InitializeAsync() => Task.CompletedTask;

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
    public async Task Three_replicas_elect_a_leader_and_apply_the_same_records()
    {
        Start(_nodes);
        var leader = await QuorumNode.WaitForLeaderAsync(_nodes);
        var clock = Stopwatch.StartNew();
        for (var i = 0; i < 100; i++)
        {
            await leader.AppendAsync($"topic-{i}");
        }

        _output.WriteLine($"100 appends, one after another: {clock.Elapsed.TotalMilliseconds / 100:F1} ms each");
        foreach (var node in _nodes)
        {
            await node.WhenAsync(() => node.Topics.Count == 100, $"100 topics at node {node.Id}");
            Assert.Equal(Enumerable.Range(0, 100).Select(i => $"topic-{i}"), node.Topics);
        }

        var follower = _nodes.First(node => node != leader);
        Assert.Throws<NotControllerException>(() => follower.Log!.Append(leader.LeadsInEpoch, [new NoOpRecord()]));
    }

    [Fact]
    public async Task Killing_the_leader_elects_a_new_one_and_loses_no_records()
    {
        Start(_nodes);
        var killed = await QuorumNode.WaitForLeaderAsync(_nodes);
        await killed.AppendAsync("before");
        var clock = Stopwatch.StartNew();
        await killed.KillAsync();
        QuorumNode[] others = [.. _nodes.Where(node => node != killed)];
        var leader = await QuorumNode.WaitForLeaderAsync(others);
        await leader.AppendAsync("after");
        _output.WriteLine($"killed to the next decision: {clock.ElapsedMilliseconds} ms");
        Start(killed);
        await killed.WhenAsync(
            () => killed.Topics.SequenceEqual(["before", "after"]), "both topics at the replica that came back");
    }

    [Fact]
    public async Task A_leader_that_stops_hands_over_at_once()
    {
        Start(_nodes);
        var stopped = await QuorumNode.WaitForLeaderAsync(_nodes);
        await stopped.AppendAsync("before");
        var epoch = stopped.LeadsInEpoch;
        await stopped.StopAsync();

        // Check for EndQuorumEpoch. A new leader would not prove a handover, because a crash also causes an election.
        QuorumNode[] others = [.. _nodes.Where(node => node != stopped)];
        foreach (var node in others)
        {
            var resignations = node.ReceivedRequests.OfType<EndQuorumEpochRequest>()
                .Select(request => request.Topics[0].Partitions[0]);
            var resignation = Assert.Single(resignations, ended => ended.LeaderEpoch == epoch);
            Assert.Equal(
                others.Select(other => other.Id),
                resignation.PreferredCandidates.Select(next => next.CandidateId).Order());
        }

        var leader = await QuorumNode.WaitForLeaderAsync(others);
        await leader.AppendAsync("after");
        Assert.Equal(["before", "after"], leader.Topics);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task All_records_survive_killing_every_replica_at_once()
    {
        Start(_nodes);
        var leader = await QuorumNode.WaitForLeaderAsync(_nodes);
        for (var i = 0; i < 20; i++)
        {
            await leader.AppendAsync($"topic-{i}");
        }

        await Task.WhenAll(_nodes.Select(node => node.KillAsync()));
        Start(_nodes);
        leader = await QuorumNode.WaitForLeaderAsync(_nodes);
        await leader.AppendAsync("after");
        foreach (var node in _nodes)
        {
            await node.WhenAsync(() => node.Topics.Count == 21, $"21 topics at node {node.Id}");
            Assert.Equal([.. Enumerable.Range(0, 20).Select(i => $"topic-{i}"), "after"], node.Topics);
        }
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_minority_commits_nothing()
    {
        foreach (var node in _nodes)
        {
            // Use the short default fetch timeout, after which a leader without followers resigns.
            node.Settings = new QuorumSettings();
        }

        Start(_nodes);
        var leader = await QuorumNode.WaitForLeaderAsync(_nodes);
        await Task.WhenAll(_nodes.Where(node => node != leader).Select(node => node.KillAsync()));
        long offset;
        try
        {
            offset = leader.Log!.Append(
                leader.LeadsInEpoch, [new TopicRecord { Name = "alone", TopicId = Guid.NewGuid() }]);
        }
        catch (NotControllerException)
        {
            // The leader has already resigned.
            offset = leader.Log!.EndOffset;
        }

        await leader.WhenAsync(() => leader.LeadsInEpoch == 0, "a leader without followers to resign");
        Assert.DoesNotContain("alone", leader.Topics);
        Assert.True(leader.Log.Status.HighWatermark <= offset, "the high watermark moved without a majority");
    }

    [Fact]
    public async Task A_single_node_log_can_be_reopened_as_a_quorum_and_grown_to_three_voters()
    {
        await WriteAsQuorumOfOneAsync(Path.Combine(_root, "node-1"), cut: false, "old");
        var quorumNode = _nodes[0];
        quorumNode.Start(VoterSet.Of(quorumNode.Voter));
        await QuorumNode.WaitForLeaderAsync(quorumNode);
        await quorumNode.AppendAsync("new");
        Assert.Equal(["old", "new"], quorumNode.Topics);
        foreach (var newcomer in _nodes[1..])
        {
            newcomer.Start(VoterSet.Empty, quorumNode.Voter.Peer);
            var response = await quorumNode.Log!.RequestAsync(CreateAddVoterRequest(newcomer), CancellationToken.None);
            Assert.Equal(ErrorCode.None, Assert.IsType<AddRaftVoterResponse>(response).ErrorCode);
        }

        await QuorumNode.WhenAsync(
            _nodes, () => _nodes.All(node => node.Log!.Status.Voters.Count == 3), "three voters at every replica");
        await quorumNode.KillAsync();
        var leader = await QuorumNode.WaitForLeaderAsync(_nodes[1..]);
        await leader.AppendAsync("without the first");
        Assert.Equal(["old", "new", "without the first"], leader.Topics);
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task DescribeQuorum_lists_voters_and_observers_on_the_leader_and_fails_on_followers()
    {
        Start(_nodes);
        var leader = await QuorumNode.WaitForLeaderAsync(_nodes);
        await using var observer = new QuorumNode(9, _root);
        observer.Start(VoterSet.Empty, leader.Voter.Peer);
        var before = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await leader.AppendAsync("topic");
        var request = new DescribeQuorumRequest
        {
            Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new()] }],
        };
        var end = leader.Log!.EndOffset;
        var described = await Wait.UntilAsync(
            async () => Assert.IsType<DescribeQuorumResponse>(
                await observer.Transport.SendAsync(leader.Voter.Peer, request, Wait.Timeout))
                .Topics[0].Partitions[0],
            quorum => quorum.Observers.Count == 1 && quorum.CurrentVoters.Concat(quorum.Observers)
                .All(replica => replica.LogEndOffset == end && replica.LastCaughtUpTimestamp >= before));
        Assert.Equal(
            (leader.Id, leader.LeadsInEpoch, end),
            (described.LeaderId, described.LeaderEpoch, described.HighWatermark));
        Assert.Equal(
            _nodes.Select(node => node.Voter.Key),
            described.CurrentVoters.Select(voter => new ReplicaKey(voter.ReplicaId, voter.ReplicaDirectoryId)));
        Assert.Equal(
            observer.Voter.Key,
            new ReplicaKey(described.Observers[0].ReplicaId, described.Observers[0].ReplicaDirectoryId));
        Assert.All(
            described.CurrentVoters,
            voter => Assert.True(
                voter.LastFetchTimestamp >= voter.LastCaughtUpTimestamp,
                $"voter {voter.ReplicaId} caught up after it had fetched"));
        var follower = _nodes.First(node => node != leader);
        Assert.Equal(
            ErrorCode.NotLeaderOrFollower,
            Assert.IsType<DescribeQuorumResponse>(await follower.Log!.RequestAsync(request, CancellationToken.None))
                .ErrorCode);
    }

    [Fact]
    public async Task Any_replica_forwards_admin_requests_to_the_leader()
    {
        Start(_nodes);
        var leader = await QuorumNode.WaitForLeaderAsync(_nodes);
        await leader.AppendAsync("topic");
        await using var newcomer = new QuorumNode(4, _root);
        newcomer.Start(VoterSet.Empty, leader.Voter.Peer);
        await QuorumNode.WhenAsync(
            _nodes.Append(newcomer),
            () => _nodes.Append(newcomer).All(node => node.Log!.Status.LeaderId == leader.Id),
            "everybody to know the leader");
        foreach (var node in _nodes.Append(newcomer))
        {
            var described = await node.Log!.QueryLeaderAsync<DescribeQuorumResponse>(
                new DescribeQuorumRequest
                {
                    Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new()] }],
                },
                Wait.Timeout);
            Assert.Equal(leader.Id, described.Topics[0].Partitions[0].LeaderId);
        }

        Assert.Equal(
            ErrorCode.None,
            (await newcomer.Log!.QueryLeaderAsync<AddRaftVoterResponse>(CreateAddVoterRequest(newcomer), Wait.Timeout))
                .ErrorCode);
        await newcomer.WhenAsync(() => newcomer.Log.Status.IsVoter, "the newcomer to hear that it votes");
        var removal = new RemoveRaftVoterRequest
        {
            ClusterId = null,
            VoterId = 4,
            VoterDirectoryId = newcomer.Voter.Key.DirectoryId,
        };
        Assert.Equal(
            ErrorCode.None,
            (await newcomer.Log.QueryLeaderAsync<RemoveRaftVoterResponse>(removal, Wait.Timeout)).ErrorCode);
        await newcomer.WhenAsync(() => !newcomer.Log.Status.IsVoter, "the newcomer to hear that it votes no more");
    }

    [Fact]
    public async Task QueryLeaderAsync_throws_if_no_leader_is_known()
    {
        _nodes[0].Start(_initialVoters);
        await Assert.ThrowsAsync<NotControllerException>(
            () => _nodes[0].Log!.QueryLeaderAsync<DescribeQuorumResponse>(new DescribeQuorumRequest(), Wait.Timeout));
    }

    [Fact]
    public async Task Adding_an_unreachable_voter_fails_before_the_request_timeout()
    {
        Start(_nodes);
        var leader = await QuorumNode.WaitForLeaderAsync(_nodes);
        await leader.AppendAsync("topic");
        var unreachable = new QuorumNode(4, _root);
        await unreachable.DisposeAsync();
        var response =
            await leader.Log!.QueryLeaderAsync<AddRaftVoterResponse>(CreateAddVoterRequest(unreachable), Wait.Timeout);
        Assert.Equal(ErrorCode.RequestTimedOut, response.ErrorCode);
        Assert.StartsWith("Nothing responds at ", response.ErrorMessage);
    }

    [Fact]
    public async Task DescribeQuorum_rejects_anything_but_the_metadata_partition()
    {
        var node = _nodes[0];
        node.Start(VoterSet.Of(node.Voter));
        await QuorumNode.WaitForLeaderAsync(node);
        foreach (var (topic, partitions)
            in new (string, int[])[]
            {
                (TopicNames.ClusterMetadata, [1]),
                (TopicNames.ClusterMetadata, [0, 1]),
                ("other", [0]),
            })
        {
            var described = await node.Log!.QueryLeaderAsync<DescribeQuorumResponse>(
                new DescribeQuorumRequest
                {
                    Topics =
                    [
                        new()
                        {
                            TopicName = topic,
                            Partitions =
                            [
                                .. partitions.Select(
                                    index => new DescribeQuorumRequest.PartitionData { PartitionIndex = index }),
                            ]
                        }
                    ]
                },
                Wait.Timeout);
            Assert.All(
                described.Topics.Single().Partitions,
                partition => Assert.Equal(ErrorCode.UnknownTopicOrPartition, partition.ErrorCode));
            Assert.Equal((partitions.Length, 0), (described.Topics[0].Partitions.Count, described.Nodes.Count));
        }
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task A_leader_removed_from_the_voters_is_replaced_and_becomes_an_observer()
    {
        foreach (var node in _nodes)
        {
            // The other voters start an election after this time without contact with the leader.
            node.Settings = QuorumNode.LongTimeouts with { FetchTimeoutMs = 4000 };
        }

        Start(_nodes);
        var removed = await QuorumNode.WaitForLeaderAsync(_nodes);
        var response = await removed.Log!.RequestAsync(
            new RemoveRaftVoterRequest
            {
                ClusterId = "cluster",
                VoterId = removed.Id,
                VoterDirectoryId = removed.Voter.Key.DirectoryId,
            },
            CancellationToken.None);
        Assert.Equal(ErrorCode.None, Assert.IsType<RemoveRaftVoterResponse>(response).ErrorCode);
        var leader = await QuorumNode.WaitForLeaderAsync([.. _nodes.Where(node => node != removed)]);
        await leader.AppendAsync("without it");
        await removed.WhenAsync(
            () => removed.Topics.Contains("without it"), "the observer that was a leader to hear of it");
        Assert.False(removed.Log.Status.IsVoter);
    }

    [Fact]
    public async Task New_voters_bootstrap_from_a_snapshot_if_the_start_of_the_log_was_deleted()
    {
        // A small fetch size makes the snapshot transfer take many requests.
        var nodes = Enumerable.Range(4, 3)
            .Select(
                id => new QuorumNode(id, _root) { Settings = QuorumNode.LongTimeouts with { FetchMaxBytes = 1000 } })
            .ToArray();
        try
        {
            string[] old = [.. Enumerable.Range(0, 300).Select(i => $"old-{i:D3}")];
            await WriteAsQuorumOfOneAsync(Path.Combine(_root, "node-4"), cut: true, old);
            var quorumNode = nodes[0];
            quorumNode.Start(VoterSet.Of(quorumNode.Voter));
            await QuorumNode.WaitForLeaderAsync(quorumNode);
            Assert.Equal(1, quorumNode.Snapshots);
            Assert.True(
                quorumNode.Log!.Status.StartOffset >= 299, $"the log begins at {quorumNode.Log.Status.StartOffset}");
            await quorumNode.AppendAsync("new");
            foreach (var newcomer in nodes[1..])
            {
                newcomer.Start(VoterSet.Empty, quorumNode.Voter.Peer);
                var response =
                    await quorumNode.Log!.RequestAsync(CreateAddVoterRequest(newcomer), CancellationToken.None);
                Assert.Equal(ErrorCode.None, Assert.IsType<AddRaftVoterResponse>(response).ErrorCode);
                await newcomer.WhenAsync(() => newcomer.Topics.Contains("new"), $"everything at node {newcomer.Id}");
                Assert.Equal(1, newcomer.Snapshots);
                Assert.Equal(quorumNode.Log.Status.StartOffset, newcomer.Log!.Status.StartOffset);
            }

            await quorumNode.KillAsync();
            var leader = await QuorumNode.WaitForLeaderAsync(nodes[1..]);
            await leader.AppendAsync("without the first");
            await Task.WhenAll(nodes[1..].Select(node => node.KillAsync()));
            foreach (var node in nodes)
            {
                // Pass no initial voters, so that the node must recover them from its log and snapshot.
                node.Start(VoterSet.Empty);
            }

            foreach (var node in nodes)
            {
                await node.WhenAsync(
                    () => node.Topics.Contains("without the first"),
                    $"everything at node {node.Id} after a restart of all");
                Assert.Equal([.. old, "new", "without the first"], node.Topics);
                Assert.Equal([4, 5, 6], node.Log!.Status.Voters.All.Select(voter => voter.Key.Id));
            }
        }
        finally
        {
            foreach (var node in nodes)
            {
                await node.DisposeAsync();
            }
        }
    }

    private static AddRaftVoterRequest CreateAddVoterRequest(QuorumNode node) => new()
    {
        ClusterId = "cluster",
        TimeoutMs = 600_000,
        VoterId = node.Id,
        VoterDirectoryId = node.Voter.Key.DirectoryId,
        Listeners = [new() { Name = "QUORUM", Host = "127.0.0.1", Port = (ushort)node.Port }],
    };

    /// <param name="cut">Whether to snapshot all but the last topic, and delete the log before the snapshot.</param>
    private static async Task WriteAsQuorumOfOneAsync(string path, bool cut, params string[] topics)
    {
        var listener = new Nobody();
        var environment = new LogEnvironment(PhysicalDisk.Instance, TimeProvider.System, new Random(1), listener);
        Assert.True(LogDirectory.TryOpen(path, "cluster", 1, environment, out var directory, out var problem), problem);
        using (directory)
        {
            var log = LocalMetadataLog.Open(
                directory!, environment, new MetadataLogSettings { MaxRetentionBytes = cut ? 0 : -1 });
            log.Start(listener);
            foreach (var topic in topics)
            {
                if (cut && topic == topics[^1])
                {
                    await listener.Store.WhenAppliedAsync(log.EndOffset - 1).InTime();
                    log.WriteSnapshot(listener.Store.Current);
                }

                log.Append(listener.Epoch, [new TopicRecord { Name = topic, TopicId = Guid.NewGuid() }]);
            }

            await log.DisposeAsync();
        }
    }

    private void Start(params QuorumNode[] nodes)
    {
        foreach (var node in nodes)
        {
            node.Start(_initialVoters);
        }
    }

    /// <summary>A minimal log listener that applies commits to a store.</summary>
    private sealed class Nobody : IMetadataLogListener, IDiskErrorSink
    {
        public int Epoch { get; private set; }

        public MetadataStore Store { get; } = new();

        public void Committed(IReadOnlyList<IMessage> records, long lastOffset, int epoch, bool isSnapshot) =>
            Store.Apply(records, lastOffset, epoch, isSnapshot);

        public void BecameLeader(int epoch) => Epoch = epoch;

        public void LostLeadership(Exception? cause)
        {
        }

        public void DiskFailed(string logDirectory, Exception error) => Assert.Fail($"The disk failed: {error}");
    }
}
