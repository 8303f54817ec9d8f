using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Services;

/// <summary>
/// Copies <see cref="TopicForks"/> ahead of the records, in both directions, so that sinks see the same offsets in both
/// clusters.
/// </summary>
internal static class ForkCopy
{
    /// <summary>The settings that a new topic needs for the forks of its source.</summary>
    public static IEnumerable<KeyValuePair<string, string>> SettingsOf(TopicForks forks) =>
        forks.All.IsEmpty ? [] : [KeyValuePair.Create(TopicForks.Setting, forks.ToString())];

    /// <summary>Adds the new forks of the source. None is removed: sinks here may have stored its offsets.</summary>
    public static async Task<List<MirrorNote>> FollowAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var source = await context.Source.Admin.DescribeForksAsync(topics.Select(topic => topic.Name), cancellation);
        var own = await context.Own.Admin.DescribeForksAsync(source.Succeeded, cancellation);
        var notes = new List<MirrorNote>();
        foreach (var (topic, forks) in own.Values)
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
    /// Comes before records flow back. A source that denies or does not know the setting still gets the records.
    /// </summary>
    public static async Task ReturnAsync(MirrorContext context, string topic, CancellationToken cancellation)
    {
        var own = (await context.Own.Admin.DescribeForksAsync([topic], cancellation))[topic];
        if (own.All.IsEmpty)
        {
            return;
        }

        try
        {
            var source = (await context.Source.Admin.DescribeForksAsync([topic], cancellation))[topic];
            await AddForksAsync(context.Source.Admin, topic, source, own, cancellation);
        }
        catch (ClientException e) when (!e.IsRetriable)
        {
            // The status has a note on it once the topic follows again.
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
