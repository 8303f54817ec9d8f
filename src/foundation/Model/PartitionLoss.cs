namespace Milena.Model;

/// <summary>How records were lost, which decides what an operator has to do. The numbers are stored.</summary>
internal enum LossKind : sbyte
{
    /// <summary>The partition continues after the lost offsets.</summary>
    Records = 0,

    /// <summary>The log has lost an end of unknown length, and new records reuse its offsets.</summary>
    LogEnd = 1,

    /// <summary>The records are readable, but the marker of their transaction is lost.</summary>
    TransactionMarker = 2,

    /// <summary>A replica had the records, and has cut them to follow a leader that lacks them.</summary>
    CutByFollower = 3,

    /// <summary>A mirror's source has deleted the records before they were copied.</summary>
    SkippedByMirror = 4,

    /// <summary>The partition continues from a replica that was not in sync.</summary>
    UncleanElection = 5,

    /// <summary>Stands for all losses of a partition beyond <see cref="PartitionLoss.MaxPerPartition"/>.</summary>
    Several = 6,
}

/// <summary>Records that a partition has lost.</summary>
/// <param name="FirstOffset">May be <see cref="UnknownOffset"/>.</param>
/// <param name="EndOffset">Exclusive. May be <see cref="UnknownOffset"/>.</param>
/// <param name="BrokerId">The broker that found the loss, or that was elected.</param>
/// <param name="Reason">What has happened, as a clause.</param>
internal sealed record PartitionLoss(
    LossKind Kind, long FirstOffset, long EndOffset, int BrokerId, long FoundAtMs, string Reason)
{
    public const long UnknownOffset = -1;

    /// <summary>A dying disk can lose thousands of ranges. The broker's log names them all.</summary>
    public const int MaxPerPartition = 10;

    public const int MaxReasonLength = 500;

    /// <summary>Whether both are reports of one loss, as when a broker repeats its report.</summary>
    public bool IsSameAs(PartitionLoss other) =>
        (Kind, FirstOffset, EndOffset, BrokerId, Reason)
        == (other.Kind, other.FirstOffset, other.EndOffset, other.BrokerId, other.Reason);

    public PartitionLoss ClipReason() =>
        Reason.Length <= MaxReasonLength ? this : this with { Reason = $"{Reason[..(MaxReasonLength - 1)]}…" };

    /// <summary>One loss whose offsets cover both.</summary>
    public PartitionLoss MergeWith(PartitionLoss later)
    {
        var isEndKnown = EndOffset != UnknownOffset && later.EndOffset != UnknownOffset;
        return later with
        {
            Kind = LossKind.Several,
            FirstOffset = Math.Min(FirstOffset, later.FirstOffset),
            EndOffset = isEndKnown ? Math.Max(EndOffset, later.EndOffset) : UnknownOffset,
        };
    }
}
