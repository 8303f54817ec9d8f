using System.Diagnostics;
using Milena.Client.Tests.Producing;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

/// <summary>Background membership against a scripted coordinator. The consumer is not polled after it joins.</summary>
public sealed class GroupMembershipTests
{
    private readonly CancellationToken _deadline = Wait.Token();
    private readonly TestSignal _heartbeat = new();
    private int _heartbeats;
    private int _leaveRequests;
    private bool _isMemberUnknown;

    [Fact]
    public async Task Heartbeats_continue_while_the_application_does_not_poll()
    {
        await using var client = Connect();
        await using var consumer = await JoinAsync(client);
        var groupMetadata = consumer.GroupMetadata;
        var before = Volatile.Read(ref _heartbeats);
        await _heartbeat.WhenAsync(() => Volatile.Read(ref _heartbeats) > before + 5);
        Assert.Equal(groupMetadata, consumer.GroupMetadata);
    }

    [Fact]
    public async Task A_removed_member_does_not_report_the_negative_generation_of_a_standalone_consumer()
    {
        await using var client = Connect();
        await using var consumer = await JoinAsync(client);
        Assert.Equal(3, consumer.GroupMetadata!.Generation);
        Volatile.Write(ref _isMemberUnknown, true);
        await Wait.WhenAsync(consumer.NextChange, () => consumer.GroupMetadata?.MemberId == "");
        Assert.InRange(consumer.GroupMetadata!.Generation, 0, int.MaxValue);
    }

    [Fact]
    public async Task A_member_fenced_before_its_first_assignment_rejoins()
    {
        await using var client = Connect();
        await using var consumer = await JoinAsync(client, GroupProtocol.Consumer);
        Assert.Equal(7, consumer.GroupMetadata!.Generation);
    }

    /// <remarks>The group would wait for an abandoned member until its session times out.</remarks>
    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task A_consumer_that_is_closed_before_its_join_completes_leaves_no_member_behind(
        GroupProtocol protocol)
    {
        // Skip the script's fencing of the first heartbeat, because the response may arrive before the consumer has
        // abandoned the request.
        _heartbeats = 1;
        var joinSent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var responded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var client = Connect(request =>
        {
            if (request is not (JoinGroupRequest or ConsumerGroupHeartbeatRequest { MemberEpoch: 0 }))
            {
                return Task.CompletedTask;
            }

            joinSent.TrySetResult();
            return responded.Task;
        });
        var consumer = client.CreateConsumer<string, int>(
            [ModelBrokers.Topic], "group", new ConsumerOptions { GroupProtocol = protocol });
        var next = consumer.NextBatchAsync(_deadline).AsTask();
        await joinSent.Task.WaitAsync(_deadline);
        var stopwatch = Stopwatch.StartNew();
        var closing = consumer.DisposeAsync().AsTask();
        await Wait.WhenAsync(consumer.NextChange, () => consumer.GroupMetadata!.Generation < 0);
        responded.SetResult();
        await closing;
        await Assert.ThrowsAnyAsync<Exception>(() => next);
        // If the machine stalled for the whole response timeout, the consumer may close without a leave request.
        Assert.True(
            Volatile.Read(ref _leaveRequests) == 1 || stopwatch.Elapsed >= CoordinatorConnection.ResponseTimeout,
            $"{_leaveRequests} goodbyes");
    }

    [Fact]
    public async Task A_share_consumer_can_be_closed_if_the_cluster_does_not_support_share_groups()
    {
        await using var client = Connect();
        var consumer = client.CreateShareConsumer<string, int>([ModelBrokers.Topic], "group");
        await Assert.ThrowsAsync<NotSupportedException>(async () => await consumer.NextAsync(_deadline));
        await consumer.DisposeAsync();
    }

    private async Task<Consumer<string, int>> JoinAsync(
        MilenaClient client, GroupProtocol protocol = GroupProtocol.Classic)
    {
        var consumer = client.CreateConsumer<string, int>(
            [ModelBrokers.Topic],
            "group",
            new ConsumerOptions { GroupProtocol = protocol, HeartbeatInterval = TimeSpan.FromMilliseconds(20) });
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(_deadline);
        var next = consumer.NextBatchAsync(reading.Token).AsTask();
        await Wait.WhenAsync(consumer.NextChange, () => consumer.GroupMetadata?.MemberId == "member");
        await reading.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
        return consumer;
    }

    private MilenaClient Connect(Func<IRequestMessage, Task>? pause = null)
    {
        var brokers = new ModelBrokers(partitions: 1)
        {
            OnNonProduceRequest = Respond,
            DelayResponse = pause ?? (_ => Task.CompletedTask),
        };
        return MilenaClient.Connect(
            brokers, "model:1", new ClientOptions { RetryBackoff = TimeSpan.FromMilliseconds(1) });
    }

    private IResponseMessage? Respond(IRequestMessage request)
    {
        switch (request)
        {
            case FindCoordinatorRequest:
                return new FindCoordinatorResponse
                {
                    Coordinators = [new() { Key = "group", NodeId = 1, Host = "one", Port = 1 }],
                };
            case JoinGroupRequest:
                return new JoinGroupResponse
                {
                    MemberId = "member",
                    Leader = "leader",
                    GenerationId = 3,
                    ProtocolName = "range",
                };
            case SyncGroupRequest:
                return new SyncGroupResponse();
            case HeartbeatRequest:
                Interlocked.Increment(ref _heartbeats);
                _heartbeat.Notify();
                return new HeartbeatResponse
                {
                    ErrorCode = Volatile.Read(ref _isMemberUnknown) ? ErrorCode.UnknownMemberId : ErrorCode.None,
                };
            case ConsumerGroupHeartbeatRequest { MemberEpoch: < 0 }:
                Interlocked.Increment(ref _leaveRequests);
                return new ConsumerGroupHeartbeatResponse();
            case ConsumerGroupHeartbeatRequest { MemberEpoch: 0 } when Interlocked.Increment(ref _heartbeats) == 1:
                return new ConsumerGroupHeartbeatResponse { ErrorCode = ErrorCode.FencedMemberEpoch };
            case ConsumerGroupHeartbeatRequest:
                return new ConsumerGroupHeartbeatResponse
                {
                    MemberId = "member",
                    MemberEpoch = 7,
                    HeartbeatIntervalMs = 20,
                    Assignment = new(),
                };
            case LeaveGroupRequest:
                Interlocked.Increment(ref _leaveRequests);
                return new LeaveGroupResponse();
            default:
                return null;
        }
    }
}
