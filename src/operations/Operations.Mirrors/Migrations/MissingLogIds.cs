using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Migrations;

/// <summary>
/// Gives the source's log id to the topics that a release up to 0.4.0 has created for a mirror. An id is never changed,
/// because stored offsets may name it.
/// </summary>
internal static class MissingLogIds
{
    public static async Task CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        var sourceIds = context.Topics.Where(topic => topic.SourceTopicId != Guid.Empty)
            .ToDictionary(topic => topic.Name, topic => topic.SourceTopicId);
        var local = await context.Own.Admin.DescribeLogHistoriesAsync(sourceIds.Keys, cancellation);
        var lacking = local.Values.Where(topic => topic.Value.LogId == topic.Value.TopicId).Select(topic => topic.Key);
        var source = await context.Source.Admin.DescribeLogHistoriesAsync(lacking, cancellation);
        foreach (var (topic, history) in source.Values.Where(entry => entry.Value.TopicId == sourceIds[entry.Key]))
        {
            await context.Own.Admin.AlterConfigAsync(
                ConfigResource.Topic(topic), LogHistory.IdSetting, Uuid.ToText(history.LogId), cancellation);
        }
    }
}
