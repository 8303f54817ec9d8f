using Milena.Metadata.Image;
using Milena.Model;
using Milena.Security.Rules;

namespace Milena.Broker.Sharing;

/// <summary>A topic that gets the dead letters of a share group.</summary>
/// <param name="CopiesRecords">Whether a dead letter has its record's key, value and headers.</param>
/// <param name="IsDefault">Whether the broker has chosen the topic, and creates it.</param>
public sealed record DeadLetterTarget(string Topic, bool CopiesRecords, bool IsDefault)
{
    public const string TopicSetting = "errors.deadletterqueue.topic.name";
    public const string CopySetting = "errors.deadletterqueue.copy.record.enable";

    /// <returns>No target if the group has turned dead letters off, or reads the topic that keeps them.</returns>
    public static List<DeadLetterTarget> ListFor(MetadataImage image, string group, string sourceTopic, bool hasAcls)
    {
        var groupConfig = image.ConfigOf(new ConfigResource(ConfigResourceType.Group, group));
        var namedTopic = groupConfig.GetValueOrDefault(TopicSetting);
        var copySetting = groupConfig.GetValueOrDefault(CopySetting);
        if (namedTopic is "" || namedTopic == sourceTopic)
        {
            return [];
        }

        // The readers of a named topic need no right to the source, so only the user's setting may copy records there.
        var mayLeak = hasAcls && copySetting is null;
        var copiesRecords = copySetting != "false";
        var targets = new List<DeadLetterTarget>();
        if (namedTopic is not null)
        {
            targets.Add(new(namedTopic, copiesRecords && !mayLeak, IsDefault: false));
        }

        var readsDefaultTopic = DefaultDeadLetterTopics.FindSource(sourceTopic) is not null;
        if ((namedTopic is null || mayLeak) && !readsDefaultTopic)
        {
            targets.Add(new(DefaultDeadLetterTopics.NameFor(sourceTopic), copiesRecords, IsDefault: true));
        }

        return targets;
    }
}
