using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Services;

/// <summary>
/// Copies each topic's forks, so that a stored offset names the same record in both clusters. They
/// travel ahead of the records, in both directions.
/// </summary>
internal static class ForkCopy
{
    /// <summary>
    /// Adds the source's new forks. Never removes one, because local sinks may have offsets based on it.
    /// </summary>
    public static async Task<List<MirrorNote>> CopyFromSourceAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var source = await context.Source.Admin.DescribeLogHistoriesAsync(
            topics.Select(topic => topic.Name), cancellation);
        var local = await context.Own.Admin.DescribeLogHistoriesAsync(source.Succeeded, cancellation);
        var notes = new List<MirrorNote>();
        foreach (var (topic, history) in local.Values)
        {
            await AddForksAsync(context.Own.Admin, topic, history.Forks, source[topic].Forks, cancellation);
            if (history.Forks.All.ExceptBy(source[topic].Forks.All.Select(fork => fork.Id), fork => fork.Id).Any())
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
        var localForks = (await context.Own.Admin.DescribeLogHistoriesAsync([topic], cancellation))[topic].Forks;
        if (localForks.All.IsEmpty)
        {
            return;
        }

        try
        {
            var source = (await context.Source.Admin.DescribeLogHistoriesAsync([topic], cancellation))[topic].Forks;
            await AddForksAsync(context.Source.Admin, topic, source, localForks, cancellation);
        }
        catch (ClientException e) when (!e.IsRetriable)
        {
            // Logging is enough: the mirror's status reports the missing forks once the topic follows again.
            MirrorLog.ForksNotReturned(context.Log, context.Name, topic, context.Settings.Hide(e.Message));
        }
    }

    private static Task AddForksAsync(
        AdminClient admin, string topic, TopicForks forks, TopicForks added, CancellationToken cancellation) =>
        forks.Includes(added) ? Task.CompletedTask : admin.AddForksAsync(topic, forks.Union(added), cancellation);
}
