using System.Diagnostics;
using System.Text;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>Streams groups (KIP-1071), on a node.</summary>
[Trait("Set", "Full")]
public sealed class StreamsGroupTests : IDisposable
{
    private const string Group = "counting";
    private const string Tool = "org.apache.kafka.tools.streams.StreamsGroupCommand";
    private const int Words = 10;
    private const int RecordsPerRound = 200;

    private static readonly string[] Settings =
    [
        .. ((string[])
        [
            "offsets.topic.num.partitions=2",
            "transaction.state.log.num.partitions=2",
            "group.streams.num.standby.replicas=1",
            "group.streams.min.session.timeout.ms=20000",
            "group.streams.session.timeout.ms=20000",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found=true",
        ]).SelectMany(setting => new[] { "--set", setting }),
    ];

    private readonly NodeProcess _node = new NodeProcess().Start(Settings);
    private readonly DirectoryInfo _state = Directory.CreateTempSubdirectory("milena-streams-");
    private readonly List<Process> _instances = [];

    public void Dispose()
    {
        foreach (var instance in _instances)
        {
            instance.Kill();
            instance.WaitForExit();
            instance.Dispose();
        }

        _node.Dispose();
        _state.Delete(recursive: true);
    }

    [Fact]
    public void Internal_topics_are_created_with_the_permissions_of_the_member()
    {
        const sbyte topic = 2, cluster = 4, alter = 7, describe = 8;
        static CreateAclsRequest.AclCreation CreateAllowAcl(sbyte type, string name, sbyte operation) => new()
        {
            ResourceType = type,
            ResourceName = name,
            ResourcePatternType = 3, // Literal
            Principal = "User:ANONYMOUS",
            Host = "*",
            Operation = operation,
            PermissionType = 3, // Allow
        };
        using var wire = new WireClient("127.0.0.1", _node.Port);
        wire.CreateTopic("words", 3);
        wire.Ask(
            ApiKey.CreateAcls,
            3,
            new CreateAclsRequest
            {
                Creations = [CreateAllowAcl(topic, "seen", describe), CreateAllowAcl(cluster, "kafka-cluster", alter)],
            });
        wire.Ask(ApiKey.FindCoordinator, 4, new FindCoordinatorRequest { CoordinatorKeys = [Group] });

        // Only "open" can be created: the member may only describe "seen", and "wide" needs a second broker.
        List<StreamsGroupHeartbeatRequest.TopicInfo> changelogs =
            [new() { Name = "open" }, new() { Name = "seen" }, new() { Name = "wide", ReplicationFactor = 2 }];
        var join = new StreamsGroupHeartbeatRequest
        {
            GroupId = Group,
            MemberId = "thread",
            RebalanceTimeoutMs = 60_000,
            Topology = new()
            {
                Subtopologies =
                [
                    new() { SubtopologyId = "0", SourceTopics = ["words"], StateChangelogTopics = changelogs },
                ],
            },
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
        };
        var status = "";
        Wait.Until(
            () =>
            {
                var response = (StreamsGroupHeartbeatResponse)wire.Ask(ApiKey.StreamsGroupHeartbeat, 0, join)!;
                status = $"{response.ErrorCode} {response.Status!.LastOrDefault()?.StatusDetail}";
                return status.Contains(
                    "seen, wide; This user lacks the Create permission for the internal topics seen.; Creation failed: wide",
                    StringComparison.Ordinal);
            },
            () => $"only the topic 'open' is created; the status is {status}");
        var metadata = (MetadataResponse)wire.Ask(
            ApiKey.Metadata, 12, new MetadataRequest { Topics = [new() { Name = "open" }] })!;
        Assert.Equal(3, metadata.Topics[0].Partitions.Count);

        // Once a topic has any ACL, every principal without a matching ACL is denied.
        var otherUserAcl = CreateAllowAcl(topic, "open", describe);
        otherUserAcl.Principal = "User:other";
        wire.Ask(ApiKey.CreateAcls, 3, new CreateAclsRequest { Creations = [otherUserAcl] });
        Wait.Until(() => Describe().ErrorCode == ErrorCode.TopicAuthorizationFailed, () => "the group is hidden");
        Assert.Null(Describe().Topology);
        Assert.Equal(
            ErrorCode.TopicAuthorizationFailed,
            ((StreamsGroupHeartbeatResponse)wire.Ask(ApiKey.StreamsGroupHeartbeat, 0, join)!).ErrorCode);
    }

    [SkippableFact]
    public void A_group_keeps_its_offsets_across_a_feature_downgrade_and_a_node_kill()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts a node twice.");
        var join = new StreamsGroupHeartbeatRequest
        {
            GroupId = Group,
            MemberId = "thread",
            RebalanceTimeoutMs = 60_000,
            Topology = new() { Subtopologies = [new() { SubtopologyId = "0", SourceTopics = ["words"] }] },
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
        };
        using (var wire = new WireClient("127.0.0.1", _node.Port))
        {
            wire.CreateTopic("words");
            wire.Ask(ApiKey.FindCoordinator, 4, new FindCoordinatorRequest { CoordinatorKeys = [Group] });
            var commit = new OffsetCommitRequest
            {
                GroupId = Group,
                MemberId = join.MemberId,
                GenerationIdOrMemberEpoch = Join(wire, ErrorCode.None),
                Topics = [new() { Name = "words", Partitions = [new() { CommittedOffset = 7 }] }],
            };
            Assert.Equal(
                ErrorCode.None,
                ((OffsetCommitResponse)wire.Ask(ApiKey.OffsetCommit, 9, commit)!).Topics[0].Partitions[0].ErrorCode);
            SetStreamsFeatureLevel(wire, 0);
            Join(wire, ErrorCode.UnsupportedVersion);
        }

