using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Scenarios of topics and their settings.</summary>
public static partial class Scenarios
{
    private static IEnumerable<Func<Session, IRequestMessage>> Metadata(short version)
    {
        yield return session =>
        {
            session.EnsureTopic($"metadata-{version}", 3);
            return Describe($"metadata-{version}");
        };
        yield return _ => Describe("no-such-topic");
        foreach (var name in InvalidTopicNames)
        {
            yield return _ => Describe(name);
        }

        if (version >= 10)
        {
            yield return _ =>
                new MetadataRequest
                {
                    Topics = [new() { TopicId = Guid.NewGuid(), Name = version >= 12 ? null : "" }],
                    AllowAutoTopicCreation = false
                };
        }

        if (version is >= 8 and <= 10)
        {
            yield return _ => new MetadataRequest
            {
                Topics = [],
                AllowAutoTopicCreation = false,
                IncludeClusterAuthorizedOperations = true,
            };
        }

        if (version >= 8)
        {
            yield return _ =>
                new MetadataRequest
                {
                    Topics = [new() { Name = $"metadata-{version}" }],
                    AllowAutoTopicCreation = false,
                    IncludeTopicAuthorizedOperations = true
                };
        }

        MetadataRequest Describe(string name) =>
            new() { Topics = [new() { Name = name }], AllowAutoTopicCreation = version < 4 };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> CreateTopics(short version)
    {
        CreateTopicsRequest Create(
            string name,
            int partitions = 1,
            short replicas = 1,
            bool validateOnly = false,
            params (string, string?)[] configs) => new()
            {
                TimeoutMs = 60_000,
                ValidateOnly = validateOnly,
                Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = partitions,
                    ReplicationFactor = replicas,
                    Configs =
                    [
                        .. configs.Select(
                            config => new CreateTopicsRequest.CreatableTopicConfig
                            {
                                Name = config.Item1,
                                Value = config.Item2,
                            })
                    ],
                },
            ],
            };
        yield return _ => Create($"create-{version}", 2);
        yield return _ => Create($"create-{version}", 2);
        yield return _ => Create($"create.{version}", 2);
        yield return _ => Create($"create-dry-{version}", 2, validateOnly: true);
        yield return _ => Create($"create-dry-{version}", 0);
        yield return _ => Create($"create-dry-{version}", -2);
        yield return _ => Create($"create-dry-{version}", 1, 0);
        yield return _ => Create($"create-dry-{version}", 1, 2);
        yield return _ => Create($"create-default-{version}", -1, -1);
        yield return _ =>
            Create($"create-config-{version}", configs: [("retention.ms", "1234"), ("cleanup.policy", "compact")]);
        yield return _ => Create($"create-config-x-{version}", configs: [("no.such.setting", "1")]);
        yield return _ => Create($"create-config-x-{version}", configs: [("retention.ms", "soon")]);
        yield return _ => Create($"create-config-x-{version}", configs: [("retention.ms", null)]);
        yield return _ => Create($"create-config-x-{version}", configs: [("cleanup.policy", "shred")]);
        yield return _ => Create("__consumer_offsets-like");
        foreach (var name in InvalidTopicNames)
        {
            yield return _ => Create(name);
        }

