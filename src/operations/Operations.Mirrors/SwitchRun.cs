using Milena.Client;
using Milena.Operations.Mirrors.Failover;
using Milena.Operations.Mirrors.Positions;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>
/// Drives one cutover from its current state to completion. Either all its topics are cut over, or all return to
/// following the source, with a note that explains the failure.
/// </summary>
/// <remarks>
/// Each step is a compare-and-set at the controller. After a failure, <see cref="RunAsync"/> may be called again.
/// </remarks>
/// <param name="id">The <see cref="MirrorTopicProgress.CutoverId"/> of the topics.</param>
internal sealed class SwitchRun(Guid id, MirrorLink link, CopierRuns copiers)
{
    private const int MaxListedTopics = 5;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The minimum time allowed for sealing and the final round, even if the operator's catch-up timeout is shorter.
    /// </summary>
    private static readonly TimeSpan MinSealTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long a forced cutover waits for the source to respond, and then for the copiers.</summary>
    private static readonly (TimeSpan Source, TimeSpan Copiers) ForcedLimits =
        (TimeSpan.FromSeconds(2), ResponseTimeout.FromSeconds(10));

    public async Task RunAsync(CancellationToken stopping)
    {
        while (link.FindContext() is { } context && SelectCutoverTopics(context.Topics) is [var first, ..] topics)
        {
            try
            {
                if (first.State == MirrorState.CatchingUp)
                {
                    await CatchUpAsync(context, topics, stopping);
                }
                else if (first.IsForced)
                {
                    await ForceCutoverAsync(context, topics, stopping);
                }
                else
                {
                    await SealAsync(context, topics, stopping);
                }
            }
            catch (MirrorRejectedException error) when (!first.IsForced)
            {
                if (IsCurrent(topics))
                {
                    // Include the time, because the note remains visible until the next cutover.
                    var note = $"The cutover failed at {link.Time.GetUtcNow():u}. {error.Message}";
                    await context.MoveAsync(topics, MirrorState.Following, note, stopping);
                    MirrorLog.NotSwitched(
                        link.Log,
                        link.Name,
                        FormatTopicNames(topics.Select(topic => topic.Name)),
                        link.Settings.Hide(error.Message));
                }
            }
        }
    }

    private static string FormatTopicNames(IEnumerable<string> topics)
    {
        var all = topics.ToList();
        if (all.Count <= MaxListedTopics)
        {
            return string.Join(", ", all);
        }

        return $"{string.Join(", ", all.Take(MaxListedTopics))} and {all.Count - MaxListedTopics} more topics";
    }

    private static TimeSpan GetCutoverTimeout(MirrorTopic topic) =>
        TimeSpan.FromMilliseconds(topic.Progress.CutoverTimeoutMs);

    private static string DescribeActiveWriters(IEnumerable<string> topics) =>
        $"The source still has writers on {FormatTopicNames(topics)}. Stop them, cut over, and start them again on this cluster.";

    private static bool IsSealed(List<MirrorTopic> topics) =>
        topics.TrueForAll(topic => topic.Partitions.Count(partition => partition.IsSealed) == topic.PartitionCount);

    /// <returns>The same topics, each with what the leaders report for its present state.</returns>
    private static async Task<List<MirrorTopic>> ReadProgressAsync(
        MirrorContext context, List<MirrorTopic> topics, CancellationToken cancellation)
    {
        var reported = (await context.Own.Admin.DescribeMirrorsAsync(context.Name, cancellation))[0].Topics
            .ToDictionary(topic => (topic.Id, topic.Epoch));
        return topics.ConvertAll(topic => reported.GetValueOrDefault((topic.Id, topic.Epoch), topic));
    }

