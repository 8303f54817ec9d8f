using Milena.Broker.Tests.Coordinators.Groups.Consumer;
using Milena.Coordinators.Groups;
using Milena.Coordinators.Groups.Streams;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Coordinators.Groups.Streams;

/// <summary>Tests streams groups. After each request, the harness verifies the group against a log replay.</summary>
public sealed class StreamsGroupMembershipTests
{
    private const string App = StreamThread.Group;

    private static readonly GroupSettings ImmediateAssignment = new()
    {
        Streams = new() { InitialDelay = new(0, 0, 10_000), AssignmentInterval = new(0, 0, 0) },
    };

    private readonly GroupHarness _harness = new(ImmediateAssignment)
    {
        Cluster = TestCluster.With(("in", 4), ("log", 4)),
    };

    [Fact]
    public void A_task_is_reassigned_only_after_its_previous_owner_has_revoked_it()
    {
        var one = JoinMember("one");
        var two = JoinMember("two");
        Assert.Equal((4, 0), (one.Active.Length, two.Active.Length));
        one.SendHeartbeat();
        Assert.Equal(["0_0", "0_1"], one.Active);
        _harness.FailOver();
        two.SendHeartbeat();
        Assert.Empty(two.Active);
        Assert.Equal(GroupState.Reconciling, _harness.Group(App).State);
        one.SendHeartbeat();
        two.SendHeartbeat();
        Assert.Equal(["0_2", "0_3"], two.Active);
        Assert.Equal(GroupState.Stable, _harness.Group(App).State);
    }

    [Fact]
    public void A_new_instance_gets_its_share_of_the_stateful_tasks()
    {
        StreamThread Thread(string id) => new(_harness, id)
        {
            Topology = new()
            {
                Subtopologies =
                [
                    new() { SubtopologyId = "0", SourceTopics = ["plain"] },
                    new()
                    {
                        SubtopologyId = "1",
                        SourceTopics = ["in"],
                        StateChangelogTopics = [new() { Name = "log" }],
                    },
                ],
            },
        };
        _harness.Cluster = _harness.Cluster.WithTopic("plain", 4);
        var one = Thread("one");
        var two = Thread("two");
        HeartbeatUntilStable(one);
        HeartbeatUntilStable(one, two);
        Assert.Equal(["0_0", "0_1", "1_0", "1_1"], one.Active);
        Assert.Equal(["0_2", "0_3", "1_2", "1_3"], two.Active);
    }

    [Fact]
    public void The_first_assignment_waits_for_the_initial_rebalance_delay()
    {
        _harness.Cluster = _harness.Cluster.WithGroupSetting(App, "streams.initial.rebalance.delay.ms", "3000");
        var one = new StreamThread(_harness, "one");
        var two = new StreamThread(_harness, "two");
        Assert.Equal([StreamsStatus.AssignmentDelayed], StreamThread.StatusOf(one.SendHeartbeat()));
        _harness.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(2_000, two.SendHeartbeat().HeartbeatIntervalMs);
        _harness.Advance(TimeSpan.FromSeconds(2));
        Assert.All([one, two], member => Assert.Empty(member.SendHeartbeat().Status!));
        Assert.Equal((2, 2), (one.Active.Length, two.Active.Length));
    }

    [Fact]
    public void The_tasks_of_a_timed_out_member_move_to_their_standby_replicas()
    {
        _harness.Cluster = TestCluster.With(("in", 2), ("log", 2));
        StreamThread[] members = [JoinMember("one"), JoinMember("two"), JoinMember("three"), JoinMember("four")];
        _harness.Cluster = _harness.Cluster.WithGroupSetting(App, "streams.num.standby.replicas", "1");
        HeartbeatUntilStable(members);
        var silent = members.Single(member => member.Active.Contains("0_0"));
        var standbyMember = members.Single(member => member.Standby.Contains("0_0"));
        members = [.. members.Where(member => member != silent)];
        _harness.Advance(TimeSpan.FromSeconds(30));
        HeartbeatUntilStable(members);
        _harness.Advance(TimeSpan.FromSeconds(30));
        HeartbeatUntilStable(members);
        Assert.Equal(["0_0"], standbyMember.Active);
        Assert.Equal(ErrorCode.UnknownMemberId, silent.SendHeartbeat().ErrorCode);
    }

