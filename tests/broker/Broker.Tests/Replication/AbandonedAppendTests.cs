using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// A leader loses leadership while an appended batch awaits replication. The error code must not claim that the batch
/// was not written, because clients then resend it even with retries disabled.
/// </summary>
public sealed class AbandonedAppendTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Theory]
    [InlineData("another broker leads")]
    [InlineData("its disk fails")]
    [InlineData("it is assigned elsewhere")]
    public async Task A_pending_produce_fails_with_NotEnoughReplicasAfterAppend_when_leadership_is_lost(string what)
    {
        await using var cluster = TestCluster.Start();
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.WaitUntilInSyncAsync(Orders);
        cluster.Network.Isolate(1, [TestNetwork.Controller, 2, 3]);
        var node = cluster.Nodes[1];
        var replica = cluster.Nodes[1].Find(Orders)!;
        var waiting = ProduceAsync(node, replica.Id.TopicId);
        await cluster.WhenAsync("the batch is appended", () => replica.Log.LogEndOffset == 2);
        switch (what)
        {
            case "another broker leads":
                cluster.Controller.Elect(Orders, 2);
                break;
            case "its disk fails":
                cluster.DiskOf(1).FailIn(TestNode.PathOf(1));
                break;
            default:
                cluster.Controller.BeginReassignment(Orders, [2, 3]);
                break;
        }

        Assert.Equal(ErrorCode.NotEnoughReplicasAfterAppend, await waiting);
        Assert.Contains(
            await ProduceAsync(node, replica.Id.TopicId),
            (ErrorCode[])[ErrorCode.NotLeaderOrFollower, ErrorCode.KafkaStorageError]);
    }

    private static async Task<ErrorCode> ProduceAsync(TestNode node, Guid topicId)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 600_000,
            TopicData =
            [
                new()
                {
                    TopicId = topicId,
                    PartitionData = [new() { Index = 0, Records = new Records(Batches.Plain()) }],
                },
            ],
        };
        return ((ProduceResponse)await node.RequestAsync(ApiKey.Produce, request)).Responses[0].PartitionResponses[0].ErrorCode;
    }
}
