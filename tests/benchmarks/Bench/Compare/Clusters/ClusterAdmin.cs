using Milena.Bench.Raw;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>Prepares topics and groups for a <see cref="RawLoad"/>, which has no leader discovery or retries.</summary>
/// <remarks>It keeps no connection and no thread that could disturb a measurement.</remarks>
internal sealed class ClusterAdmin(MeasuredCluster cluster)
{
    private const sbyte TransactionKey = 1;

    private static readonly int TimeoutMs = (int)Wait.Timeout.TotalMilliseconds;

    public void CreateTopics(IEnumerable<string> names, int partitions, bool isDurable = false)
    {
        cluster.WaitUntil(
            () => ReadMetadata(new() { Topics = [] }).Brokers.Count == cluster.Ports.Count,
            "all brokers are registered");
        var topics = names.Select(name => new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = (short)cluster.Ports.Count,
            Configs = isDurable ? [new() { Name = "flush.messages", Value = "1" }] : [],
        });
        var request = new CreateTopicsRequest { Topics = [.. topics], TimeoutMs = TimeoutMs };
        foreach (var topic in SendRequest<CreateTopicsResponse>(ApiKey.CreateTopics, 7, request).Topics)
        {
            EnsureSuccess(topic.ErrorCode, $"Creating {topic.Name}");
        }
    }

    public void DeleteTopic(string name)
    {
        var request = new DeleteTopicsRequest { TopicNames = [name], TimeoutMs = TimeoutMs };
        var response = SendRequest<DeleteTopicsResponse>(ApiKey.DeleteTopics, 5, request);
        EnsureSuccess(response.Responses[0].ErrorCode, $"Deleting {name}");
    }

    public IReadOnlyList<LoadTarget> AwaitLeaders(string topic, int partitions)
    {
        List<LoadTarget> leaders = [];
        cluster.WaitUntil(AreAllServed, $"all partitions of {topic} are served");
        return leaders;

        bool AreAllServed()
        {
            leaders = [.. FindLeaders(topic)];
            return leaders.Count(leader => leader.ReadState().ErrorCode == ErrorCode.None) == partitions;
        }
    }

    /// <summary>Waits until the group's coordinator has accepted a first commit for the topic's partition 0.</summary>
    public RepeatedCommit PrepareCommit(string topic, string group)
    {
        var target = new LoadTarget(Port: 0, topic, Partition: 0);
        cluster.WaitUntil(TryCommit, $"the group {group} can commit");
        return new RepeatedCommit(target, group);

        bool TryCommit()
        {
            if (FindCoordinatorPort(new() { Key = group }) is not { } port)
            {
                return false;
            }

            target = target with { Port = port };
            var request = RepeatedCommit.BuildRequest(target, group);
            var response = LoadTarget.SendRequest<OffsetCommitResponse>(
                target.Port, ApiKey.OffsetCommit, RepeatedCommit.Version, request);
            return response.Topics[0].Partitions[0].ErrorCode == ErrorCode.None;
        }
    }

    /// <summary>Waits until the transaction coordinator has given the producer its id.</summary>
    public TransactionalProducer PrepareTransactions(LoadTarget target, string transactionalId)
    {
        TransactionalProducer? producer = null;
        cluster.WaitUntil(TryCreateProducer, $"{transactionalId} has a producer id");
        return producer!;

        bool TryCreateProducer()
        {
            if (FindCoordinatorPort(new() { Key = transactionalId, KeyType = TransactionKey }) is not { } port)
            {
                return false;
            }

            var request = new InitProducerIdRequest
            {
                TransactionalId = transactionalId,
                TransactionTimeoutMs = TimeoutMs,
            };
            var identity = LoadTarget.SendRequest<InitProducerIdResponse>(port, ApiKey.InitProducerId, 5, request);
            if (identity.ErrorCode != ErrorCode.None)
            {
                return false;
            }

            producer = new TransactionalProducer(target, port, transactionalId, identity);
            return true;
        }
    }

    private static void EnsureSuccess(ErrorCode error, string action)
    {
        if (error != ErrorCode.None)
        {
            throw new BenchException($"{action} failed with {error}.", BenchException.Failed);
        }
    }

    private int? FindCoordinatorPort(FindCoordinatorRequest request)
    {
        var coordinator = SendRequest<FindCoordinatorResponse>(ApiKey.FindCoordinator, 3, request);
        return coordinator.ErrorCode == ErrorCode.None ? coordinator.Port : null;
    }

    private IEnumerable<LoadTarget> FindLeaders(string topic)
    {
        var metadata = ReadMetadata(new() { Topics = [new() { Name = topic }], AllowAutoTopicCreation = false });
        return from partition in metadata.Topics[0].Partitions
               join broker in metadata.Brokers on partition.LeaderId equals broker.NodeId
               orderby partition.PartitionIndex
               select new LoadTarget(broker.Port, topic, partition.PartitionIndex);
    }

    private MetadataResponse ReadMetadata(MetadataRequest request) =>
        SendRequest<MetadataResponse>(ApiKey.Metadata, 12, request);

    private TResponse SendRequest<TResponse>(ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage =>
            LoadTarget.SendRequest<TResponse>(cluster.Ports[0], key, version, request);
}
