namespace Milena.Tier;

/// <summary>The offsets for which an object is to be read.</summary>
/// <param name="To">Exclusive.</param>
public readonly record struct TierPart(long From, long To, TierObject Object)
{
    /// <summary>Its share of the object's bytes.</summary>
    public long Bytes => (long)(Object.Bytes * ((double)(To - From) / (Object.End - Object.Start)));
}

/// <summary>Which object holds which offsets of a partition. Never changed, only replaced.</summary>
/// <remarks>Objects may overlap: two leaders cut their logs into other segments. The one that the later leader copied counts, because after an unclean election only that one is right.</remarks>
public sealed class TierMap
{
    private readonly TierPart[] _parts;

    /// <summary>For each part, where the parts begin that lead to it without a gap.</summary>
    private readonly long[] _runs;

    private TierMap(TierPart[] parts)
    {
        (_parts, _runs) = (parts, new long[parts.Length]);
        for (var i = 0; i < parts.Length; i++)
        {
            _runs[i] = i > 0 && parts[i - 1].To == parts[i].From ? _runs[i - 1] : parts[i].From;
        }
    }

    public static TierMap Empty { get; } = new([]);

    /// <summary>In the order of their offsets, without overlaps.</summary>
    public IReadOnlyList<TierPart> Parts => _parts;

    public static TierMap Of(IEnumerable<TierObject> objects)
    {
        var parts = new List<TierPart>();
        foreach (var one in objects.OrderBy(one => one.LeaderEpoch).ThenBy(one => one.Start).ThenBy(one => one.End).ThenBy(one => one.Timestamp))
        {
            Lay(parts, one);
        }

        return new TierMap([.. parts]);
    }

    public TierMap With(TierObject added)
    {
        var parts = _parts.ToList();
        Lay(parts, added);
        return new TierMap([.. parts]);
    }

    public TierMap Without(TierPart removed) => new([.. _parts.Where(part => part != removed)]);

    public bool Has(TierObject one) => Array.Exists(_parts, part => part.Object == one);

    /// <summary>The part with an offset; null where there is none.</summary>
    public TierPart? Find(long offset)
    {
        var index = FirstBehind(_parts, offset);
        return index < _parts.Length && _parts[index].From <= offset ? _parts[index] : null;
    }

    /// <summary>The lowest offset from which on everything is here up to another one, from which on the local log has it.</summary>
    public long StartBelow(long localStart)
    {
        var index = FirstBehind(_parts, localStart - 1);
        return index < _parts.Length && _parts[index].From < localStart ? _runs[index] : localStart;
    }

    /// <summary>Puts an object over those that are there.</summary>
    private static void Lay(List<TierPart> parts, TierObject added)
    {
        var first = FirstBehind(parts, added.Start);
        var last = first;
        var laid = new List<TierPart>(3);
        for (; last < parts.Count && parts[last].From < added.End; last++)
        {
            if (parts[last].From < added.Start)
            {
                laid.Add(parts[last] with { To = added.Start });
            }
        }

        laid.Add(new TierPart(added.Start, added.End, added));
        if (last > first && parts[last - 1].To > added.End)
        {
            laid.Add(parts[last - 1] with { From = added.End });
        }

        parts.RemoveRange(first, last - first);
        parts.InsertRange(first, laid);
    }

    /// <summary>The index of the first part that ends behind an offset.</summary>
    private static int FirstBehind(IReadOnlyList<TierPart> parts, long offset)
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
