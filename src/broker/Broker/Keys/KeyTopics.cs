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
    /// <returns>Null if there is no such topic.</returns>
    public static LogHistory? FindHistory(MetadataImage image, Guid topicId) => image.FindTopic(topicId)?.History;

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
}
