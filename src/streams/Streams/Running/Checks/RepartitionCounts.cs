using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// How many records a task has ever sent to repartition topics, and how many it has processed from them. Over all
/// tasks, the difference is the number of records that must be waiting there.
/// </summary>
/// <remarks>Offsets cannot tell that, because the transactions of several writers interleave in a partition.</remarks>
internal readonly record struct RepartitionCounts(long Sent, long Processed)
{
    private const string SentEntry = "out";
    private const string ProcessedEntry = "in";

    /// <summary>Reads the counts of a task's last commit from the offsets of all its partitions.</summary>
    public static RepartitionCounts Read(IEnumerable<CommittedOffset> offsets)
    {
        var entries = offsets.SelectMany(offset => TaskTimes.ParseEntries(offset.Metadata))
            .ToLookup(entry => entry.Name, entry => entry.Value);
        return new(entries[SentEntry].DefaultIfEmpty().Max(), entries[ProcessedEntry].DefaultIfEmpty().Max());
    }

    public override string ToString() =>
        $"{TaskTimes.FormatEntry(SentEntry, Sent)} {TaskTimes.FormatEntry(ProcessedEntry, Processed)}";
}
