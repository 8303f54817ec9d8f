namespace Milena.Storage;

internal sealed record LoadedLog(
    IReadOnlyList<Segment> Segments,
    ProducerStates Producers,
    LeaderEpochs LeaderEpochs,
    long LogStartOffset,
    long LogEndOffset,
    long RecoveryPoint,
    RecoveryReport Report)
{
    /// <inheritdoc cref="LogSummary.GapsBelow"/>
    public long GapsBelow { get; init; }

    /// <inheritdoc cref="LogCompleteness.MayBeIncomplete"/>
    public bool MayBeIncomplete { get; init; }

    /// <inheritdoc cref="LogRepair.HasRebuiltEpochs"/>
    public bool HasRebuiltEpochs { get; init; }

    /// <summary>
    /// Whether recovery rebuilt a transaction index that no longer matches its checksum in the
    /// <see cref="LogSummary"/>.
    /// </summary>
    public bool HasStaleSummary { get; init; }

    /// <summary><see cref="LogCompleteness.ExpectedEndOffset"/> if the log ends below it; else 0.</summary>
    public long ExpectedEndOffset { get; init; }

    /// <summary>The offset below which the checkpoint or the summary shows that records were committed.</summary>
    public long CommittedEndOffset { get; init; }
}
