using Milena.Client.Tests.Producing;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

public sealed class ForeignSubscriptionTests
{
    /// <summary>
    /// Version 1 without its field, as segmentio/kafka-go and programs with kafkajs write it: the topic "t", and no
    /// user data.
    /// </summary>
    private static readonly byte[] Incomplete = [0, 1, 0, 0, 0, 1, 0, 1, (byte)'t', 0, 0, 0, 0];

    private static readonly byte[] Damaged = [0, 1, 0, 0, 0, 9];

    [Fact]
    public async Task A_leader_gives_partitions_to_a_member_that_leaves_fields_out_and_none_to_one_that_it_cannot_read()
    {
        using var stopping = new CancellationTokenSource(Wait.Timeout);
        var shared = new TaskCompletionSource<SyncGroupRequest>(TaskCreationOptions.RunContinuationsAsynchronously);
        var joined = 0;
        var brokers = new ModelBrokers(partitions: 2)
        {
            Other = request =>
            {
                switch (request)
                {
                    case FindCoordinatorRequest:
                        return new FindCoordinatorResponse
                        {
                            Coordinators = [new() { Key = "group", NodeId = 1, Host = "one", Port = 1 }],
                        };
                    case JoinGroupRequest join:
                        Interlocked.Increment(ref joined);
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
                        shared.TrySetResult(sync);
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
        var shares = (await shared.Task.WaitAsync(stopping.Token)).Assignments.ToDictionary(
            assignment => assignment.MemberId,
            assignment => GroupMessages.DecodeAssignment(assignment.Assignment).Count);
        Assert.Equal((1, 1, 0), (shares["leader"], shares["incomplete"], shares.GetValueOrDefault("damaged")));
        Assert.Equal(1, joined);
        await stopping.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
    }
}
