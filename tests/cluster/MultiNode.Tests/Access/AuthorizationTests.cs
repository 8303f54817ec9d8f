using System.Collections;
using Milena.Broker;
using Milena.Host;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Settings;
using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

/// <summary>
/// Tests which permissions each API checks, and the response to a client that lacks them. The test broker has only
/// metadata.
/// </summary>
public sealed partial class AuthorizationTests : IDisposable
{
    private const string Secret = "secret";
    private const string Open = "open";
    private const string Group = "group";

    /// <summary>
    /// Kafka's table "Operations and Resources on Protocols", plus the additional checks that Kafka's broker makes.
    /// </summary>
    private const string ExpectedPermissions = """
        Produce: Write Topic, Write TransactionalId
        Fetch: Read Topic, ClusterAction Cluster
        FetchCompressed: Read Topic
        AppendToKeys: Write Topic
        ReadKey: Read Topic
        RestoreRecords: AlterConfigs Topic, Write Topic
        ListOffsets: Describe Topic
        Metadata: Describe Topic, Create Cluster, Create Topic, Describe Cluster
        OffsetCommit: Read Group, Read Topic
        OffsetFetch: Describe Group, Describe Topic
        FindCoordinator: Describe Group, Describe TransactionalId, ClusterAction Cluster
        JoinGroup: Read Group
        Heartbeat: Read Group
        LeaveGroup: Read Group
        SyncGroup: Read Group
        DescribeGroups: Describe Group
        ListGroups: Describe Cluster, Describe Group
        CreateTopics: Create Cluster, Create Topic, DescribeConfigs Topic
        DeleteTopics: Delete Cluster, Delete Topic, Describe Topic
        DeleteRecords: Delete Topic
        InitProducerId: Write TransactionalId, IdempotentWrite Cluster, Write Topic
        AddPartitionsToTxn: Write TransactionalId, Write Topic, ClusterAction Cluster
        AddOffsetsToTxn: Write TransactionalId, Read Group
        EndTxn: Write TransactionalId
        PauseCommits: Alter Cluster
        ReadReplica: ClusterAction Cluster
        WriteTxnMarkers: ClusterAction Cluster
        TxnOffsetCommit: Write TransactionalId, Read Group, Read Topic
        DescribeProducers: Read Topic
        DescribeTransactions: Describe TransactionalId, Describe Topic
        ListTransactions: Describe TransactionalId
        OffsetForLeaderEpoch: ClusterAction Cluster, Describe Topic
        DescribeConfigs: DescribeConfigs Cluster, DescribeConfigs Topic, DescribeConfigs Group, Describe Topic
        AlterConfigs: AlterConfigs Cluster, AlterConfigs Topic, AlterConfigs Group
        AlterReplicaLogDirs: Alter Cluster
        DescribeLogDirs: Describe Cluster
        CreatePartitions: Alter Topic
        DeleteGroups: Delete Group
        ElectLeaders: Alter Cluster
        IncrementalAlterConfigs: AlterConfigs Cluster, AlterConfigs Topic, AlterConfigs Group
        AlterPartitionReassignments: Alter Cluster
        ListPartitionReassignments: Describe Cluster
        OffsetDelete: Delete Group, Read Topic
        DescribeQuorum: Describe Cluster
        UpdateFeatures: Alter Cluster
        DescribeReport: DescribeConfigs Cluster, Describe Cluster
        DescribeLosses: Describe Cluster
        AcknowledgeLosses: Alter Cluster
        DescribeLogHistories: Describe Topic
        AddForks: AlterConfigs Topic
        DescribeMirrors: Describe Cluster
        AlterMirror: Alter Cluster
        CopyGroupOffsets: Read Group, Read Topic
        DescribeScramKeys: Alter Cluster, ClusterAction Cluster
        SetScramKeys: Alter Cluster
        DescribeCluster: Describe Cluster
        DescribeUserScramCredentials: Describe Cluster
        AlterUserScramCredentials: Alter Cluster
        DescribeAcls: Describe Cluster
        ConsumerGroupDescribe: Describe Group, Describe Topic
        ConsumerGroupHeartbeat: Read Group, Describe Topic
        CreateAcls: Alter Cluster
        DeleteAcls: Alter Cluster
        DescribeClientQuotas: DescribeConfigs Cluster
        AlterClientQuotas: AlterConfigs Cluster
        UnregisterBroker: Alter Cluster
        ListConfigResources: DescribeConfigs Cluster
        DescribeTopicPartitions: Describe Topic
        AddRaftVoter: Alter Cluster
        RemoveRaftVoter: Alter Cluster
        ShareGroupHeartbeat: Read Group, Describe Topic
        ShareGroupDescribe: Describe Group, Describe Topic
        StreamsGroupHeartbeat: Read Group, Describe Topic, Create Cluster, Create Topic
        StreamsGroupDescribe: Describe Group, Describe Topic
        ShareFetch: Read Group, Read Topic
        ShareAcknowledge: Read Group, Read Topic
        InitializeShareGroupState: ClusterAction Cluster
        ReadShareGroupState: ClusterAction Cluster
        WriteShareGroupState: ClusterAction Cluster
        DeleteShareGroupState: ClusterAction Cluster
        ReadShareGroupStateSummary: ClusterAction Cluster
        DescribeShareGroupOffsets: Describe Group, Describe Topic
        AlterShareGroupOffsets: Read Group, Read Topic
        DeleteShareGroupOffsets: Delete Group, Read Topic
        """;

