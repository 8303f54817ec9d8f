using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// A snapshot of topic metadata, settings and offsets in the source or the local cluster, taken at the start of a
/// <see cref="FailbackPass"/>.
/// </summary>
/// <remarks>
/// Members throw a <see cref="ClientException"/> for a topic or partition that could not be read.
/// </remarks>
internal sealed class ClusterSide(
    MilenaClient client,
    Results<string, TopicDescription> topics,
    Results<ConfigResource, IReadOnlyDictionary<string, ConfigEntry>> settings,
    Results<TopicPartition, FoundOffset> starts,
    Results<TopicPartition, FoundOffset> ends)
{
    public const string CleanupPolicy = "cleanup.policy";
    public const string DeleteRetention = "delete.retention.ms";
    public const string MaxMessageBytes = "max.message.bytes";
    public const string RemoteStorage = "remote.storage.enable";
    public const string RetentionBytes = "retention.bytes";
    public const string RetentionTime = "retention.ms";
    public const string TimestampType = "message.timestamp.type";

    public AdminClient Admin => client.Admin;

    public Results<string, TopicDescription> Topics => topics;

    /// <param name="stableEnds">
    /// True to use last stable offsets as the end offsets; false to use high watermarks.
    /// </param>
    public static async Task<ClusterSide> ReadAsync(
        MilenaClient client, List<string> names, bool stableEnds, CancellationToken cancellation)
    {
        var topics = await client.Admin.DescribeTopicsAsync(names, cancellation: cancellation);
        var partitions =
            topics.Values.Values.SelectMany(
                topic => topic.Partitions, (topic, partition) => new TopicPartition(topic.Name, partition.Partition))
            .ToList();
        var settings = client.Admin.DescribeConfigsAsync(
            topics.Succeeded.Select(ConfigResource.Topic),
            [
                CleanupPolicy, DeleteRetention, MaxMessageBytes, RemoteStorage, RetentionBytes, RetentionTime,
                TimestampType, KeyIndexes.ConditionalOnlySetting,
            ],
            cancellation: cancellation);
        var starts = client.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => OffsetSpec.Earliest),
            readCommitted: false,
            cancellation);
        var ends = client.Admin.ListOffsetsAsync(
            partitions.ToDictionary(partition => partition, _ => OffsetSpec.Latest), stableEnds, cancellation);
        await Task.WhenAll(settings, starts, ends);
        return new ClusterSide(client, topics, await settings, await starts, await ends);
    }

    /// <summary>Reads a topic's forks as they are now.</summary>
    public async Task<TopicForks> ReadForksAsync(string topic, CancellationToken cancellation) =>
        (await Admin.DescribeLogHistoriesAsync([topic], cancellation))[topic].Forks;

    public int GetPartitionCount(string topic) => topics[topic].Partitions.Count;

    /// <summary>
    /// Returns the log start offset. Like <see cref="GetEndOffset"/>, returns 0 if the partition does not exist.
    /// </summary>
    public long GetStartOffset(TopicPartition partition) => GetOffset(starts, partition);

    public long GetEndOffset(TopicPartition partition) => GetOffset(ends, partition);

    public string? FindSetting(string topic, string name) =>
        settings[ConfigResource.Topic(topic)].GetValueOrDefault(name)?.Value;

    /// <summary>Returns a numeric setting, or null if the setting is missing or negative (unlimited).</summary>
    public long? FindLimit(string topic, string name) =>
        long.TryParse(FindSetting(topic, name), NumberStyles.None, CultureInfo.InvariantCulture, out var limit)
            ? limit
            : null;

    public bool HasPolicy(string topic, string policy) =>
        FindSetting(topic, CleanupPolicy)?.Contains(policy, StringComparison.Ordinal) == true;

    public int GetLeaderEpoch(TopicPartition partition) =>
        topics[partition.Topic].Partitions[partition.Partition].LeaderEpoch;

    /// <param name="leaderEpoch"><inheritdoc cref="PartitionLink.LeaderEpoch" path="/summary"/></param>
    public PartitionLink CreateLink(TopicPartition partition, int connectionSet, int leaderEpoch = -1)
    {
        var topicSettings = settings.Values.GetValueOrDefault(ConfigResource.Topic(partition.Topic));
        return new PartitionLink(client, topics[partition.Topic], partition.Partition, connectionSet)
        {
            LeaderEpoch = leaderEpoch,
            IsConditionalOnly = topicSettings?.GetValueOrDefault(KeyIndexes.ConditionalOnlySetting)?.Value == "true",
            IsTiered = topicSettings?.GetValueOrDefault(RemoteStorage)?.Value == "true",
        };
    }

    private long GetOffset(Results<TopicPartition, FoundOffset> offsets, TopicPartition partition)
    {
        if (partition.Partition >= GetPartitionCount(partition.Topic))
        {
            return 0;
        }

        return offsets[partition].Offset
            ?? throw new ClientException(ErrorCode.OffsetNotAvailable, $"The offsets of {partition} are not known.");
    }
}
