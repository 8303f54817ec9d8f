using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Migrations;

/// <summary>
/// Translates between typed records and the config records in which releases up to 0.5.0 store mirrors and the history
/// of logs. Those are read at any time, and written while the cluster's level is below 6.
/// </summary>
/// <remarks>
/// A config record changes one key of a resource. So reading formats the resource from the typed state, changes its
/// keys, and parses it again. An instance collects the consecutive records of one resource. The releases write all
/// changes of a resource one after the other, and in one batch.
/// </remarks>
internal sealed class StateAsSettings(ConfigResource resource, Dictionary<string, string> values)
{
    public ConfigResource Resource => resource;

    /// <summary>Whether a config record holds state that has a typed record.</summary>
    public static bool HoldsState(ConfigResource resource, string name) => resource.Type == ConfigResourceType.Topic
        ? HistorySettings.Contains(name)
        : MirrorsAsSettings.IsResource(resource);

    /// <param name="topic">The topic that the resource names, if any.</param>
    public static StateAsSettings BeginReading(ConfigResource resource, MirrorsImage mirrors, TopicImage? topic) =>
        new(resource, Format(resource, mirrors, topic));

    /// <summary>The records of an append as all registered brokers can read them.</summary>
    public static IReadOnlyList<IMessage> ForAppend(MetadataImage image, IReadOnlyList<IMessage> records)
    {
        if (HasTypedRecords(image))
        {
            return records;
        }

        var changesState = records.Any(record => IsTyped(record) || record is RemoveTopicRecord);
        var replaced = changesState ? ReplaceTypedRecords(image, records, image.With(records)) : records;
        return [.. replaced.SelectMany(BookkeepingAsSettings.Write)];
    }

    /// <summary>The records of a snapshot as all registered brokers can read them.</summary>
    public static IEnumerable<IMessage> ForSnapshot(MetadataImage image, IEnumerable<IMessage> records) =>
        HasTypedRecords(image)
            ? records
            : ReplaceTypedRecords(MetadataImage.Empty, records, image).SelectMany(BookkeepingAsSettings.Write);

    /// <returns>
    /// Whether to translate at once, because the record removes a mirror. The next batch may create one of that name.
    /// </returns>
    public bool Read(ConfigRecord record)
    {
        if (record.Value is null)
        {
            values.Remove(record.Name);
        }
        else
        {
            values[record.Name] = record.Value;
        }

        return record is { Name: MirrorsAsSettings.ClusterKey, Value: null };
    }

    /// <summary>The typed records that have the effect of all records that were read.</summary>
    public IReadOnlyList<IMessage> Translate(MirrorsImage mirrors, TopicImage? topic)
    {
        if (resource.Type != ConfigResourceType.Topic)
        {
            return [.. MirrorsAsSettings.Parse(resource, values, mirrors)];
        }

        return topic is null ? [] : [HistorySettings.CreateRecord(topic.Id, values)];
    }

    private static bool HasTypedRecords(MetadataImage image) =>
        ReleaseFeatures.GetClusterLevel(image) >= ReleaseLevels.Release06;

    /// <remarks>0.5.0 does not remember deleted topics, so their records are left out.</remarks>
    private static bool IsTyped(IMessage record) =>
        MirrorRecords.IsMirrorRecord(record) || record is LogHistoryRecord or DeletedTopicRecord;

    private static Dictionary<string, string> Format(ConfigResource resource, MirrorsImage mirrors, TopicImage? topic)
    {
        if (resource.Type != ConfigResourceType.Topic)
        {
            return MirrorsAsSettings.Format(resource, mirrors);
        }

        return topic is null ? [] : HistorySettings.Format(topic);
    }

    private static IEnumerable<IMessage> ReplaceTypedRecords(
        MetadataImage before, IEnumerable<IMessage> records, MetadataImage after)
    {
        var resources = new List<ConfigResource>();
        foreach (var record in records)
        {
            resources.AddRange(MirrorsAsSettings.ListResources(record, before.Mirrors));
            if (record is LogHistoryRecord history && after.FindTopic(history.TopicId) is { } topic)
            {
                resources.Add(ConfigResource.Topic(topic.Name));
            }

            if (!IsTyped(record))
            {
                yield return record;
            }
        }

        foreach (var change in resources.Distinct().SelectMany(changed => ListChanges(changed, before, after)))
        {
            yield return change;
        }
    }

    private static IEnumerable<ConfigRecord> ListChanges(
        ConfigResource resource, MetadataImage before, MetadataImage after)
    {
        var stored = Format(resource, before.Mirrors, before.FindTopic(resource.Name));
        var wanted = Format(resource, after.Mirrors, after.FindTopic(resource.Name));
        return
            from name in wanted.Keys.Union(stored.Keys).Order(StringComparer.Ordinal)
            let value = wanted.GetValueOrDefault(name)
            where value != stored.GetValueOrDefault(name)
            select new ConfigRecord
            {
                ResourceType = (sbyte)resource.Type,
                ResourceName = resource.Name,
                Name = name,
                Value = value,
            };
    }
}
