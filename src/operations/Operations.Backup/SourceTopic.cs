using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Topics;

namespace Milena.Operations.Backup;

/// <summary>A topic of the cluster that is backed up.</summary>
internal sealed class SourceTopic
{
    private static readonly string[] HiddenSettings =
        [.. StatefulFeatures.HiddenTopicSettings, .. TopicCopies.GrowthSettings];

    private readonly IReadOnlyDictionary<string, ConfigEntry> _settings;

    private SourceTopic(
        TopicDescription topic,
        IReadOnlyDictionary<string, ConfigEntry> settings,
        IReadOnlyDictionary<string, ConfigEntry> hidden,
        LogHistory history,
        DateTimeOffset time)
    {
        _settings = settings;
        var replicas = topic.Partitions.Max(partition => partition.Replicas.Count);
        Entry = new BackupTopic(topic.Name, topic.Id, time, replicas, SelectSettingsToSave(settings), Partitions: [])
        {
            HiddenSettings = TopicQuery.OwnOf(hidden)
                .IntersectBy(HiddenSettings, setting => setting.Name)
                .Select(setting => KeyValuePair.Create(setting.Name, setting.Value ?? ""))
                .Concat(FormatHistory(history))
                .ToDictionary(),
        };
        Partitions = [.. topic.Partitions.Select((_, number) => new TopicPartition(topic.Name, number))];
        IsRestoring = hidden.GetValueOrDefault(Standby.Setting)?.Value == Standby.Restoring;
    }

    public string Name => Entry.Name;

    /// <summary>The topic's entry in the manifest, still without partitions.</summary>
    public BackupTopic Entry { get; }

    public IReadOnlyList<TopicPartition> Partitions { get; }

    public bool IsRestoring { get; }

    public bool IsCompacted => _settings["cleanup.policy"].Value?.Contains("compact", StringComparison.Ordinal) is true;

    public bool IsTiered =>
        bool.TryParse(_settings.GetValueOrDefault("remote.storage.enable")?.Value, out var isEnabled) && isEnabled;

    /// <summary>Whether work that is done after the backup's moment can remove records from before it.</summary>
    public bool IsVolatile => IsCompacted || Entry.IsPurgedByOwner;

    /// <summary>Describes the selected topics, except those that are deleted meanwhile.</summary>
    /// <param name="time">The start of the run.</param>
    public static async Task<List<SourceTopic>> DescribeAllAsync(
        AdminClient admin, Func<string, bool> isWanted, DateTimeOffset time, CancellationToken cancellation)
    {
        var listed = await admin.ListTopicsAsync(cancellation: cancellation).ConfigureAwait(false);
        var names = listed.Select(topic => topic.Name).Where(isWanted).ToList();
        if (names.Count == 0 && listed.Count > 0)
        {
            throw new BackupException(
                "None of the cluster's topics is to be copied. Look at the names that were asked for.");
        }

        var described = await admin.DescribeTopicsAsync(names, cancellation: cancellation).ConfigureAwait(false);
        described.ThrowUnless(ErrorCode.UnknownTopicOrPartition);
        var resources = described.Succeeded.Select(ConfigResource.Topic);
        var settings = await admin.DescribeConfigsAsync(resources, cancellation: cancellation).ConfigureAwait(false);
        settings.ThrowUnless(ErrorCode.UnknownTopicOrPartition);
        var hidden = await admin
            .DescribeConfigsAsync(settings.Succeeded, [Standby.Setting, .. HiddenSettings], cancellation: cancellation)
            .ConfigureAwait(false);
        hidden.ThrowUnless(ErrorCode.UnknownTopicOrPartition);
        var histories = await admin.DescribeLogHistoriesAsync(
            hidden.Succeeded.Select(topic => topic.Name), cancellation)
            .ConfigureAwait(false);
        histories.ThrowUnless(ErrorCode.UnknownTopicOrPartition);
        return histories.Succeeded.Order(StringComparer.Ordinal)
            .Select(ConfigResource.Topic)
            .Select(topic =>
                new SourceTopic(described[topic.Name], settings[topic], hidden[topic], histories[topic.Name], time))
            .ToList();
    }

    /// <summary>
    /// Whether compaction may have removed tombstones that were written since the last run. Copying only the new
    /// records would then miss those deletions.
    /// </summary>
    public bool MayHaveRemovedTombstones(DateTimeOffset lastRun)
    {
        if (!IsCompacted)
        {
            return false;
        }

        var retentionMs = long.Parse(_settings["delete.retention.ms"].Value!, CultureInfo.InvariantCulture);
        return (Entry.Time - lastRun).TotalMilliseconds >= retentionMs;
    }

    /// <summary>Unlike the topic's setting, the text has the offsets of all partitions.</summary>
    private static IEnumerable<KeyValuePair<string, string>> FormatHistory(LogHistory history)
    {
        if (history.LogId != history.TopicId)
        {
            yield return new(LogHistory.IdSetting, Uuid.ToText(history.LogId));
        }

        if (!history.Forks.All.IsEmpty)
        {
            yield return new(TopicForks.Setting, history.Forks.ToString());
        }
    }

    private static Dictionary<string, string> SelectSettingsToSave(IReadOnlyDictionary<string, ConfigEntry> settings)
    {
        // Also save the retention that the topic inherits from the broker. The target cluster may have a shorter one,
        // and would delete old records as soon as they are restored.
        var inheritedRetention = settings.Values
            .Where(setting => setting.Name is "cleanup.policy" or "retention.ms" or "retention.bytes")
            .Where(
                setting =>
                    setting.Source is ConfigSource.Broker or ConfigSource.AllBrokers or ConfigSource.StartOfBroker);
        return TopicQuery.OwnOf(settings)
            .Concat(inheritedRetention)
            .Where(setting => setting.Value is not null)
            .ToDictionary(setting => setting.Name, setting => setting.Value!);
    }
}
