using System.Collections.Immutable;
using System.Globalization;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;
using AllConfigs = System.Collections.Immutable.ImmutableDictionary<
    Milena.Metadata.Image.ConfigResource, System.Collections.Immutable.ImmutableSortedDictionary<string, string>>;

namespace Milena.Metadata.Image;

/// <summary>
/// Reads and writes the metadata records of mirrors. Mirrors are stored as settings of synthetic broker resources that
/// requests cannot address, because nodes of all versions can read such config records.
/// </summary>
internal static class MirrorRecords
{
    private const string MirrorPrefix = "mirror:";
    private const string TopicPrefix = "mirrored:";
    private const string EpochsPrefix = "mirror-epochs:";
    private const string TruncationsPrefix = "mirror-truncations:";
    private const string SettingPrefix = "setting.";
    private const string DeletedPrefix = "deleted.";
    private const string MarkPrefix = "mark.";
    private const string LeaderPrefix = "leader.";
    private const string OffsetsPrefix = "offsets.";

    /// <summary>Offset lists are split into chunks, because a config value is limited to 32,767 bytes.</summary>
    private const int OffsetsPerValue = 1000;

    /// <summary>The mirrors after a change of some resources.</summary>
    public static MirrorsImage Read(
        MirrorsImage before, IReadOnlyCollection<ConfigResource> changed, AllConfigs configs)
    {
        if (changed.Count == 0)
        {
            return before;
        }

        var mirrors = before.ByName;
        var topics = before.Topics;
        var topicsToReload = FindNamesWithPrefix(changed, TopicPrefix).Select(Guid.Parse).ToHashSet();
        foreach (var name in FindNamesWithPrefix(changed, MirrorPrefix))
        {
            var old = mirrors.GetValueOrDefault(name);
            var mirror = configs.TryGetValue(GetMirrorResource(name), out var values)
                ? ReadMirror(name, values, old)
                : null;
            mirrors = mirror is null ? mirrors.Remove(name) : mirrors.SetItem(name, mirror);
            if (old?.IsSuspended != mirror?.IsSuspended)
            {
                // Topics inherit the pause of their mirror.
                topicsToReload.UnionWith(before.TopicsOf(name).Select(topic => topic.Id));
            }
        }

        foreach (var id in topicsToReload)
        {
            topics = configs.TryGetValue(GetTopicResource(id), out var values)
                ? topics.SetItem(id, ReadTopic(id, values, mirrors))
                : topics.Remove(id);
        }

        var epochs = before.FirstEpochs;
        foreach (var id in FindNamesWithPrefix(changed, EpochsPrefix).Select(Guid.Parse))
        {
            epochs = configs.TryGetValue(GetEpochsResource(id), out var values)
                ? epochs.SetItem(id, [.. ReadList(values).Select(epoch => (int)epoch)])
                : epochs.Remove(id);
        }

        if (mirrors == before.ByName && topics == before.Topics && epochs == before.FirstEpochs)
        {
            return before;
        }

        return new MirrorsImage(mirrors, topics) { FirstEpochs = epochs };
    }

