namespace Milena.Metadata.Migrations;

/// <summary>
/// Recognizes a forced recovery by 0.5.0. It has left no recovery epoch in the log, only a gap of more than a million
/// between the quorum's epochs.
/// </summary>
internal static class UnrecordedRecoveries
{
    private const int MaxElections = 1_000_000;

    /// <summary>Whether such a recovery lies between two epochs. An empty log, with epoch 0, may follow any.</summary>
    public static bool LiesBetween(int earlier, int later) => earlier > 0 && (long)later - earlier > MaxElections;
}