    [Fact]
    public void A_member_that_keeps_revoked_tasks_is_removed_after_its_rebalance_timeout()
    {
        var one = JoinMember("one");
        var two = JoinMember("two");
        one.SendHeartbeat(isLost: true);
        _harness.FailOver();
        _harness.Advance(TimeSpan.FromSeconds(20));
        two.SendHeartbeat();
        Assert.Equal(4, two.Active.Length);
        Assert.Equal(ErrorCode.UnknownMemberId, one.SendHeartbeat().ErrorCode);
    }

    [Fact]
    public void A_commit_with_an_older_epoch_is_accepted_only_for_tasks_owned_in_that_epoch()
    {
        var one = JoinMember("one");
        var two = JoinMember("two");
        HeartbeatUntilStable(one, two);
        var older = one.Epoch;
        two.Leave();
        one.SendHeartbeat();
        _harness.FailOver();
        var producer = new TransactionalProducer(7, 0);

        // Member "one" has always owned partition 0, and regained partition 3 only when "two" left.
        Assert.Equal(ErrorCode.None, Commit("one", one.Epoch, 3));
        Assert.Equal(ErrorCode.None, Commit("one", older, 0));
        Assert.Equal(ErrorCode.None, Commit("one", older, 0, producer));
        Assert.Equal(ErrorCode.StaleMemberEpoch, Commit("one", older, 3));
        Assert.Equal(ErrorCode.IllegalGeneration, Commit("one", older, 3, producer));
        Assert.Equal(ErrorCode.StaleMemberEpoch, Commit("one", one.Epoch + 1, 0));
        Assert.Equal(ErrorCode.UnknownMemberId, Commit("two", older, 3, producer));
        Assert.Equal(ErrorCode.UnknownMemberId, Commit("", -1, 0));
    }

    [Fact]
    public void A_shutdown_request_reaches_all_members_and_is_cleared_when_the_group_is_empty()
    {
        var one = JoinMember("one");
        var two = JoinMember("two");
        one.SendHeartbeat(request =>
        {
            request.MemberEpoch = -1;
            request.ShutdownApplication = true;
        });
        Assert.Equal([StreamsStatus.ShutdownApplication], StreamThread.StatusOf(two.SendHeartbeat()));
        two.Leave();
        Assert.Empty(one.SendHeartbeat().Status!);
    }

    [Fact]
    public void Partitions_by_endpoint_are_sent_only_when_they_change()
    {
        var one = new StreamThread(_harness, "one") { Port = 1 };
        var two = new StreamThread(_harness, "two") { Port = 2 };
        HeartbeatUntilStable(one, two);
        _harness.FailOver();
        Assert.Null(one.SendHeartbeat().PartitionsByUserEndpoint);
        two.Leave();
        var endpoint = Assert.Single(one.SendHeartbeat().PartitionsByUserEndpoint!);
        var topic = Assert.Single(endpoint.ActivePartitions);
        Assert.Equal(
            "1 in 0,1,2,3", $"{endpoint.UserEndpoint.Port} {topic.Topic} {string.Join(',', topic.Partitions)}");
    }

