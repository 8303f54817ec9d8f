using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Finds the offsets up to which a topic holds complete results. Thread-safe.</summary>
/// <param name="findGroup">
/// Returns the group of the <see cref="SingleTask"/> that writes a topic; null if no such task does.
/// </param>
internal sealed class CutFinder(AdminClient admin, Func<string, string?> findGroup)
{
    /// <summary>Whether the writer of a topic names cuts.</summary>
    public bool HasCuts(string topic) => findGroup(topic) is not null;

    /// <summary>
    /// The end of each partition for a reader. Without a cut, these are the last stable offsets, which hold whole
    /// commits in each partition, but not across partitions.
    /// </summary>
    /// <exception cref="ClientException">The cluster does not respond, or the topic is missing.</exception>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> FindEndsAsync(
        string topic, CancellationToken cancellation)
    {
        var cut = await FindCutAsync(topic, cancellation);
        return cut.FindEnds(topic)!.Index().ToDictionary(end => new TopicPartition(topic, end.Index), end => end.Item);
    }

    /// <summary>
    /// Finds where a task that reads the results of others must stop. If it also reads one of their inputs, it stops
    /// there too, so that it sees those results together with the records that they came from.
    /// </summary>
    /// <param name="results">The inputs of the task that hold results.</param>
    /// <param name="inputs">All inputs of the task.</param>
    /// <returns>Null while a writer has not caught up for the first time.</returns>
    /// <inheritdoc cref="FindEndsAsync" path="/exception"/>
    public async Task<ResultCut?> FindTargetAsync(
        IReadOnlyList<string> results, IReadOnlySet<string> inputs, CancellationToken cancellation)
    {
        var cuts = await Task.WhenAll(results.Select(topic => FindCutAsync(topic, cancellation)));
        if (!cuts.All(cut => cut.HasInputs))
        {
            return null;
        }

        // A cut covers all that its task reads, so the cut of a later task in a chain has more topics, and wins.
        var merged = cuts.OrderByDescending(cut => cut.Topics.Count)
            .SelectMany(cut => cut.Topics)
            .DistinctBy(entry => entry.Topic);
        var topics = new List<(string Topic, long[] Ends)>();
        foreach (var (topic, ends) in merged)
        {
            var needsCheck = inputs.Contains(topic) && !results.Contains(topic);
            var reachable = needsCheck
                ? LimitToLog(ends, await ListEndsAsync(topic, isStable: false, cancellation))
                : ends;
            topics.Add((topic, reachable));
        }

        return new ResultCut(Number: 1, topics);
    }

    /// <summary>The high watermarks or last stable offsets of a topic, indexed by partition.</summary>
    /// <inheritdoc cref="FindEndsAsync" path="/exception"/>
    public async Task<long[]> ListEndsAsync(string topic, bool isStable, CancellationToken cancellation)
    {
        var ends = await admin.ListOffsetsAsync(topic, OffsetSpec.Latest, isStable, cancellation);
        return [.. ends.OrderBy(end => end.Key).Select(end => end.Value.Offset ?? 0)];
    }

    /// <summary>A restored or recreated log may be shorter than a cut says, and a reader would wait for ever.</summary>
    private static long[] LimitToLog(long[] ends, long[] logEnds) =>
        [.. logEnds.Select((logEnd, partition) => Math.Min(logEnd, ends.ElementAtOrDefault(partition)))];

    /// <returns>A cut that covers at least this topic.</returns>
    private async Task<ResultCut> FindCutAsync(string topic, CancellationToken cancellation)
    {
        if (findGroup(topic) is { } group && await FindNamedCutAsync(topic, group, cancellation) is { } named)
        {
            return named;
        }

        return new ResultCut(Number: 1, [(topic, await ListEndsAsync(topic, isStable: true, cancellation))]);
    }

    /// <returns>Null if the group does not tell where the topic's results end.</returns>
    private async Task<ResultCut?> FindNamedCutAsync(string topic, string group, CancellationToken cancellation)
    {
        var cut = ResultCut.FindLatest((await admin.ListGroupOffsetsAsync(group, cancellation)).Values);
        if (cut is null)
        {
            // The task has not committed yet, or the results were copied here without its offsets.
            var stableEnds = await ListEndsAsync(topic, isStable: true, cancellation);
            return await IsCopyAsync(topic, cancellation) ? null : new ResultCut(Number: 0, [(topic, stableEnds)]);
        }

        if (cut.FindEnds(topic) is not { } ends)
        {
            return null;
        }

        var logEnds = await ListEndsAsync(topic, isStable: false, cancellation);
        var reachable = LimitToLog(ends, logEnds);

        // The marker of the cut's own transaction takes one offset.
        var hasLaterRecords = logEnds.Zip(reachable).Any(pair => pair.First > pair.Second + 1);
        if (hasLaterRecords && await IsCopyAsync(topic, cancellation))
        {
            return null;
        }

        return cut with { Topics = [(topic, reachable), .. cut.Topics.Where(entry => entry.Topic != topic)] };
    }

    /// <summary>At a standby site, a mirror writes the topic, and the local group stays behind.</summary>
    private async Task<bool> IsCopyAsync(string topic, CancellationToken cancellation) =>
        await admin.FindStandbyReasonAsync([topic], isRunning: true, cancellation) is not null;
}
