namespace Milena.Sql.PullQueries;

/// <summary>Consecutive offsets of a partition.</summary>
/// <param name="EndOffset">Exclusive.</param>
internal readonly record struct OffsetSpan(int Partition, long FromOffset, long EndOffset)
{
    public long Length => EndOffset - FromOffset;

    /// <summary>
    /// Divides spans among readers so that each reader gets about the same number of offsets. Empty spans are dropped,
    /// and the order is preserved.
    /// </summary>
    /// <param name="keepsPartitions">Whether the spans of a partition must stay whole and together.</param>
    public static List<List<OffsetSpan>> Divide(IEnumerable<OffsetSpan> spans, int readers, bool keepsPartitions)
    {
        var nonEmptySpans = spans.Where(span => span.Length > 0).ToList();
        var offsetsPerReader = (nonEmptySpans.Sum(span => span.Length) + readers - 1) / readers;
        var parts = new List<List<OffsetSpan>>();
        var capacity = 0L;
        foreach (var span in nonEmptySpans)
        {
            var unassigned = span;
            while (unassigned.Length > 0)
            {
                if (ShouldStartPart(unassigned))
                {
                    parts.Add([]);
                    capacity = offsetsPerReader;
                }

                var length = keepsPartitions ? unassigned.Length : Math.Min(capacity, unassigned.Length);
                parts[^1].Add(unassigned with { EndOffset = unassigned.FromOffset + length });
                unassigned = unassigned with { FromOffset = unassigned.FromOffset + length };
                capacity -= length;
            }
        }

        return parts;

        bool ShouldStartPart(OffsetSpan next)
        {
            if (parts.Count == 0)
            {
                return true;
            }

            if (parts.Count >= readers)
            {
                return false;
            }

            if (!keepsPartitions)
            {
                return capacity <= 0;
            }

            // A span that cannot be split goes to the next reader if at least half of it exceeds this reader's share.
            var previous = parts[^1][^1];
            return capacity <= next.Length / 2 && previous.Partition != next.Partition;
        }
    }
}
