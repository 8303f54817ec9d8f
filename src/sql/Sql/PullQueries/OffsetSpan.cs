namespace Milena.Sql.PullQueries;

/// <summary>Consecutive offsets of a partition.</summary>
/// <param name="EndOffset">Exclusive.</param>
internal readonly record struct OffsetSpan(int Partition, long FromOffset, long EndOffset)
{
    public long Length => EndOffset - FromOffset;

    /// <summary>
    /// Divides spans among readers, which get about as many offsets each. Empty spans are left out, and the order
    /// stays.
    /// </summary>
    /// <param name="keepsPartitions">Whether the spans of a partition must stay whole and together.</param>
    public static List<List<OffsetSpan>> Divide(IEnumerable<OffsetSpan> spans, int readers, bool keepsPartitions)
    {
        var nonEmptySpans = spans.Where(span => span.Length > 0).ToList();
        var share = (nonEmptySpans.Sum(span => span.Length) + readers - 1) / readers;
        var parts = new List<List<OffsetSpan>>();
        var capacity = 0L;
        foreach (var span in nonEmptySpans)
        {
            var rest = span;
            while (rest.Length > 0)
            {
                if (ShouldStartPart(rest))
                {
                    parts.Add([]);
                    capacity = share;
                }

                var length = keepsPartitions ? rest.Length : Math.Min(capacity, rest.Length);
                parts[^1].Add(rest with { EndOffset = rest.FromOffset + length });
                rest = rest with { FromOffset = rest.FromOffset + length };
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

            // A whole span goes to the next reader if most of it is beyond the share of this one.
            var previous = parts[^1][^1];
            return capacity <= next.Length / 2 && previous.Partition != next.Partition;
        }
    }
}
