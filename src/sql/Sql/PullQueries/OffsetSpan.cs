namespace Milena.Sql.PullQueries;

/// <summary>Consecutive offsets of a partition.</summary>
/// <param name="EndOffset">Exclusive.</param>
internal readonly record struct OffsetSpan(int Partition, long FromOffset, long EndOffset)
{
    public long Length => EndOffset - FromOffset;

    /// <summary>Divides spans among readers, which get about as many offsets each. Empty spans are left out, and the order stays.</summary>
    /// <param name="keepsPartitions">Whether the spans of a partition must stay whole and together.</param>
    public static List<List<OffsetSpan>> Divide(IEnumerable<OffsetSpan> spans, int readers, bool keepsPartitions)
    {
        var all = spans.Where(span => span.Length > 0).ToList();
        var share = (all.Sum(span => span.Length) + readers - 1) / readers;
        var parts = new List<List<OffsetSpan>>();
        var capacity = 0L;
        foreach (var span in all)
        {
            for (var rest = span; rest.Length > 0;)
            {
                // A whole span goes to the next reader if most of it is beyond the share of this one.
                if (parts.Count == 0 || (parts.Count < readers
                    && (keepsPartitions ? capacity <= rest.Length / 2 && parts[^1][^1].Partition != span.Partition : capacity <= 0)))
                {
                    parts.Add([]);
                    capacity = share;
                }

                var length = keepsPartitions ? rest.Length : Math.Min(capacity, rest.Length);
                parts[^1].Add(rest with { EndOffset = rest.FromOffset + length });
                rest = rest with { FromOffset = rest.FromOffset + length };
                capacity = capacity - length;
            }
        }

        return parts;
    }
}
