using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Milena.Model;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

[Trait("Set", "Full")]
[Collection(NodeFixture.Collection)]
public sealed class ClassicGroupOnMilenaTests(NodeFixture node) : ClassicGroupTests(node);

[Trait("Set", "Full")]
[Collection(KafkaFixture.Collection)]
public sealed class ClassicGroupOnKafkaTests(KafkaFixture kafka) : ClassicGroupTests(kafka);

public abstract class ClassicGroupTests(IServer server) : ConsumerTest(server)
{
    private static readonly ConsumerOptions FastHeartbeats = new()
    {
        HeartbeatInterval = TimeSpan.FromMilliseconds(100),
    };
    private static readonly ConsumerOptions Cooperative =
        FastHeartbeats with { Assignors = [Assignor.CooperativeSticky] };

    private readonly Recorded<string> _events = [];

    [SkippableFact]
    public async Task A_cooperative_rebalance_revokes_only_the_partitions_that_move()
    {
        CreateTopic("stay", 4);
        await using var first = Client.CreateConsumer<string, int>("stayers", Cooperative);
        first.Subscribe(["stay"], CreateRecordingCallbacks("first"));
        await ReadUntilAsync(first, () => first.Assignment.Count == 4, "all partitions");
        await using var second = Client.CreateConsumer<string, int>("stayers", Cooperative);
        second.Subscribe(["stay"], CreateRecordingCallbacks("second"));
        var reading = ReadUntilAsync(second, () => second.Assignment.Count == 2, "half of the partitions");
        await ReadDuringAsync(first, reading, "the second member");
        Assert.Equal(4, first.Assignment.Concat(second.Assignment).Distinct().Count());
        Assert.Equal(["first assigned 4", "first revoked 2", "second assigned 2"], await _events.WhenCountAsync(3));
    }

    [SkippableFact]
    public async Task The_group_rebalances_when_a_member_leaves_and_each_record_is_processed_once()
    {
        CreateTopic("once", 6);
        var first = Client.CreateConsumer<string, int>(["once"], "oncers", FastHeartbeats);
        await using var second = Client.CreateConsumer<string, int>(["once"], "oncers", FastHeartbeats);
        for (var partition = 0; partition < 6; partition++)
        {
            await SendAsync("once", partition, partition * 100, 100);
        }

        var secondMemberRecords = ReadUntilAsync(second, () => second.Assignment.Count == 3, "three partitions");
        var values = (await ReadUntilAsync(
            first, () => first.Assignment.Count == 3, "both members", after: secondMemberRecords))
            .Select(record => record.Value).ToList();
        values.AddRange((await secondMemberRecords).Select(record => record.Value));
        await first.CommitAsync(Deadline);
        await first.DisposeAsync();
        var remainingRecords = await ReadUntilAsync(
            second,
            () => second.Assignment is { Count: 6 } all && all.All(partition => second.Position(partition) == 100),
            "the rest");
        values.AddRange(remainingRecords.Select(record => record.Value));
        Assert.Equal(Enumerable.Range(0, 600), values.Order());
    }

    [SkippableFact]
    public async Task The_Shared_callback_runs_after_every_rebalance_even_if_the_assignment_is_unchanged()
    {
        CreateTopic("single", 1);
        var rebalanceCounts = new ConcurrentDictionary<string, int>();
        RebalanceCallbacks CreateCountingCallbacks(string name) => new()
        {
            Shared = () =>
            {
                rebalanceCounts.AddOrUpdate(name, 1, (_, count) => count + 1);
                return Task.CompletedTask;
            },
        };
        await using var first = Client.CreateConsumer<string, int>("sharers", Cooperative);
        first.Subscribe(["single"], CreateCountingCallbacks("first"));
        await ReadUntilAsync(first, () => rebalanceCounts.ContainsKey("first"), "the first share");
        await using var second = Client.CreateConsumer<string, int>("sharers", Cooperative);
        second.Subscribe(["single"], CreateCountingCallbacks("second"));
        var reading = ReadUntilAsync(second, () => rebalanceCounts.ContainsKey("second"), "an empty share");
        await ReadUntilAsync(first, () => rebalanceCounts["first"] > 1, "the second member", after: reading);
        Assert.Equal((1, 0), (first.Assignment.Count, second.Assignment.Count));

        // A rejoin by the group leader triggers a rebalance, although nothing has changed.
        var before = rebalanceCounts["second"];
        first.Rejoin();
        reading = ReadUntilAsync(second, () => rebalanceCounts["second"] > before, "another share");
        await ReadDuringAsync(first, reading, "the second member");
    }

