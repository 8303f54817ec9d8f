using System.Collections.Concurrent;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests the group state that a new coordinator restores from its log after a failover.</summary>
public sealed class GroupFailoverTests
{
    private const string Topic = TestCluster.Topic;

    [Fact]
    public async Task Commits_and_deletions_survive_a_failover()
    {
        await using var cluster = TestCluster.Start(partitions: 2);
        await using var groups = new TestGroups(cluster);
        await groups.CommitAsync("gone", Topic, 0, 7);
        await groups.CommitAsync("kept", Topic, 0, 8);
        await groups.CommitAsync("kept", Topic, 1, 9);
        await groups.RequestAsync<DeleteGroupsResponse>(
            ApiKey.DeleteGroups,
            new DeleteGroupsRequest { GroupsNames = ["gone"] },
            2,
            response => response.Results.Single().ErrorCode);
        var deleteOne = new OffsetDeleteRequest
        {
            GroupId = "kept",
            Topics = [new() { Name = Topic, Partitions = [new() { PartitionIndex = 0 }] }],
        };
        await groups.RequestAsync<OffsetDeleteResponse>(
            ApiKey.OffsetDelete, deleteOne, 0, response => response.ErrorCode);

        cluster.Controller.Elect(TestGroups.Offsets, 2);

        Assert.Equal((-1, 9), (await groups.FetchAsync("kept", Topic, 0), await groups.FetchAsync("kept", Topic, 1)));
        var listed = await groups.RequestAsync<ListGroupsResponse>(
            ApiKey.ListGroups, new ListGroupsRequest(), 5, response => response.ErrorCode);
        Assert.Equal(["kept"], listed.Groups.Select(group => group.GroupId));
    }

    [Fact]
    public async Task A_member_must_repeat_its_commit_while_the_topic_may_have_been_recreated()
    {
        await using var cluster = TestCluster.Start();
        await using var groups = new TestGroups(cluster);
        await groups.CommitAsync("group", Topic, 0, 7);
        var request = new OffsetCommitRequest
        {
            GroupId = "group",
            GenerationIdOrMemberEpoch = 1,
            MemberId = "member",
            Topics = [new() { Name = Topic, Partitions = [new() { CommittedOffset = 8 }] }],
        };
        groups.CanCatchUp = false;

        var response = await groups.SendAsync<OffsetCommitResponse>(ApiKey.OffsetCommit, request, version: 9);

        Assert.Equal(ErrorCode.CoordinatorNotAvailable, response.Topics.Single().Partitions.Single().ErrorCode);
    }

    [Fact]
    public async Task The_log_is_not_read_on_thread_pool_threads()
    {
        await using var cluster = TestCluster.Start();
        await using var groups = new TestGroups(cluster);
        await groups.CommitAsync("group", Topic, 0, 7);
        await cluster.WaitUntilInSyncAsync(TestGroups.Offsets);
        var readers = new ConcurrentQueue<(string Path, bool IsShared)>();
        cluster.DiskOf(2).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Read)
            {
                readers.Enqueue((path, Thread.CurrentThread.IsThreadPoolThread));
            }
        };

        cluster.Controller.Elect(TestGroups.Offsets, 2);

        Assert.Equal(7, await groups.FetchAsync("group", Topic, 0));
        Assert.NotEmpty(readers);
        Assert.DoesNotContain(readers, reader => reader.IsShared);
    }

    [Fact]
    public async Task The_load_completes_if_the_log_moves_to_another_directory_meanwhile()
    {
        // Enough commits to fill more than one segment.
        const int count = 60;
        await using var cluster = TestCluster.Start(directories: 2);
        await using var groups = new TestGroups(cluster);
        foreach (var offset in Enumerable.Range(0, count))
        {
            await groups.CommitAsync($"group-{offset}", Topic, 0, offset);
        }

        await cluster.WaitUntilInSyncAsync(TestGroups.Offsets);
        var node = cluster.Nodes[2];
        var replica = node.Find(TestGroups.Offsets)!;
        var from = Path.GetDirectoryName(replica.Log.Folder);
        var isRead = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var hasMoved = new ManualResetEventSlim();
        cluster.DiskOf(2).Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Read
                && path.Contains(TestGroups.Offsets.ToString(), StringComparison.Ordinal)
                && isRead.TrySetResult())
            {
                hasMoved.Wait();
            }
        };
        cluster.Controller.Elect(TestGroups.Offsets, 2);
        await isRead.Task.InTime();
        Assert.Equal(
            ErrorCode.None,
            node.Host.MoveReplica(TestGroups.Offsets, TestNode.PathOf(from == TestNode.PathOf(1) ? 2 : 1)));
        await cluster.WhenAsync("the log has moved", () => Path.GetDirectoryName(replica.Log.Folder) != from);
        hasMoved.Set();

        foreach (var offset in Enumerable.Range(0, count))
        {
            Assert.Equal(offset, await groups.FetchAsync($"group-{offset}", Topic, 0));
        }
    }
}
