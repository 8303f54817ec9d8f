namespace Milena.Coordinators.Share;

/// <summary>How far a share group has come in one partition.</summary>
/// <param name="SnapshotEpoch">Counts the snapshots.</param>
/// <param name="StateEpoch">Grows when an administrator sets the state anew.</param>
/// <param name="LeaderEpoch">Of the partition's leader that wrote last: an earlier one may not write any more.</param>
/// <param name="StartOffset">Everything below is done with; -1 where the group's first fetch decides.</param>
/// <param name="CompleteCount">How many records from the start offset on are done with; -1 where unknown.</param>
internal sealed record ShareState(
    int SnapshotEpoch, int StateEpoch, int LeaderEpoch, long StartOffset, int CompleteCount, long CreatedMs, long WrittenMs, IReadOnlyList<StateBatch> Batches)
{
    public const long NoStartOffset = -1;

    /// <summary>How many updates were written since the last snapshot.</summary>
    public int Updates { get; init; }

    /// <summary>The state after an update.</summary>
    /// <param name="startOffset">As the next two, -1 for no change.</param>
    public ShareState With(int leaderEpoch, long startOffset, int completeCount, IReadOnlyList<StateBatch> batches)
    {
        // Never back: an update may come late.
        var start = Math.Max(StartOffset, startOffset);
        return this with
        {
            LeaderEpoch = Math.Max(LeaderEpoch, leaderEpoch),
            StartOffset = start,
            CompleteCount = completeCount,
            Batches = StateBatches.Merge(Batches, batches, start),
            Updates = Updates + 1,
        };
    }

    public override string ToString() =>
        $"snapshot {SnapshotEpoch}+{Updates}, state epoch {StateEpoch}, leader epoch {LeaderEpoch}, from {StartOffset}, {CompleteCount} complete, {string.Join(' ', Batches.Select(batch => $"{batch.First}-{batch.Last}:{batch.State}/{batch.DeliveryCount}"))}";
}
