using Milena.Coordinators.Share;

namespace Milena.Broker.Sharing;

/// <summary>The delivery state of records in a share partition.</summary>
public enum DeliveryState : sbyte
{
    /// <summary>To be given to the next consumer that asks.</summary>
    Available = DeliveryStates.Available,

    /// <summary>Held by one consumer. Never persisted.</summary>
    Acquired = 1,

    Acknowledged = DeliveryStates.Acknowledged,

    /// <summary>Failed for good, and being written to the group's dead-letter topic. Persisted as available.</summary>
    Archiving = 3,

    /// <summary>Never to be delivered: the record failed for good, or the offset has no deliverable record.</summary>
    Archived = DeliveryStates.Archived,
}

/// <summary>A range of consecutive offsets in a share partition that have the same delivery state.</summary>
/// <param name="Last">The last offset, inclusive.</param>
/// <param name="Deliveries">The number of times that the records have been delivered.</param>
/// <param name="Member">The consumer that has acquired the records; null if they are not acquired.</param>
/// <param name="UntilMs">
/// For acquired records, when the lock expires. For available records, when they may be delivered again.
/// </param>
/// <param name="IsUnwritten">True if this state is not written to the share coordinator yet.</param>
public readonly record struct InFlight(
    long First, long Last, DeliveryState State, short Deliveries, string? Member, long UntilMs, bool IsUnwritten)
{
    public bool IsDone => State is DeliveryState.Acknowledged or DeliveryState.Archived;

    public long Count => Last - First + 1;

    public bool IsFree(long nowMs) => State == DeliveryState.Available && UntilMs <= nowMs;

    /// <summary>
    /// Whether the next range starts right after this one and has the same state, so that both can be merged.
    /// </summary>
    public bool CanMergeWith(in InFlight next) =>
        Last + 1 == next.First
        && State == next.State
        && Deliveries == next.Deliveries
        && UntilMs == next.UntilMs
        && IsUnwritten == next.IsUnwritten
        && Member == next.Member;
}

/// <summary>
/// The in-flight records, as sorted, contiguous ranges. Adjacent ranges with the same state are merged, so the cost of
/// a change depends on the number of ranges that it touches, not the number of records.
/// </summary>
internal sealed class InFlightList
{
    private readonly List<InFlight> _ranges = [];
    private readonly List<InFlight> _replacements = [];

    public int Count => _ranges.Count;

    public InFlight this[int index] => _ranges[index];

    /// <summary>Appends a range that follows the last entry.</summary>
    public void Add(in InFlight range)
    {
        if (_ranges.Count > 0 && _ranges[^1].CanMergeWith(range))
        {
            _ranges[^1] = _ranges[^1] with { Last = range.Last };
        }
        else
        {
            _ranges.Add(range);
        }
    }

    /// <returns>
    /// The index of the first range that ends at or after the offset; <see cref="Count"/> if there is none.
    /// </returns>
    public int IndexOf(long offset)
    {
        var low = 0;
        var high = _ranges.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_ranges[middle].Last < offset)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    /// <summary>Rewrites the entries between two offsets, both included.</summary>
    /// <param name="change">
    /// Receives each entry, cut at the two offsets, and passes its replacements to the callback.
    /// </param>
    public void Change(long first, long last, Action<InFlight, Action<InFlight>> change)
    {
        var begin = IndexOf(first);
        var end = begin;
        _replacements.Clear();
        if (begin > 0)
        {
            // Include the neighbours, because they may merge with the new entries.
            begin--;
            _replacements.Add(_ranges[begin]);
        }

        for (; end < _ranges.Count && _ranges[end].First <= last; end++)
        {
            var range = _ranges[end];
            if (range.First < first)
            {
                AddReplacement(range with { Last = first - 1 });
            }

            change(
                range with { First = Math.Max(range.First, first), Last = Math.Min(range.Last, last) }, AddReplacement);
            if (range.Last > last)
            {
                AddReplacement(range with { First = last + 1 });
            }
        }

        if (end < _ranges.Count)
        {
            AddReplacement(_ranges[end]);
            end++;
        }

        ApplyReplacements(begin, end);
    }

    /// <summary>Drops what lies below an offset.</summary>
    public void DropBelow(long offset)
    {
        var index = IndexOf(offset);
        _ranges.RemoveRange(0, index);
        if (_ranges.Count > 0 && _ranges[0].First < offset)
        {
            _ranges[0] = _ranges[0] with { First = offset };
        }
    }

    public void DropLast() => _ranges.RemoveAt(_ranges.Count - 1);

    /// <summary>Rewrites all entries.</summary>
    public void ChangeAll(Func<InFlight, InFlight> change)
    {
        _replacements.Clear();
        foreach (var range in _ranges)
        {
            AddReplacement(change(range));
        }

        ApplyReplacements(0, _ranges.Count);
    }

    private void AddReplacement(InFlight range)
    {
        if (_replacements.Count > 0 && _replacements[^1].CanMergeWith(range))
        {
            _replacements[^1] = _replacements[^1] with { Last = range.Last };
        }
        else
        {
            _replacements.Add(range);
        }
    }

    private void ApplyReplacements(int begin, int end)
    {
        var overwriteCount = Math.Min(end - begin, _replacements.Count);
        for (var index = 0; index < overwriteCount; index++)
        {
            _ranges[begin + index] = _replacements[index];
        }

        if (overwriteCount < _replacements.Count)
        {
            _ranges.InsertRange(begin + overwriteCount, _replacements.Skip(overwriteCount));
        }
        else
        {
            _ranges.RemoveRange(begin + overwriteCount, end - begin - overwriteCount);
        }
    }
}