    [SkippableFact]
    public async Task A_callback_may_close_its_own_consumer()
    {
        CreateTopic("closing", 1);
        await SendAsync("closing", 0, 0, 1);
        var consumer = Client.CreateConsumer<string, int>("closers", FastHeartbeats);
        consumer.Subscribe(["closing"], new RebalanceCallbacks { Assigned = _ => consumer.DisposeAsync().AsTask() });
        await Assert.ThrowsAnyAsync<ObjectDisposedException>(async () => await ReadAsync(consumer, 1));
        await using var next = Client.CreateConsumer<string, int>(["closing"], "closers", FastHeartbeats);
        Assert.Equal([0], await ReadAsync(next, 1));
    }

    [SkippableFact]
    public async Task A_consumer_closed_by_its_callback_returns_no_buffered_records()
    {
        CreateTopic("closed", 1);
        await SendAsync("closed", 0, 0, 3);
        var time = new HeldTimers();
        var consumer = Connect(new ClientOptions { Time = time }).CreateConsumer<string, int>("closed", FastHeartbeats);
        consumer.Subscribe(["closed"], new RebalanceCallbacks
        {
            Assigned = async partitions =>
            {
                await Wait.WhenAsync(consumer.NextChange, () => consumer.Lag(partitions.Single()) == 3);
                await consumer.DisposeAsync();
            },
        });

        for (var read = 0; read < 3; read++)
        {
            await Assert.ThrowsAsync<ObjectDisposedException>(() => ReadAsync(consumer, 1));
        }

        time.Release();
        await using var next = Client.CreateConsumer<string, int>(["closed"], "closed", FastHeartbeats);
        Assert.Equal([0, 1, 2], await ReadAsync(next, 3));
    }

    [SkippableFact]
    public async Task Offsets_can_be_committed_inside_the_Revoked_callback()
    {
        CreateTopic("leave", 1);
        await SendAsync("leave", 0, 0, 10);
        var consumer = Client.CreateConsumer<string, int>(
            "leavers", FastHeartbeats with { AutoCommitInterval = TimeSpan.Zero });
        consumer.Subscribe(["leave"], new RebalanceCallbacks { Revoked = _ => consumer.CommitAsync(Deadline) });
        Assert.Equal([0, 1, 2, 3], await ReadAsync(consumer, 4));
        await consumer.DisposeAsync();
        // The last record still counted as being processed, so it was not committed and is delivered again.
        await using var next = Client.CreateConsumer<string, int>(["leave"], "leavers", FastHeartbeats);
        Assert.Equal([3, 4], await ReadAsync(next, 2));
    }

    [SkippableFact]
    public async Task A_member_that_exceeds_MaxPollInterval_loses_its_partitions_and_gets_the_Lost_callback()
    {
        CreateTopic("slow", 1);
        await SendAsync("slow", 0, 0, 3);
        await using var slow = Client.CreateConsumer<string, int>(
            "sloths",
            FastHeartbeats with
            {
                MaxPollInterval = TimeSpan.FromMilliseconds(400),
                AutoCommitInterval = TimeSpan.Zero,
            });
        slow.Subscribe(["slow"], CreateRecordingCallbacks("slow"));
        var record = await slow.NextAsync(Deadline);
        // Ignore earlier events: on a slow machine, the member may already have been removed once.
        var before = _events.Count;
        // The slow member does not poll again until another member has taken over its partition.
        await using (var other = Client.CreateConsumer<string, int>(["slow"], "sloths", FastHeartbeats))
        {
            Assert.Equal([0, 1], await ReadAsync(other, 2));
            var failure = await Assert.ThrowsAsync<CommitFailedException>(() => slow.CommitAsync(record, Deadline));
            Assert.False(failure.IsRetriable);
        }

        // The empty group would accept a commit from a non-member, but the removed member's commit must still fail.
        await Assert.ThrowsAsync<CommitFailedException>(() => slow.CommitAsync(record, Deadline));
        Assert.Equal([1], await ReadAsync(slow, 1));
        Assert.Equal(["slow lost 1", "slow assigned 1"], _events.Skip(before).Take(2));
    }

