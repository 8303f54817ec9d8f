using Milena.Coordinators.Groups;
using Milena.Coordinators.Groups.Consumer;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups.Consumer;

/// <summary>KIP-848 from a member's point of view.</summary>
public sealed class ConsumerHeartbeatTests
{
    private static readonly ConsumerGroupSettings ImmediateAssignment = new()
    {
        AssignmentInterval = new(0, 0, 15_000),
    };

    private readonly GroupHarness _harness = new(new GroupSettings { Consumer = ImmediateAssignment })
    {
        Cluster = TestCluster.With(("a", 4), ("b", 2)),
    };

    [Fact]
    public void A_lone_consumer_has_all_partitions_with_its_first_heartbeat()
    {
        var response = Consumer("m1").Heartbeat();
        Assert.Equal((ErrorCode.None, "m1", 2), (response.ErrorCode, response.MemberId, response.MemberEpoch));
        Assert.Equal([0, 1, 2, 3], Assert.Single(response.Assignment!.TopicPartitions).Partitions);
        Assert.Equal(GroupState.Stable, _harness.Group("group").State);
    }

    [Fact]
    public void Heartbeat_is_rejected_when_the_consumer_protocol_is_disabled()
    {
        var harness = new GroupHarness(new GroupSettings { Consumer = ImmediateAssignment with { IsServed = false } })
        {
            Cluster = _harness.Cluster,
        };
        Assert.Equal(ErrorCode.UnsupportedVersion, new SimulatedConsumer(harness, "group", "m1").Heartbeat().ErrorCode);
    }

    [Fact]
    public void A_second_consumer_gets_partitions_only_after_the_first_has_revoked_them()
    {
        var first = Consumer("m1");
        var second = Consumer("m2");
        first.Heartbeat();
        first.Reconcile();
        first.Heartbeat();

        Assert.Empty(second.Heartbeat().Assignment!.TopicPartitions);
        Assert.Equal([0, 1], Assert.Single(first.Heartbeat().Assignment!.TopicPartitions).Partitions);
        Assert.Null(second.Heartbeat().Assignment);

        first.Reconcile();
        first.Heartbeat();
        Assert.Equal([2, 3], Assert.Single(second.Heartbeat().Assignment!.TopicPartitions).Partitions);
    }

    [Fact]
    [Trait("Set", "Full")]
    public void Adding_a_consumer_to_a_group_of_100_moves_only_the_partitions_it_receives()
    {
        _harness.Cluster = TestCluster.With(("a", 1_000));
        var consumers = Enumerable.Range(0, 100).Select(index => Consumer($"m{index:000}")).ToList();
        HeartbeatUntilStable(consumers);
        var before = consumers.ToDictionary(consumer => consumer.Id, consumer => consumer.Owned.ToHashSet());

        consumers.Add(Consumer("m100"));
        var minOwnedCount = consumers.ToDictionary(consumer => consumer.Id, consumer => consumer.Owned.Count);
        HeartbeatUntilStable(
            consumers,
            () => consumers.ForEach(
                consumer => minOwnedCount[consumer.Id] = Math.Min(minOwnedCount[consumer.Id], consumer.Owned.Count)));

        // 1,000 partitions over 101 consumers gives the new consumer 9.
        Assert.Equal(9, consumers[^1].Owned.Count);
        Assert.Equal(
            9,
            before.Sum(
                member => member.Value.Except(consumers.Single(consumer => consumer.Id == member.Key).Owned).Count()));
        Assert.All(
            consumers.SkipLast(1),
            consumer => Assert.True(minOwnedCount[consumer.Id] >= 9, $"{consumer.Id} had to stop."));
    }

