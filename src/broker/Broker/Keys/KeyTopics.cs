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
        BrokerContext broker,
        RequestContext context,
        Operation operation,
        Guid topicId,
        int partition,
        out KeyResult failure)
    {
        var topic = broker.Image.FindTopic(topicId);
        if (topic is null)
        {
            failure = new KeyResult(ErrorCode.UnknownTopicId);
            return null;
        }

        var error = context.Check(operation, Resource.Topic(topic.Name));
        if (error != ErrorCode.None)
        {
            failure = new KeyResult(error);
            return null;
        }

        error = broker.FindLeader(topicId, partition, currentLeaderEpoch: -1, out var leader);
        if (error != ErrorCode.None)
        {
            failure = new KeyResult(error);
            return null;
        }

        if (!leader!.Log.Settings.KeyIndex)
        {
            failure = CreateMissingIndexError(broker.Image, topic);
            return null;
        }

        failure = default;
        return leader;
    }

    private static KeyResult CreateMissingIndexError(MetadataImage image, TopicImage topic)
    {
        // The index is enabled in the metadata, but the replica has not applied that yet. Return a retriable error.
        if (KeyIndexRules.IsOn(image.ConfigOf(ConfigResource.Topic(topic.Name))))
        {
            return new KeyResult(ErrorCode.OffsetNotAvailable);
        }

        return new KeyResult(
            ErrorCode.InvalidConfig,
            $"The topic {topic.Name} has no key index. Create a topic with {KeyIndexes.Setting}=true.");
    }

    /// <summary>Creates the check that keys belong in the leader's partition.</summary>
    public static KeyPlacement CreatePlacementCheck(BrokerContext broker, Replica leader, IRecordCheck? next = null) =>
        new(leader.Id.Partition, broker.Image.FindTopic(leader.Id.TopicId)?.Partitions.Length ?? 1, next);
}

/// <summary>
/// Rejects keys that a lookup could never find: keys that hash to another partition, and keys that are too long.
/// </summary>
/// <param name="next">The next check to apply to each record; null for none.</param>
internal sealed class KeyPlacement(int partition, int partitions, IRecordCheck? next) : IRecordCheck
{
    public string? FindProblem(in RecordView record)
    {
        if (record.HasKey && FindProblem(record.Key) is { } problem)
        {
            return problem;
        }

        return next?.FindProblem(record);
    }

    public string? FindProblem(ReadOnlySpan<byte> key) =>
        KeyIndexes.CheckLimits(key.Length) ?? CheckPartition(key, partition, partitions, "topic with a key index");

    /// <param name="kind">Describes the topic in the error message, such as "topic with a key index".</param>
    /// <returns>Null if the key belongs in the partition.</returns>
    public static string? CheckPartition(ReadOnlySpan<byte> key, int partition, int partitions, string kind)
    {
        if (partitions == 1)
        {
            return null;
        }

        var expectedPartition = Murmur2Hash.PartitionOf(key, partitions);
        if (expectedPartition == partition)
        {
            return null;
        }

        return $"This key belongs in partition {expectedPartition} of the {kind}, not in {partition}. "
            + "Use the partitioner of Kafka's Java client; with librdkafka, set partitioner=murmur2_random.";
    }
}