    /// <summary>Waits until the source has been quiet for a while, and all its records are here.</summary>
    private async Task CatchUpAsync(MirrorContext context, List<MirrorTopic> topics, CancellationToken stopping)
    {
        var began = link.Time.GetTimestamp();
        var quietPeriod = context.Settings.SwitchQuiet;
        SourceEnds? last = null;
        var unchangedSince = began;
        long? movingSince = null;
        while (IsCurrent(topics))
        {
            string? obstacle = null;
            try
            {
                var requestedAt = link.Time.GetTimestamp();
                var ends = await SourceEnds.ReadAsync(context, topics, stopping);
                if (last is null)
                {
                    // A source that still delivers schedules may never become quiet.
                    await ScheduleHandover.StopAtSourceAsync(context, topics, stopping);
                }

                var moved = ends.MovedSince(last ?? ends);
                if (last is null || moved.Count > 0)
                {
                    unchangedSince = link.Time.GetTimestamp();
                }

                last = ends;
                if (moved.Count > 0)
                {
                    // Records from producers that were just stopped may still arrive. Assume active producers only if
                    // the end offsets still change after a whole quiet period.
                    movingSince ??= unchangedSince;
                    if (link.Time.GetElapsedTime(movingSince.Value, unchangedSince) >= quietPeriod)
                    {
                        throw new MirrorRejectedException(DescribeActiveWriters(moved));
                    }
                }

                if (link.Time.GetElapsedTime(unchangedSince, requestedAt) >= quietPeriod)
                {
                    obstacle = ends.DifferenceTo(await ReadProgressAsync(context, topics, stopping));
                    if (obstacle is null)
                    {
                        await context.MoveAsync(topics, MirrorState.Sealing, note: null, stopping);
                        return;
                    }
                }
            }
            catch (ClientException e)
            {
                obstacle = $"{e.Message.TrimEnd('.')}. If the source is gone, cut over with --now.";
            }

            if (obstacle is not null && link.Time.GetElapsedTime(began) > GetCutoverTimeout(topics[0]))
            {
                throw new MirrorRejectedException(obstacle);
            }

            await Task.Delay(PollInterval, link.Time, stopping);
        }
    }

    private async Task SealAsync(MirrorContext context, List<MirrorTopic> topics, CancellationToken stopping)
    {
        var waitTimeout = GetCutoverTimeout(topics[0]) > MinSealTimeout ? GetCutoverTimeout(topics[0]) : MinSealTimeout;
        using var timeout = new CancellationTokenSource(waitTimeout, link.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping, timeout.Token);
        var obstacle =
            "Not all partitions have a leader here that could make their end final. See 'milena cluster health'.";
        while (IsCurrent(topics) && !timeout.IsCancellationRequested)
        {
            try
            {
                var sealedTopics = await ReadProgressAsync(context, topics, limit.Token);
                if (IsSealed(sealedTopics))
                {
                    obstacle = "The last round of copying takes too long. Try again with a longer --wait.";
                    await copiers.RunWhilePausedAsync(
                        interrupt: false, () => RunFinalRoundAsync(topics, sealedTopics, limit.Token), limit.Token);
                    return;
                }
            }
            catch (Exception e) when (e is not MirrorRejectedException && !stopping.IsCancellationRequested)
            {
                if (!timeout.IsCancellationRequested)
                {
                    obstacle = e.Message;
                }
            }

            await Task.Delay(PollInterval, link.Time, stopping);
        }

        throw new MirrorRejectedException(obstacle);
    }

    /// <param name="sealedTopics">The topics with their final ends.</param>
    private async Task RunFinalRoundAsync(
        List<MirrorTopic> topics, List<MirrorTopic> sealedTopics, CancellationToken cancellation)
    {
        if (link.FindContext() is not { } context || !IsCurrent(topics))
        {
            return;
        }

        var before = await SourceEnds.ReadAsync(context, topics, cancellation);
        if (before.DifferenceTo(sealedTopics) is not null)
        {
            throw new MirrorRejectedException(DescribeActiveWriters(topics.Select(topic => topic.Name)));
        }

        foreach (var run in copiers.All)
        {
            await run.Copier.FinishAsync(link.FindContext() ?? context, sealedTopics, cancellation);
        }

        // Nothing can fence writers at the source, so its end offsets are checked again as late as possible.
        var after = await SourceEnds.ReadAsync(context, topics, cancellation);
        if (after.MovedSince(before) is { Count: > 0 } moved)
        {
            throw new MirrorRejectedException(DescribeActiveWriters(moved));
        }

        await OpenForWritesAsync(context, sealedTopics, _ => null, cancellation);
    }

    /// <summary>
    /// Runs a forced cutover. Sealing has no timeout, because a forced cutover cannot be undone, and a partition that
    /// lacks a leader could not accept writes anyway.
    /// </summary>
    private async Task ForceCutoverAsync(MirrorContext context, List<MirrorTopic> topics, CancellationToken stopping)
    {
        var sealedTopics = await ReadProgressAsync(context, topics, stopping);
        if (!IsSealed(sealedTopics))
        {
            await Task.Delay(PollInterval, link.Time, stopping);
            return;
        }

        var storeError = await TryRunWithTimeoutAsync(
            limit => ForcedEnds.StoreAsync(context, sealedTopics, limit), MinSealTimeout, stopping);
        var abortsWarning = storeError is null ? "" : $" Which transactions were aborted is not known: {storeError}";
        var found = await MirrorDrill.FindGapsAsync(
            context.Own, context.Name, await ReadProgressAsync(context, topics, stopping), stopping);
        var gaps = found.Gaps.ToLookup(gap => gap.Partition.Topic);
        await copiers.RunWhilePausedAsync(interrupt: true, FinishAndOpenAsync, stopping);

        async Task FinishAndOpenAsync()
        {
            if (link.FindContext() is { } current && IsCurrent(topics))
            {
                var failure = $"{abortsWarning} {found.Warning}".TrimEnd()
                    + await TryFinishAsync(current, sealedTopics, stopping);
                await OpenForWritesAsync(
                    current,
                    sealedTopics,
                    topic => $"It was cut over with --now. {MirrorGap.Summarize([.. gaps[topic.Name]])}{failure}",
                    stopping);
            }
        }
    }

