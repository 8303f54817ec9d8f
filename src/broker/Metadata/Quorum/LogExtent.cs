using System.Collections.Immutable;
using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>Describes a replica's flushed log: the records that the replica may have acknowledged.</summary>
/// <param name="End">The epoch of the last record, and the offset after it.</param>
/// <param name="Epochs">
/// The start offset of each epoch, ascending. A batch's CRC does not cover its epoch field, so only this list can
/// reveal that the field is corrupt.
/// </param>
/// <param name="IsSoleVoter">True if there is no other voter from which lost records could be copied.</param>
public sealed record LogExtent(EpochEnd End, ImmutableArray<EpochStart> Epochs, bool IsSoleVoter)
{
    /// <summary>
    /// Whether a log that ends at (epoch, offset) is at least as up to date as this one, by Raft's election rule.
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
