using Milena.Broker.Tests.Coordinators.Groups.Consumer;
using Milena.Coordinators.Groups;
using Milena.Coordinators.Groups.Streams;
using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;
using Subtopology = Milena.Protocol.StreamsGroupHeartbeatRequest.Subtopology;

namespace Milena.Broker.Tests.Coordinators.Groups.Streams;

public sealed class StreamsTopologyTests
{
    private static readonly GroupSettings ImmediateAssignment = new()
    {
        Streams = new() { InitialDelay = new(0, 0, 0), AssignmentInterval = new(0, 0, 0) },
    };

    private readonly GroupHarness _harness = new(ImmediateAssignment)
    {
        Cluster = TestCluster.With(("a", 2), ("b", 3)),
    };

    /// <summary>
    /// The topic a is repartitioned and joined with b; the result is repartitioned again and counted.
    /// </summary>
    private static Subtopology[] JoinTopology =>
    [
        new() { SubtopologyId = "0", SourceTopics = ["a"], RepartitionSinkTopics = ["joined"] },
        new()
        {
            SubtopologyId = "1",
            SourceTopics = ["b"],
            RepartitionSourceTopics = [new() { Name = "joined" }],
            RepartitionSinkTopics = ["grouped"],
            CopartitionGroups = [new() { SourceTopics = [0], RepartitionSourceTopics = [0] }],
        },
        new()
        {
            SubtopologyId = "2",
            RepartitionSourceTopics = [new() { Name = "grouped" }],
            StateChangelogTopics =
                [
                    new()
                    {
                        Name = "log",
                        ReplicationFactor = 2,
                        TopicConfigs = [new() { Key = "cleanup.policy", Value = "compact" }],
                    },
                ],
        },
    ];

    [Fact]
    public void Missing_internal_topics_are_requested_with_copartitioned_partition_counts()
    {
        var missing = new List<CreateTopicsRequest.CreatableTopic>();
        new GroupCoordinator(ImmediateAssignment, Guid.NewGuid, () => _harness.Cluster).Handle(
            new CoordinatorRequest(CreateMember("one", JoinTopology).Request(), 0, "client", "/10.0.0.1", this)
            {
                TopicsToCreate = missing,
            },
            _harness.Now,
            new CoordinatorEffects());
        Assert.Equal(
            ["joined 3 -1 ", "grouped 3 -1 ", "log 3 2 compact"],
            missing.Select(
                topic => $"{topic.Name} {topic.NumPartitions} {topic.ReplicationFactor} {topic.Configs.SingleOrDefault()?.Value}"));
    }

    [Fact]
    public void Tasks_are_assigned_only_while_all_topics_exist_with_the_right_partition_counts()
    {
        var member = CreateMember("one", JoinTopology);
        _harness.Cluster = TestCluster.With(("a", 2));
        AssertNotReady(
            member, StreamsStatus.MissingSourceTopics, "The topology reads topics that do not exist: b. Create them.");
        _harness.Cluster = _harness.Cluster.WithTopic("b", 3);
        AssertNotReady(
            member,
            StreamsStatus.MissingInternalTopics,
            "Waiting for the creation of internal topics: grouped, joined, log");
        _harness.Cluster = _harness.Cluster.WithTopic("joined", 3).WithTopic("grouped", 3).WithTopic("log", 3);
        Assert.Empty(member.SendHeartbeat().Status!);
        Assert.Equal(["0_0", "0_1", "1_0", "1_1", "1_2", "2_0", "2_1", "2_2"], member.Active);
        _harness.Cluster = _harness.Cluster.WithTopic("log", 4);
        AssertNotReady(
            member, StreamsStatus.IncorrectlyPartitionedTopics,
                "The internal topic log has 4 partitions, and the topology needs 3. Reset the application.");
    }

    [Fact]
    public void Source_topics_that_are_joined_must_have_equally_many_partitions() => AssertNotReady(
        CreateMember(
            "one",
            new Subtopology
            {
                SubtopologyId = "0",
                SourceTopics = ["a", "b"],
                CopartitionGroups = [new() { SourceTopics = [0, 1] }],
            }),
        StreamsStatus.IncorrectlyPartitionedTopics,
        "Topics that are read together need equal partition counts, and these differ: a=2, b=3.");

