using Milena.Model;
using Milena.Protocol;

namespace Milena.Support.Nodes;

/// <summary>
/// Requests that tests often make, each to one node over Kafka's protocol. Topics have one partition unless a method
/// says otherwise.
/// </summary>
/// <remarks>
/// In all of them <c>askedAt</c> is the id of the node that gets the request. What is not here goes through
/// <see cref="InProcessCluster.Ask"/>.
/// </remarks>
public static class ClusterRequests
{
    /// <summary>The ids of the brokers that a node names to clients.</summary>
    public static IEnumerable<int> BrokersSeenBy(this InProcessCluster cluster, int askedAt) =>
        cluster.Ask<MetadataResponse>(askedAt, ApiKey.Metadata, 12, new MetadataRequest { Topics = [] })
            .Brokers.Select(broker => broker.NodeId)
            .Order();

    /// <inheritdoc cref="CreateTopic(InProcessCluster, int, CreateTopicsRequest.CreatableTopic)"/>
    public static CreateTopicsResponse.CreatableTopicResult CreateTopic(
        this InProcessCluster cluster, int askedAt, string topic, short replicationFactor, int partitions = 1) =>
        cluster.CreateTopic(
            askedAt, new() { Name = topic, NumPartitions = partitions, ReplicationFactor = replicationFactor });

    /// <summary>
    /// Creates a topic and waits until its leaders accept requests, which is shortly after the controller creates it.
    /// </summary>
    /// <returns>The result for the topic, including any error.</returns>
    public static CreateTopicsResponse.CreatableTopicResult CreateTopic(
        this InProcessCluster cluster, int askedAt, CreateTopicsRequest.CreatableTopic topic)
    {
        var request = new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [topic] };
        var attempts = 0;
        CreateTopicsResponse.CreatableTopicResult result = null!;
        Wait.Until(
            () =>
            {
                attempts++;
                result = cluster.RequestOnce<CreateTopicsResponse>(askedAt, ApiKey.CreateTopics, 7, request).Topics[0];
                return result.ErrorCode is not (ErrorCode.NotController or ErrorCode.RequestTimedOut);
            },
            () => $"a controller decides on the topic {topic.Name}");
        if (result.ErrorCode == ErrorCode.TopicAlreadyExists && attempts > 1)
        {
            // An earlier attempt created it, although that controller lost its leadership before it responded.
            result.ErrorCode = ErrorCode.None;
        }

        if (result.ErrorCode == ErrorCode.None)
        {
            cluster.AwaitLeaders(askedAt, topic.Name);
        }

