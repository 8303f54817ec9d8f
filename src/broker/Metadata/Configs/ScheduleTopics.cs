using System.Collections.Frozen;
using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Configs;

/// <summary>
/// Finds the schedule topics of an image, whose records are delivered to a target topic when they are due. The result
/// is cached until a setting changes. Thread-safe.
/// </summary>
public sealed class ScheduleTopics
{
    private volatile Snapshot? _snapshot;

    private sealed record Snapshot(
        ImmutableDictionary<ConfigResource, ImmutableSortedDictionary<string, string>> Configs,
        FrozenDictionary<string, string> Targets);

    /// <summary>The target of each schedule topic.</summary>
    public FrozenDictionary<string, string> TargetsIn(MetadataImage image)
    {
        if (_snapshot is not { } snapshot || !ReferenceEquals(snapshot.Configs, image.Configs))
        {
            var targets = image.Configs
                .Where(
                    config => config.Key.Type == ConfigResourceType.Topic
                        && config.Value.ContainsKey(Schedules.TargetSetting))
                .ToFrozenDictionary(config => config.Key.Name, config => config.Value[Schedules.TargetSetting]);
            snapshot = new Snapshot(image.Configs, targets);
            _snapshot = snapshot;
        }

        return snapshot.Targets;
    }

    public static bool IsPaused(MetadataImage image, string topic) =>
        IsSettingEnabled(image, topic, Schedules.PausedSetting);

    /// <returns>The reason why records cannot be delivered to the target now; null if they can.</returns>
    public static string? FindTargetProblem(MetadataImage image, string target)
    {
        if (image.FindTopic(target) is not { } topic)
        {
            return $"The target topic {target} does not exist.";
        }

        if (image.Mirrors.Find(topic.Id) is { IsReadOnly: true })
        {
            return $"The target topic {target} is the read-only copy of a mirror.";
        }

        if (IsSettingEnabled(image, target, KeyIndexes.ConditionalOnlySetting))
        {
            return $"The target topic {target} takes only conditional appends.";
        }

        return IsScheduleTopic(image, target) ? $"The target topic {target} is itself a schedule topic." : null;
    }

    /// <summary>
    /// Validates a new schedule topic against the existing topics. The target need not exist yet, so that tools can
    /// create topics in any order.
    /// </summary>
    /// <param name="serviceTopics">The topics in which the cluster's services keep their state.</param>
    /// <returns>Null if the topic may be created.</returns>
    internal static string? CheckNew(
        MetadataImage image, CreateTopicsRequest.CreatableTopic created, IReadOnlyCollection<string> serviceTopics)
    {
        var topic = created.Name;
        if (created.Configs.Find(config => config.Name == Schedules.TargetSetting)?.Value is not { } target)
        {
            return null;
        }

        if (Array.Find([topic, target], name => TopicNames.IsInternal(name) || serviceTopics.Contains(name))
            is { } reserved)
        {
            return $"The topic {reserved} belongs to the cluster, and can be neither a schedule topic nor its target.";
        }

        if (target == topic
            || IsScheduleTopic(image, target)
            || new ScheduleTopics().TargetsIn(image).Values.Contains(topic))
        {
            return "The target of a schedule topic cannot itself be a schedule topic.";
        }

        return null;
    }

    internal static bool IsScheduleTopic(MetadataImage image, string topic) =>
        image.ConfigOf(ConfigResource.Topic(topic)).ContainsKey(Schedules.TargetSetting);

    private static bool IsSettingEnabled(MetadataImage image, string topic, string setting) =>
        image.ConfigOf(ConfigResource.Topic(topic)).TryGetValue(setting, out var value) && bool.Parse(value);
}