        _node.Kill();
        _node.Start(Settings);
        using var newWire = new WireClient("127.0.0.1", _node.Port);
        Wait.Until(() => FetchCommittedOffset() == 7, () => "the offset is loaded");
        Assert.NotNull(Describe().Topology);
        SetStreamsFeatureLevel(newWire, 1);
        Join(newWire, ErrorCode.None);
        Assert.Equal(7, FetchCommittedOffset());

        long? FetchCommittedOffset() =>
            ((OffsetFetchResponse)newWire.Ask(
                ApiKey.OffsetFetch, 7, new OffsetFetchRequest { GroupId = Group, Topics = null })!)
                .Topics.FirstOrDefault()?.Partitions[0].CommittedOffset;

        int Join(WireClient wire, ErrorCode wanted)
        {
            StreamsGroupHeartbeatResponse? response = null;
            Wait.Until(
                () =>
                {
                    response = (StreamsGroupHeartbeatResponse)wire.Ask(ApiKey.StreamsGroupHeartbeat, 0, join)!;
                    return response.ErrorCode == wanted;
                },
                () => $"the heartbeat gets {wanted}, not {response?.ErrorCode}");
            return response!.MemberEpoch;
        }

        static void SetStreamsFeatureLevel(WireClient wire, short level)
        {
            var request = new UpdateFeaturesRequest
            {
                FeatureUpdates =
                [
                    new()
                    {
                        Feature = "streams.version",
                        MaxVersionLevel = level,
                        // 2 is a safe downgrade, 1 an upgrade.
                        UpgradeType = (sbyte)(level == 0 ? 2 : 1),
                    },
                ],
            };
            Assert.Equal(
                ErrorCode.None, ((UpdateFeaturesResponse)wire.Ask(ApiKey.UpdateFeatures, 1, request)!).ErrorCode);
        }
    }

    [SkippableFact]
    public void A_java_application_counts_exactly_once_while_an_instance_and_the_node_are_killed()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts several JVMs.");
        var libraries = KafkaTools.Libraries();
        using (var wire = new WireClient("127.0.0.1", _node.Port))
        {
            wire.CreateTopic("words", 4);
            wire.CreateTopic("counts");
        }

        var first = StartInstance(1);
        var second = StartInstance(2);
        AwaitStable(members: 2);
        Assert.All(
            Describe().Members,
            member => Assert.Equal(2, member.Assignment.StandbyTasks.Sum(tasks => tasks.Partitions.Count)));
        Produce();
        AssertCounts(rounds: 1);
        Assert.Contains(
            "STANDBY", KafkaTools.Run(libraries, Tool, _node.Address, "--describe", "--group", Group, "--members"));

        Produce();
        first.Kill();
        AwaitStable(members: 1);
        var survivor = Describe().Members[0].MemberId;
        Produce();
        _node.Kill();
        _node.Start(Settings);
        AwaitStable(members: 1);
        Produce();
        AssertCounts(rounds: 4);
        Assert.Equal(survivor, Describe().Members[0].MemberId);

        second.StandardInput.Close();
        Wait.Until(() => Describe().GroupState == "Empty", () => "the last instance leaves");
        Assert.Contains(Group, KafkaTools.Run(libraries, Tool, _node.Address, "--list"));
        KafkaTools.Run(libraries, Tool, _node.Address, "--delete", "--group", Group, "--delete-all-internal-topics");
        Assert.Equal(ErrorCode.GroupIdNotFound, Describe().ErrorCode);
    }

    private Process StartInstance(int number)
    {
        var directory = Path.Combine(_state.FullName, $"{number}");
        var instance = ClientPrograms.Start("java-streams", "run", _node.Address, directory, $"127.0.0.1:{number}");
        instance.BeginOutputReadLine();
        _instances.Add(instance);
        return instance;
    }

    private StreamsGroupDescribeResponse.DescribedGroup Describe()
    {
        using var wire = new WireClient("127.0.0.1", _node.Port);
        return ((StreamsGroupDescribeResponse)wire.Ask(
            ApiKey.StreamsGroupDescribe, 0, new StreamsGroupDescribeRequest { GroupIds = [Group] })!)
            .Groups[0];
    }

    private void AwaitStable(int members) => Wait.Until(
        () => Describe() is { GroupState: "Stable" } group && group.Members.Count == members,
        () => $"the group is stable with {members} members; it is {Describe().GroupState} with {Describe().Members.Count}");

    /// <summary>Writes each word equally often, over all partitions.</summary>
    private void Produce()
    {
        using var wire = new WireClient("127.0.0.1", _node.Port);
        for (var partition = 0; partition < 4; partition++)
        {
            using var batch = new RecordBatchBuilder();
            for (var number = 0; number < RecordsPerRound / 4; number++)
            {
                batch.Add(
                    DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
                    null,
                    Encoding.ASCII.GetBytes($"word{number % Words}"));
            }

            var request = new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = 30_000,
                TopicData =
                [
                    new()
                    {
                        Name = "words",
                        PartitionData = [new() { Index = partition, Records = new Protocol.Records(batch.Build()) }],
                    },
                ],
            };
            Wait.Until(
                () => ((ProduceResponse)wire.Ask(ApiKey.Produce, 12, request)!).Responses[0].PartitionResponses[0].ErrorCode
                    == ErrorCode.None,
                () => "the node takes records");
        }
    }

    private void AssertCounts(int rounds) => Assert.Equal(
        $"[{rounds * RecordsPerRound / Words}]",
        ClientPrograms.Run("java-streams", "check", _node.Address, $"{rounds * RecordsPerRound}")[^1]);
}