        yield return _ =>
        {
            var duplicateRequest = Create($"create-twice-{version}");
            duplicateRequest.Topics.Add(
                new() { Name = $"create-twice-{version}", NumPartitions = 1, ReplicationFactor = 1 });
            return duplicateRequest;
        };
        CreateTopicsRequest CreateWithReplicas(params int[][] partitions) => new()
        {
            TimeoutMs = 60_000,
            Topics =
            [
                new()
                {
                    Name = $"create-assigned-{version}",
                    NumPartitions = -1,
                    ReplicationFactor = -1,
                    Assignments =
                    [
                        .. partitions.Select(
                            (brokers, index) =>
                                new CreateTopicsRequest.CreatableReplicaAssignment
                                {
                                    PartitionIndex = index,
                                    BrokerIds = [.. brokers],
                                })
                    ],
                },
            ],
        };
        yield return _ => CreateWithReplicas([1], []);
        yield return _ => CreateWithReplicas([1, 1]);
        yield return _ => CreateWithReplicas([7]);
        yield return _ =>
        {
            var gap = CreateWithReplicas([1], [1]);
            gap.Topics[0].Assignments[1].PartitionIndex = 5;
            return gap;
        };
        yield return _ => CreateWithReplicas([1], [1]);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> CreatePartitions(short version)
    {
        var topic = $"partitions-{version}";
        CreatePartitionsRequest GrowTo(
            int count, string? name = null, bool validateOnly = false, params int[] assigned) =>
            new()
            {
                TimeoutMs = 60_000,
                ValidateOnly = validateOnly,
                Topics =
                [
                    new()
                    {
                        Name = name ?? topic,
                        Count = count,
                        Assignments = assigned.Length == 0
                            ? null
                            :
                            [
                                .. assigned.Select(
                                    broker => new CreatePartitionsRequest.CreatePartitionsAssignment
                                    {
                                        BrokerIds = [broker],
                                    }),
                            ],
                    },
                ],
            };
        yield return session =>
        {
            session.EnsureTopic(topic, 2);
            return GrowTo(3);
        };
        yield return _ => GrowTo(3);
        yield return _ => GrowTo(1);
        yield return _ => GrowTo(-1);
        yield return _ => GrowTo(4, validateOnly: true);
        yield return _ => GrowTo(4, "no-such-topic");
        yield return _ => GrowTo(5, assigned: [1]);
        yield return _ => GrowTo(4, assigned: [9]);
        yield return _ => GrowTo(4, assigned: [1]);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DeleteTopics(short version)
    {
        DeleteTopicsRequest DeleteByName(params string[] names) => version >= 6
            ? new()
            {
                TimeoutMs = 60_000,
                Topics = [.. names.Select(name => new DeleteTopicsRequest.DeleteTopicState { Name = name })],
            }
            : new() { TimeoutMs = 60_000, TopicNames = [.. names] };
        yield return session =>
        {
            session.EnsureTopic($"delete-{version}");
            return DeleteByName($"delete-{version}", "no-such-topic");
        };
        yield return session =>
        {
            session.EnsureTopic($"delete-again-{version}");
            return DeleteByName($"delete-again-{version}", $"delete-again-{version}");
        };
        if (version >= 6)
        {
            yield return session =>
                new DeleteTopicsRequest
                {
                    TimeoutMs = 60_000,
                    Topics = [new() { TopicId = session.EnsureTopic($"delete-id-{version}") }],
                };
            yield return _ =>
                new DeleteTopicsRequest { TimeoutMs = 60_000, Topics = [new() { TopicId = Guid.NewGuid() }] };
        }
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeTopicPartitions(short version)
    {
        yield return session =>
        {
            session.EnsureTopic("paged", 5);
            return new DescribeTopicPartitionsRequest
            {
                Topics = [new() { Name = "paged" }],
                ResponsePartitionLimit = 3,
            };
        };
        yield return _ =>
            new DescribeTopicPartitionsRequest
            {
                Topics = [new() { Name = "paged" }],
                ResponsePartitionLimit = 3,
                Cursor = new() { TopicName = "paged", PartitionIndex = 3 }
            };
        yield return _ => new DescribeTopicPartitionsRequest
        {
            Topics = [new() { Name = "no-such-topic" }],
            ResponsePartitionLimit = 3,
        };
        yield return _ =>
            new DescribeTopicPartitionsRequest { Topics = [new() { Name = "a/b" }], ResponsePartitionLimit = 3 };
        yield return _ =>
            new DescribeTopicPartitionsRequest { Topics = [new() { Name = "paged" }], ResponsePartitionLimit = 0 };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeConfigs(short version)
    {
        // Resource type 2 is a topic, 4 is a broker, and 3 is invalid.
        var topic = $"settings-{version}";
        DescribeConfigsRequest Describe(string name, sbyte type = 2, params string[] keys) => new()
        {
            IncludeSynonyms = version >= 1,
            Resources =
            [
                new()
                {
                    ResourceType = type,
                    ResourceName = name,
                    ConfigurationKeys = keys.Length == 0 ? null : [.. keys],
                },
            ],
        };
        yield return session =>
        {
            session.EnsureTopic(
                topic,
                1,
                ("retention.ms", " 777 "),
                ("unclean.leader.election.enable", "True"),
                ("cleanup.policy", "compact, delete"));
            return Describe(topic);
        };
        yield return _ => Describe(topic, 2, "retention.ms", "no.such.setting", "cleanup.policy");
        yield return _ => new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = 2, ResourceName = topic, ConfigurationKeys = [] }],
        };
        yield return _ => Describe("no-such-topic");
        yield return _ => Describe("a/b");
        yield return _ => Describe("77", 4);
        yield return _ => Describe("one", 4);
        yield return _ => Describe("x", 3);
        yield return _ =>
            Describe("1", 4, "log.retention.ms", "message.max.bytes", "min.insync.replicas", "num.io.threads");
    }

