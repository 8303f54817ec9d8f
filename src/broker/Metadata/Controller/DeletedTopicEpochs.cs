using System.Globalization;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>Lets a topic that is created again begin above the leader epochs of the deleted one.</summary>
/// <remarks>
/// A running consumer then validates its position (KIP-320), learns that its epoch ends at the new log's start, and
/// continues there. The epochs are settings of a synthetic broker resource, which nodes of all versions can read. Each
/// value is the next epoch and the metadata offset of the deletion.
/// </remarks>
internal static class DeletedTopicEpochs
{
    /// <summary>Beyond this many names, the oldest deletions are forgotten.</summary>
    internal const int MaxNames = 10_000;

    /// <summary>Keeps a topic's name from being read as a broker setting.</summary>
    private const string Prefix = "topic:";

    private static readonly ConfigResource Resource = new(ConfigResourceType.Broker, "deleted-topics");

    /// <summary>The lowest leader epoch that no deleted topic of this name has used.</summary>
    public static int FindNext(MetadataImage image, string topic) =>
        image.ConfigOf(Resource).TryGetValue(Prefix + topic, out var value) ? (int)ParseField(value, 0) : 0;

    /// <summary>The records to append with the removal of these topics.</summary>
    public static IEnumerable<IMessage> Remember(MetadataImage image, IEnumerable<TopicImage> deleted)
    {
        var added = deleted.Take(MaxNames).ToDictionary(
            topic => Prefix + topic.Name,
            topic => $"{topic.Partitions.Max(partition => partition.LeaderEpoch) + 1} {image.Offset}");
        var stored = image.ConfigOf(Resource);
        var excess = stored.Count + added.Keys.Count(name => !stored.ContainsKey(name)) - MaxNames;
        var forgotten = stored.Where(entry => !added.ContainsKey(entry.Key))
            .OrderBy(entry => ParseField(entry.Value, 1))
            .Take(excess);
        return
        [
            .. forgotten.Select(entry => CreateRecord(entry.Key, value: null)),
            .. added.Select(entry => CreateRecord(entry.Key, entry.Value)),
        ];
    }

    private static long ParseField(string value, int index) =>
        long.Parse(value.Split(' ')[index], CultureInfo.InvariantCulture);

    private static ConfigRecord CreateRecord(string name, string? value) =>
        new() { ResourceType = (sbyte)Resource.Type, ResourceName = Resource.Name, Name = name, Value = value };
}