    [Fact]
    public void A_consumer_that_keeps_revoked_partitions_for_too_long_is_removed()
    {
        var first = Consumer("m1");
        var second = Consumer("m2");
        first.Heartbeat();
        first.Reconcile();
        second.Heartbeat();

        // The first consumer keeps sending heartbeats, but does not revoke. Its rebalance timeout is 30 s.
        for (var waited = 0; waited < 29; waited++)
        {
            first.Heartbeat();
            second.Heartbeat();
            _harness.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(ErrorCode.None, first.Error);
        _harness.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(ErrorCode.UnknownMemberId, first.Heartbeat().ErrorCode);
        Assert.Equal(4, second.Heartbeat().Assignment!.TopicPartitions.Sum(topic => topic.Partitions.Count));
    }

    [Fact]
    public void A_silent_consumer_is_removed_after_the_session_timeout_configured_for_its_group()
    {
        _harness.Cluster = _harness.Cluster.WithGroupSetting("group", "consumer.session.timeout.ms", "50000");
        Consumer("m1").Heartbeat();
        _harness.Advance(TimeSpan.FromSeconds(49));
        Assert.NotEqual(GroupState.Empty, _harness.Group("group").State);
        _harness.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(GroupState.Empty, _harness.Group("group").State);
    }

    [Fact]
    public void A_static_consumer_keeps_its_assignment_when_it_rejoins_with_a_new_member_id()
    {
        var first = Consumer("m1", "one");
        var second = Consumer("m2", "two");
        HeartbeatUntilStable([first, second]);
        var assignment = first.Owned.ToHashSet();
        var epoch = _harness.Group("group").Generation;

        // Epoch -2 means that a static member leaves temporarily.
        Assert.Equal(-2, first.Leave(epoch: -2).MemberEpoch);
        first.Restart("m3");
        first.Heartbeat();
        first.Reconcile();

        Assert.Equal(assignment, first.Owned);
        Assert.Equal(epoch, _harness.Group("group").Generation);
    }

    [Fact]
    [Trait("Set", "Full")]
    public void An_instance_id_that_is_in_use_is_not_given_to_another_consumer()
    {
        Consumer("m1", "one").Heartbeat();
        Assert.Equal(ErrorCode.UnreleasedInstanceId, Consumer("m2", "one").Heartbeat().ErrorCode);
    }

    [Fact]
    public void A_regex_subscription_tracks_created_and_deleted_topics()
    {
        var consumer = Consumer("m1");
        consumer.Topics = [];
        consumer.Pattern = "orders-.*";
        Assert.Empty(consumer.Heartbeat().Assignment!.TopicPartitions);

        _harness.Cluster = _harness.Cluster.WithTopic("orders-1", 3).WithTopic("my-orders-1", 5);
        _harness.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal([0, 1, 2], Assert.Single(consumer.Heartbeat().Assignment!.TopicPartitions).Partitions);

        _harness.Cluster = _harness.Cluster.WithoutTopic("orders-1");
        _harness.Advance(TimeSpan.FromSeconds(5));
        Assert.Empty(consumer.Heartbeat().Assignment!.TopicPartitions);
    }

    [Theory]
    [InlineData("order[[:digit:]]+", "order17")]
    [InlineData("[a-z-[er]+17", "order17")]
    [InlineData(@"(?P<kind>\pL+)\d+", "order17")]
    [InlineData(@"\Qa.b\E.*", "a.b-c")]
    [InlineData("[]a.b^-]+c", "a.b-c")]
    [InlineData("[^]x]*7", "order17")]
    public void Regex_subscriptions_use_the_same_syntax_as_Kafka(string pattern, string matching)
    {
        _harness.Cluster = TestCluster.With(("order17", 1), ("a.b-c", 1), ("axb-c:", 1), ("ORDER", 1));
        var consumer = Consumer("m1");
        consumer.Topics = [];
        consumer.Pattern = pattern;
        Assert.Equal(
            [TestCluster.IdOf(matching)],
            consumer.Heartbeat().Assignment!.TopicPartitions.Select(topic => topic.TopicId));
    }

    [Theory]
    [InlineData("(")]
    [InlineData("[")]
    [InlineData("[[:vowel:]]")]
    [InlineData(@"(a)\1")]
    [InlineData("(a{1000}){1000}")]
    public void An_invalid_or_too_expensive_regex_is_rejected(string pattern)
    {
        var consumer = Consumer("m1");
        consumer.Pattern = pattern;
        Assert.Equal(ErrorCode.InvalidRegularExpression, consumer.Heartbeat().ErrorCode);
    }

    [Fact]
    public void Named_topics_are_assigned_before_those_of_a_regular_expression()
    {
        var consumer = Consumer("m1");
        consumer.Pattern = "b.*";
        Assert.Equal(TestCluster.IdOf("a"), Assert.Single(consumer.Heartbeat().Assignment!.TopicPartitions).TopicId);
        Assert.Equal(2, consumer.Heartbeat().Assignment!.TopicPartitions.Count);
    }

    [Fact]
    public void Commits_need_the_epoch_of_the_member()
    {
        var consumer = Consumer("m1");
        consumer.Heartbeat();
        Assert.Equal(ErrorCode.None, Commit("m1", consumer.Epoch, version: 9));
        Assert.Equal(ErrorCode.StaleMemberEpoch, Commit("m1", consumer.Epoch + 1, version: 9));
        Assert.Equal(ErrorCode.UnsupportedVersion, Commit("m1", consumer.Epoch + 1, version: 8));
        Assert.Equal(ErrorCode.UnknownMemberId, Commit("m2", consumer.Epoch, version: 9));

        // A commit without a member id is accepted only when the group is empty.
        Assert.Equal(ErrorCode.UnknownMemberId, Commit("", epoch: -1, version: 9));
        consumer.Leave();
        Assert.Equal(ErrorCode.None, Commit("", epoch: -1, version: 9));
    }

    [Fact]
    public void A_commit_with_an_older_epoch_is_accepted_only_for_partitions_that_did_not_move()
    {
        _harness.TopicIds["a"] = TestCluster.IdOf("a");
        var first = Consumer("m1");
        var second = Consumer("m2");
        HeartbeatUntilStable([first]);
        var epoch = first.Epoch;
        HeartbeatUntilStable([first, second]);

        Assert.True(first.Epoch > epoch);
        Assert.Equal(ErrorCode.None, Commit("m1", epoch, 9, first.Owned.First().Partition));
        Assert.Equal(ErrorCode.StaleMemberEpoch, Commit("m1", epoch, 9, second.Owned.First().Partition));
        Assert.Equal(ErrorCode.StaleMemberEpoch, Commit("m2", epoch, 9, second.Owned.First().Partition));
    }

    [Fact]
    public void A_consumer_group_can_be_listed_described_and_deleted()
    {
        var consumer = Consumer("m1");
        consumer.Heartbeat();
        var listed = Assert.Single(
            _harness.Send(new ListGroupsRequest { TypesFilter = ["consumer"] }, 5)
                .GetResponse<ListGroupsResponse>()
                .Groups);
        Assert.Equal(
            ("group", "consumer", "Stable", "consumer"),
            (listed.GroupId, listed.ProtocolType, listed.GroupState, listed.GroupType));

        var described = Assert.Single(
            _harness.Send(new ConsumerGroupDescribeRequest { GroupIds = ["group"] }, 1)
                .GetResponse<ConsumerGroupDescribeResponse>()
                .Groups);
        Assert.Equal(
            ("Stable", 2, 2, "uniform"),
            (described.GroupState, described.GroupEpoch, described.AssignmentEpoch, described.AssignorName));
        Assert.Equal("a", Assert.Single(Assert.Single(described.Members).Assignment.TopicPartitions).TopicName);

        Assert.Equal(ErrorCode.NonEmptyGroup, DeleteGroup());
        consumer.Leave();
        Assert.Equal(ErrorCode.None, DeleteGroup());
        Assert.Empty(_harness.Live.Snapshot());
    }

    private ErrorCode DeleteGroup() =>
        Assert.Single(
            _harness.Send(new DeleteGroupsRequest { GroupsNames = ["group"] }, 2)
                .GetResponse<DeleteGroupsResponse>()
                .Results).ErrorCode;

    private SimulatedConsumer Consumer(string id, string? instanceId = null) => new(_harness, "group", id, instanceId);

    private void HeartbeatUntilStable(List<SimulatedConsumer> consumers, Action? afterEachRound = null)
    {
        // No time passes, so a round that changes nothing would only repeat.
        var hasChanged = true;
        for (var round = 0; round < 10 && hasChanged; round++)
        {
            hasChanged = false;
            foreach (var consumer in consumers)
            {
                consumer.Heartbeat();
                consumer.Reconcile();
                hasChanged |= _harness.LastRecords.Count > 0 || !consumer.IsReconciled;
            }

            afterEachRound?.Invoke();
        }

        Assert.Equal(GroupState.Stable, _harness.Group("group").State);
    }

    private ErrorCode Commit(string memberId, int epoch, short version, int partition = 0)
    {
        var request = new OffsetCommitRequest
        {
            GroupId = "group",
            MemberId = memberId,
            GenerationIdOrMemberEpoch = epoch,
            Topics = [new() { Name = "a", Partitions = [new() { PartitionIndex = partition, CommittedOffset = 5 }] }],
        };
        var response = _harness.Send(request, version).GetResponse<OffsetCommitResponse>();
        var topic = Assert.Single(response.Topics);
        return Assert.Single(topic.Partitions).ErrorCode;
    }
}
