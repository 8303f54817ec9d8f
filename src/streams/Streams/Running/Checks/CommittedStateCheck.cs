using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Compares the internal topics with the <see cref="StateMarks"/> of the committed offsets.</summary>
/// <remarks>
/// A mirror copies offsets and partitions at different times, and so may a backup. At a fork, the internal topics can
/// therefore be ahead of the offsets or behind them.
/// </remarks>
/// <param name="offsets">Only those of topics that the tasks read.</param>
internal sealed class CommittedStateCheck(
    ApplicationSetup setup, ApplicationLogs logs, IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets)
{
    private readonly StateMarks _marks = StateMarks.Read(offsets, setup.Names);

    /// <summary>Whether an operator has reset the offsets, which removes their metadata.</summary>
    public bool IsAccepted => offsets.Values.All(offset => offset.Metadata.Length == 0);

    /// <returns>Which state is missing; null if none is.</returns>
    public string? FindLostState()
    {
        var changelogs = setup.ChangelogTopics.ToHashSet();
        foreach (var (partition, committedEnd) in _marks.ChangelogEnds.Where(end => changelogs.Contains(end.Key.Topic)))
        {
            // Without a fork, a shorter log proves nothing: a copy with new offsets has no gaps.
            var survivingEnd = logs.Ends.GetValueOrDefault(partition) == 0 ? 0 : FindForkStart(partition);
            if (survivingEnd < committedEnd)
            {
                return $"the changelog {partition} has lost state that belongs to its committed offsets";
            }
        }

        return null;
    }

    /// <returns>Why records may not count exactly once after a fork; null if they do.</returns>
    public async Task<string?> FindUnevenCopyAsync(CancellationToken cancellation)
    {
        var changelogs = logs.GetPartitions(setup.ChangelogTopics);
        var repartitions = logs.GetPartitions(setup.RepartitionTopics);
        foreach (var partition in repartitions.Where(HasForked))
        {
            if (GetCommittedOffset(partition) < logs.Starts[partition])
            {
                return $"a restore or a forced cutover has left {partition} without records that it has yet to read";
            }
        }

        var suspects = changelogs.FindAll(HasForked);
        if (repartitions.Exists(HasForked) && !await AreWaitingRecordsCommittedAsync(repartitions, cancellation))
        {
            suspects.AddRange(repartitions.Where(HasForked));
        }

        var ahead = await logs.FindFirstRecordsAsync(suspects, GetUncommittedRange, cancellation);
        if (ahead.Count == 0)
        {
            return null;
        }

        // Offsets without marks may be newer than the fork. Only unread input below a fork shows that they are not.
        var inputs = logs.GetPartitions(logs.Histories.Keys.Where(setup.IsTaskSource))
            .Where(partition => _marks.ForkId is not null || HasForked(partition));
        var unread = await logs.FindFirstRecordsAsync(inputs, GetUncommittedRange, cancellation);

        // Records that only wait in a repartition topic are processed once, unless their input is read again.
        var repeated = changelogs.Exists(ahead.ContainsKey) ? unread.Keys : unread.Keys.Except(repartitions);
        if (!repeated.Any())
        {
            return null;
        }

        return $"a restore or a forced cutover has left {ahead.Keys.First()} ahead of its committed offsets, "
            + "so records may count twice";
    }

    /// <summary>Whether the repartition topics hold just the unread records that the commits account for.</summary>
    private async Task<bool> AreWaitingRecordsCommittedAsync(
        List<TopicPartition> repartitions, CancellationToken cancellation)
    {
        var expected = offsets.GroupBy(offset => setup.GetTaskId(offset.Key), offset => offset.Value)
            .Select(RepartitionCounts.Read)
            .Sum(counts => counts.Sent - counts.Processed);
        return await logs.CountRecordsAsync(repartitions, GetUncommittedRange, cancellation) == expected;
    }

    private (long From, long End) GetUncommittedRange(TopicPartition partition) =>
        (GetCommittedOffset(partition), FindForkStart(partition) ?? long.MaxValue);

    private long GetCommittedOffset(TopicPartition partition) =>
        offsets.TryGetValue(partition, out var committed)
            ? committed.Offset
            : _marks.ChangelogEnds.GetValueOrDefault(partition);

    private bool HasForked(TopicPartition partition) => FindForkStart(partition) is not null;

    /// <returns>Null if the topic has no fork that is newer than the last checked one.</returns>
    private long? FindForkStart(TopicPartition partition) => logs.Histories[partition.Topic].InferDivergence(
        partition.Partition, isBeyondEnd: false, DateTimeOffset.FromUnixTimeSeconds(_marks.ForkId ?? 0));
}
