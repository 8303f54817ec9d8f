namespace Milena.Metadata.Quorum;

/// <summary>
/// A forced recovery raises the quorum's epoch by more than elections ever do. So two replicas can tell from the epochs
/// of their logs that one of them was left out.
/// </summary>
public static class RecoveryEpochs
{
    private const int MaxElections = 1_000_000;
    private const int Steps = 8;

    /// <summary>Whether a recovery lies between two epochs. An empty log, with epoch 0, may follow any.</summary>
    public static bool AreSeparated(int earlier, int later) => earlier > 0 && (long)later - earlier > MaxElections;

    /// <summary>Chooses the epoch of a recovered log.</summary>
    /// <param name="firstNodeId">The lowest id of the survivors. It separates groups that recover on their own.</param>
    /// <param name="checksum">Of the recovered metadata, so that different logs do not share an epoch.</param>
    public static int ChooseNext(int lastEpoch, int firstNodeId, uint checksum)
    {
        var step = 2 * MaxElections * (1 + (firstNodeId % Steps));
        return checked(lastEpoch + step + (int)(checksum % (MaxElections / 2)));
    }
}

/// <summary>The quorum was recovered without this replica, which stops before its log is changed.</summary>
public sealed class FormerMemberException() : Exception("The metadata quorum was recovered without this node.");
