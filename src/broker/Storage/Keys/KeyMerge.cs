namespace Milena.Storage;

/// <summary>Decides what goes into a new run of a key index. No I/O of its own.</summary>
internal static class KeyMerge
{
    /// <summary>
    /// Chooses the oldest run that has at most half as many entries as all later runs together, plus those later runs.
    /// This keeps both the number of runs and the rewrites per entry logarithmic in the number of entries.
    /// </summary>
    /// <param name="highWatermark">
    /// Runs above it are excluded, so that a truncation never invalidates a large run.
    /// </param>
    public static KeyRun[] ChooseRunsToMerge(KeyRun[] runs, long highWatermark)
    {
        var end = Array.FindLastIndex(runs, run => run.Range.To <= highWatermark) + 1;
        var first = end;
        var weightOfLaterRuns = 0L;
        for (var i = end - 1; i >= 0; i--)
        {
            // Add one, so that empty runs are merged too.
            var weight = runs[i].Count + 1;
            if (2 * weight <= weightOfLaterRuns)
            {
                first = i;
            }

            weightOfLaterRuns += weight;
        }
        return runs[first..end];
    }

    /// <summary>
    /// The entries of the runs in one order, without those whose records are deleted or compacted away.
    /// </summary>
    /// <param name="cleanedOffset">Below it, the log has only the last committed record of each key.</param>
    public static IEnumerable<KeyEntry> Merge(KeyRun[] runs, long startOffset, long cleanedOffset)
    {
        // Merge the oldest run last: it is the largest, and its entries then go through the fewest comparisons.
        var merged = runs[^1].Scan();
        for (var i = runs.Length - 2; i >= 0; i--)
        {
            merged = Merge(runs[i].Scan(), merged);
        }

        // Each entry is returned one step late, because only the next one shows whether compaction has removed it.
        KeyEntry? pendingEntry = null;
        foreach (var entry in merged)
        {
            var isCleaned = entry.Offset < cleanedOffset;
            var isObsoleteAppendId = isCleaned && entry.Hash.IsAppendId;
            if (entry.Offset < startOffset || isObsoleteAppendId)
            {
                continue;
            }

            if (pendingEntry is { } previous)
            {
                var wasCompactedAway = isCleaned && !entry.MayBeAborted && entry.Hash == previous.Hash;
                if (!wasCompactedAway)
                {
                    yield return previous;
                }
            }

            pendingEntry = entry;
        }
        if (pendingEntry is { } last)
        {
            yield return last;
        }
    }

    /// <summary>
    /// Sorts the entries of a table, and marks those of committed transactions, so that a lookup need not read their
    /// records.
    /// </summary>
    /// <param name="entries">By ascending offset.</param>
    public static void Sort(KeyEntry[] entries, Log log)
    {
        MarkCommittedEntries(entries, log);
        entries.AsSpan().Sort(CompareEntries);
    }

    private static void MarkCommittedEntries(KeyEntry[] entries, Log log)
    {
        var lastStableOffset = log.LastStableOffset(log.HighWatermark);
        var firstUndecided = Array.FindIndex(entries, entry => entry.MayBeAborted);
        if (firstUndecided < 0)
        {
            return;
        }

        var fromOffset = Math.Max(entries[firstUndecided].Offset, log.LogStartOffset);
        var aborted = log.AbortedTransactions(fromOffset, lastStableOffset)
            .OrderBy(transaction => transaction.FirstOffset)
            .ToList();

        // Read this offset after the list, because retention and compaction remove aborted transactions from it.
        var listIsCompleteFrom = Math.Max(log.LogStartOffset, KeyBatches.GetFirstUncompactedOffset(log));
        var nextAborted = 0;
        var abortedUntil = -1L;
        foreach (ref var entry in entries.AsSpan(firstUndecided))
        {
            while (nextAborted < aborted.Count && aborted[nextAborted].FirstOffset <= entry.Offset)
            {
                abortedUntil = Math.Max(abortedUntil, aborted[nextAborted].LastOffset);
                nextAborted++;
            }

            var isOutcomeKnown = entry.Offset >= listIsCompleteFrom && entry.Offset < lastStableOffset;
            if (isOutcomeKnown && entry.Offset > abortedUntil)
            {
                entry = entry.AsCommitted();
            }
        }
    }

    private static int CompareEntries(KeyEntry left, KeyEntry right)
    {
        if (left.IsBefore(right))
        {
            return -1;
        }

        return right.IsBefore(left) ? 1 : 0;
    }

    private static IEnumerable<KeyEntry> Merge(IEnumerable<KeyEntry> older, IEnumerable<KeyEntry> newer)
    {
        using var newerEntries = newer.GetEnumerator();
        var hasNewerEntry = newerEntries.MoveNext();
        foreach (var olderEntry in older)
        {
            while (hasNewerEntry && newerEntries.Current.IsBefore(olderEntry))
            {
                yield return newerEntries.Current;
                hasNewerEntry = newerEntries.MoveNext();
            }

            yield return olderEntry;
        }

        while (hasNewerEntry)
        {
            yield return newerEntries.Current;
            hasNewerEntry = newerEntries.MoveNext();
        }
    }
}
