using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Coordination;

/// <summary>
/// Tests a group coordinator whose broker has not yet learned that a topic was deleted and recreated.
/// </summary>
[Trait("Set", "Full")]
public sealed class RecreatedTopicOffsetTests
{
    private const string Topic = "orders";

    [Fact]
    public async Task Acknowledged_commits_are_kept_and_offsets_of_the_deleted_topic_are_not_returned()
    {
        // Node 1 is the only voter, so that the controller stays there.
        await using var cluster = new InProcessCluster(1);
        await cluster.StartAsync(1);
        var coordinator = await cluster.StartAsync(2);
        Create(TopicNames.ConsumerOffsets, broker: 2);
        Create(Topic, broker: 1);
        await Wait.UntilAsync(() => Commit(100) == ErrorCode.None, () => "the former topic has an offset");

        // Block metadata updates on node 2 while the topic is recreated.
        using var mayApply = new ManualResetEventSlim();
        var metadataBlocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        coordinator.Metadata.Observe(change =>
        {
            if (change.Image.FindTopic("the-last-that-node-2-hears-of") is not null && metadataBlocked.TrySetResult())
            {
                mayApply.Wait();
            }
        });
        ErrorCode committed;
        try
        {
            Create("the-last-that-node-2-hears-of", broker: 1);
            await metadataBlocked.Task.InTime();
            cluster.Ask<DeleteTopicsResponse>(
                1, ApiKey.DeleteTopics, 5, new DeleteTopicsRequest { TopicNames = [Topic], TimeoutMs = 30_000 });
            Create(Topic, broker: 1);
            var fetching = Task.Run(Fetch);
            committed = Commit(7);
            Assert.Null(await fetching);
        }
        finally
        {
            mayApply.Set();
        }

        await Wait.UntilAsync(
            () => committed == ErrorCode.None || Commit(7) == ErrorCode.None, () => "the commit is confirmed");
        await coordinator.Metadata.WhenAppliedAsync(cluster[1].Metadata.Current.Offset);
        long? offset = null;
        await Wait.UntilAsync(() => (offset = Fetch()) is not null, () => "the offset is told");
        Assert.Equal(7, offset);

        void Create(string name, int broker) =>
            Assert.Equal(ErrorCode.None, cluster.CreateTopic(1, new CreateTopicsRequest.CreatableTopic
            {
                Name = name,
                NumPartitions = -1,
                ReplicationFactor = -1,
                Assignments = [new() { BrokerIds = [broker] }],
            }).ErrorCode);

        ErrorCode Commit(long committedOffset) =>
            cluster.Ask<OffsetCommitResponse>(2, ApiKey.OffsetCommit, 9, new OffsetCommitRequest
            {
                GroupId = "readers",
                Topics = [new() { Name = Topic, Partitions = [new() { CommittedOffset = committedOffset }] }],
            }).Topics[0].Partitions[0].ErrorCode;

        long? Fetch() => cluster.Ask<OffsetFetchResponse>(2, ApiKey.OffsetFetch, 9, new OffsetFetchRequest
        {
            Groups = [new() { GroupId = "readers", Topics = [new() { Name = Topic, PartitionIndexes = [0] }] }],
        }).Groups[0] is { ErrorCode: ErrorCode.None } group ? group.Topics[0].Partitions[0].CommittedOffset : null;
    }
}
