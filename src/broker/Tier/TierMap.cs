namespace Milena.Tier;

/// <summary>The range of offsets that is read from one object.</summary>
/// <param name="To">Exclusive.</param>
public readonly record struct TierPart(long From, long To, TierObject Object)
{
    /// <summary>The part's estimated size, in proportion to its share of the object's offsets.</summary>
    public long Bytes => (long)(Object.Bytes * ((double)(To - From) / (Object.End - Object.Start)));
}

/// <summary>Which object holds which offsets of a partition. Immutable.</summary>
/// <remarks>
/// Objects may overlap, because two leaders roll their segments at different offsets. The object of the later leader
/// wins, because after an unclean election only that one is correct.
/// </remarks>
public sealed class TierMap
{
    private readonly TierPart[] _parts;

    /// <summary>For each part, the first offset of the gapless run of parts that contains it.</summary>
    private readonly long[] _runStartOffsets;

    private TierMap(TierPart[] parts)
    {
        _parts = parts;
        _runStartOffsets = new long[parts.Length];
        for (var i = 0; i < parts.Length; i++)
        {
            var continuesRun = i > 0 && parts[i - 1].To == parts[i].From;
            _runStartOffsets[i] = continuesRun ? _runStartOffsets[i - 1] : parts[i].From;
        }
    }

    public static TierMap Empty { get; } = new([]);

    /// <summary>In the order of their offsets, without overlaps.</summary>
    public IReadOnlyList<TierPart> Parts => _parts;

    public static TierMap Of(IEnumerable<TierObject> objects, params IReadOnlyList<TierStart> starts)
    {
        var parts = new List<TierPart>();
        var oldestLeaderFirst = objects
            .OrderBy(tierObject => tierObject.LeaderEpoch)
            .ThenBy(tierObject => tierObject.Start)
            .ThenBy(tierObject => tierObject.End)
            .ThenBy(tierObject => tierObject.Timestamp);
        foreach (var tierObject in oldestLeaderFirst)
        {
            OverlayObject(parts, tierObject, starts);
        }

        return new TierMap([.. parts]);
    }

    public TierMap With(TierObject added, params IReadOnlyList<TierStart> starts)
    {
        var parts = _parts.ToList();
        OverlayObject(parts, added, starts);
        return new TierMap([.. parts]);
    }

    public TierMap Without(TierPart removed) => new([.. _parts.Where(part => part != removed)]);

    public bool Has(TierObject tierObject) => Array.Exists(_parts, part => part.Object == tierObject);

    /// <summary>The part that holds an offset; null if there is none.</summary>
    public TierPart? Find(long offset)
    {
        var index = FindFirstPartEndingAfter(_parts, offset);
        var holdsOffset = index < _parts.Length && _parts[index].From <= offset;
        return holdsOffset ? _parts[index] : null;
    }

    /// <summary>
    /// The lowest offset from which the store has all records up to <paramref name="localStart"/>, the start of the
    /// local log.
    /// </summary>
    public long FindContiguousStartOffset(long localStart)
    {
        var index = FindFirstPartEndingAfter(_parts, localStart - 1);
        var reachesLocalLog = index < _parts.Length && _parts[index].From < localStart;
        return reachesLocalLog ? _runStartOffsets[index] : localStart;
    }

    /// <summary>The missing offsets that keep consumers from older parts; null if there are none.</summary>
    public (long From, long To)? FindGap(long localStart)
    {
        var startOffset = FindContiguousStartOffset(localStart);
        var cutOffParts = FindFirstPartEndingAfter(_parts, startOffset);
        return cutOffParts > 0 ? (_parts[cutOffParts - 1].To, startOffset) : null;
    }

    private static void OverlayObject(List<TierPart> parts, TierObject added, IReadOnlyList<TierStart> starts)
    {
        var from = FindFirstUndeletedOffset(added, starts);
        if (from < added.End)
        {
            OverlayPart(parts, new TierPart(from, added.End, added));
        }
    }

    private static long FindFirstUndeletedOffset(TierObject tierObject, IReadOnlyList<TierStart> starts)
    {
        var offset = tierObject.Start;
        foreach (var start in starts)
        {
            if (start.LeaderEpoch >= tierObject.LeaderEpoch)
            {
                offset = Math.Max(offset, start.Offset);
            }
        }

        return offset;
    }

    /// <summary>Adds a part, which replaces the overlapping ranges of the existing parts.</summary>
    private static void OverlayPart(List<TierPart> parts, TierPart added)
    {
        var overlapStart = FindFirstPartEndingAfter(parts, added.From);
        var overlapEnd = overlapStart;

        // At most three: the head of the first overlapped part, the new part, and the tail of the last overlapped one.
        var replacements = new List<TierPart>(3);
        for (; overlapEnd < parts.Count && parts[overlapEnd].From < added.To; overlapEnd++)
        {
            if (parts[overlapEnd].From < added.From)
            {
                replacements.Add(parts[overlapEnd] with { To = added.From });
            }
        }

        replacements.Add(added);
        if (overlapEnd > overlapStart && parts[overlapEnd - 1].To > added.To)
        {
            replacements.Add(parts[overlapEnd - 1] with { From = added.To });
        }

        parts.RemoveRange(overlapStart, overlapEnd - overlapStart);
        parts.InsertRange(overlapStart, replacements);
    }

    /// <summary>The index of the first part whose end is above an offset.</summary>
    private static int FindFirstPartEndingAfter(IReadOnlyList<TierPart> parts, long offset)
    {
        int low = 0, high = parts.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (parts[middle].To > offset)
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return low;
    }
}
