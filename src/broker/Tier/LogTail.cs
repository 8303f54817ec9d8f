namespace Milena.Tier;

/// <summary>What decides which records in the store can follow a log's end.</summary>
/// <param name="LastEpoch">Records of earlier leader epochs cannot follow: an unclean election gave them up.</param>
/// <param name="Cut">What a failback has ordered to remove; null if none has.</param>
public sealed record LogTail(long EndOffset, int LastEpoch, FailbackCut? Cut = null)
{
    /// <summary>Lowers the end of records of a leader epoch to what the failback has left of them.</summary>
    internal long ApplyCut(long endOffset, int leaderEpoch)
    {
        if (Cut is not { } cut || leaderEpoch > cut.LeaderEpoch)
        {
            return endOffset;
        }

        // A leader declines the order if it has taken records after the saved ones.
        var wasDeclined = leaderEpoch == cut.LeaderEpoch && endOffset > cut.SavedEndOffset;
        return wasDeclined ? endOffset : Math.Min(endOffset, cut.Offset);
    }
}

/// <summary>A failback's order to remove the records from an offset on, after a mirror has saved them.</summary>
/// <param name="LeaderEpoch">The epoch in which the records were saved and the order was given.</param>
public readonly record struct FailbackCut(int LeaderEpoch, long Offset, long SavedEndOffset);

/// <summary>Where the store's continuation of a log ends.</summary>
/// <param name="HoldsLog">Whether the store is proven to have the log's records, so that it can replace them.</param>
public readonly record struct TierEnd(long Offset, bool HoldsLog);
