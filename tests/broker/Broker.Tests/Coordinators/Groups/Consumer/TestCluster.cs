using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Broker.Tests.Coordinators.Groups.Consumer;

/// <summary>A cluster as a coordinator sees it: topics with numbers of partitions, and settings of groups.</summary>
internal static class TestCluster
{
    public static MetadataImage With(params (string Name, int Partitions)[] topics) =>
        topics.Aggregate(MetadataImage.Empty, (image, topic) => image.WithTopic(topic.Name, topic.Partitions));

    /// <summary>Adds a topic, or changes the partition count of an existing topic.</summary>
    public static MetadataImage WithTopic(this MetadataImage image, string name, int partitions)
    {
        var id = image.FindTopic(name)?.Id ?? IdOf(name);
        var registration = new PartitionRegistration(
            [1], [Guid.Empty], [1], [], [], [], [], Leader: 1, LeaderEpoch: 0, PartitionEpoch: 0);
        var topic = new TopicImage(name, id, [.. Enumerable.Repeat(registration, partitions)]);
        return image with
        {
            Offset = image.Offset + 1,
            TopicsByName = image.TopicsByName.SetItem(name, topic),
            TopicsById = image.TopicsById.SetItem(id, topic)
        };
    }

    public static MetadataImage WithoutTopic(this MetadataImage image, string name) => image with
    {
        TopicsByName = image.TopicsByName.Remove(name),
        TopicsById = image.TopicsById.Remove(image.FindTopic(name)!.Id),
    };

    public static MetadataImage WithGroupSetting(this MetadataImage image, string group, string name, string value) =>
        image with
        {
            Configs = image.Configs.SetItem(
                new ConfigResource(ConfigResourceType.Group, group),
                image.ConfigOf(new ConfigResource(ConfigResourceType.Group, group)).SetItem(name, value)),
        };

    /// <summary>Derives a deterministic topic id from the topic's name.</summary>
    public static Guid IdOf(string topic)
    {
        var bytes = new byte[16];
        System.Text.Encoding.UTF8.GetBytes(topic, bytes);
        return new Guid(bytes);
    }
}