    [SkippableFact]
    public async Task A_restarted_static_member_gets_its_partitions_back_without_a_rebalance()
    {
        CreateTopic("names", 2);
        var options = FastHeartbeats with { SessionTimeout = TimeSpan.FromMinutes(5) };
        await using var other = Client.CreateConsumer<string, int>("named", options);
        other.Subscribe(["names"], CreateRecordingCallbacks("other"));
        var member = Client.CreateConsumer<string, int>(["names"], "named", options with { InstanceId = "one" });
        var joining = ReadUntilAsync(member, () => member.Assignment.Count == 1, "one partition");
        await ReadUntilAsync(
            other, () => _events.LastOrDefault() == "other assigned 1", "the other partition", after: joining);
        var before = member.Assignment;
        var events = _events.Count;
        await member.DisposeAsync();
        await using var restarted = Client.CreateConsumer<string, int>(
            ["names"], "named", options with { InstanceId = "one" });
        await ReadUntilAsync(restarted, () => restarted.Assignment.Count == 1, "its partition");
        Assert.Equal(before, restarted.Assignment);
        Assert.Equal(events, _events.Count);
    }

    [SkippableFact]
    public async Task A_second_consumer_with_the_same_instance_id_fences_the_first()
    {
        CreateTopic("fence", 1);
        await using var old = Client.CreateConsumer<string, int>(
            ["fence"], "fenced", FastHeartbeats with { InstanceId = "one" });
        await ReadUntilAsync(old, () => old.Assignment.Count == 1, "its partition");
        await using var replacement = Client.CreateConsumer<string, int>(
            ["fence"], "fenced", FastHeartbeats with { InstanceId = "one" });
        await ReadUntilAsync(replacement, () => replacement.Assignment.Count == 1, "its partition");
        var failure = await Assert.ThrowsAsync<ClientException>(async () => await old.NextAsync(Deadline));
        Assert.Equal(ErrorCode.FencedInstanceId, failure.Code);
    }

    [SkippableFact]
    public async Task A_pattern_subscription_picks_up_new_topics_and_partitions()
    {
        CreateTopic("later-1", 1);
        await using var consumer = Client.CreateConsumer<string, int>("latecomers", FastHeartbeats);
        consumer.Subscribe(new Regex("^later-"));
        await ReadUntilAsync(consumer, () => consumer.Assignment.Count == 1, "the first topic");
        CreateTopic("later-2", 1);
        await ReadUntilAsync(consumer, () => consumer.Assignment.Count == 2, "the second topic");
        AddPartitions("later-2", 3);
        await ReadUntilAsync(consumer, () => consumer.Assignment.Count == 4, "the new partitions");
        await SendAsync("later-2", 2, 7, 1);
        Assert.Equal([7], await ReadAsync(consumer, 1));
    }

    [SkippableFact]
    public async Task Manually_committed_offsets_and_metadata_can_be_read_back()
    {
        CreateTopic("notes", 2);
        await SendAsync("notes", 0, 0, 5);
        var partition = new TopicPartition("notes", 0);
        var other = new TopicPartition("notes", 1);
        await using var consumer = Client.CreateConsumer<string, int>(
            "noters", FastHeartbeats with { AutoCommitInterval = TimeSpan.Zero });
        consumer.Assign(partition);
        await consumer.NextAsync(Deadline);
        var second = await consumer.NextAsync(Deadline);
        Assert.Empty(await consumer.CommittedAsync([partition, other], Deadline));
        await consumer.CommitAsync(second, Deadline);
        Assert.Equal(
            new CommittedOffset(2, "", second.LeaderEpoch),
            (await consumer.CommittedAsync([partition, other], Deadline))[partition]);
        await consumer.CommitAsync(
            new Dictionary<TopicPartition, CommittedOffset> { [other] = new(0, "begun") }, Deadline);
        Assert.Equal(new CommittedOffset(0, "begun"), (await consumer.CommittedAsync([other], Deadline))[other]);
        await using var next = Client.CreateConsumer<string, int>("noters", FastHeartbeats);
        next.Assign(partition);
        Assert.Equal([2], await ReadAsync(next, 1));
    }

