using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Partitions;

/// <summary>Requests of one connection that are sent without waiting for responses.</summary>
public sealed class PipelinedRequestTests
{
    private const int Rounds = 20;

    [Fact]
    public async Task A_pipelined_request_sees_the_effects_of_earlier_requests()
    {
        await using var cluster = new InProcessCluster(1);
        var node = await cluster.StartAsync(1);
        using var client = new WireClient("127.0.0.1", node.Bound[0].Port);
        for (var round = 0; round < Rounds; round++)
        {
            var topic = $"topic-{round}";
            var describe = (ApiKey.Metadata, (short)12,
                new MetadataRequest { AllowAutoTopicCreation = false, Topics = [new() { Name = topic }] });
            var earliest = (ApiKey.ListOffsets, (short)7, CreateEarliestOffsetRequest(topic));
            var created = client.RequestPipelined(
                (ApiKey.CreateTopics, 7,
                    new CreateTopicsRequest
                    {
                        TimeoutMs = 20_000,
                        Topics = [new() { Name = topic, NumPartitions = 1, ReplicationFactor = 1 }],
                    }),
                describe);
            Assert.Equal(ErrorCode.None, ((MetadataResponse)created[1]!).Topics[0].ErrorCode);

            // A produce request waits only briefly for a new leader, which may not be enough on a busy machine.
            cluster.AwaitLeaders(1, topic);
            var trimmed = client.RequestPipelined(
                (ApiKey.Produce, 9, CreateProduceRequest(topic)),
                (ApiKey.Produce, 9, CreateProduceRequest(topic)),
                (ApiKey.DeleteRecords, 2, CreateDeleteAllRecordsRequest(topic)),
                earliest);
            Assert.Equal(2, ((ListOffsetsResponse)trimmed[3]!).Topics[0].Partitions[0].Offset);

            var deleted = client.RequestPipelined(
                (ApiKey.DeleteTopics, 5, new DeleteTopicsRequest { TopicNames = [topic], TimeoutMs = 20_000 }),
                describe);
            Assert.Equal(ErrorCode.UnknownTopicOrPartition, ((MetadataResponse)deleted[1]!).Topics[0].ErrorCode);
        }
    }

    private static ListOffsetsRequest CreateEarliestOffsetRequest(string topic) =>
        new()
        {
            ReplicaId = -1,
            Topics = [new() { Name = topic, Partitions = [new() { Timestamp = -2, CurrentLeaderEpoch = -1 }] }],
        };

    private static ProduceRequest CreateProduceRequest(string topic) =>
        new()
        {
            Acks = -1,
            TimeoutMs = 20_000,
            TopicData = [new() { Name = topic, PartitionData = [new() { Records = new Records(Batches.Plain()) }] }]
        };

    private static DeleteRecordsRequest CreateDeleteAllRecordsRequest(string topic) =>
        new() { TimeoutMs = 20_000, Topics = [new() { Name = topic, Partitions = [new() { Offset = -1 }] }] };
}
