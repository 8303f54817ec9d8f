using Milena.Storage;

namespace Milena.Tier;

/// <summary>What decides which records in the store can follow a log's end.</summary>
/// <param name="LastEpoch">Records of earlier leader epochs cannot follow: an unclean election gave them up.</param>
/// <param name="Cut">A failback has removed the records up to this epoch from this offset on; null if none has.</param>
public sealed record LogTail(long EndOffset, int LastEpoch, EpochEnd? Cut = null)
{
    /// <summary>Lowers the end of records of a leader epoch to what the failback has left of them.</summary>
    internal long ApplyCut(long endOffset, int leaderEpoch) =>
        Cut is { } cut && leaderEpoch <= cut.Epoch ? Math.Min(endOffset, cut.EndOffset) : endOffset;
}

/// <summary>Where the store's continuation of a log ends.</summary>
/// <param name="HoldsLog">Whether the store is proven to have the log's records, so that it can replace them.</param>
public readonly record struct TierEnd(long Offset, bool HoldsLog);
