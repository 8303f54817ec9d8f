using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Handlers;
using Milena.Broker.Producing;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Tests a broker that the metadata already names as leader, but whose replica has not started yet.
/// </summary>
public sealed class PendingLeaderTests
{
    [Fact]
    public async Task Batches_received_before_the_replica_starts_are_appended_in_order()
    {
        var responses = new List<Task<IResponseMessage>>();
        await using var cluster = Start(node =>
        {
            for (var request = 0; request < 5; request++)
            {
                responses.Add(node.RequestAsync(ApiKey.Produce, CreateProduceRequest(TestCluster.Topic), version: 12));
            }
        });
        Assert.Equal(
            [(ErrorCode.None, 0), (ErrorCode.None, 1), (ErrorCode.None, 2), (ErrorCode.None, 3), (ErrorCode.None, 4)],
            (await Task.WhenAll(responses)).Select(GetProduceOutcome));
    }

    [Fact]
    public async Task Metadata_reports_the_broker_as_leader_before_its_replica_starts()
    {
        Task<IResponseMessage?>? response = null;
        await using var cluster = Start(
            node => response = new MetadataHandler(node.Context, new TopicAutoCreation(node.Context))
                .HandleAsync(TestNode.CreateRequestContext(ApiKey.Metadata), new MetadataRequest { Topics = null })
                .AsTask());
        var partition = ((MetadataResponse)(await response!)!).Topics[0].Partitions[0];
        Assert.Equal((ErrorCode.None, 1), (partition.ErrorCode, partition.LeaderId));
    }

    [Fact]
    public async Task A_batch_is_rejected_if_the_replica_does_not_start_within_a_second()
    {
        var clock = new FakeTimeProvider();
        await using var cluster = Start(_ => { });
        cluster.Controller.CreateTopic("elsewhere", partitions: 1, replicas: [2]);
        // The handler acts as broker 2 but uses the replicas of broker 1, which does not host the topic.
        var handler = new ProduceHandler(cluster.Nodes[1].Context with { BrokerId = 2, Time = clock });
        var response = handler.HandleAsync(
            TestNode.CreateRequestContext(ApiKey.Produce, version: 12), CreateProduceRequest("elsewhere")).AsTask();
        clock.Advance(TimeSpan.FromMilliseconds(999));
        Assert.False(response.IsCompleted);
        clock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal((ErrorCode.NotLeaderOrFollower, -1), GetProduceOutcome((await response)!));
    }

    /// <param name="beforeItLeads">
    /// Runs when broker 1 receives the metadata that makes it leader, before its replicas are updated.
    /// </param>
    /// <remarks>
    /// Uses a fake clock, because a busy machine may exceed the one second that requests wait for the replica.
    /// </remarks>
    private static TestCluster Start(Action<TestNode> beforeItLeads) =>
        TestCluster.Start(clockOfFirst: new FakeTimeProvider(DateTimeOffset.UtcNow), prepare: node =>
        {
            if (node.Id == 1)
            {
                node.Metadata.Observe(change =>
                {
                    if (change.ChangedTopics.Count > 0 && node.Find(new TopicPartition(TestCluster.Topic, 0)) is null
                        && change.Image.TopicsByName.Count == 1)
                    {
                        beforeItLeads(node);
                    }
                });
            }
        });

    private static ProduceRequest CreateProduceRequest(string topic) => new()
    {
        Acks = 1,
        TimeoutMs = 30_000,
        TopicData = [new() { Name = topic, PartitionData = [new() { Records = new Records(Batches.Plain()) }] }],
    };

    private static (ErrorCode Error, long BaseOffset) GetProduceOutcome(IResponseMessage response)
    {
        var partition = ((ProduceResponse)response).Responses[0].PartitionResponses[0];
        return (partition.ErrorCode, partition.BaseOffset);
    }
}
