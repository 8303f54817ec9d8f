namespace Milena.Tier;

/// <summary>The range of offsets that is read from one object.</summary>
/// <param name="To">Exclusive.</param>
public readonly record struct TierPart(long From, long To, TierObject Object)
{
    /// <summary>Its share of the object's bytes.</summary>
    public long Bytes => (long)(Object.Bytes * ((double)(To - From) / (Object.End - Object.Start)));
}

/// <summary>Which object holds which offsets of a partition. Immutable.</summary>
/// <remarks>
/// Objects may overlap, because two leaders roll their segments at different offsets. The object of the later leader wins, because after an unclean
/// election only that one is correct.
/// </remarks>
public sealed class TierMap
{
    private readonly TierPart[] _parts;

    /// <summary>For each part, the first offset of the gapless run of parts that contains it.</summary>
    private readonly long[] _runs;

    private TierMap(TierPart[] parts)
    {
        _parts = parts;
        _runs = new long[parts.Length];
        for (var i = 0; i < parts.Length; i++)
        {
            _runs[i] = i > 0 && parts[i - 1].To == parts[i].From ? _runs[i - 1] : parts[i].From;
        }
    }

    public static TierMap Empty { get; } = new([]);

    /// <summary>In the order of their offsets, without overlaps.</summary>
    public IReadOnlyList<TierPart> Parts => _parts;

    public static TierMap Of(IEnumerable<TierObject> objects, params IReadOnlyList<TierStart> starts)
    {
        var parts = new List<TierPart>();
        foreach (var tierObject in objects.OrderBy(tierObject => tierObject.LeaderEpoch).ThenBy(tierObject => tierObject.Start)
            .ThenBy(tierObject => tierObject.End).ThenBy(tierObject => tierObject.Timestamp))
        {
            var from = starts.Where(start => start.LeaderEpoch >= tierObject.LeaderEpoch).Select(start => start.Offset)
                .Append(tierObject.Start).Max();
            if (from < tierObject.End)
            {
                Overlay(parts, new TierPart(from, tierObject.End, tierObject));
            }
        }

        return new TierMap([.. parts]);
    }

    public TierMap With(TierObject added)
    {
        var parts = _parts.ToList();
        Overlay(parts, new TierPart(added.Start, added.End, added));
        return new TierMap([.. parts]);
    }

    public TierMap Without(TierPart removed) => new([.. _parts.Where(part => part != removed)]);

    public bool Has(TierObject tierObject) => Array.Exists(_parts, part => part.Object == tierObject);

    /// <summary>The part that holds an offset; null if there is none.</summary>
    public TierPart? Find(long offset)
    {
        var index = FirstEndingAfter(_parts, offset);
        return index < _parts.Length && _parts[index].From <= offset ? _parts[index] : null;
    }

    /// <summary>The lowest offset from which the store has all records up to <paramref name="localStart"/>, the start of the local log.</summary>
    public long StartBelow(long localStart)
    {
        var index = FirstEndingAfter(_parts, localStart - 1);
        return index < _parts.Length && _parts[index].From < localStart ? _runs[index] : localStart;
    }

    /// <summary>Adds a part, which replaces the overlapping ranges of the existing parts.</summary>
    private static void Overlay(List<TierPart> parts, TierPart added)
    {
        var first = FirstEndingAfter(parts, added.From);
        var last = first;
        var replacements = new List<TierPart>(3);
        for (; last < parts.Count && parts[last].From < added.To; last++)
        {
            if (parts[last].From < added.From)
            {
                replacements.Add(parts[last] with { To = added.From });
            }
        }

        replacements.Add(added);
        if (last > first && parts[last - 1].To > added.To)
        {
            replacements.Add(parts[last - 1] with { From = added.To });
        }

        parts.RemoveRange(first, last - first);
        parts.InsertRange(first, replacements);
    }

    /// <summary>The index of the first part whose end is above an offset.</summary>
    private static int FirstEndingAfter(IReadOnlyList<TierPart> parts, long offset)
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