    [SkippableFact]
    public async Task Positions_are_auto_committed_while_records_are_read()
    {
        CreateTopic("auto", 1);
        await SendAsync("auto", 0, 0, 3);
        await using var consumer = Client.CreateConsumer<string, int>(
            ["auto"], "autos", FastHeartbeats with { AutoCommitInterval = TimeSpan.FromMilliseconds(50) });
        Assert.Equal([0, 1, 2], await ReadAsync(consumer, 3));
        var partition = new TopicPartition("auto", 0);
        await using var observer = Client.CreateConsumer<string, int>("autos");
        async Task<long> CommittedAsync() =>
            (await observer.CommittedAsync([partition], Deadline)).GetValueOrDefault(partition).Offset;
        await ReadDuringAsync(consumer, Server.WhenAsync(async () => await CommittedAsync() >= 3), "the commit");
        Assert.Equal(3, await CommittedAsync());
    }

    [SkippableFact]
    public async Task Joining_without_a_common_assignor_fails_with_InconsistentGroupProtocol()
    {
        CreateTopic("odd", 1);
        await using var first = Client.CreateConsumer<string, int>(
            ["odd"], "odds", FastHeartbeats with { Assignors = [Assignor.RoundRobin] });
        await ReadUntilAsync(first, () => first.Assignment.Count == 1, "its partition");
        await using var second = Client.CreateConsumer<string, int>(
            ["odd"], "odds", FastHeartbeats with { Assignors = [Assignor.Sticky] });
        var failure = await Assert.ThrowsAsync<ClientException>(async () => await second.NextAsync(Deadline));
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, failure.Code);
    }

    [SkippableFact]
    public async Task Disposing_a_consumer_fails_a_pending_NextAsync()
    {
        CreateTopic("end", 1);
        var consumer = Client.CreateConsumer<string, int>(["end"], "enders", FastHeartbeats);
        await ReadUntilAsync(consumer, () => consumer.Assignment.Count == 1, "its partition");
        var waiting = consumer.NextAsync(Deadline).AsTask();
        await consumer.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting);
    }

    [SkippableTheory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task A_member_that_is_removed_while_it_revokes_some_partitions_loses_the_others(GroupProtocol protocol)
    {
        var kept = $"kept-{protocol}";
        var dropped = $"dropped-{protocol}";
        var group = $"removed-{protocol}";
        CreateTopic(kept, 1);
        CreateTopic(dropped, 1);
        await using var consumer = Client.CreateConsumer<string, int>(
            [kept, dropped],
            group,
            Cooperative with { GroupProtocol = protocol, MaxPollInterval = TimeSpan.FromSeconds(2) });
        await ReadUntilAsync(consumer, () => consumer.Assignment.Count == 2, "both partitions");
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(Deadline);
        consumer.Subscribe([kept], new RebalanceCallbacks
        {
            // Block the revocation until the member exceeds MaxPollInterval and is removed from the group.
            Revoked = _ => Server.WhenAsync(
                async () => _events.Count > 0
                    || (await Client.Admin.DescribeGroupAsync(group, cancellation: Deadline)).Members.Count == 0),
            Lost = partitions => RecordEvent($"lost {partitions.Count(partition => partition.Topic == kept)}"),
            Shared = () => Task.WhenAll(RecordEvent("shared"), reading.CancelAsync()),
        });
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await consumer.NextAsync(reading.Token));
        Assert.Equal(["lost 1", "shared"], _events.Take(2));
    }

    private RebalanceCallbacks CreateRecordingCallbacks(string name) => new()
    {
        Assigned = partitions => RecordEvent($"{name} assigned {partitions.Count}"),
        Revoked = partitions => RecordEvent($"{name} revoked {partitions.Count}"),
        Lost = partitions => RecordEvent($"{name} lost {partitions.Count}"),
    };

    private Task RecordEvent(string description)
    {
        _events.Add(description);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Blocks timer disposal, which pauses a closing consumer before it leaves its group and drops its buffered
    /// records.
    /// </summary>
    private sealed class HeldTimers : TimeProvider
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Release() => _released.SetResult();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            new HeldTimer(base.CreateTimer(callback, state, dueTime, period), _released.Task);

        private sealed class HeldTimer(ITimer timer, Task released) : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period) => timer.Change(dueTime, period);

            public void Dispose() => timer.Dispose();

            public async ValueTask DisposeAsync()
            {
                await timer.DisposeAsync();
                await released;
            }
        }
    }
}
