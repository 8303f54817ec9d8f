using System.Globalization;
using Milena.Model;

namespace Milena.Settings;

/// <summary>
/// Validates the settings of a schedule topic, which holds records for delayed delivery to a target topic. The rules
/// prevent records from being lost, delivered twice, or delivered without validation.
/// </summary>
public static class ScheduleSettingRules
{
    /// <summary>
    /// A tombstone marks a record as delivered. Tombstones must outlast the scheduler's scan of the topic, or it could
    /// read a record, miss the tombstone, and deliver the record again.
    /// </summary>
    private const long MinDeleteRetentionMs = 3_600_000;

    private static readonly string[] TargetOnlySettings =
        [
            "confluent.key.schema.validation",
            "confluent.value.schema.validation",
            KeyIndexes.Setting,
            KeyIndexes.ConditionalOnlySetting,
        ];

    /// <param name="configs">All settings of a topic. Values have passed <see cref="TopicSettingRules.Check"/>.</param>
    /// <returns>An error message, or null if the settings are consistent.</returns>
    public static string? Check(IReadOnlyDictionary<string, string> configs)
    {
        if (!configs.TryGetValue(Schedules.TargetSetting, out var target))
        {
            if (TopicSettingRules.IsTrue(configs, Schedules.PausedSetting))
            {
                return $"{Schedules.PausedSetting} has no effect on a topic without {Schedules.TargetSetting}.";
            }

            return null;
        }

        if (!TopicNames.TryValidate(target, out var nameProblem))
        {
            return $"{Schedules.TargetSetting} must name a topic. {nameProblem}";
        }

        if (SettingDefinition.SplitList(configs.GetValueOrDefault("cleanup.policy", "")) is not ["compact"])
        {
            return "A schedule topic needs cleanup.policy=compact, because retention would delete schedules that still wait.";
        }

        if (configs.TryGetValue("delete.retention.ms", out var retentionMs)
            && long.Parse(retentionMs, CultureInfo.InvariantCulture) < MinDeleteRetentionMs)
        {
            return $"A schedule topic needs a delete.retention.ms of at least {MinDeleteRetentionMs}: tombstones mark its delivered schedules.";
        }

        if (TopicSettingRules.IsTrue(configs, "errors.deadletterqueue.group.enable"))
        {
            return "A schedule topic cannot take the dead letters of share groups, because brokers write those unchecked.";
        }

        if (Array.Find(TargetOnlySettings, name => TopicSettingRules.IsTrue(configs, name)) is { } misplaced)
        {
            return $"{misplaced} cannot be set on a schedule topic. Its records are checked by the settings of its target.";
        }

        return null;
    }

    /// <summary>
    /// Rejects a change of the target topic, because pending records were authorized and validated for the current one.
    /// </summary>
    /// <returns>Null if the target stays as it is.</returns>
    public static string? CheckChange(
        IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> configs)
    {
        if (before.GetValueOrDefault(Schedules.TargetSetting) == configs.GetValueOrDefault(Schedules.TargetSetting))
        {
            return null;
        }

        return $"{Schedules.TargetSetting} is set when a topic is created, and cannot be added, changed or removed later. Create another topic.";
    }
}
