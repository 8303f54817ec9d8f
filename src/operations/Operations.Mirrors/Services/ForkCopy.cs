using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Services;

/// <summary>
/// Copies <see cref="TopicForks"/> ahead of the records, in both directions, so that sinks see the same offsets in both
/// clusters. A fork is the point at which a forced cutover made a topic's log diverge from its source.
/// </summary>
internal static class ForkCopy
{
    /// <summary>The settings that a new topic needs for the forks of its source.</summary>
    public static IEnumerable<KeyValuePair<string, string>> SettingsOf(TopicForks forks) =>
        forks.All.IsEmpty ? [] : [KeyValuePair.Create(TopicForks.Setting, forks.ToString())];

    /// <summary>
    /// Adds the source's new forks. Never removes one, because local sinks may have offsets based on it.
    /// </summary>
    public static async Task<List<MirrorNote>> CopyFromSourceAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var source = await context.Source.Admin.DescribeForksAsync(topics.Select(topic => topic.Name), cancellation);
        var localForks = await context.Own.Admin.DescribeForksAsync(source.Succeeded, cancellation);
        var notes = new List<MirrorNote>();
        foreach (var (topic, forks) in localForks.Values)
        {
            await AddForksAsync(context.Own.Admin, topic, forks, source[topic], cancellation);
            if (IsMissingForks(source[topic], forks))
            {
                notes.Add(new MirrorNote(
                    topic,
                    $"The source lacks this topic's {TopicForks.Setting}. A sink that has run here since the forced cutover, and that stores offsets "
                    + "or uses them as versions, cannot continue there. If the source is Milena, copy the setting to it before any sink runs "
                    + "there: one that has run there without it would write its records again."));
            }
        }

        return notes;
    }

    /// <summary>
    /// Copies local forks to the source before failback. Failback continues even if the source rejects the setting.
    /// </summary>
    public static async Task CopyToSourceAsync(MirrorContext context, string topic, CancellationToken cancellation)
    {
        var localForks = (await context.Own.Admin.DescribeForksAsync([topic], cancellation))[topic];
        if (localForks.All.IsEmpty)
        {
            return;
        }

        try
        {
            var source = (await context.Source.Admin.DescribeForksAsync([topic], cancellation))[topic];
            await AddForksAsync(context.Source.Admin, topic, source, localForks, cancellation);
        }
        catch (ClientException e) when (!e.IsRetriable)
        {
            // Logging is enough: the mirror's status reports the missing forks once the topic follows again.
            MirrorLog.ForksNotReturned(context.Log, context.Name, topic, context.Settings.Hide(e.Message));
        }
    }

    private static bool IsMissingForks(TopicForks forks, TopicForks other) =>
        forks.Union(other).ToString() != forks.ToString();

    private static Task AddForksAsync(
        AdminClient admin, string topic, TopicForks forks, TopicForks added, CancellationToken cancellation)
    {
        if (!IsMissingForks(forks, added))
        {
            return Task.CompletedTask;
        }

        return admin.AlterConfigAsync(
            ConfigResource.Topic(topic), TopicForks.Setting, forks.Union(added).ToString(), cancellation);
    }
}
