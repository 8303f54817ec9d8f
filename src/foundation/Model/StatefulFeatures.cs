using System.Collections.ObjectModel;
using System.Text.RegularExpressions;

namespace Milena.Model;

/// <summary>The declarations of all modules and client libraries that have state.</summary>
/// <remarks>
/// They are here, below the modules, because a backup is a client: it loads no module, and its cluster may be Kafka.
/// </remarks>
internal static partial class StatefulFeatures
{
    private const string SqlPrefix = "_confluent-ksql-";

    public static StatefulFeature ConsumerGroups { get; } = new("consumer groups");

    public static StatefulFeature ShareGroups { get; } = new("share groups");

    public static StatefulFeature Access { get; } = new("users, ACLs and quotas");

    public static StatefulFeature Notes { get; } = new("topic notes") { HiddenTopicSettings = ["milena.note"] };

    public static StatefulFeature Schemas { get; } = new("schemas")
    {
        Topics = [new(CopyStage.Definitions, (name, _) => name == "_schemas") { IsPerSite = true }],
    };

    public static StatefulFeature EncryptionKeys { get; } = new("encryption keys")
    {
        Topics =
        [
            new(CopyStage.Definitions, (name, _) => name == "_schemas_keys")
            {
                IsPerSite = true,
                MayBeMirrored = true,
            },
        ],
    };

    public static StatefulFeature DelayedDelivery { get; } = new("delayed delivery")
    {
        Topics = [new(CopyStage.Positions, (_, settings) => HasScheduleTarget(settings))],
    };

    public static StatefulFeature SourceConnectors { get; } = new("source connectors")
    {
        Topics =
        [
            .. ConnectorTopics,
            new(CopyStage.Positions, (name, _) => ConnectOffsetTopic().IsMatch(name)) { IsPerSite = true },
        ],
    };

    public static StatefulFeature SinkConnectors { get; } = new("sink connectors")
    {
        Topics = ConnectorTopics,
        StoresOffsets = true,
    };

    public static StatefulFeature PluginPackages { get; } = new("plug-in packages")
    {
        Topics =
        [
            new(CopyStage.Positions, (name, _) => name == "_connect-hub")
            {
                IsSigned = true,
                MayBeMirrored = true,
            },
            new(CopyStage.Definitions, (name, _) => name == "_connect-hub-files")
            {
                MayBeMirrored = true,
            },
        ],
        StoresOffsets = true,
    };

    public static StatefulFeature Queries { get; } = new("SQL queries")
    {
        Topics = SqlTopics,
        HiddenTopicSettings = [LogHistory.IncompleteSetting],
    };

    public static StatefulFeature Views { get; } = Queries with { Name = "materialized views", StoresOffsets = true };

    public static StatefulFeature Streams { get; } = new("Streams applications")
    {
        Topics =
        [
            new(CopyStage.Records, (name, _) => IsChangelog(name)),
            new(CopyStage.Positions, (name, _) => IsRepartition(name)) { IsPurgedByOwner = true },
        ],
    };

    /// <summary>Declares the topic of snapshots. The events are a topic of <see cref="KeyVersions"/>.</summary>
    public static StatefulFeature PersistentActors { get; } = new("persistent actors")
    {
        Topics = [new(CopyStage.Positions, IsSnapshotTopic)],
        StoresOffsets = true,
    };

    public static StatefulFeature KeyVersions { get; } = new("key versions")
    {
        Topics = [new(CopyStage.Records, (_, settings) => HasKeyIndex(settings))],
        StoresOffsets = true,
    };

    public static StatefulFeature Inbox { get; } = new("inbox") { StoresOffsets = true };

    public static StatefulFeature Outbox { get; } = new("outbox");

