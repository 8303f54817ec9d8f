using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Kafka and Milena with an authorizer. Clients are anonymous, and may use any resource without ACLs.
/// </summary>
public sealed class GuardedPeers()
    : Peers(
    [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ]);

/// <summary>Builds ACLs and ACL filters.</summary>
/// <remarks>
/// Resource types: 2 topic, 3 group, 4 cluster, 5 transactional id. Pattern types: 2 match, 3 literal, 4 prefixed. In a
/// filter, 1 means any.
/// </remarks>
internal static class Rules
{
    public const sbyte All = 2;
    public const sbyte Read = 3;
    public const sbyte Write = 4;
    public const sbyte Describe = 8;
    private const sbyte Deny = 2;
    private const sbyte Allow = 3;
    private const sbyte Literal = 3;
    private const string Client = "User:ANONYMOUS";

    public static CreateAclsRequest.AclCreation Topic(
        string name,
        sbyte operation,
        bool denies = false,
        sbyte pattern = Literal,
        string principal = Client,
        sbyte type = 2,
        string host = "*") => new()
        {
            ResourceType = type,
            ResourceName = name,
            ResourcePatternType = pattern,
            Principal = principal,
            Host = host,
            Operation = operation,
            PermissionType = denies ? Deny : Allow,
        };

    public static DescribeAclsRequest Filter(
        string? name = null, sbyte pattern = 1, sbyte type = 1, sbyte operation = 1, string? principal = null) =>
        new()
        {
            ResourceTypeFilter = type,
            ResourceNameFilter = name,
            PatternTypeFilter = pattern,
            PrincipalFilter = principal,
            HostFilter = null,
            Operation = operation,
            PermissionType = 1
        };

    public static DeleteAclsRequest.DeleteAclsFilter Deletion(string? name, sbyte pattern = Literal, sbyte type = 1) =>
        new()
        {
            ResourceTypeFilter = type,
            ResourceNameFilter = name,
            PatternTypeFilter = pattern,
            PrincipalFilter = null,
            HostFilter = null,
            Operation = 1,
            PermissionType = 1
        };
}

[Trait("Set", "Full")]
public sealed class AccessRuleTests(GuardedPeers peers) : IClassFixture<GuardedPeers>
{
    private const short AclApiVersion = 3;

    [SkippableFact]
    public void ACLs_are_created_described_and_deleted_as_in_Kafka() => peers.Compare("rules", _ => { },
    [
        (ApiKey.CreateAcls, AclApiVersion, _ => new CreateAclsRequest
        {
            Creations =
            [
                Rules.Topic("kept", Rules.Read),
                Rules.Topic("kept", Rules.Read),
                Rules.Topic("ke", Rules.All, pattern: 4),
                Rules.Topic("", Rules.Read),
                Rules.Topic("kept", Rules.Read, principal: "alice"),
                Rules.Topic("other-cluster", Rules.Describe, type: 4),
                Rules.Topic("kept", Rules.Describe, denies: true, host: "10.0.0.1"),
            ],
        }),
        (ApiKey.DescribeAcls, AclApiVersion,
            session => AwaitAclBeforeRequest(session, "kept", Rules.Describe, Rules.Filter("kept"))),
        (ApiKey.DescribeAcls, AclApiVersion, _ => Rules.Filter("kept", pattern: 2, operation: Rules.All)),
        (ApiKey.DescribeAcls, AclApiVersion, _ => Rules.Filter("ke", pattern: 4)),
        (ApiKey.DescribeAcls, AclApiVersion, _ => Rules.Filter("kept", principal: "User:nobody")),
        (ApiKey.DeleteAcls, AclApiVersion,
            _ => new DeleteAclsRequest
            {
                Filters = [Rules.Deletion("kept", pattern: 4), Rules.Deletion("ke", pattern: 4)],
            }),
        (ApiKey.DeleteAcls, AclApiVersion, _ => new DeleteAclsRequest { Filters = [Rules.Deletion("kept")] }),
    ]);

    /// <summary>
    /// Calls each API with topics, groups and transactional ids that are denied, describe-only, or allowed by a prefix.
    /// </summary>
    [SkippableFact]
    public void Every_API_returns_the_same_authorization_errors_as_Kafka()
    {
        string[] topics = ["denied", "seen", "prefixed-a", "missing-denied"];
        peers.Compare(
            "denied",
            session =>
            {
                Scenarios.AwaitGroupCoordinators(session);
                foreach (var topic in topics.Take(3))
                {
                    session.EnsureTopic(topic);
                }

                session.Prepare<CreateAclsResponse>(ApiKey.CreateAcls, AclApiVersion, new CreateAclsRequest
                {
                    Creations =
                    [
                        Rules.Topic("denied", Rules.All, denies: true),
                        Rules.Topic("missing-denied", Rules.All, denies: true),
                        Rules.Topic("seen", Rules.Describe),
                        Rules.Topic("prefixed", Rules.Read, pattern: 4),
                        Rules.Topic("denied", Rules.All, denies: true, type: 3),
                        Rules.Topic("seen", Rules.Describe, type: 3),
                        Rules.Topic("denied", Rules.All, denies: true, type: 5),
                        Rules.Topic("*", Rules.Read, principal: "User:somebody"),
                    ],
                });
                AwaitAclBeforeRequest(session, "*", Rules.Read, Rules.Filter());
            },
            [.. Requests(topics)]);
    }