    public static bool IsMirrorResource(ConfigResource resource) => resource.Type == ConfigResourceType.Broker
        && Array.Exists(
            [MirrorPrefix, TopicPrefix, EpochsPrefix, TruncationsPrefix],
            prefix => resource.Name.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>
    /// The records that begin a new leader epoch in each partition, and store it in
    /// <see cref="MirrorsImage.FirstEpochs"/>.
    /// </summary>
    /// <remarks>
    /// A follower replicates no batch of an epoch before it has learned of that epoch. It therefore always knows
    /// whether a batch comes from the source cluster's producers or from this cluster's.
    /// </remarks>
    /// <param name="minEpoch">
    /// The leader epoch to which earlier records of the same append have raised the partitions.
    /// </param>
    public static IEnumerable<IMessage> BumpLeaderEpochs(MetadataImage image, TopicImage topic, int minEpoch) =>
    [
        .. CreateChangeRecords(
            image,
            GetEpochsResource(topic.Id),
            WriteList(topic.Partitions.Select(partition => Math.Max(partition.LeaderEpoch, minEpoch) + 1L))),
        .. topic.Partitions.Select(
            (partition, index) =>
                new PartitionChangeRecord { TopicId = topic.Id, PartitionId = index, Leader = partition.Leader }),
    ];

    public static IEnumerable<IMessage> RemoveEpochs(MetadataImage image, Guid topicId) =>
        CreateChangeRecords(image, GetEpochsResource(topicId), []);

    /// <summary>The last truncation that a mirror of this cluster has ordered for a partition.</summary>
    public static PartitionTruncation? FindTruncation(MetadataImage image, Guid topicId, int partition) =>
        PartitionTruncation.TryParse(
            image.ConfigOf(GetTruncationsResource(topicId)).GetValueOrDefault(FormatNumber(partition)));

    /// <summary>Whether a broker led the partition when its last truncation was ordered.</summary>
    public static bool IsTruncatingLeader(MetadataImage image, Guid topicId, int partition, int brokerId) =>
        image.ConfigOf(GetTruncationsResource(topicId)).GetValueOrDefault(LeaderPrefix + FormatNumber(partition))
        == FormatNumber(brokerId);

    public static IMessage[] WriteTruncation(Guid topicId, int partition, PartitionTruncation truncation, int leader)
    {
        var resource = GetTruncationsResource(topicId);
        return
        [
            CreateConfigRecord(resource, FormatNumber(partition), truncation.ToString()),
            CreateConfigRecord(resource, LeaderPrefix + FormatNumber(partition), FormatNumber(leader)),
        ];
    }

    public static IEnumerable<IMessage> RemoveTruncations(MetadataImage image, Guid topicId) =>
        CreateChangeRecords(image, GetTruncationsResource(topicId), []);

    /// <summary>
    /// Creates the record that notes where the topic diverged from its source in a forced cutover. This is stored in
    /// the topic's own settings, so that it remains after the mirror is deleted.
    /// </summary>
    public static IMessage Fork(MetadataImage image, string topic, DateTimeOffset time, IEnumerable<long> startOffsets)
    {
        var resource = new ConfigResource(ConfigResourceType.Topic, topic);
        var forks = TopicForks.Parse(image.ConfigOf(resource).GetValueOrDefault(TopicForks.Setting));
        return CreateConfigRecord(resource, TopicForks.Setting, forks.Add(time, startOffsets).ToString());
    }

    /// <summary>The records that store a mirror.</summary>
    public static IEnumerable<IMessage> Write(MetadataImage image, MirrorImage mirror) =>
        CreateChangeRecords(image, GetMirrorResource(mirror.Name),
        [
            ("cluster", mirror.SourceClusterId),
            ("paused", FormatFlag(mirror.IsPaused)),
            .. mirror.Settings.All.Select(setting => (SettingPrefix + setting.Key, (string?)setting.Value)),
            .. mirror.Deleted.Select(topic => (DeletedPrefix + topic, FormatFlag(isSet: true))),
            .. mirror.Marks.Select(mark => (MarkPrefix + mark.Key, (string?)mark.Value)),
        ]);

    /// <summary>
    /// Creates the record that sets or removes one entry of <see cref="MirrorImage.Marks"/>, without processing the
    /// other entries, of which there may be thousands.
    /// </summary>
    public static IMessage Mark(MirrorImage mirror, string name, string? value) =>
        CreateConfigRecord(GetMirrorResource(mirror.Name), MarkPrefix + name, value);

    /// <summary>The records that store a topic.</summary>
    /// <param name="isPaused">Whether the topic itself is paused; null leaves that as it is.</param>
    public static IEnumerable<IMessage> Write(MetadataImage image, MirroredTopic topic, bool? isPaused = null) =>
        CreateChangeRecords(image, GetTopicResource(topic.Id),
        [
            ("mirror", topic.Mirror),
            ("name", topic.Name),
            ("source", topic.SourceTopicId.ToString("N")),
            ("state", FormatNumber((long)topic.State)),
            ("epoch", FormatNumber(topic.Epoch)),
            ("since", FormatNumber(topic.Since.ToUnixTimeMilliseconds())),
            ("forced", FormatFlag(topic.IsForced)),
            ("paused", FormatFlag(isPaused ?? image.ConfigOf(GetTopicResource(topic.Id)).ContainsKey("paused"))),
            ("note", topic.Note),
            .. WriteList(topic.SwitchOffsets),
            .. topic.Marks.Select(mark => (MarkPrefix + mark.Key, (string?)mark.Value)),
        ]);

    public static IEnumerable<IMessage> Remove(MetadataImage image, MirrorImage mirror) =>
        CreateChangeRecords(image, GetMirrorResource(mirror.Name), []);

    public static IEnumerable<IMessage> Remove(MetadataImage image, MirroredTopic topic) =>
        CreateChangeRecords(image, GetTopicResource(topic.Id), []);

    private static ConfigResource GetMirrorResource(string name) => new(ConfigResourceType.Broker, MirrorPrefix + name);

    private static ConfigResource GetTopicResource(Guid id) =>
        new(ConfigResourceType.Broker, TopicPrefix + id.ToString("N"));

    private static ConfigResource GetEpochsResource(Guid id) =>
        new(ConfigResourceType.Broker, EpochsPrefix + id.ToString("N"));

    private static ConfigResource GetTruncationsResource(Guid id) =>
        new(ConfigResourceType.Broker, TruncationsPrefix + id.ToString("N"));

    /// <summary>Encodes one number per partition as config entries with comma-separated values.</summary>
    private static IEnumerable<(string Name, string? Value)> WriteList(IEnumerable<long> numbers) =>
        numbers.Chunk(OffsetsPerValue)
            .Select(
                (chunk, index) => (OffsetsPrefix + FormatNumber(index).PadLeft(6, '0'),
                    (string?)string.Join(',', chunk.Select(FormatNumber))));

    private static IEnumerable<long> ReadList(ImmutableSortedDictionary<string, string> values) =>
        GetValuesWithPrefix(values, OffsetsPrefix)
            .OrderBy(chunk => ParseNumber(chunk.Key))
            .SelectMany(chunk => chunk.Value.Split(','))
            .Select(ParseNumber);

    private static IEnumerable<string> FindNamesWithPrefix(IEnumerable<ConfigResource> resources, string prefix) =>
        from resource in resources
        where resource.Type == ConfigResourceType.Broker && resource.Name.StartsWith(prefix, StringComparison.Ordinal)
        select resource.Name[prefix.Length..];

    private static MirrorImage ReadMirror(
        string name, ImmutableSortedDictionary<string, string> values, MirrorImage? old)
    {
        // Settings that have not changed keep their compiled patterns.
        var settings = new MirrorSettings(GetValuesWithPrefix(values, SettingPrefix));
        return new MirrorImage(
            name,
            settings.Equals(old?.Settings) ? old.Settings : settings,
            values.GetValueOrDefault("cluster", ""),
            values.ContainsKey("paused"))
        {
            Deleted = GetValuesWithPrefix(values, DeletedPrefix).Keys.ToImmutableSortedSet(StringComparer.Ordinal),
            Marks = GetValuesWithPrefix(values, MarkPrefix),
        };
    }

    /// <remarks>A snapshot may be applied in several steps, so any value may still be missing.</remarks>
    private static MirroredTopic ReadTopic(
        Guid id, ImmutableSortedDictionary<string, string> values, ImmutableDictionary<string, MirrorImage> mirrors)
    {
        var mirror = values.GetValueOrDefault("mirror", "");
        return new MirroredTopic(
            id,
            mirror,
            values.TryGetValue("source", out var source) ? Guid.Parse(source) : Guid.Empty,
            (MirrorState)ParseNumber(values.GetValueOrDefault("state", "0")),
            (int)ParseNumber(values.GetValueOrDefault("epoch", "0")),
            values.ContainsKey("forced"),
            values.ContainsKey("paused") || mirrors.GetValueOrDefault(mirror) is { IsSuspended: true })
        {
            Name = values.GetValueOrDefault("name", ""),
            Since = DateTimeOffset.FromUnixTimeMilliseconds(ParseNumber(values.GetValueOrDefault("since", "0"))),
            Note = values.GetValueOrDefault("note"),
            SwitchOffsets = [.. ReadList(values)],
            Marks = GetValuesWithPrefix(values, MarkPrefix),
        };
    }

    private static ImmutableDictionary<string, string> GetValuesWithPrefix(
        ImmutableSortedDictionary<string, string> values, string prefix) =>
        values.Where(value => value.Key.StartsWith(prefix, StringComparison.Ordinal))
            .ToImmutableDictionary(value => value.Key[prefix.Length..], value => value.Value);

    private static IEnumerable<IMessage> CreateChangeRecords(
        MetadataImage image, ConfigResource resource, IEnumerable<(string Name, string? Value)> values)
    {
        var stored = image.ConfigOf(resource);
        var wanted = values.ToDictionary(value => value.Name, value => value.Value);
        return
            from name in wanted.Keys.Union(stored.Keys).Order(StringComparer.Ordinal)
            where wanted.GetValueOrDefault(name) != stored.GetValueOrDefault(name)
            select CreateConfigRecord(resource, name, wanted.GetValueOrDefault(name));
    }

    private static ConfigRecord CreateConfigRecord(ConfigResource resource, string name, string? value) =>
        new() { ResourceType = (sbyte)resource.Type, ResourceName = resource.Name, Name = name, Value = value };

    private static string? FormatFlag(bool isSet) => isSet ? "true" : null;

    private static string FormatNumber(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static long ParseNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
