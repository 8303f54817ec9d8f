using System.Collections.Immutable;

namespace Milena.Storage;

/// <summary>The start offset of each leader epoch of a log, oldest first. Immutable, no I/O.</summary>
/// <remarks>
/// Two values are equal if they share one array. An operation that changes nothing returns an equal value.
/// </remarks>
public readonly record struct EpochHistory(ImmutableArray<EpochStart> Starts)
{
    public static EpochHistory Empty { get; } = new([]);

    /// <summary>Null before the first epoch.</summary>
    public int? Latest => Starts is [.., var last] ? last.Epoch : null;

    /// <summary>Adds an epoch. An epoch that is not newer than the latest is ignored.</summary>
    public EpochHistory Begin(int epoch, long startOffset)
    {
        if (epoch < 0 || epoch <= Latest)
        {
            return this;
        }

        // Earlier epochs that start at this offset or above have no records.
        var earlierStarts = TruncateFromEnd(startOffset).Starts;
        return new EpochHistory(earlierStarts.Add(new EpochStart(epoch, startOffset)));
    }

    /// <summary>Removes the epochs that start at <paramref name="endOffset"/> or above.</summary>
    public EpochHistory TruncateFromEnd(long endOffset)
    {
        var keptCount = Starts.Length;
        while (keptCount > 0 && Starts[keptCount - 1].StartOffset >= endOffset)
        {
            keptCount--;
        }

        return keptCount == Starts.Length ? this : new(Starts[..keptCount]);
    }

    /// <summary>
    /// Moves the start of the epoch that covers <paramref name="startOffset"/> to that offset, and removes earlier
    /// epochs.
    /// </summary>
    public EpochHistory TruncateFromStart(long startOffset)
    {
        var index = FindCoveringEpochIndex(startOffset);
        var alreadyStartsThere = index == 0 && Starts[0].StartOffset == startOffset;
        if (index < 0 || alreadyStartsThere)
        {
            return this;
        }

        var firstStart = Starts[index] with { StartOffset = startOffset };
        var laterStarts = Starts.AsSpan()[(index + 1)..];
        return new EpochHistory([firstStart, .. laterStarts]);
    }

    /// <summary>Where <paramref name="epoch"/>, or the largest known epoch below it, ends.</summary>
    public EpochEnd EndOf(int epoch, long logEndOffset)
    {
        if (Starts.IsEmpty || epoch < 0 || epoch > Starts[^1].Epoch)
        {
            return EpochEnd.Unknown;
        }

        // Search backwards, because followers ask for the latest epoch with every fetch.
        var endOffset = logEndOffset;
        for (var index = Starts.Length - 1; index >= 0; index--)
        {
            if (Starts[index].Epoch <= epoch)
            {
                return new EpochEnd(Starts[index].Epoch, endOffset);
            }

            endOffset = Starts[index].StartOffset;
        }
        // An epoch that is older than the whole list ends where the list begins.
        return new EpochEnd(epoch, endOffset);
    }

    /// <summary>The epoch that wrote <paramref name="offset"/>; null if the offset is below all known epochs.</summary>
    public int? EpochOf(long offset)
    {
        var index = FindCoveringEpochIndex(offset);
        return index >= 0 ? Starts[index].Epoch : null;
    }

    private int FindCoveringEpochIndex(long offset)
    {
        int low = 0, high = Starts.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (Starts[middle].StartOffset <= offset)
            {
                low = middle + 1;
            }
            else
            {
                high = middle - 1;
            }
        }
        return high;
    }
}
