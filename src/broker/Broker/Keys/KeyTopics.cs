using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Replication;
using Milena.Security;
using Milena.Settings;

namespace Milena.Broker.Keys;

/// <summary>The checks that reads and appends by key share.</summary>
internal static class KeyTopics
{
    /// <summary>Finds the leader of a partition that has a key index and that the client may use.</summary>
    /// <returns>Null, with the reason in <paramref name="failure"/>, if there is none.</returns>
    public static Replica? FindLeader(
        BrokerContext broker, RequestContext context, Operation operation, Guid topicId, int partition, out KeyResult failure)
    {
        var topic = broker.Image.FindTopic(topicId);
        Replica? leader = null;
        var error = topic is null ? ErrorCode.UnknownTopicId : context.Check(operation, Resource.Topic(topic.Name));
        error = error == ErrorCode.None ? broker.FindLeader(topicId, partition, currentLeaderEpoch: -1, out leader) : error;
        failure = error != ErrorCode.None ? new KeyResult(error)
            : leader!.Log.Settings.KeyIndex ? default
            // The setting reaches a replica just after the metadata.
            : KeyIndexRules.IsOn(broker.Image.ConfigOf(ConfigResource.Topic(topic!.Name))) ? new KeyResult(ErrorCode.OffsetNotAvailable)
            : new KeyResult(ErrorCode.InvalidConfig, $"The topic {topic.Name} has no key index. Create a topic with {KeyIndexes.Setting}=true.");
        return failure.Error == ErrorCode.None ? leader : null;
    }

    /// <summary>The conditions for the keys that a leader takes.</summary>
    public static KeyPlacement PlacementOf(BrokerContext broker, Replica leader, IRecordCheck? next = null) =>
        new(leader.Id.Partition, broker.Image.FindTopic(leader.Id.TopicId)?.Partitions.Length ?? 1, next);
}

/// <summary>Rejects keys that a read by key could not find: those of another partition, and those past the limit.</summary>
/// <param name="next">The topic's other conditions; null for none.</param>
internal sealed class KeyPlacement(int partition, int partitions, IRecordCheck? next) : IRecordCheck
{
    public string? FindProblem(in RecordView record) => (record.HasKey ? FindProblem(record.Key) : null) ?? next?.FindProblem(record);

    public string? FindProblem(ReadOnlySpan<byte> key) =>
        KeyIndexes.CheckLimits(key.Length) ?? CheckPartition(key, partition, partitions, "topic with a key index");

    /// <param name="kind">The kind of topic that demands the Java client's placement, for the message.</param>
    /// <returns>Null if the key belongs in the partition.</returns>
    public static string? CheckPartition(ReadOnlySpan<byte> key, int partition, int partitions, string kind) =>
        partitions == 1 || Murmur2Hash.PartitionOf(key, partitions) == partition
            ? null
            : $"This key belongs in partition {Murmur2Hash.PartitionOf(key, partitions)} of the {kind}, not in {partition}. "
                + "Use the partitioner of Kafka's Java client; with librdkafka, set partitioner=murmur2_random.";
}
