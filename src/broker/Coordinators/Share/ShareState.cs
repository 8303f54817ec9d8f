namespace Milena.Coordinators.Share;

/// <summary>The progress of a share group in one partition.</summary>
/// <param name="SnapshotEpoch">Counts the snapshots.</param>
/// <param name="StateEpoch">Grows when an administrator resets the state.</param>
/// <param name="LeaderEpoch">The epoch of the partition leader that wrote last. Earlier leaders are fenced.</param>
/// <param name="StartOffset">All records below this offset are complete; -1 until the first fetch sets it.</param>
/// <param name="CompleteCount">The number of complete records from the start offset on; -1 if unknown.</param>
internal sealed record ShareState(
    int SnapshotEpoch,
    int StateEpoch,
    int LeaderEpoch,
    long StartOffset,
    int CompleteCount,
    long CreatedMs,
    long WrittenMs,
    IReadOnlyList<StateBatch> Batches)
{
    public const long NoStartOffset = -1;

    /// <summary>How many updates were written since the last snapshot.</summary>
    public int Updates { get; init; }

    /// <summary>
    /// Whether a leader has written offsets since the last reset. They then refer to the log as it was in
    /// <see cref="LeaderEpoch"/>, whereas a reset may name an offset of any later epoch.
    /// </summary>
    public bool HasProgress { get; init; }

    /// <summary>The offset after the last record that the state knows.</summary>
    public long EndOffset => Batches is [.., var last] ? last.Last + 1 : StartOffset;

    /// <summary>The next snapshot, which knows nothing from <paramref name="endOffset"/> on.</summary>
    public ShareState TruncateTo(long endOffset)
    {
        var kept = Batches
            .Where(batch => batch.First < endOffset)
            .Select(batch => batch with { Last = Math.Min(batch.Last, endOffset - 1) })
            .ToList();
        var complete = kept.Where(batch => batch.State != DeliveryStates.Available);
        return this with
        {
            SnapshotEpoch = SnapshotEpoch + 1,
            StartOffset = Math.Min(StartOffset, endOffset),
            CompleteCount = (int)complete.Sum(batch => batch.Last - batch.First + 1),
            Batches = kept,
            Updates = 0,
        };
    }

    /// <summary>The state after an update.</summary>
    /// <param name="startOffset">The new start offset; -1 for no change.</param>
    public ShareState WithUpdate(
        int leaderEpoch, long startOffset, int completeCount, IReadOnlyList<StateBatch> batches)
    {
        // The start offset never moves back, because an update may arrive late.
        var start = Math.Max(StartOffset, startOffset);
        return this with
        {
            LeaderEpoch = Math.Max(LeaderEpoch, leaderEpoch),
            StartOffset = start,
            CompleteCount = completeCount,
            Batches = StateBatches.ApplyUpdate(Batches, batches, start),
            Updates = Updates + 1,
            HasProgress = HasProgress || start > StartOffset || batches.Count > 0,
        };
    }

    public override string ToString() =>
        $"snapshot {SnapshotEpoch}+{Updates}, state epoch {StateEpoch}, leader epoch {LeaderEpoch}, from {StartOffset}, {CompleteCount} complete, "
            + $"{string.Join(' ', Batches.Select(batch => $"{batch.First}-{batch.Last}:{batch.State}/{batch.DeliveryCount}"))}";
}
