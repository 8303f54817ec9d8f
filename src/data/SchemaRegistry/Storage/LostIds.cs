using System.Collections.Immutable;
using Milena.Model;

namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// Bounds the schema ids that records which the topic no longer has may have given. Clients and other topics may still
/// hold those ids, so the next id skips them. Immutable.
/// </summary>
/// <remarks>
/// A reader cannot tell a lost record from a compacted one. Skipping an id for the latter does no harm.
/// </remarks>
internal sealed record LostIds
{
    /// <summary>Also the count after a fork, which does not tell how many records followed it.</summary>
    private const int MaxCount = 1000;

    private long MissingOffsets { get; init; }

    /// <summary>By context: the record that gave the highest id, and how many offsets before it are missing.</summary>
    private ImmutableDictionary<string, (long Offset, long MissingOffsets)> LastAssignments { get; init; } =
        ImmutableDictionary<string, (long, long)>.Empty;

    public LostIds AddGap(long offsets) => this with { MissingOffsets = MissingOffsets + offsets };

    public LostIds AddAssignment(string context, long offset) =>
        this with { LastAssignments = LastAssignments.SetItem(context, (offset, MissingOffsets)) };

    /// <summary>How many ids may have followed the highest known id of the context.</summary>
    public int Count(string context, TopicForks forks)
    {
        var last = LastAssignments.GetValueOrDefault(context, (Offset: -1, MissingOffsets: 0));
        if (forks.All.Any(fork => fork.GetStartOffset(partition: 0) > last.Offset))
        {
            return MaxCount;
        }

        return (int)Math.Min(MissingOffsets - last.MissingOffsets, MaxCount);
    }
}