    /// <summary>
    /// One sample request for each API, where possible in a version that identifies topics by name rather than id.
    /// Each access creates new requests, because handlers remove denied entries from a request.
    /// </summary>
    internal static (ApiKey Key, short Version, IRequestMessage Request)[] Requests =>
    [
        (ApiKey.Produce, 12,
            new ProduceRequest
            {
                Acks = -1,
                TopicData =
                [
                    new() { Name = Secret, PartitionData = [new() { Records = new Records(Batches.Plain()) }] },
                ]
            }),
        (ApiKey.Fetch, 12,
            new FetchRequest
            {
                ReplicaId = -1,
                MaxBytes = 1,
                Topics = [new() { Topic = Secret, Partitions = [new()] }],
            }),
        (ApiKey.FetchCompressed, 0,
            WrapInCompressedFetch(
                new FetchRequest { MaxBytes = 1, Topics = [new() { Topic = Secret, Partitions = [new()] }] })),
        (ApiKey.AppendToKeys, 0,
            new AppendToKeysRequest
            {
                Appends = [new() { TopicId = LoneBroker.IdOf(Secret), Records = new Records(Batches.Plain()) }],
            }),
        (ApiKey.ReadKey, 0, new ReadKeyRequest { TopicId = LoneBroker.IdOf(Secret) }),
        (ApiKey.RestoreRecords, 0, new RestoreRecordsRequest { TopicId = LoneBroker.IdOf(Secret) }),
        (ApiKey.ListOffsets, 9,
            new ListOffsetsRequest
            {
                ReplicaId = -1,
                Topics = [new() { Name = Secret, Partitions = [new() { Timestamp = -1 }] }],
            }),
        (ApiKey.Metadata, 12, new MetadataRequest { Topics = [new() { Name = Secret }] }),
        (ApiKey.OffsetCommit, 9, CreateOffsetCommit()),
        (ApiKey.OffsetFetch, 9, new OffsetFetchRequest { Groups = [new() { GroupId = Group, Topics = null }] }),
        (ApiKey.FindCoordinator, 4, new FindCoordinatorRequest { CoordinatorKeys = [Group] }),
        (ApiKey.JoinGroup, 9, new JoinGroupRequest { GroupId = Group }),
        (ApiKey.Heartbeat, 4, new HeartbeatRequest { GroupId = Group }),
        (ApiKey.LeaveGroup, 5, new LeaveGroupRequest { GroupId = Group }),
        (ApiKey.SyncGroup, 5,
            new SyncGroupRequest { GroupId = Group, ProtocolName = "range", ProtocolType = "consumer" }),
        (ApiKey.DescribeGroups, 5, new DescribeGroupsRequest { Groups = [Group] }),
        (ApiKey.ListGroups, 5, new ListGroupsRequest()),
        (ApiKey.CreateTopics, 7, new CreateTopicsRequest { Topics = [new() { Name = "new" }] }),
        (ApiKey.DeleteTopics, 6, new DeleteTopicsRequest { Topics = [new() { Name = Secret }] }),
        (ApiKey.DeleteRecords, 2,
            new DeleteRecordsRequest { Topics = [new() { Name = Secret, Partitions = [new()] }] }),
        (ApiKey.InitProducerId, 5, new InitProducerIdRequest { TransactionalId = null }),
        (ApiKey.AddPartitionsToTxn, 3,
            new AddPartitionsToTxnRequest
            {
                V3AndBelowTransactionalId = Secret,
                V3AndBelowTopics = [new() { Name = Open, Partitions = [0] }],
            }),
        (ApiKey.AddOffsetsToTxn, 4, new AddOffsetsToTxnRequest { TransactionalId = Secret, GroupId = Group }),
        (ApiKey.EndTxn, 4, new EndTxnRequest { TransactionalId = Secret }),
        (ApiKey.PauseCommits, 0, new PauseCommitsRequest()),
        (ApiKey.ReadReplica, 0, new ReadReplicaRequest()),
        (ApiKey.WriteTxnMarkers, 1,
            new WriteTxnMarkersRequest
            {
                Markers = [new() { Topics = [new() { Name = Open, PartitionIndexes = [0] }] }],
            }),
        (ApiKey.TxnOffsetCommit, 4,
            new TxnOffsetCommitRequest
            {
                TransactionalId = Secret,
                GroupId = Group,
                Topics = [new() { Name = Open, Partitions = [new()] }],
            }),
        (ApiKey.DescribeProducers, 0,
            new DescribeProducersRequest { Topics = [new() { Name = Secret, PartitionIndexes = [0] }] }),
        (ApiKey.DescribeTransactions, 0, new DescribeTransactionsRequest { TransactionalIds = [Secret] }),
        (ApiKey.ListTransactions, 0, new ListTransactionsRequest()),
        (ApiKey.OffsetForLeaderEpoch, 4,
            new OffsetForLeaderEpochRequest { Topics = [new() { Topic = Secret, Partitions = [new()] }] }),
        (ApiKey.DescribeConfigs, 4,
            new DescribeConfigsRequest
            {
                Resources = [new() { ResourceType = (sbyte)ConfigResourceType.Topic, ResourceName = Secret }],
            }),
        (ApiKey.AlterConfigs, 2,
            new AlterConfigsRequest
            {
                Resources = [new() { ResourceType = (sbyte)ConfigResourceType.Topic, ResourceName = Secret }],
            }),
        (ApiKey.AlterReplicaLogDirs, 2,
            new AlterReplicaLogDirsRequest
            {
                Dirs = [new() { Path = "/data", Topics = [new() { Name = Secret, Partitions = [0] }] }],
            }),
        (ApiKey.DescribeLogDirs, 4, new DescribeLogDirsRequest()),
        (ApiKey.CreatePartitions, 3, new CreatePartitionsRequest { Topics = [new() { Name = Secret, Count = 2 }] }),
        (ApiKey.DeleteGroups, 2, new DeleteGroupsRequest { GroupsNames = [Group] }),
        (ApiKey.ElectLeaders, 2, new ElectLeadersRequest()),
        (ApiKey.IncrementalAlterConfigs, 1,
            new IncrementalAlterConfigsRequest
            {
                Resources = [new() { ResourceType = (sbyte)ConfigResourceType.Broker, ResourceName = "1" }],
            }),
        (ApiKey.AlterPartitionReassignments, 1, new AlterPartitionReassignmentsRequest()),
        (ApiKey.ListPartitionReassignments, 0, new ListPartitionReassignmentsRequest()),
        (ApiKey.OffsetDelete, 0, new OffsetDeleteRequest { GroupId = Group }),
        (ApiKey.DescribeQuorum, 2, new DescribeQuorumRequest()),
        (ApiKey.UpdateFeatures, 2, new UpdateFeaturesRequest()),
        (ApiKey.DescribeReport, 0, new DescribeReportRequest()),
        (ApiKey.DescribeLosses, 0, new DescribeLossesRequest()),
        (ApiKey.AcknowledgeLosses, 0, new AcknowledgeLossesRequest()),
        (ApiKey.DescribeLogHistories, 0, new DescribeLogHistoriesRequest { Topics = [Secret] }),
        (ApiKey.AddForks, 0, new AddForksRequest { Topic = Secret }),
        (ApiKey.DescribeMirrors, 0, new DescribeMirrorsRequest()),
        (ApiKey.AlterMirror, 0, new AlterMirrorRequest()),
        (ApiKey.CopyGroupOffsets, 0, new CopyGroupOffsetsRequest { Groups = [new() { GroupId = Group }] }),
        (ApiKey.DescribeScramKeys, 0, new DescribeScramKeysRequest()),
        (ApiKey.SetScramKeys, 0, new SetScramKeysRequest()),
        (ApiKey.DescribeCluster, 2,
            new DescribeClusterRequest { EndpointType = 1, IncludeClusterAuthorizedOperations = true }),
        (ApiKey.UnregisterBroker, 0, new UnregisterBrokerRequest()),
        (ApiKey.DescribeUserScramCredentials, 0, new DescribeUserScramCredentialsRequest()),
        (ApiKey.AlterUserScramCredentials, 0,
            new AlterUserScramCredentialsRequest { Deletions = [new() { Name = "alice", Mechanism = 1 }] }),
        (ApiKey.DescribeAcls, 3, new DescribeAclsRequest()),
        (ApiKey.CreateAcls, 3, new CreateAclsRequest { Creations = [new()] }),
        (ApiKey.DeleteAcls, 3, new DeleteAclsRequest { Filters = [new()] }),
        (ApiKey.DescribeClientQuotas, 1, new DescribeClientQuotasRequest()),
        (ApiKey.AlterClientQuotas, 1, new AlterClientQuotasRequest { Entries = [new()] }),
        (ApiKey.ListConfigResources, 1, new ListConfigResourcesRequest()),
        (ApiKey.DescribeTopicPartitions, 0,
            new DescribeTopicPartitionsRequest { Topics = [new() { Name = Secret }], ResponsePartitionLimit = 10 }),
        (ApiKey.AddRaftVoter, 1, new AddRaftVoterRequest()),
        (ApiKey.RemoveRaftVoter, 0, new RemoveRaftVoterRequest()),
        (ApiKey.ConsumerGroupHeartbeat, 1, new ConsumerGroupHeartbeatRequest { GroupId = Group, MemberId = "member" }),
        (ApiKey.ConsumerGroupDescribe, 1, new ConsumerGroupDescribeRequest { GroupIds = [Group] }),
        (ApiKey.ShareGroupHeartbeat, 1, new ShareGroupHeartbeatRequest { GroupId = Group }),
        (ApiKey.ShareGroupDescribe, 1, new ShareGroupDescribeRequest { GroupIds = [Group] }),
        (ApiKey.StreamsGroupHeartbeat, 0, new StreamsGroupHeartbeatRequest { GroupId = Group }),
        (ApiKey.StreamsGroupDescribe, 0, new StreamsGroupDescribeRequest { GroupIds = [Group] }),
        (ApiKey.ShareFetch, 2, new ShareFetchRequest { GroupId = Group, MemberId = "member" }),
        (ApiKey.ShareAcknowledge, 2, new ShareAcknowledgeRequest { GroupId = Group, MemberId = "member" }),
        (ApiKey.InitializeShareGroupState, 0,
            new InitializeShareGroupStateRequest { GroupId = Group, Topics = [new() { Partitions = [new()] }] }),
        (ApiKey.ReadShareGroupState, 0,
            new ReadShareGroupStateRequest { GroupId = Group, Topics = [new() { Partitions = [new()] }] }),
        (ApiKey.WriteShareGroupState, 1,
            new WriteShareGroupStateRequest { GroupId = Group, Topics = [new() { Partitions = [new()] }] }),
        (ApiKey.DeleteShareGroupState, 0,
            new DeleteShareGroupStateRequest { GroupId = Group, Topics = [new() { Partitions = [new()] }] }),
        (ApiKey.ReadShareGroupStateSummary, 1,
            new ReadShareGroupStateSummaryRequest { GroupId = Group, Topics = [new() { Partitions = [new()] }] }),
        (ApiKey.DescribeShareGroupOffsets, 1,
            new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = Group }] }),
        (ApiKey.AlterShareGroupOffsets, 0, new AlterShareGroupOffsetsRequest { GroupId = Group }),
        (ApiKey.DeleteShareGroupOffsets, 0, new DeleteShareGroupOffsetsRequest { GroupId = Group }),
    ];

    /// <summary>The APIs that are allowed before authentication, and the two client telemetry APIs.</summary>
    internal static readonly ApiKey[] UnrestrictedApis =
        [
            ApiKey.ApiVersions,
            ApiKey.SaslHandshake,
            ApiKey.SaslAuthenticate,
            ApiKey.GetTelemetrySubscriptions,
            ApiKey.PushTelemetry,
        ];

    private static readonly ErrorCode[] AuthorizationErrors =
    [
        ErrorCode.TopicAuthorizationFailed, ErrorCode.GroupAuthorizationFailed, ErrorCode.ClusterAuthorizationFailed,
        ErrorCode.TransactionalIdAuthorizationFailed,
    ];

    private readonly Rules _rules = new();
    private readonly LoneBroker _broker;

    public AuthorizationTests() => _broker = new LoneBroker(_rules, [], Secret, Open);

    public void Dispose() => _broker.Dispose();

    [Fact]
    public void Every_restricted_api_declares_the_same_permissions_as_Kafka()
    {
        var declared = _broker.Dispatcher.Handlers.Where(handler => !UnrestrictedApis.Contains(handler.Key))
            .Select(handler =>
                $"{handler.Key}: {string.Join(", ", handler.Permissions.Select(permission => $"{permission.Operation} {permission.Resource}"))}");
        Assert.Equal(
            ExpectedPermissions.ReplaceLineEndings("\n").Split('\n').Order(StringComparer.Ordinal),
            declared.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Every_supported_api_version_has_a_codec() =>
        Assert.All(_broker.Dispatcher.Handlers, handler =>
        {
            var codecs = ApiCatalog.Find((short)handler.Key)!;
            Assert.InRange(handler.Versions.Min, codecs.MinVersion, handler.Versions.Max);
            Assert.InRange(handler.Versions.Max, handler.Versions.Min, codecs.MaxVersion);
        });

    [Fact]
    public async Task Every_api_checks_only_declared_permissions_and_rejects_a_client_without_permissions()
    {
        Assert.Equal(_broker.Dispatcher.Handlers.Select(handler => handler.Key).Except(UnrestrictedApis).Order(),
            Requests.Select(request => request.Key).Order());
        _rules.Allows = (_, _) => false;
        foreach (var (key, version, request) in Requests)
        {
            _rules.CheckedPermissions.Clear();
            var response = await RequestAsync<IResponseMessage>(key, version, request);
            Assert.True(_rules.CheckedPermissions.Count > 0, $"{key} asks for no permission.");
            Assert.Empty(
                _rules.CheckedPermissions.Except(
                    _broker.Dispatcher.Handlers.Single(handler => handler.Key == key).Permissions));
            Assert.True(IsRejection(response), $"{key} is answered as if the client were allowed to ask.");
        }
    }

    [Fact]
    public async Task A_denied_produce_and_fetch_get_an_error_for_each_partition()
    {
        _rules.Allows = (_, resource) => resource.Name != Secret;
        var produced = await RequestAsync<ProduceResponse>(ApiKey.Produce, 12, new ProduceRequest
        {
            Acks = -1,
            TopicData = [CreateTopicData(Secret), CreateTopicData(Open)],
        });
        Assert.Equal(
            [ErrorCode.TopicAuthorizationFailed, ErrorCode.NotLeaderOrFollower],
            produced.Responses.Select(topic => topic.PartitionResponses.Single().ErrorCode));
        var fetched = await RequestAsync<FetchResponse>(ApiKey.Fetch, 12, new FetchRequest
        {
            ReplicaId = -1,
            MaxBytes = 1,
            Topics = [new() { Topic = Secret, Partitions = [new()] }, new() { Topic = Open, Partitions = [new()] }],
        });
        Assert.Equal(
            [ErrorCode.TopicAuthorizationFailed, ErrorCode.NotLeaderOrFollower],
            fetched.Responses.Select(topic => topic.Partitions.Single().ErrorCode));

        static ProduceRequest.TopicProduceData CreateTopicData(string topic) =>
            new() { Name = topic, PartitionData = [new() { Records = new Records(Batches.Plain()) }] };
    }

    [Fact]
    public async Task A_cluster_without_the_feature_level_has_no_streams_groups()
    {
        _rules.Allows = (_, _) => true;
        var response = await RequestAsync<StreamsGroupHeartbeatResponse>(
            ApiKey.StreamsGroupHeartbeat, 0, new StreamsGroupHeartbeatRequest { GroupId = Group });
        Assert.Equal(ErrorCode.UnsupportedVersion, response.ErrorCode);
    }

    [Fact]
    public async Task A_follower_fetch_requires_ClusterAction_instead_of_Read()
    {
        _rules.Allows = (operation, _) => operation == Operation.Read;
        var request = new FetchRequest
        {
            ReplicaId = 2,
            MaxBytes = 1,
            Topics = [new() { Topic = Open, Partitions = [new()] }],
        };
        Assert.Equal(
            ErrorCode.TopicAuthorizationFailed,
            (await RequestAsync<FetchResponse>(ApiKey.Fetch, 12, request)).Responses[0].Partitions[0].ErrorCode);
        _rules.Allows = (operation, _) => operation == Operation.ClusterAction;
        Assert.Equal(ErrorCode.NotLeaderOrFollower,
            (await RequestAsync<FetchResponse>(ApiKey.Fetch, 12, request)).Responses[0].Partitions[0].ErrorCode);
    }

    [Fact]
    public async Task Metadata_hides_the_existence_of_topics_without_Describe_permission()
    {
        _rules.Allows = (_, resource) => resource.Name == Open;
        var named = await RequestAsync<MetadataResponse>(
            ApiKey.Metadata,
            12,
            new MetadataRequest
            {
                AllowAutoTopicCreation = true,
                Topics = [new() { Name = Secret }, new() { Name = "missing" }, new() { Name = Open }]
            });
        Assert.Equal(
            [ErrorCode.TopicAuthorizationFailed, ErrorCode.TopicAuthorizationFailed, ErrorCode.None],
            named.Topics.Select(topic => topic.ErrorCode));
        Assert.All(
            named.Topics.Take(2), topic => Assert.Equal((Guid.Empty, 0), (topic.TopicId, topic.Partitions.Count)));
        var all = await RequestAsync<MetadataResponse>(ApiKey.Metadata, 12, new MetadataRequest { Topics = null });
        Assert.Equal([Open], all.Topics.Select(topic => topic.Name));
        var pages = await RequestAsync<DescribeTopicPartitionsResponse>(
            ApiKey.DescribeTopicPartitions, 0, new DescribeTopicPartitionsRequest { ResponsePartitionLimit = 10 });
        Assert.Equal([Open], pages.Topics.Select(topic => topic.Name));
    }

    [Fact]
    public async Task The_DescribeTopicPartitions_cursor_does_not_reveal_an_unauthorized_topic()
    {
        _rules.Allows = (_, resource) => resource.Name == Open;
        var page = await RequestAsync<DescribeTopicPartitionsResponse>(
            ApiKey.DescribeTopicPartitions, 0, new DescribeTopicPartitionsRequest { ResponsePartitionLimit = 1 });
        Assert.Equal([Open], page.Topics.Select(topic => topic.Name));
        Assert.Null(page.NextCursor);
    }

    [Fact]
    public async Task A_topic_is_not_auto_created_without_Create_permission()
    {
        _rules.Allows = (operation, _) => operation == Operation.Describe;
        var response = await RequestAsync<MetadataResponse>(
            ApiKey.Metadata,
            12,
            new MetadataRequest { AllowAutoTopicCreation = true, Topics = [new() { Name = "missing" }] });
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, response.Topics.Single().ErrorCode);
    }

    [Fact]
    public async Task Topics_are_created_with_a_permission_on_the_cluster_or_on_their_names()
    {
        var request = new CreateTopicsRequest { Topics = [new() { Name = "a" }, new() { Name = "b" }] };
        _rules.Allows = (operation, resource) => operation == Operation.Create && resource.Name == "a";
        // The test broker has no controller, so NotController means that authorization succeeded.
        Assert.Equal([("a", ErrorCode.NotController), ("b", ErrorCode.TopicAuthorizationFailed)], await CreateAsync());
        request.Topics = [new() { Name = "a" }, new() { Name = "b" }];
        _rules.Allows = (operation, resource) => operation == Operation.Create && resource == Resource.Cluster;
        Assert.Equal([("a", ErrorCode.NotController), ("b", ErrorCode.NotController)], await CreateAsync());

        async Task<IEnumerable<(string, ErrorCode)>> CreateAsync() =>
            (await RequestAsync<CreateTopicsResponse>(ApiKey.CreateTopics, 7, request)).Topics.Select(
                topic => (topic.Name, topic.ErrorCode));
    }

    [Fact]
    public async Task DeleteTopics_requires_Delete_and_reveals_whether_a_topic_exists_only_with_Describe()
    {
        _rules.Allows = (operation, _) => operation == Operation.Describe;
        var response = await RequestAsync<DeleteTopicsResponse>(
            ApiKey.DeleteTopics,
            6,
            new DeleteTopicsRequest { Topics = [new() { Name = Secret }, new() { Name = "missing" }] });
        Assert.Equal(
            [(Secret, ErrorCode.TopicAuthorizationFailed), ("missing", ErrorCode.UnknownTopicOrPartition)],
            response.Responses.Select(topic => (topic.Name, topic.ErrorCode)));
        _rules.Allows = (_, _) => false;
        response = await RequestAsync<DeleteTopicsResponse>(
            ApiKey.DeleteTopics,
            6,
            new DeleteTopicsRequest { Topics = [new() { Name = Secret }, new() { Name = "missing" }] });
        Assert.All(response.Responses, topic => Assert.Equal(ErrorCode.TopicAuthorizationFailed, topic.ErrorCode));
    }

    [Fact]
    public async Task Deleting_a_topic_unknown_to_the_broker_requires_Delete_permission_on_its_name()
    {
        // The test broker has no controller, so NotController means that authorization succeeded.
        _rules.Allows = (operation, resource) =>
            resource.Type == ResourceType.Topic && (operation == Operation.Describe || resource.Name == "new");
        var response = await RequestAsync<DeleteTopicsResponse>(
            ApiKey.DeleteTopics, 6,
            new DeleteTopicsRequest
            {
                Topics = [new() { Name = "new" }, new() { Name = "missing" }, new() { TopicId = Guid.NewGuid() }],
            });
        Assert.Equal(
            [ErrorCode.NotController, ErrorCode.UnknownTopicOrPartition, ErrorCode.UnknownTopicId],
            response.Responses.Select(topic => topic.ErrorCode));
    }

    [Fact]
    public async Task An_offset_commit_requires_permission_on_the_group_and_on_each_topic()
    {
        _rules.Allows = (_, resource) => resource.Type != ResourceType.Group;
        Assert.Equal(ErrorCode.GroupAuthorizationFailed, await CommitAsync());
        _rules.Allows = (_, resource) => resource.Type == ResourceType.Group;
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, await CommitAsync());
        _rules.Allows = (_, _) => true;
        Assert.Equal(ErrorCode.NotCoordinator, await CommitAsync());

        async Task<ErrorCode> CommitAsync() =>
            (await RequestAsync<OffsetCommitResponse>(ApiKey.OffsetCommit, 9, CreateOffsetCommit()))
                .Topics.Single()
                .Partitions.Single()
                .ErrorCode;
    }

    [Fact]
    public async Task A_client_that_may_not_read_a_group_cannot_join_it()
    {
        _rules.Allows = (operation, _) => operation != Operation.Read;
        Assert.Equal(
            ErrorCode.GroupAuthorizationFailed,
            (await RequestAsync<JoinGroupResponse>(ApiKey.JoinGroup, 9, new JoinGroupRequest { GroupId = Group }))
                .ErrorCode);
    }

    [Theory]
    [InlineData(ConfigResourceType.Topic, Secret, ErrorCode.TopicAuthorizationFailed)]
    [InlineData(ConfigResourceType.Broker, "1", ErrorCode.ClusterAuthorizationFailed)]
    [InlineData(ConfigResourceType.Group, Group, ErrorCode.GroupAuthorizationFailed)]
    public async Task DescribeConfigs_requires_permission_on_the_described_resource(
        ConfigResourceType type, string name, ErrorCode expected)
    {
        _rules.Allows = (operation, _) => operation != Operation.DescribeConfigs;
        var response = await RequestAsync<DescribeConfigsResponse>(
            ApiKey.DescribeConfigs,
            4,
            new DescribeConfigsRequest { Resources = [new() { ResourceType = (sbyte)type, ResourceName = name }] });
        Assert.Equal((expected, 0), (response.Results.Single().ErrorCode, response.Results.Single().Configs.Count));
    }

    [Theory]
    [InlineData(ReportKind.Services, false, ErrorCode.None)]
    [InlineData(ReportKind.Services, true, ErrorCode.ClusterAuthorizationFailed)]
    [InlineData(ReportKind.Access, false, ErrorCode.ClusterAuthorizationFailed)]
    public async Task Only_the_addresses_of_services_are_reported_without_Describe_on_the_cluster(
        ReportKind kind, bool namesClient, ErrorCode expected)
    {
        _rules.Allows = (operation, _) => operation == Operation.DescribeConfigs && kind != ReportKind.Services;
        var request = new DescribeReportRequest { Kind = (sbyte)kind, Client = namesClient ? new() : null };
        var response = await RequestAsync<DescribeReportResponse>(ApiKey.DescribeReport, 0, request);
        Assert.Equal(expected, response.ErrorCode);
    }

    [Fact]
    public async Task A_report_of_an_unknown_kind_or_on_an_unknown_operation_is_an_invalid_request()
    {
        _rules.Allows = (_, _) => true;
        DescribeReportRequest[] requests = [new() { Kind = 99 }, new() { Client = new() { Actions = [new()] } }];
        foreach (var request in requests)
        {
            var response = await RequestAsync<DescribeReportResponse>(ApiKey.DescribeReport, 0, request);
            Assert.Equal(ErrorCode.InvalidRequest, response.ErrorCode);
        }
    }

    [Theory]
    [InlineData(ErrorCode.None, "milena.forks")]
    [InlineData(ErrorCode.None, "milena.log.id")]
    [InlineData(ErrorCode.TopicAuthorizationFailed, "milena.forks", "retention.ms")]
    public async Task Describe_permission_on_a_topic_allows_reading_only_its_log_history(
        ErrorCode expected, params string[] names)
    {
        _rules.Allows = (operation, _) => operation == Operation.Describe;
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigResourceType.Topic,
                    ResourceName = Secret,
                    ConfigurationKeys = [.. names],
                },
            ],
        };
        Assert.Equal(
            expected,
            (await RequestAsync<DescribeConfigsResponse>(ApiKey.DescribeConfigs, 4, request))
                .Results.Single()
                .ErrorCode);
    }

    [Fact]
    public async Task Permissions_on_topics_do_not_allow_setting_the_log_id_of_the_package_list()
    {
        const string topic = "_connect-hub";
        const string setting = "milena.log.id";
        const sbyte type = (sbyte)ConfigResourceType.Topic;
        _rules.Allows = (_, resource) => resource.Type == ResourceType.Topic;
        var created = await RequestAsync<CreateTopicsResponse>(ApiKey.CreateTopics, 7, new CreateTopicsRequest
        {
            Topics = [new() { Name = topic, Configs = [new() { Name = setting }] }],
        });
        var replaced = await RequestAsync<AlterConfigsResponse>(ApiKey.AlterConfigs, 2, new AlterConfigsRequest
        {
            Resources = [new() { ResourceType = type, ResourceName = topic, Configs = [new() { Name = setting }] }],
        });
        var change = new IncrementalAlterConfigsRequest
        {
            Resources = [new() { ResourceType = type, ResourceName = topic, Configs = [new() { Name = setting }] }],
        };
        var changed = await RequestAsync<IncrementalAlterConfigsResponse>(ApiKey.IncrementalAlterConfigs, 1, change);
        Assert.Equal(ErrorCode.ClusterAuthorizationFailed, created.Topics.Single().ErrorCode);
        Assert.Equal(ErrorCode.ClusterAuthorizationFailed, replaced.Responses.Single().ErrorCode);
        Assert.Equal(ErrorCode.ClusterAuthorizationFailed, changed.Responses.Single().ErrorCode);
    }

    [Fact]
    public async Task The_authorized_operations_in_a_response_match_the_authorizer()
    {
        _rules.Allows = (operation, _) => operation is Operation.Describe or Operation.Read;
        var topics = await RequestAsync<MetadataResponse>(
            ApiKey.Metadata,
            12,
            new MetadataRequest { Topics = [new() { Name = Open }], IncludeTopicAuthorizedOperations = true });
        Assert.Equal(
            (1 << (int)Operation.Describe) | (1 << (int)Operation.Read),
            topics.Topics.Single().TopicAuthorizedOperations);
        var cluster = await RequestAsync<DescribeClusterResponse>(
            ApiKey.DescribeCluster,
            2,
            new DescribeClusterRequest { EndpointType = 1, IncludeClusterAuthorizedOperations = true });
        Assert.Equal(1 << (int)Operation.Describe, cluster.ClusterAuthorizedOperations);
    }

    [Fact]
    public void Built_in_service_principals_cannot_alter_the_cluster()
    {
        var authorizer = NodeAuthorizer.Of(
            new StaticSettings(
                [new("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")]),
            new MetadataStore());
        var registry = Principal.Service("schema-registry");
        Assert.True(authorizer.IsAllowed(registry, "10.0.0.1", Operation.Write, Resource.Topic("_schemas")));
        Assert.False(authorizer.IsAllowed(registry, "10.0.0.1", Operation.Read, Resource.Topic(Secret)));
        Assert.False(authorizer.IsAllowed(registry, "10.0.0.1", Operation.Alter, Resource.Cluster));
        Assert.False(authorizer.IsAllowed(Principal.Service("metrics"), "10.0.0.1", Operation.Alter, Resource.Cluster));
    }

    [Fact]
    public async Task An_unauthenticated_client_is_anonymous()
    {
        await RequestAsync<JoinGroupResponse>(ApiKey.JoinGroup, 9, new JoinGroupRequest { GroupId = Group });
        Assert.Equal(("User:ANONYMOUS", "10.0.0.1"), (_rules.Client.Principal?.ToString(), _rules.Client.Host));
    }

    [Fact]
    public void A_check_with_the_allow_all_authorizer_does_not_allocate()
    {
        var context = CreateRequestContext(ApiKey.Produce, 12);
        context.Authorizer = AllowAllAuthorizer.Instance;
        Assert.Equal(ErrorCode.None, context.Check(Operation.Write, Resource.Topic(Open)));
        Assert.Equal(0, Allocation.Of(() =>
        {
            for (var count = 0; count < 1000; count++)
            {
                context.Check(Operation.Write, Resource.Topic(Open));
            }
        }));
    }

    private static OffsetCommitRequest CreateOffsetCommit() =>
        new() { GroupId = Group, Topics = [new() { Name = Open, Partitions = [new() { CommittedOffset = 1 }] }] };

    private static RequestContext CreateRequestContext(ApiKey key, short version) =>
        new(new ClientConnection("test", "PLAINTEXT", "10.0.0.1", default), (short)key, version, 1, null);

    private async Task<TResponse> RequestAsync<TResponse>(ApiKey key, short version, IRequestMessage request) =>
        (TResponse)(await _broker.Dispatcher.DispatchAsync(CreateRequestContext(key, version), request)
            .AsTask()
            .InTime())!;

    /// <summary>
    /// Whether a response has an authorization error or, for APIs without such an error, omits the requested data.
    /// </summary>
    internal static bool IsRejection(IResponseMessage response) => response switch
    {
        ListGroupsResponse groups => groups.Groups.Count == 0,
        ListTransactionsResponse transactions => transactions.TransactionStates.Count == 0,
        DescribeClusterResponse cluster => cluster.ClusterAuthorizedOperations == 0,
        FetchCompressedResponse packed => HasAuthorizationError(DecompressFetchResponse(packed)),
        _ => HasAuthorizationError(response),
    };

    private static FetchCompressedRequest WrapInCompressedFetch(FetchRequest fetch)
    {
        using var buffer = new MessageBuffer();
        var writer = new ProtocolWriter(buffer);
        fetch.Write(ref writer, 12);
        return new FetchCompressedRequest { FetchVersion = 12, Fetch = buffer.ToArray() };
    }

    private static FetchResponse DecompressFetchResponse(FetchCompressedResponse packed)
    {
        Assert.True(
            Compression.TryDecompress(
                CompressionCodec.Zstd, packed.Fetch.Span, 1 << 20, out var decompressed, out var reason),
            reason);
        using (decompressed)
        {
            var reader = new ProtocolReader(decompressed!.Span.ToArray());
            Assert.True(FetchResponse.TryRead(ref reader, 12, out var fetched));
            return fetched;
        }
    }

    private static bool HasAuthorizationError(object message) =>
        message.GetType().GetProperties().Where(property => property.GetIndexParameters().Length == 0)
            .Select(property => property.GetValue(message)).Any(value => value switch
        {
            ErrorCode error => AuthorizationErrors.Contains(error),
            string => false,
            IEnumerable parts => parts.Cast<object>().Where(part => part.GetType().IsClass).Any(HasAuthorizationError),
            _ => false,
        });

    /// <summary>A fake authorizer with configurable decisions that records the permissions checked.</summary>
    private sealed class Rules : IAuthorizer
    {
        public Func<Operation, Resource, bool> Allows { get; set; } = (_, _) => true;

        public HashSet<Permission> CheckedPermissions { get; } = [];

        public (Principal? Principal, string Host) Client { get; private set; }

        /// <summary>Decides instead of <see cref="Allows"/> where it is set.</summary>
        public IAuthorizer? OverridingAuthorizer { get; set; }

        public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource)
        {
            Client = (principal, host);
            CheckedPermissions.Add(new(operation, resource.Type));
            return OverridingAuthorizer?.IsAllowed(principal, host, operation, resource) ?? Allows(operation, resource);
        }

        public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type)
        {
            CheckedPermissions.Add(new(operation, type));
            return OverridingAuthorizer?.IsAllowedOnAny(principal, host, operation, type)
                ?? Allows(operation, new(type, ""));
        }
    }
}