    /// <summary>
    /// Waits until the broker has the last ACL of the preceding request, because Kafka applies ACLs one by one.
    /// </summary>
    private static DescribeAclsRequest AwaitAclBeforeRequest(
        Session session, string name, sbyte operation, DescribeAclsRequest next)
    {
        var last = Rules.Filter(name, pattern: 3, operation: operation);
        Session.Await(
            "rule",
            () => session.Prepare<DescribeAclsResponse>(ApiKey.DescribeAcls, AclApiVersion, last).Resources.Count > 0);
        return next;
    }

    private static IEnumerable<(ApiKey Key, short Version, Func<Session, IRequestMessage> Request)> Requests(
        string[] topics)
    {
        yield return (
            ApiKey.Metadata,
            12,
            _ =>
                new MetadataRequest
                {
                    Topics = [.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })],
                    IncludeTopicAuthorizedOperations = true
                });
        yield return (
            ApiKey.DescribeTopicPartitions,
            0,
            _ =>
                new DescribeTopicPartitionsRequest
                {
                    Topics =
                    [
                        .. topics.Select(topic => new DescribeTopicPartitionsRequest.TopicRequest { Name = topic }),
                    ],
                    ResponsePartitionLimit = 10
                });
        yield return (ApiKey.DescribeCluster, 2,
            _ => new DescribeClusterRequest { EndpointType = 1, IncludeClusterAuthorizedOperations = true });
        foreach (var topic in topics)
        {
            yield return (
                ApiKey.ListOffsets,
                8,
                _ => new ListOffsetsRequest
                {
                    ReplicaId = -1,
                    Topics = [new() { Name = topic, Partitions = [new() { Timestamp = -1 }] }],
                });
            yield return (
                ApiKey.Fetch,
                12,
                _ =>
                    new FetchRequest
                    {
                        ReplicaId = -1,
                        MaxBytes = 1000,
                        Topics = [new() { Topic = topic, Partitions = [new() { PartitionMaxBytes = 100 }] }]
                    });
            yield return (
                ApiKey.Produce,
                12,
                _ =>
                    new ProduceRequest
                    {
                        Acks = -1,
                        TimeoutMs = 60_000,
                        TopicData =
                        [
                            new()
                            {
                                Name = topic,
                                PartitionData = [new() { Records = new Records(Support.Batches.Plain()) }],
                            },
                        ]
                    });
            yield return (
                ApiKey.DeleteRecords,
                2,
                _ => new DeleteRecordsRequest
                {
                    TimeoutMs = 60_000,
                    Topics = [new() { Name = topic, Partitions = [new()] }],
                });
            yield return (
                ApiKey.DescribeProducers,
                0,
                _ => new DescribeProducersRequest { Topics = [new() { Name = topic, PartitionIndexes = [0] }] });
            yield return (
                ApiKey.OffsetForLeaderEpoch,
                4,
                _ =>
                    new OffsetForLeaderEpochRequest
                    {
                        ReplicaId = -1,
                        Topics = [new() { Topic = topic, Partitions = [new() { CurrentLeaderEpoch = -1 }] }]
                    });
            yield return (
                ApiKey.DescribeConfigs,
                4,
                _ =>
                    new DescribeConfigsRequest
                    {
                        Resources =
                        [
                            new() { ResourceType = 2, ResourceName = topic, ConfigurationKeys = ["retention.ms"] },
                        ]
                    });
            yield return (
                ApiKey.IncrementalAlterConfigs,
                1,
                _ => new IncrementalAlterConfigsRequest
                {
                    Resources = [new() { ResourceType = 2, ResourceName = topic }],
                });
            yield return (
                ApiKey.CreatePartitions,
                3,
                _ => new CreatePartitionsRequest { TimeoutMs = 60_000, Topics = [new() { Name = topic, Count = 1 }] });
            yield return (
                ApiKey.OffsetCommit,
                8,
                _ =>
                    new OffsetCommitRequest
                    {
                        GroupId = "open",
                        GenerationIdOrMemberEpoch = -1,
                        Topics = [new() { Name = topic, Partitions = [new() { CommittedOffset = 1 }] }]
                    });
            yield return (ApiKey.DeleteTopics, 6,
                _ => new DeleteTopicsRequest { TimeoutMs = 60_000, Topics = [new() { Name = topic }] });
        }

        foreach (var group in new[] { "denied", "seen" })
        {
            yield return (ApiKey.FindCoordinator, 4, _ => new FindCoordinatorRequest { CoordinatorKeys = [group] });
            yield return (ApiKey.OffsetFetch, 8,
                _ => new OffsetFetchRequest { Groups = [new() { GroupId = group, Topics = null }] });
            yield return (ApiKey.DescribeGroups, 5,
                _ => new DescribeGroupsRequest { Groups = [group], IncludeAuthorizedOperations = true });
            yield return (
                ApiKey.JoinGroup,
                9,
                _ =>
                    new JoinGroupRequest
                    {
                        GroupId = group,
                        ProtocolType = "consumer",
                        SessionTimeoutMs = 60_000,
                        RebalanceTimeoutMs = 60_000,
                        Protocols = [new() { Name = "range" }]
                    });
            yield return (ApiKey.Heartbeat, 4, _ => new HeartbeatRequest { GroupId = group });
            yield return (ApiKey.DeleteGroups, 2, _ => new DeleteGroupsRequest { GroupsNames = [group] });
        }

        yield return (ApiKey.FindCoordinator, 4,
            _ => new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = ["denied"] });
        yield return (ApiKey.InitProducerId, 5,
            _ => new InitProducerIdRequest { TransactionalId = "denied", TransactionTimeoutMs = 10_000 });
        yield return (ApiKey.EndTxn, 4, _ => new EndTxnRequest { TransactionalId = "denied" });
        yield return (ApiKey.DescribeTransactions, 0,
            _ => new DescribeTransactionsRequest { TransactionalIds = ["denied"] });
    }
}
