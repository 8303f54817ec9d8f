using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Configs;

/// <summary>
/// Shows a topic's <see cref="LogHistory"/> to users as two topic settings, and turns their changes into records.
/// </summary>
internal static class HistorySettings
{
    public static bool Contains(string name) => name is LogHistory.IdSetting or TopicForks.Setting;

    /// <returns>The settings that are set.</returns>
    public static Dictionary<string, string> Format(TopicImage topic) =>
        (topic.History with { LogId = topic.ContinuedLogId }).ToSettings();

    /// <summary>The settings that are set on a resource, with those that show a topic's history.</summary>
    public static ImmutableSortedDictionary<string, string> AddTo(MetadataImage image, ConfigResource resource) =>
        resource.Type == ConfigResourceType.Topic && image.FindTopic(resource.Name) is { } topic
            ? image.ConfigOf(resource).SetItems(Format(topic))
            : image.ConfigOf(resource);

    /// <summary>The records that give a new topic its valid settings.</summary>
    public static IEnumerable<IMessage> CreateRecords(
        string topic, Guid topicId, IReadOnlyDictionary<string, string> settings)
    {
        foreach (var (name, value) in settings.Where(setting => !Contains(setting.Key)))
        {
            yield return new ConfigRecord
            {
                ResourceType = (sbyte)ConfigResourceType.Topic,
                ResourceName = topic,
                Name = name,
                Value = value,
            };
        }

        if (settings.Keys.Any(Contains))
        {
            yield return CreateRecord(topicId, settings);
        }
    }

    /// <summary>The record that gives a topic the history in its valid settings.</summary>
    public static LogHistoryRecord CreateRecord(Guid topicId, IReadOnlyDictionary<string, string> settings)
    {
        var history = Parse(settings);
        return HistoryRecords.Create(topicId, history.LogId, history.Forks);
    }

    /// <summary>
    /// As <see cref="CreateRecord"/>, but a fork that is written back as the setting shows it keeps all its offsets.
    /// </summary>
    public static LogHistoryRecord CreateChangeRecord(TopicImage topic, IReadOnlyDictionary<string, string> settings)
    {
        var wanted = Parse(settings);
        var shown = Parse(Format(topic)).Forks.All;
        var forks = wanted.Forks.All.Select(
            fork => shown.Any(other => other.Id == fork.Id && other.StartOffsets.SequenceEqual(fork.StartOffsets))
                ? topic.History.Forks.All.First(stored => stored.Id == fork.Id)
                : fork);
        return HistoryRecords.Create(topic.Id, wanted.LogId, TopicForks.Of(forks));
    }

    private static LogHistory Parse(IReadOnlyDictionary<string, string> settings) => LogHistory.Parse(
        Guid.Empty, settings.GetValueOrDefault(LogHistory.IdSetting), settings.GetValueOrDefault(TopicForks.Setting));
}
