using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Checks whether settings, retention or compaction prevent the failback of a topic. Each check returns an error
/// message, or null if it finds no problem.
/// </summary>
internal sealed class FailbackBlockers(MirrorTopic topic, FailbackPass pass)
{
    /// <summary>
    /// The maximum number of gaps (offsets removed by compaction) in a partition. Filling one gap in the source takes
    /// an empty transaction, which costs several milliseconds.
    /// </summary>
    private const long MaxGaps = 100_000;

    /// <summary>The fraction of a time limit after which operators are warned.</summary>
    private const double WarningThreshold = 0.75;

    private string Name => topic.Name;

    /// <summary>Whether the topic's only reader deletes what it has processed, so the source can do without.</summary>
    private bool IsPurgedByOwner => StatefulFeatures.FindTopic(Name) is { IsPurgedByOwner: true };

    private double CutoverAgeMs => (pass.Context.Time.GetUtcNow() - topic.SwitchedAt).TotalMilliseconds;

    public string? DeletedTopicError
    {
        get
        {
            var topicAtCutover = topic with { PartitionCount = topic.SwitchOffsets.Count };
            return TopicCopier.IsGone(topicAtCutover, pass.Source.Topics) ? "The source's topic was deleted." : null;
        }
    }

    public string? TimestampTypeError
    {
        get
        {
            if (pass.Source.FindSetting(Name, ClusterSide.TimestampType) != nameof(TimestampType.LogAppendTime))
            {
                return null;
            }

            return $"The source would give the records new timestamps. Set {ClusterSide.TimestampType}=CreateTime on its topic until they have flowed back.";
        }
    }

    /// <summary>
    /// The error to report for compacted offsets once tombstones may have expired. Without the tombstone, the source
    /// would keep a key that was deleted locally.
    /// </summary>
    public string? CompactionGapError
    {
        get
        {
            var tombstoneRetentionMs = pass.Local.FindLimit(Name, ClusterSide.DeleteRetention);
            if (tombstoneRetentionMs is null || CutoverAgeMs < tombstoneRetentionMs)
            {
                return null;
            }

            return "Compaction has removed records that the source lacks, and tombstones may be among them: "
                + $"the cutover is older than {ClusterSide.DeleteRetention}.";
        }
    }

    /// <summary>Whether all pending batches must be scanned to know if the source can take them.</summary>
    public bool NeedsSurvey => pass.Local.HasPolicy(Name, "compact")
        || pass.Source.FindLimit(Name, ClusterSide.MaxMessageBytes)
            < pass.Local.FindLimit(Name, ClusterSide.MaxMessageBytes);

    public string? CheckSurvey(TopicPartition partition, (long Missing, int LargestBytes) survey)
    {
        if (survey.Missing > MaxGaps)
        {
            return $"{partition}: compaction has removed {survey.Missing} records that the source lacks; {MaxGaps} is the limit.";
        }

        if (survey.Missing > 0 && CompactionGapError is { } gapBlocker)
        {
            return gapBlocker;
        }

        if (pass.Source.FindLimit(Name, ClusterSide.MaxMessageBytes) is { } maxBytes && survey.LargestBytes > maxBytes)
        {
            return $"{partition}: a batch has {survey.LargestBytes} bytes. Raise {ClusterSide.MaxMessageBytes} of the source's topic.";
        }

        return null;
    }

    /// <param name="next">The first offset that the source lacks.</param>
    /// <param name="isInTransaction">Whether a replayed transaction is open, whose marker may be deleted.</param>
    public string? CheckRetention(TopicPartition partition, long next, bool isInTransaction = false)
    {
        var start = pass.Local.GetStartOffset(partition);
        if (start <= next || (IsPurgedByOwner && !isInTransaction))
        {
            return null;
        }

        return $"{partition}: the records from offset {next} to {start - 1} were deleted here before they flowed back.";
    }

    /// <summary>Says when retention or compaction will make the failback of the pending records impossible.</summary>
    public MirrorNote? PredictBlockers()
    {
        const int DateMarginMs = 1000;
        var deletes = pass.Local.HasPolicy(Name, "delete");
        var compacts = pass.Local.HasPolicy(Name, "compact");
        var (cause, limitMs) = FindEarliestTimeLimit(deletes, compacts);
        List<string> causes = [];

        // A limit such as long.MaxValue ends after the last date that can be represented.
        var maxLimitMs = (DateTimeOffset.MaxValue - topic.SwitchedAt).TotalMilliseconds - DateMarginMs;
        if (limitMs is not null && limitMs < maxLimitMs)
        {
            causes.Add($"by {cause} from {topic.SwitchedAt.AddMilliseconds(limitMs.Value):u} on");
        }

        if (deletes && pass.Local.FindLimit(Name, ClusterSide.RetentionBytes) is { } bytes)
        {
            causes.Add($"when a partition exceeds {bytes} bytes");
        }

        if (compacts)
        {
            causes.Add($"when compaction has removed {MaxGaps} records of a partition");
        }

        if (causes.Count == 0)
        {
            return null;
        }

        return new MirrorNote(
            Name,
            $"Failback may become impossible {string.Join(", or ", causes)}. To begin it: milena mirror back {pass.Context.Name} {Name}",
            IsWarning: limitMs is not null && CutoverAgeMs >= limitMs * WarningThreshold);
    }

    private (string Cause, long? LimitMs) FindEarliestTimeLimit(bool deletes, bool compacts)
    {
        var retentionMs = deletes ? pass.Local.FindLimit(Name, ClusterSide.RetentionTime) : null;
        var tombstoneRetentionMs = compacts ? pass.Local.FindLimit(Name, ClusterSide.DeleteRetention) : null;
        if ((tombstoneRetentionMs ?? long.MaxValue) < (retentionMs ?? long.MaxValue))
        {
            return ("compaction", tombstoneRetentionMs);
        }

        return ("retention", retentionMs);
    }
}
