using Milena.Storage;

namespace Milena.Metadata.Quorum;

/// <summary>
/// Reads the metadata log and its newest snapshot in the background, and stops the replica if they are damaged.
/// </summary>
/// <remarks>
/// A running node has the metadata in memory, and saves it when the replica stops. At the next start, a sole voter
/// would have no other copy.
/// </remarks>
public static class MetadataScrubber
{
    /// <param name="log">The log with which the replica was opened.</param>
    /// <returns>A scrubber to start after the replica, and to dispose before it.</returns>
    public static LogScrubber Create(
        ReplicatedMetadataLog replica, QuorumLog log, ScrubSettings settings, LogEnvironment environment) =>
        new(() => [log.Segments], settings, environment.Clock, environment.Logger, () => StopIfDamaged(replica, log));

    private static void StopIfDamaged(ReplicatedMetadataLog replica, QuorumLog log)
    {
        if (log.Segments.Repair.IsNeeded)
        {
            replica.CheckFiles(log.VerifyDamagedSegments);
        }

        // The first read takes no lock, because a large snapshot would hold up the quorum.
        if (log.FindDamagedSnapshot(replica.NewestSnapshot) is { } snapshot)
        {
            replica.CheckFiles(() => log.VerifySnapshot(snapshot));
        }
    }
}
