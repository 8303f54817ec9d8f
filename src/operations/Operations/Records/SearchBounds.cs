namespace Milena.Operations.Records;

/// <summary>The offset ranges that a search reads.</summary>
/// <param name="Ranges">The first offset and the exclusive end offset of each partition.</param>
/// <param name="Unavailable">Partitions that do not respond.</param>
/// <param name="Unstable">What the ranges lack because of open transactions.</param>
internal sealed record SearchBounds(
    Dictionary<int, (long From, long To)> Ranges, IReadOnlyList<int> Unavailable, IReadOnlyList<UnstableRange> Unstable)
{
    /// <summary>Ends each range at its partition's last stable offset.</summary>
    /// <param name="lastStableOffsets">Lacks the partitions that do not respond.</param>
    public SearchBounds CutAt(IReadOnlyDictionary<int, long> lastStableOffsets)
    {
        var ranges = new Dictionary<int, (long From, long To)>();
        var unavailable = Unavailable.ToList();
        var unstable = new List<UnstableRange>();
        foreach (var (partition, (from, to)) in Ranges)
        {
            if (!lastStableOffsets.TryGetValue(partition, out var lastStableOffset))
            {
                unavailable.Add(partition);
                continue;
            }

            var end = Math.Clamp(lastStableOffset, from, to);
            ranges[partition] = (from, end);
            if (end < to)
            {
                unstable.Add(new UnstableRange(partition, end, to));
            }
        }

        return new SearchBounds(ranges, unavailable, unstable);
    }
}
