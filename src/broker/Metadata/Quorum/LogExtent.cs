using System.Collections.Immutable;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>What a replica's flushed log holds, and so what the replica may have acknowledged.</summary>
/// <param name="End">The epoch of the last record, and the offset after it.</param>
/// <param name="Epochs">
/// Where epochs begin, ascending. A batch's CRC does not cover its epoch, so only this list shows a damaged one.
/// </param>
/// <param name="IsSoleVoter">No other replica can become a leader from which this one could copy.</param>
public sealed record LogExtent(EpochEnd End, ImmutableArray<EpochStart> Epochs, bool IsSoleVoter)
{
    /// <summary>
    /// Whether a log that ends at (epoch, offset) is at least as up to date, by the rule of elections.
    /// </summary>
    public bool IsCoveredBy(int epoch, long endOffset) => (epoch, endOffset).CompareTo((End.Epoch, End.EndOffset)) >= 0;

    /// <summary>The epoch of the record at an offset; null outside the known epochs.</summary>
    public int? EpochAt(long offset)
    {
        for (var i = Epochs.Length - 1; i >= 0 && offset < End.EndOffset; i--)
        {
            if (Epochs[i].StartOffset <= offset)
            {
                return Epochs[i].Epoch;
            }
        }

        return null;
    }
}
