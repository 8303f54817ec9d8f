using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Failover;

/// <summary>Completes each failover after its forced cutover: the copiers start what they have copied.</summary>
/// <remarks>A failure is reported and not retried, so nothing starts later unless the operator asks again.</remarks>
internal sealed class FailoverRun(MirrorLink link, CopierRuns copiers)
{
    private static readonly TimeSpan CopierTimeout = TimeSpan.FromMinutes(10);

    public async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            var changed = link.Host.Changed;
            if (FindWaitingTopics(link.FindContext()).Count > 0)
            {
                await copiers.RunWhilePausedAsync(interrupt: true, () => CompleteFailoverAsync(stopping), stopping);
            }

            await changed.WaitAsync(stopping);
        }
    }

    /// <returns>The topics of an incomplete request; none until all are cut over.</returns>
    private static List<MirrorTopic> FindWaitingTopics(MirrorContext? context)
    {
        var topics = context?.Topics.Where(MirrorFailover.IsIncomplete).ToList() ?? [];
        return topics.TrueForAll(topic => topic.State >= MirrorState.Switched) ? topics : [];
    }

    private async Task CompleteFailoverAsync(CancellationToken stopping)
    {
        var context = link.FindContext();
        var topics = FindWaitingTopics(context);
        if (context is null || topics.Count == 0)
        {
            return;
        }

        var notes = await Task.WhenAll(copiers.All.Select(run => TakeOverAsync(run.Copier, context, stopping)));
        var report = notes.SelectMany(part => part).OrderByDescending(note => note.IsWarning).Select(
            note => new MirrorTopicProgress.Remark
            {
                Subject = ErrorText.Clip(note.Subject),
                Text = ErrorText.Clip(link.Settings.Hide(note.Text)),
                IsWarning = note.IsWarning,
            });
        var outdated = context.Topics.Where(topic => topic.Progress.FailoverReport is not null);
        await context.UpdateProgressAsync(outdated, progress => progress.FailoverReport = null, stopping);
        await context.UpdateProgressAsync([topics[0]], progress => progress.FailoverReport = [.. report], stopping);
        await context.UpdateProgressAsync(
            topics, (topic, progress) => progress.CompletedFailoverId = topic.Progress.FailoverId, stopping);
    }

    private async Task<IReadOnlyList<MirrorNote>> TakeOverAsync(
        IMirrorCopier copier, MirrorContext context, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(CopierTimeout, link.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping, timeout.Token);
        try
        {
            return await copier.TakeOverAsync(context, limit.Token);
        }
        catch (Exception e) when (!stopping.IsCancellationRequested)
        {
            var reason = timeout.IsCancellationRequested ? "It took too long." : e.Message;
            return [new(copier.Kind, $"Not all are taken over. {reason}", IsWarning: true)];
        }
    }
}
