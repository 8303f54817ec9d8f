namespace Milena.Storage;

/// <summary>Decides what goes into a new run of a key index. No I/O of its own.</summary>
internal static class KeyMerge
{
    /// <summary>
    /// The runs to merge now: the oldest one that has at most half as many entries as those after it, and all of those. So the number of runs, and
    /// how often an entry is written, grow with the logarithm of the entries.
    /// </summary>
    /// <param name="highWatermark">Later runs are left out, so that a truncation never costs a large run.</param>
    public static KeyRun[] Choose(KeyRun[] runs, long highWatermark)
    {
        var end = Array.FindLastIndex(runs, run => run.Range.To <= highWatermark) + 1;
        var first = end;
        var later = 0L;
        for (var i = end - 1; i >= 0; i--)
        {
            // Empty runs count, so that they are merged too.
            if (2 * (runs[i].Count + 1) <= later) first = i;
            later += runs[i].Count + 1;
        }
        return runs[first..end];
    }

    /// <summary>The entries of the runs in one order, without those whose records are deleted or compacted away.</summary>
    /// <param name="cleanedOffset">Below it, the log has only the last committed record of each key.</param>
    public static IEnumerable<KeyEntry> Merge(KeyRun[] runs, long startOffset, long cleanedOffset)
    {
        // The oldest run is the largest, so its entries pass the fewest comparisons.
        var merged = runs[^1].Scan();
        for (var i = runs.Length - 2; i >= 0; i--) merged = Merge(runs[i].Scan(), merged);
        KeyEntry? held = null;
        foreach (var entry in merged)
        {
            var isCleaned = entry.Offset < cleanedOffset;
            if (entry.Offset < startOffset || (isCleaned && entry.Hash.IsAppendId)) continue;
            if (held is { } previous && !(isCleaned && !entry.MayBeAborted && entry.Hash == previous.Hash)) yield return previous;
            held = entry;
        }
        if (held is { } last) yield return last;
    }

    /// <summary>Sorts the entries of a table, and marks those of committed transactions, so that a lookup need not read their records.</summary>
    /// <param name="entries">By ascending offset.</param>
    public static void Sort(KeyEntry[] entries, Log log)
    {
        var stable = log.LastStableOffset(log.HighWatermark);
        var first = Array.FindIndex(entries, entry => entry.MayBeAborted);
        if (first >= 0)
        {
            var aborted = log.AbortedTransactions(Math.Max(entries[first].Offset, log.LogStartOffset), stable)
                .OrderBy(one => one.FirstOffset).ToList();
            // After the list is read: retention and compaction remove aborted transactions from it.
            var listedFrom = Math.Max(log.LogStartOffset, KeyBatches.UncompactedFrom(log));
            var next = 0;
            var abortedUntil = -1L;
            foreach (ref var entry in entries.AsSpan(first))
            {
                while (next < aborted.Count && aborted[next].FirstOffset <= entry.Offset)
                {
                    abortedUntil = Math.Max(abortedUntil, aborted[next++].LastOffset);
                }
                if (entry.Offset >= listedFrom && entry.Offset < stable && entry.Offset > abortedUntil) entry = entry.AsCommitted();
            }
        }
        entries.AsSpan().Sort(static (one, other) => one.IsBefore(other) ? -1 : other.IsBefore(one) ? 1 : 0);
    }

    private static IEnumerable<KeyEntry> Merge(IEnumerable<KeyEntry> older, IEnumerable<KeyEntry> newer)
    {
        using var right = newer.GetEnumerator();
        var hasRight = right.MoveNext();
        foreach (var left in older)
        {
            for (; hasRight && right.Current.IsBefore(left); hasRight = right.MoveNext()) yield return right.Current;
            yield return left;
        }
        for (; hasRight; hasRight = right.MoveNext()) yield return right.Current;
    }
}