    [Fact]
    public void An_invalid_topology_is_rejected_without_creating_a_group()
    {
        Subtopology[][] invalidTopologies =
        [
            [new() { SubtopologyId = "0" }],
            [SubtopologyWithSource("a"), SubtopologyWithSource("b")],
            [SubtopologyWithSource("__consumer_offsets")],
            [SubtopologyWithSource("a/b")],
            [new() { SubtopologyId = "0", SourceTopics = ["a"], CopartitionGroups = [new() { SourceTopics = [1] }] }],
            [
                new()
                {
                    SubtopologyId = "0",
                    SourceTopics = ["a"],
                    StateChangelogTopics = [new() { Name = "log", Partitions = 2 }],
                },
            ],
            [
                new()
                {
                    SubtopologyId = "0",
                    RepartitionSourceTopics = [new() { Name = "loop" }],
                    RepartitionSinkTopics = ["loop"],
                },
            ],
            [
                .. Enumerable.Range(0, 2_001)
                    .Select(number => new Subtopology { SubtopologyId = $"{number}", SourceTopics = ["a"] }),
            ],
        ];
        Assert.All(
            invalidTopologies,
            parts =>
                Assert.Equal(ErrorCode.StreamsInvalidTopology, CreateMember("one", parts).SendHeartbeat().ErrorCode));
        Assert.Empty(_harness.Log);
    }

    [Fact]
    public void A_topology_or_an_assignment_that_would_not_fit_into_a_batch_is_refused()
    {
        var harness = new GroupHarness(ImmediateAssignment with { MaxBatchBytes = 4_000 })
        {
            Cluster = TestCluster.With(("a", 500)),
        };
        var large = new Subtopology { SubtopologyId = new string('x', 2_000), SourceTopics = ["a"] };
        Assert.Equal(
            ErrorCode.InvalidRequest,
            new StreamThread(harness, "one") { Topology = new() { Subtopologies = [large] } }
                .SendHeartbeat()
                .ErrorCode);
        Assert.Equal(
            ErrorCode.UnknownServerError,
            new StreamThread(harness, "one") { Topology = new() { Subtopologies = [SubtopologyWithSource("a")] } }
                .SendHeartbeat()
                .ErrorCode);
    }

    [Fact]
    public void A_topology_with_too_many_tasks_for_a_batch_is_rejected_before_assignment()
    {
        _harness.Cluster = TestCluster.With(("a", 500));
        var parts = Enumerable.Range(0, 1_000)
            .Select(number => new Subtopology { SubtopologyId = $"{number}", SourceTopics = ["a"] });
        Assert.Contains(
            "has 500000 tasks", CreateMember("one", [.. parts]).SendHeartbeat().ErrorMessage, StringComparison.Ordinal);
    }

    [Fact]
    public void The_topology_changes_only_while_the_group_is_empty()
    {
        var former = CreateMember("one", SubtopologyWithSource("a"));
        var changed = CreateMember("two", SubtopologyWithSource("b"));
        former.SendHeartbeat();
        _harness.FailOver();
        Assert.Equal(ErrorCode.InvalidRequest, changed.SendHeartbeat().ErrorCode);
        former.Leave();
        changed.SendHeartbeat();
        Assert.Equal(["0_0", "0_1", "0_2"], changed.Active);
    }

    [Fact]
    public void A_member_with_an_older_topology_epoch_gets_StaleTopology()
    {
        new StreamThread(_harness, "one")
        {
            Topology = new() { Epoch = 1, Subtopologies = [SubtopologyWithSource("a")] },
        }.SendHeartbeat();
        Assert.Equal(
            [StreamsStatus.StaleTopology],
            StreamThread.StatusOf(CreateMember("two", SubtopologyWithSource("b")).SendHeartbeat()));
    }

    private static Subtopology SubtopologyWithSource(string topic) =>
        new() { SubtopologyId = "0", SourceTopics = [topic] };

    private StreamThread CreateMember(string id, params Subtopology[] parts) =>
        new(_harness, id) { Topology = new() { Subtopologies = [.. parts] } };

    private void AssertNotReady(StreamThread member, StreamsStatus code, string detail)
    {
        var response = member.SendHeartbeat();
        var status = Assert.Single(response.Status!);
        Assert.Equal(
            (code, detail, 5_000),
            ((StreamsStatus)status.StatusCode, status.StatusDetail, response.HeartbeatIntervalMs));
        Assert.Empty(member.Active);
        Assert.Equal(GroupState.NotReady, _harness.Group(StreamThread.Group).State);
    }
}
