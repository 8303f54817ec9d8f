namespace Milena.Replication;

/// <summary>A transaction that was open when a leader appended the first batch of its producer's next one.</summary>
/// <param name="FirstOffset">Where the open transaction begins.</param>
/// <param name="NextFirstOffset">Where that batch begins.</param>
/// <param name="LeaderEpoch">The leader epoch of that batch.</param>
internal sealed record LostMarker(long ProducerId, long FirstOffset, long NextFirstOffset, int LeaderEpoch);

/// <summary>Holds back the report of a lost marker until the batch that shows the loss is committed.</summary>
/// <remarks>
/// A leader that does not know yet that it was replaced lacks the markers that its successor has written. Its batch is
/// never committed. Only the replica's actor uses this class.
/// </remarks>
internal sealed class SuspectedMarkerLosses(ReplicaRepairs repairs, Replica replica)
{
    private readonly List<LostMarker> _uncommitted = [];

    public void Add(LostMarker marker) => _uncommitted.Add(marker);

    /// <summary>Call it when the high watermark has moved, also as a follower. A report blocks on the disk.</summary>
    public void ReportCommitted()
    {
        if (_uncommitted.Count == 0)
        {
            return;
        }

        foreach (var marker in _uncommitted.FindAll(marker => marker.NextFirstOffset < replica.HighWatermark))
        {
            _uncommitted.Remove(marker);
            if (IsStillInLog(marker))
            {
                repairs.OnMarkerLost(replica, marker);
            }
        }
    }

    private bool IsStillInLog(LostMarker marker)
    {
        var end = replica.EndOffsetForEpoch(marker.LeaderEpoch);
        return end.Epoch == marker.LeaderEpoch && marker.NextFirstOffset < end.EndOffset;
    }
}