    [Fact]
    public void An_empty_group_changes_between_the_classic_and_the_streams_protocol_with_its_offsets()
    {
        Assert.Equal(ErrorCode.None, Commit("", -1, 2));
        var offsets = _harness.Group(App).Offsets;
        var member = JoinMember("one");
        Assert.Equal(("streams", offsets), (_harness.Group(App).ProtocolType, _harness.Group(App).Offsets));
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, JoinClassic(App).GetResponse<JoinGroupResponse>().ErrorCode);
        member.Leave();
        _harness.AdvanceUntilResponse(JoinClassic(App));
        Assert.Equal(("consumer", offsets), (_harness.Group(App).ProtocolType, _harness.Group(App).Offsets));
        Assert.Equal(ErrorCode.GroupIdNotFound, member.SendHeartbeat().ErrorCode);
    }

    [Fact]
    public void A_classic_consumer_cannot_join_a_share_group()
    {
        _harness.Send(
            new ShareGroupHeartbeatRequest { GroupId = "queue", MemberId = "m", SubscribedTopicNames = ["none"] }, 1);
        Assert.Equal(
            ErrorCode.InconsistentGroupProtocol, JoinClassic("queue").GetResponse<JoinGroupResponse>().ErrorCode);
    }

    [Fact]
    public void Deleting_a_group_writes_a_tombstone_for_every_key()
    {
        ErrorCode Delete() =>
            _harness.Send(new DeleteGroupsRequest { GroupsNames = [App] }, 2)
                .GetResponse<DeleteGroupsResponse>()
                .Results[0].ErrorCode;
        var member = JoinMember("one");
        Assert.Equal(ErrorCode.NonEmptyGroup, Delete());
        member.Leave();
        Assert.Equal(ErrorCode.None, Delete());
        Assert.All(
            _harness.Log.GroupBy(record => Convert.ToHexString(record.Key)),
            records => Assert.Null(records.Last().Value));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Set", "Full")]
    public void Under_random_faults_no_task_has_two_owners_and_the_group_ends_balanced(int seed)
    {
        var random = new Random(seed);
        _harness.Cluster = TestCluster.With(("in", 9), ("log", 9))
            .WithGroupSetting(App, "streams.num.standby.replicas", $"{seed - 1}");
        var members = Enumerable.Range(0, 6)
            .Select(number => new StreamThread(_harness, $"m{number}", $"p{number % 3}"))
            .ToArray();
        for (var step = 0; step < 250; step++)
        {
            var member = members[random.Next(members.Length)];
            var dice = random.Next(100);
            if (dice < 2)
            {
                _harness.FailOver();
            }
            else if (dice < 6)
            {
                member.ResetMembership();
            }
            else if (dice < 16 && member.Epoch > 0)
            {
                member.SendHeartbeat(request => request.MemberEpoch = -1);
            }
            else
            {
                member.SendHeartbeat(isLost: dice > 80);
            }

            Assert.Distinct(members.SelectMany(thread => thread.Active));
            Assert.Distinct(
                members.SelectMany(
                    thread => thread.Active.Concat(thread.Standby).Select(task => $"{thread.Process} {task}")));
        }

        HeartbeatUntilStable(members);
        Assert.All(members, member => Assert.InRange(member.Active.Length, 1, 2));
        Assert.All(
            members.GroupBy(member => member.Process),
            threads => Assert.Equal(3, threads.Sum(member => member.Active.Length)));
        Assert.Equal(9 * (seed - 1), members.Sum(member => member.Standby.Length));
    }

    private StreamThread JoinMember(string id)
    {
        var member = new StreamThread(_harness, id);
        Assert.Equal(ErrorCode.None, member.SendHeartbeat().ErrorCode);
        return member;
    }

    private void HeartbeatUntilStable(params StreamThread[] members)
    {
        for (var round = 0; round < 5; round++)
        {
            Array.ForEach(members, member => member.SendHeartbeat());
        }

        Assert.Equal(GroupState.Stable, _harness.Group(App).State);
    }

    private Ticket JoinClassic(string group) => _harness.Send(
        new JoinGroupRequest
        {
            GroupId = group,
            SessionTimeoutMs = 30_000,
            RebalanceTimeoutMs = 30_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "stream" }],
        },
        3);

    private ErrorCode Commit(string member, int epoch, int partition, TransactionalProducer? producer = null) =>
        _harness.Send(
            new OffsetCommitRequest
            {
                GroupId = App,
                MemberId = member,
                GenerationIdOrMemberEpoch = epoch,
                Topics =
                [
                    new() { Name = "in", Partitions = [new() { PartitionIndex = partition, CommittedOffset = 5 }] },
                ],
            },
            9,
            producer: producer).GetResponse<OffsetCommitResponse>().Topics[0].Partitions[0].ErrorCode;
}
