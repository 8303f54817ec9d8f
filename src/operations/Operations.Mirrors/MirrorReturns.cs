using System.Diagnostics;
using Milena.Client;
using Milena.Operations.Mirrors.Back;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>
/// Client-side methods for finishing a failback. The cluster completes the failback even if the caller disconnects.
/// </summary>
public static class MirrorReturns
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    extension(AdminClient admin)
    {
        /// <summary>
        /// Saves the records that only the source has in new topics of this cluster, removes them from the source, and
        /// starts the failback. The source must run Milena.
        /// </summary>
        /// <returns>The topics. Their notes say where the records are.</returns>
        /// <exception cref="MirrorRejectedException">Some topics stay cut over. The others fail back.</exception>
        /// <exception cref="TimeoutException">The cluster is still at work. The message says on what.</exception>
        public async Task<IReadOnlyList<MirrorTopic>> SetAsideSourceRecordsAsync(
            string name, IEnumerable<string> topics, TimeSpan timeout, CancellationToken cancellation = default)
        {
            var waited = Stopwatch.StartNew();
            var before = (await admin.DescribeMirrorsAsync(name, cancellation))[0].Topics.ToDictionary(
                topic => topic.Name);
            var names = topics.ToHashSet();

            // A new request would save the records again, so one that is under way is only waited for.
            var newNames = names.Except(before.Values.Where(TopicSetAside.IsPermitted).Select(topic => topic.Name))
                .ToHashSet();
            await admin.BeginSetAsideAsync(name, newNames, cancellation);
            while (true)
            {
                var mirror = (await admin.DescribeMirrorsAsync(name, cancellation))[0];
                var chosen = mirror.Topics.Where(topic => names.Contains(topic.Name)).ToList();
                var inProgress = chosen.FindAll(IsInProgress);
                if (inProgress.Count == 0)
                {
                    ThrowUnlessReturning(chosen);
                    return chosen;
                }

                if (waited.Elapsed >= timeout)
                {
                    var progress = inProgress.Select(topic => $"{topic.Name}: {FindDelayReason(mirror, topic)}");
                    throw new TimeoutException(string.Join('\n', progress));
                }

                await Task.Delay(PollInterval, cancellation);
            }

            bool IsInProgress(MirrorTopic topic) =>
                TopicSetAside.IsPermitted(topic) || topic.Epoch <= before.GetValueOrDefault(topic.Name)?.Epoch;
        }

        /// <summary>
        /// Shuts writers out of topics, and waits until they follow the source again. Topics that follow already are
        /// left alone.
        /// </summary>
        /// <returns>The topics that were handed back, with their notes.</returns>
        /// <exception cref="MirrorRejectedException">
        /// Some topics could not be handed back and accept local writes again. The other topics follow the source.
        /// </exception>
        /// <exception cref="TimeoutException">
        /// Some topics are still being handed back. The message describes their progress.
        /// </exception>
        public async Task<IReadOnlyList<MirrorTopic>> HandBackMirrorTopicsAsync(
            string name,
            IEnumerable<string> topics,
            TimeSpan timeout,
            bool validateOnly = false,
            CancellationToken cancellation = default)
        {
            var waited = Stopwatch.StartNew();
            var before = (await admin.DescribeMirrorsAsync(name, cancellation))[0].Topics.ToDictionary(
                topic => topic.Name);
            var names = topics.Where(topic => before.GetValueOrDefault(topic)?.State != MirrorState.Following)
                .ToHashSet();
            if (names.Count > 0)
            {
                await admin.ReturnMirrorTopicsAsync(name, names, finish: true, validateOnly, cancellation);
            }

            while (!validateOnly)
            {
                var mirror = (await admin.DescribeMirrorsAsync(name, cancellation))[0];

                var unfinished = mirror.Topics.Where(
                    topic => names.Contains(topic.Name) && topic.State != MirrorState.Following).ToList();
                var inProgress = unfinished.FindAll(IsInProgress);
                var errors = unfinished
                    .Where(topic => !IsInProgress(topic))
                    .Select(topic => $"The topic '{topic.Name}' has not failed back. {topic.Note}".TrimEnd())
                    .ToList();
                if (inProgress.Count == 0)
                {
                    if (errors.Count != 0)
                    {
                        throw new MirrorRejectedException(string.Join('\n', errors));
                    }

                    return [.. mirror.Topics.Where(topic => names.Contains(topic.Name))];
                }

                if (waited.Elapsed >= timeout)
                {
                    var progress = inProgress.Select(topic => DescribeProgress(mirror, topic));
                    throw new TimeoutException(string.Join('\n', errors.Concat(progress)));
                }

                await Task.Delay(PollInterval, cancellation);
            }

            return [];

            // A broker that lags still shows the state from before the request.
            bool IsInProgress(MirrorTopic topic) =>
                topic.State == MirrorState.HandingBack || topic.Epoch <= before.GetValueOrDefault(topic.Name)?.Epoch;
        }
    }

    private static void ThrowUnlessReturning(List<MirrorTopic> topics)
    {
        if (topics.Exists(topic => topic.State != MirrorState.Returning))
        {
            var outcomes = topics.Select(topic => $"{topic.Name}: {topic.Note ?? "The request was withdrawn."}");
            throw new MirrorRejectedException(string.Join('\n', outcomes));
        }
    }

    private static string DescribeProgress(MirrorDescription mirror, MirrorTopic topic) =>
        $"The topic '{topic.Name}' is still failing back, and takes no writes here. {FindDelayReason(mirror, topic)}"
            .TrimEnd();

    private static string? FindDelayReason(MirrorDescription mirror, MirrorTopic topic)
    {
        var round = mirror.Rounds.FirstOrDefault(mirrorRound => mirrorRound.Kind == FailbackCopier.Back);
        var roundStatus = round?.Error ?? round?.Notes.FirstOrDefault(note => note.Subject == topic.Name)?.Text;
        return topic.IsPaused ? "It is paused." : roundStatus;
    }
}
