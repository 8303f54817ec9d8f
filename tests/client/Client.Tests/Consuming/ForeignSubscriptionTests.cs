using Milena.Client.Tests.Producing;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

public sealed class ForeignSubscriptionTests
{
    /// <summary>
    /// A version 1 subscription that omits the owned partitions field, as segmentio/kafka-go and programs that use
    /// kafkajs write it. It contains the topic "t" and empty user data.
    /// </summary>
    private static readonly byte[] Incomplete = [0, 1, 0, 0, 0, 1, 0, 1, (byte)'t', 0, 0, 0, 0];

    /// <summary>A version 1 subscription that declares nine topics but contains none.</summary>
    private static readonly byte[] Damaged = [0, 1, 0, 0, 0, 9];

    [Fact]
    public async Task The_group_leader_accepts_an_incomplete_subscription_and_ignores_a_malformed_one()
    {
        using var stopping = new CancellationTokenSource(Wait.Timeout);
        var syncRequest =
            new TaskCompletionSource<SyncGroupRequest>(TaskCreationOptions.RunContinuationsAsynchronously);
        var joinCount = 0;
        var brokers = new ModelBrokers(partitions: 2)
        {
            OnNonProduceRequest = request =>
            {
                switch (request)
                {
                    case FindCoordinatorRequest:
                        return new FindCoordinatorResponse
                        {
                            Coordinators = [new() { Key = "group", NodeId = 1, Host = "one", Port = 1 }],
                        };
                    case JoinGroupRequest join:
                        Interlocked.Increment(ref joinCount);
                        return new JoinGroupResponse
                        {
                            MemberId = "leader",
                            Leader = "leader",
                            GenerationId = 1,
                            ProtocolName = "range",
                            Members =
                            [
                                new() { MemberId = "leader", Metadata = join.Protocols[0].Metadata.ToArray() },
                                new() { MemberId = "incomplete", Metadata = Incomplete },
                                new() { MemberId = "damaged", Metadata = Damaged },
                            ],
                        };
                    case SyncGroupRequest sync:
                        syncRequest.TrySetResult(sync);
                        return new SyncGroupResponse();
                    case HeartbeatRequest:
                        return new HeartbeatResponse();
                    case LeaveGroupRequest:
                        return new LeaveGroupResponse();
                    default:
                        return null;
                }
            },
        };
        await using var client = MilenaClient.Connect(brokers, "model:1");
        await using var consumer = client.CreateConsumer<string, int>([ModelBrokers.Topic], "group");
        var reading = consumer.NextBatchAsync(stopping.Token).AsTask();
        var partitionCounts = (await syncRequest.Task.WaitAsync(stopping.Token)).Assignments.ToDictionary(
            assignment => assignment.MemberId,
            assignment => GroupMessages.DecodeAssignment(assignment.Assignment).Count);
        Assert.Equal(
            (1, 1, 0),
            (partitionCounts["leader"], partitionCounts["incomplete"], partitionCounts.GetValueOrDefault("damaged")));
        Assert.Equal(1, joinCount);
        await stopping.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
    }
}