    /// <summary>Where two declarations match a topic, the earlier one counts.</summary>
    public static IReadOnlyList<StatefulFeature> All { get; } =
    [
        ConsumerGroups, ShareGroups, Access, Notes, Schemas, EncryptionKeys, DelayedDelivery, SourceConnectors,
        SinkConnectors, PluginPackages, Queries, Views, Streams, PersistentActors, KeyVersions, Inbox, Outbox,
    ];

    public static IReadOnlyList<string> HiddenTopicSettings { get; } =
        [.. All.SelectMany(feature => feature.HiddenTopicSettings).Distinct()];

    private static StateTopic[] ConnectorTopics =>
    [
        new(CopyStage.Jobs, (name, _) => ConnectConfigTopic().IsMatch(name)) { IsPerSite = true },
        new(CopyStage.Jobs, (name, _) => ConnectStatusTopic().IsMatch(name)) { IsPerSite = true },
    ];

    private static StateTopic[] SqlTopics =>
    [
        new(CopyStage.Jobs, (name, _) => IsOfSql(name) && IsCommandTopic(name)) { IsPerSite = true },
        new(CopyStage.Records, (name, _) => IsOfSql(name) && IsChangelog(name)) { IsPerSite = true },
        new(CopyStage.Positions, (name, _) => IsOfSql(name) && IsRepartition(name))
        {
            IsPerSite = true,
            IsPurgedByOwner = true,
        },
    ];

    /// <param name="settings">The topic's settings. Without them, only declarations by name can match.</param>
    /// <returns>Null if no feature declares the topic.</returns>
    public static StateTopic? FindTopic(string name, IReadOnlyDictionary<string, string>? settings = null) =>
        All.SelectMany(feature => feature.Topics)
            .FirstOrDefault(topic => topic.Matches(name, settings ?? ReadOnlyDictionary<string, string>.Empty));

    /// <summary>
    /// Whether a consumer group's offsets never expire. A persistent query needs them however long it is paused, and
    /// deletes its group when it is terminated.
    /// </summary>
    public static bool IsDeletedByOwner(string group) =>
        IsOfSql(group) && group.Contains("query_", StringComparison.Ordinal);

    private static bool IsOfSql(string name) => name.StartsWith(SqlPrefix, StringComparison.Ordinal);

    private static bool IsCommandTopic(string name) => name.EndsWith("_command_topic", StringComparison.Ordinal);

    private static bool IsChangelog(string name) => name.EndsWith("-changelog", StringComparison.Ordinal);

    /// <summary>The subscription topics of foreign-key joins are repartition topics too.</summary>
    private static bool IsRepartition(string name) =>
        name.EndsWith("-repartition", StringComparison.Ordinal) || SubscriptionTopic().IsMatch(name);

    private static bool IsSnapshotTopic(string name, IReadOnlyDictionary<string, string> settings) =>
        name.EndsWith("-state", StringComparison.Ordinal)
        && HasKeyIndex(settings)
        && settings.GetValueOrDefault("cleanup.policy") == "compact";

    private static bool HasKeyIndex(IReadOnlyDictionary<string, string> settings) =>
        string.Equals(settings.GetValueOrDefault(KeyIndexes.Setting), "true", StringComparison.OrdinalIgnoreCase);

    private static bool HasScheduleTarget(IReadOnlyDictionary<string, string> settings) =>
        !string.IsNullOrEmpty(settings.GetValueOrDefault(Schedules.TargetSetting));

    [GeneratedRegex("(?:^|[-_])connect-configs?$")]
    private static partial Regex ConnectConfigTopic();

    [GeneratedRegex("(?:^|[-_])connect-status(?:es)?$")]
    private static partial Regex ConnectStatusTopic();

    [GeneratedRegex("(?:^|[-_])connect-offsets$")]
    private static partial Regex ConnectOffsetTopic();

    [GeneratedRegex(@"-subscription-(?:registration|response)(?:-\d+)?-topic$", RegexOptions.IgnoreCase)]
    private static partial Regex SubscriptionTopic();
}
