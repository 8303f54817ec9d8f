using Milena.Metadata.Migrations;

namespace Milena.Metadata.Quorum;

/// <summary>Which forced recovery a metadata log descends from. Logs of different recoveries must never meet.</summary>
/// <param name="RecoveryEpoch">See <see cref="VoterSet.RecoveryEpoch"/>.</param>
/// <param name="LastEpoch">The epoch of the log's last record; 0 for an empty log.</param>
public readonly record struct LogLineage(int RecoveryEpoch, int LastEpoch)
{
    /// <summary>More elections than the lost end of a log, or the members that are left out, will ever have.</summary>
    private const int EpochMargin = 2_000_000;

    /// <summary>Two groups of survivors that recover on their own get the same epoch once in this many cases.</summary>
    private const int EpochSpread = 1_000_000;

    /// <summary>Chooses the epoch of a recovered log. It is higher than all that the cluster may have used.</summary>
    /// <param name="checksum">Of the recovered metadata and voters.</param>
    public static int ChooseRecoveryEpoch(int lastEpoch, uint checksum) =>
        checked(lastEpoch + EpochMargin + (int)(checksum % EpochSpread));

    /// <summary>Whether the other log has passed a recovery without this one. An empty log may follow any.</summary>
    public bool IsLeftOutBy(LogLineage other)
    {
        if (LastEpoch <= 0 || other.LastEpoch <= 0)
        {
            return false;
        }

        return RecoveryEpoch == other.RecoveryEpoch
            ? UnrecordedRecoveries.LiesBetween(LastEpoch, other.LastEpoch)
            : RecoveryEpoch < other.RecoveryEpoch;
    }
}

/// <summary>The quorum was recovered without this replica, which stops before its log is changed.</summary>
public sealed class FormerMemberException() : Exception("The metadata quorum was recovered without this node.");