        return result;
    }

    /// <summary>Waits until the leaders of a topic take requests.</summary>
    public static void AwaitLeaders(this InProcessCluster cluster, int askedAt, string topic) =>
        Block(() => cluster.WhenLeadersServeAsync(askedAt, topic));

    /// <summary>
    /// Completes when the leaders that a node knows for a topic take requests, which is a moment after the metadata
    /// names them.
    /// </summary>
    public static Task WhenLeadersServeAsync(this InProcessCluster cluster, int askedAt, string topic) =>
        cluster.WhenAsync(
            () => cluster[askedAt].Metadata.Current.FindTopic(topic) is { } known && known.Partitions.Index().All(
                partition => cluster.Find(partition.Item.Leader)?.Replicas.Directory.IsLeading(
                    known.Id, partition.Index)
                    == true),
            expected: $"the leaders of {topic} take requests");

    /// <summary>The replicas, the ISR and the leader of the topic's partition.</summary>
    public static MetadataResponse.MetadataResponsePartition Describe(
        this InProcessCluster cluster, int askedAt, string topic) =>
        cluster.DescribeAll(askedAt, topic)[0];

    /// <summary>
    /// As <see cref="Describe"/>, for each partition in order. Waits until the node has heard of the topic, which
    /// another may have been asked to make.
    /// </summary>
    public static IReadOnlyList<MetadataResponse.MetadataResponsePartition> DescribeAll(
        this InProcessCluster cluster, int askedAt, string topic)
    {
        var request = new MetadataRequest { Topics = [new() { Name = topic }] };
        var partitions = Read();
        if (partitions.Count == 0)
        {
            Block(
                () => cluster.WhenAsync(
                    () => (partitions = Read()).Count > 0, expected: $"node {askedAt} knows the topic {topic}"));
        }

        return [.. partitions.OrderBy(partition => partition.PartitionIndex)];

        List<MetadataResponse.MetadataResponsePartition> Read() =>
            cluster.Ask<MetadataResponse>(askedAt, ApiKey.Metadata, 12, request).Topics[0].Partitions;
    }

    /// <summary>
    /// As <see cref="Describe"/>, with the replicas that are eligible to lead beside the ISR (KIP-966).
    /// </summary>
    public static DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponsePartition DescribeFully(
        this InProcessCluster cluster, int askedAt, string topic) =>
        cluster.Ask<DescribeTopicPartitionsResponse>(
            askedAt,
            ApiKey.DescribeTopicPartitions,
            0,
            new DescribeTopicPartitionsRequest { Topics = [new() { Name = topic }] })
            .Topics[0].Partitions[0];

    /// <summary>Produces one batch with acks=all.</summary>
    /// <param name="askedAt">The leader.</param>
    public static ErrorCode Produce(
        this InProcessCluster cluster, int askedAt, string topic, int partition = 0, byte[]? batch = null) =>
        cluster.Ask<ProduceResponse>(askedAt, ApiKey.Produce, 9, new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData =
            [
                new()
                {
                    Name = topic,
                    PartitionData = [new() { Index = partition, Records = new Records(batch ?? Batches.Plain()) }],
                },
            ],
        }).Responses[0].PartitionResponses[0].ErrorCode;

    /// <summary>
    /// Produces one batch at the leader that a node names. Repeats it after an error, as a producer does.
    /// </summary>
    public static Task UntilProducedAsync(this InProcessCluster cluster, int askedAt, string topic) => Wait.UntilAsync(
        () => Task.FromResult(cluster.Describe(askedAt, topic)),
        partition => partition.LeaderId > 0 && cluster.Produce(partition.LeaderId, topic) == ErrorCode.None,
        partition => $"leader {partition.LeaderId}, ISR [{string.Join(", ", partition.IsrNodes)}]",
        $"a record of {topic} is acknowledged");

    /// <summary>
    /// Fetches from the start of a partition, and lets the broker wait until it has records to serve.
    /// </summary>
    public static async Task WhenReadableAsync(this InProcessCluster cluster, int askedAt, string topic)
    {
        await cluster.WhenAsync(
            () => cluster.Fetch(askedAt, topic).ErrorCode == ErrorCode.None,
            expected: $"node {askedAt} serves {topic}");
        var fetched = cluster.Fetch(askedAt, topic, maxWaitMs: (int)Wait.Timeout.TotalMilliseconds);
        if (fetched.Records.IsEmpty)
        {
            throw new InvalidOperationException(
                $"Node {askedAt} serves no record of {topic}; its error code is {fetched.ErrorCode}.");
        }
    }

    /// <summary>Fetches as a consumer does.</summary>
    /// <param name="version">Version 11 is the first in which a follower may respond.</param>
    public static FetchResponse.PartitionData Fetch(
        this InProcessCluster cluster,
        int askedAt,
        string topic,
        string rack = "",
        short version = 11,
        int maxWaitMs = 0,
        int partition = 0,
        long offset = 0) =>
        cluster.Ask<FetchResponse>(askedAt, ApiKey.Fetch, version, new FetchRequest
        {
            MaxBytes = 1 << 20,
            MaxWaitMs = maxWaitMs,
            MinBytes = 1,
            RackId = rack,
            Topics =
            [
                new()
                {
                    Topic = topic,
                    Partitions = [new() { Partition = partition, FetchOffset = offset, PartitionMaxBytes = 1 << 20 }],
                },
            ],
        }).Responses[0].Partitions[0];

    /// <param name="replicas">Null to cancel a reassignment.</param>
    /// <returns>The response for the topic's partition.</returns>
    public static ErrorCode Reassign(
        this InProcessCluster cluster, int askedAt, string topic, params int[]? replicas) =>
        cluster.Ask<AlterPartitionReassignmentsResponse>(
            askedAt, ApiKey.AlterPartitionReassignments, 1, new AlterPartitionReassignmentsRequest
            {
                TimeoutMs = 30_000,
                Topics =
                [
                    new() { Name = topic, Partitions = [new() { Replicas = replicas is null ? null : [.. replicas] }] },
                ],
            }).Responses[0].Partitions[0].ErrorCode;

    /// <summary>The reassignments of all topics that are under way.</summary>
    public static ListPartitionReassignmentsResponse Reassignments(this InProcessCluster cluster, int askedAt) =>
        cluster.Ask<ListPartitionReassignmentsResponse>(
            askedAt, ApiKey.ListPartitionReassignments, 0, new ListPartitionReassignmentsRequest { Topics = null });

    /// <summary>The value that a topic's setting has, by default or because it is set.</summary>
    public static string? SettingOf(this InProcessCluster cluster, int askedAt, string topic, string name) =>
        cluster.Ask<DescribeConfigsResponse>(askedAt, ApiKey.DescribeConfigs, 4, new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = 2, ResourceName = topic, ConfigurationKeys = [name] }],
        }).Results[0].Configs[0].Value;

    /// <param name="broker">Null for all brokers.</param>
    public static ErrorCode ConfigureBroker(
        this InProcessCluster cluster, int askedAt, int? broker, string name, string value) =>
        cluster.Ask<IncrementalAlterConfigsResponse>(
            askedAt, ApiKey.IncrementalAlterConfigs, 1, new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 4,
                        ResourceName = $"{broker}",
                        Configs = [new() { Name = name, Value = value }],
                    },
                ],
            }).Responses[0].ErrorCode;

    public static FindCoordinatorResponse FindCoordinator(this InProcessCluster cluster, int askedAt, string group) =>
        cluster.Ask<FindCoordinatorResponse>(
            askedAt, ApiKey.FindCoordinator, 3, new FindCoordinatorRequest { Key = group });

    /// <summary>
    /// The voters of the metadata quorum with the ids of their directories, which its leader tells: waits while there
    /// is none.
    /// </summary>
    public static IReadOnlyDictionary<int, Guid> VotersSeenBy(this InProcessCluster cluster, int askedAt)
    {
        Dictionary<int, Guid> voters = [];
        Wait.Until(TryReadVoters, () => "the metadata quorum has a leader");
        return voters;

        bool TryReadVoters()
        {
            var request = new DescribeQuorumRequest
            {
                Topics =
                [
                    new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new() { PartitionIndex = 0 }] },
                ],
            };
            var response = cluster.Ask<DescribeQuorumResponse>(askedAt, ApiKey.DescribeQuorum, 2, request);
            voters = response.Topics.SelectMany(topic => topic.Partitions[0].CurrentVoters)
                .ToDictionary(voter => voter.ReplicaId, voter => voter.ReplicaDirectoryId);
            return voters.Count > 0;
        }
    }

    /// <param name="id">The voter.</param>
    public static ErrorCode RemoveVoter(this InProcessCluster cluster, int askedAt, int id) =>
        cluster.Ask<RemoveRaftVoterResponse>(askedAt, ApiKey.RemoveRaftVoter, 0, new RemoveRaftVoterRequest
        {
            ClusterId = null,
            VoterId = id,
            VoterDirectoryId = cluster.VotersSeenBy(askedAt)[id],
        }).ErrorCode;

    /// <summary>
    /// On the thread pool, because the continuations of the wait must not need the thread that it blocks.
    /// </summary>
    private static void Block(Func<Task> wait) => Task.Run(wait).GetAwaiter().GetResult();
}