    private static IEnumerable<Func<Session, IRequestMessage>> IncrementalAlterConfigs(short version)
    {
        // Operations: 0 set, 1 delete, 2 append, 3 subtract. Resource type 2 is a topic and 4 is a broker.
        var topic = $"increments-{version}";
        IncrementalAlterConfigsRequest Alter(
            string name, sbyte operation, string key, string? value, sbyte type = 2, bool validateOnly = false) => new()
            {
                ValidateOnly = validateOnly,
                Resources =
            [
                new()
                {
                    ResourceType = type,
                    ResourceName = name,
                    Configs = [new() { Name = key, ConfigOperation = operation, Value = value }],
                }
            ],
            };
        yield return session =>
        {
            session.EnsureTopic(topic);
            return Alter(topic, 0, "retention.ms", "1000");
        };
        yield return _ => Alter(topic, 0, "retention.ms", "never");
        yield return _ => Alter(topic, 0, "retention.ms", null);
        yield return _ => Alter(topic, 0, "no.such.setting", "1");
        yield return _ => Alter(topic, 1, "retention.ms", null);
        yield return _ => Alter(topic, 2, "cleanup.policy", "compact");
        yield return _ => Alter(topic, 3, "cleanup.policy", "delete");
        yield return _ => Alter(topic, 2, "retention.ms", "1");
        yield return _ => Alter(topic, 9, "retention.ms", "1");
        yield return _ => Alter("no-such-topic", 0, "retention.ms", "1");
        yield return _ => Alter("a/b", 0, "retention.ms", "1");
        yield return _ => Alter(topic, 0, "retention.ms", "5", validateOnly: true);
        yield return _ => Alter("1", 0, "log.retention.ms", "sometimes", type: 4);
        yield return _ => Alter("1", 0, "node.id", "5", type: 4);
    }

    private static IEnumerable<Func<Session, IRequestMessage>> AlterConfigs(short version)
    {
        var topic = $"replaced-{version}";
        AlterConfigsRequest Alter(string name, string key, string? value, sbyte type = 2) => new()
        {
            Resources =
            [
                new() { ResourceType = type, ResourceName = name, Configs = [new() { Name = key, Value = value }] },
            ],
        };
        yield return session =>
        {
            session.EnsureTopic(topic, 1, ("retention.ms", "5"));
            return Alter(topic, "segment.ms", "100000");
        };
        yield return _ => Alter(topic, "segment.ms", "-3");
        yield return _ => Alter(topic, "segment.ms", null);
        yield return _ => Alter(topic, "no.such.setting", "1");
        yield return _ => Alter("no-such-topic", "segment.ms", "1");
    }
}