    /// <returns>Sentences about what the final round could not copy; empty if it copied all.</returns>
    private async Task<string> TryFinishAsync(
        MirrorContext context, List<MirrorTopic> sealedTopics, CancellationToken stopping)
    {
        if (await TryRunWithTimeoutAsync(context.CheckSourceAsync, ForcedLimits.Source, stopping) is not null)
        {
            var unfinished = await Task.WhenAll(copiers.All.Select(FinishWithoutSourceAsync));
            return $" The source did not respond, so offsets and all other copies are as they were last copied.{string.Concat(unfinished)}";
        }

        var failures = await Task.WhenAll(copiers.All.Select(FinishWithSourceAsync));
        return string.Concat(failures);

        async Task<string> FinishWithoutSourceAsync(CopierRun run)
        {
            var reason = await TryRunWithTimeoutAsync(
                limit => run.Copier.FinishAloneAsync(context, sealedTopics, limit), MinSealTimeout, stopping);
            return reason is null ? "" : $" The {run.Copier.Kind} may be ahead of the records here: {reason}";
        }

        async Task<string> FinishWithSourceAsync(CopierRun run)
        {
            var reason = await TryRunWithTimeoutAsync(
                limit => run.Copier.FinishAsync(context, sealedTopics, limit), ForcedLimits.Copiers, stopping);
            return reason is null ? "" : $" The {run.Copier.Kind} are as they were last copied: {reason}";
        }
    }

    /// <returns>Why the work has failed; null if it has not.</returns>
    private async Task<string?> TryRunWithTimeoutAsync(
        Func<CancellationToken, Task> work, TimeSpan waitTimeout, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(waitTimeout, link.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping, timeout.Token);
        try
        {
            await work(limit.Token);
            return null;
        }
        catch (Exception e) when (!stopping.IsCancellationRequested)
        {
            return timeout.IsCancellationRequested ? "It took too long." : e.Message;
        }
    }

    private async Task OpenForWritesAsync(
        MirrorContext context,
        List<MirrorTopic> sealedTopics,
        Func<MirrorTopic, string?> note,
        CancellationToken cancellation)
    {
        // Resume paused topics, because a pause would block failback. Resuming clears a topic's note, so it must
        // precede the state change. The controller rejects it while the whole mirror is paused.
        var paused = context.Topics.Where(topic => topic.IsPaused)
            .IntersectBy(sealedTopics.Select(topic => topic.Id), topic => topic.Id)
            .ToList();
        if (paused.Count > 0 && !context.Stored.IsPaused)
        {
            await context.ChangeAsync(
                MirrorAction.Resume,
                new() { Topics = paused.ConvertAll(topic => MirrorContext.ToAlteredTopic(topic)) },
                cancellation);
        }

        await context.MoveAsync(sealedTopics.Select(WithEnds), MirrorState.Switched, cancellation);
        MirrorLog.Switched(link.Log, link.Name, FormatTopicNames(sealedTopics.Select(topic => topic.Name)));

        AlterMirrorRequest.AlteredTopic WithEnds(MirrorTopic topic)
        {
            var alteredTopic = MirrorContext.ToAlteredTopic(topic, note(topic));
            alteredTopic.SwitchOffsets = [.. topic.Partitions.Select(partition => partition.EndOffset)];
            return alteredTopic;
        }
    }

    private List<MirrorTopic> SelectCutoverTopics(IEnumerable<MirrorTopic> topics) =>
        [
            .. topics.Where(
                topic => topic.State is MirrorState.CatchingUp or MirrorState.Sealing
                    && topic.Progress.CutoverId == id),
        ];

    /// <summary>False once a topic was deleted, or a forced cutover has taken it over.</summary>
    private bool IsCurrent(List<MirrorTopic> topics) => link.FindContext() is { } now
        && SelectCutoverTopics(now.Topics)
            .Select(topic => (topic.Id, topic.Epoch))
            .SequenceEqual(topics.Select(topic => (topic.Id, topic.Epoch)));
}
