using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>Gives topics the settings that they need during a restore, and afterwards their final ones.</summary>
internal sealed class RestoreSettings(AdminClient admin)
{
    public const string MaxMessageBytes = "max.message.bytes";

    /// <summary>The limit is high because a record may be as large as the brokers' maximum request.</summary>
    public const int MaxRecordBytes = 96 << 20;

    private const string TimestampType = "message.timestamp.type";

    /// <summary>
    /// Topic settings that could make the broker reject or alter restored records, or deliver scheduled ones. These
    /// settings are applied only after the records are written.
    /// </summary>
    private static readonly string[] DeferredSettings =
        [
            TimestampType,
            MaxMessageBytes,
            Schedules.PausedSetting,
            "message.timestamp.before.max.ms",
            "message.timestamp.after.max.ms",
            "message.timestamp.difference.max.ms",
            "confluent.key.schema.validation",
            "confluent.value.schema.validation"
        ];

    /// <summary>
    /// Lifts the timestamp limits, so that records keep their timestamps. By default a topic refuses those more than an
    /// hour ahead.
    /// </summary>
    private static readonly KeyValuePair<string, string>[] UnlimitedTimestamps =
        [
            new("message.timestamp.before.max.ms", $"{long.MaxValue}"),
            new("message.timestamp.after.max.ms", $"{long.MaxValue}"),
        ];

    /// <summary>Creates the missing topics, and marks the existing ones.</summary>
    /// <param name="time">The time of the forks.</param>
    public async Task PrepareTopicsAsync(
        List<TopicRestorePlan> plans, DateTimeOffset time, CancellationToken cancellation)
    {
        var marks = plans.Where(plan => plan is { Existing: not null, IsResumed: false }).ToDictionary(
            plan => ConfigResource.Topic(plan.Name),
            plan => BuildMarks(plan, time).Select(mark => ConfigChange.Set(mark.Key, mark.Value)).ToList());
        await AlterTopicsAsync(marks, cancellation).ConfigureAwait(false);

        // Kafka before 3.6 does not know the timestamp limits.
        var missing = plans.FindAll(plan => plan.Existing is null);
        var probeTopics = missing.Select(plan => DefineTemporaryTopic(plan, UnlimitedTimestamps, time));
        var probe = await admin.CreateTopicsAsync(probeTopics, validateOnly: true, cancellation).ConfigureAwait(false);
        var limits = probe.Errors.Count == 0 ? UnlimitedTimestamps : [];

        var topics = missing.Select(plan => DefineTemporaryTopic(plan, limits, time));
        var results = await admin.CreateTopicsAsync(topics, cancellation: cancellation).ConfigureAwait(false);
        results.ThrowIfFailed();

        foreach (var plan in plans.Where(plan => plan is { IsMarked: true, KeepsOffsets: true, IsResumed: false }))
        {
            // The setting is too short for the offsets of thousands of partitions.
            var forks = TopicRestorePlan.ForkHistory(plan.Saved, time).Forks;
            if (forks.ToSetting() != forks.ToString())
            {
                await admin.AddForksAsync(plan.Name, forks, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Applies the final settings and removes the marks, which lets waiting services start.</summary>
    public async Task FinishTopicsAsync(List<TopicRestorePlan> plans, CancellationToken cancellation)
    {
        var created = plans.Where(plan => plan.Definition is not null).Select(plan => ConfigResource.Topic(plan.Name));
        var current = await admin.DescribeConfigsAsync(created, DeferredSettings, cancellation: cancellation)
            .ConfigureAwait(false);
        current.ThrowIfFailed();
        var changes = new Dictionary<ConfigResource, List<ConfigChange>>();
        foreach (var plan in plans)
        {
            var resource = ConfigResource.Topic(plan.Name);
            changes[resource] = plan.Definition is null ? [] : BuildFinalChanges(plan, current[resource].Values);
            if (plan.IsMarked)
            {
                changes[resource].Add(ConfigChange.Reset(Standby.Setting));
            }
        }

        await AlterTopicsAsync(changes, cancellation).ConfigureAwait(false);
    }

    private async Task AlterTopicsAsync(
        Dictionary<ConfigResource, List<ConfigChange>> changes, CancellationToken cancellation)
    {
        var needed = changes.Where(topic => topic.Value.Count > 0)
            .ToDictionary(topic => topic.Key, IReadOnlyCollection<ConfigChange> (topic) => topic.Value);
        var results = await admin.AlterConfigsAsync(needed, cancellation: cancellation).ConfigureAwait(false);
        results.ThrowIfFailed();
    }

    /// <summary>
    /// The role and the history. The fork is set before the first record: it tells brokers where the restore will end,
    /// and a later run which backup it continues.
    /// </summary>
    private static Dictionary<string, string> BuildMarks(TopicRestorePlan plan, DateTimeOffset time)
    {
        if (!plan.IsMarked)
        {
            return [];
        }

        var marks = plan.KeepsOffsets ? TopicRestorePlan.ForkHistory(plan.Saved, time).ToSettings() : [];
        marks[Standby.Setting] = Standby.Restoring;
        if (!plan.OmitsDeleted && plan.Saved.Partitions.Any(partition => partition.HasGap))
        {
            marks[LogHistory.IncompleteSetting] = "true";
        }

        return marks;
    }

    /// <summary>The topic with settings that accept all records of the backup and keep their timestamps.</summary>
    private static NewTopic DefineTemporaryTopic(
        TopicRestorePlan plan, KeyValuePair<string, string>[] limits, DateTimeOffset time)
    {
        var topic = plan.Definition!;
        var settings = topic.Configs!.Where(setting => !IsDeferred(setting.Key, plan)).ToDictionary();
        foreach (var (name, value) in limits.Concat(BuildMarks(plan, time)))
        {
            settings[name] = value;
        }

        settings[TimestampType] = "CreateTime";
        settings[MaxMessageBytes] = $"{MaxRecordBytes}";
        if (!plan.IsMarked && settings.ContainsKey(Schedules.TargetSetting))
        {
            // Brokers that know no marks would deliver a schedule before its tombstone is restored.
            settings[Schedules.PausedSetting] = "true";
        }

        return topic with { Configs = settings };
    }

    /// <summary>The conditional-only setting blocks ordinary producers, but not writes that keep offsets.</summary>
    private static bool IsDeferred(string setting, TopicRestorePlan plan) =>
        DeferredSettings.Contains(setting) || (setting == KeyIndexes.ConditionalOnlySetting && !plan.KeepsOffsets);

    private static List<ConfigChange> BuildFinalChanges(TopicRestorePlan plan, IEnumerable<ConfigEntry> current)
    {
        var final = plan.Definition!.Configs!;
        var deferred = final.Where(setting => IsDeferred(setting.Key, plan))
            .Select(setting => ConfigChange.Set(setting.Key, setting.Value));
        var temporary = current.Where(setting => setting.Source == ConfigSource.Topic)
            .Select(setting => setting.Name)
            .Intersect(DeferredSettings)
            .Except(final.Keys);
        return [.. deferred, .. temporary.Select(ConfigChange.Reset)];
    }
}
