using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Back;

/// <summary>What settings, retention and compaction mean for the failback of a topic. Each member gives a sentence, or null.</summary>
internal sealed class FailbackBlockers(MirrorTopic topic, FailbackRound round)
{
    /// <summary>Each offset that compaction has removed costs the source an empty transaction, of some milliseconds.</summary>
    private const long MaxGaps = 100_000;

    /// <summary>The part of a time limit after which operators are warned.</summary>
    private const double Soon = 0.75;

    private string Name => topic.Name;

    private double AgeMs => (round.Context.Time.GetUtcNow() - topic.SwitchedAt).TotalMilliseconds;

    public string? OfTopic => !TopicCopier.IsGone(topic with { PartitionCount = topic.SwitchOffsets.Count }, round.Source.Topics)
        ? null
        : "The source's topic was deleted.";

    public string? OfTimestamps => round.Source.SettingOf(Name, ClusterSide.TimestampType) == nameof(TimestampType.LogAppendTime)
        ? $"The source would give the records new timestamps. Set {ClusterSide.TimestampType}=CreateTime on its topic until they have flowed back."
        : null;

    /// <summary>A gap may have held a tombstone, without which the source would keep a key that was deleted here.</summary>
    public string? OfGaps => AgeMs >= round.Own.LimitOf(Name, ClusterSide.DeleteRetention)
        ? "Compaction has removed records that the source lacks, and tombstones may be among them: "
            + $"the cutover is older than {ClusterSide.DeleteRetention}."
        : null;

    /// <summary>Whether only a look at all waiting batches tells if they can flow.</summary>
    public bool NeedsSurvey => round.Own.HasPolicy(Name, "compact")
        || round.Source.LimitOf(Name, ClusterSide.MaxMessageBytes) < round.Own.LimitOf(Name, ClusterSide.MaxMessageBytes);

    public string? OfSurvey(TopicPartition partition, (long Missing, int LargestBytes) survey) =>
        survey.Missing > MaxGaps ? $"{partition}: compaction has removed {survey.Missing} records that the source lacks; {MaxGaps} is the limit."
        : survey.Missing > 0 && OfGaps is { } gaps ? gaps
        : survey.LargestBytes > round.Source.LimitOf(Name, ClusterSide.MaxMessageBytes)
            ? $"{partition}: a batch has {survey.LargestBytes} bytes. Raise {ClusterSide.MaxMessageBytes} of the source's topic."
        : null;

    /// <param name="next">The first offset that the source lacks.</param>
    public string? OfRetention(TopicPartition partition, long next)
    {
        var start = round.Own.StartOf(partition);
        return start > next
            ? $"{partition}: the records from offset {next} to {start - 1} were deleted here before they flowed back."
            : null;
    }

    /// <summary>What will close the way for records that wait here.</summary>
    public MirrorNote? Outlook()
    {
        var deletes = round.Own.HasPolicy(Name, "delete");
        var (cause, limit) = new (string Cause, long? Limit)[]
        {
            ("retention", deletes ? round.Own.LimitOf(Name, ClusterSide.RetentionTime) : null),
            ("compaction", round.Own.HasPolicy(Name, "compact") ? round.Own.LimitOf(Name, ClusterSide.DeleteRetention) : null),
        }.MinBy(entry => entry.Limit ?? long.MaxValue);
        List<string> causes = [];
        if (limit < (DateTimeOffset.MaxValue - topic.SwitchedAt).TotalMilliseconds - 1000)
        {
            causes.Add($"by {cause} from {topic.SwitchedAt.AddMilliseconds(limit.Value):u} on");
        }

        if (deletes && round.Own.LimitOf(Name, ClusterSide.RetentionBytes) is { } bytes)
        {
            causes.Add($"when a partition exceeds {bytes} bytes");
        }

        if (round.Own.HasPolicy(Name, "compact"))
        {
            causes.Add($"when compaction has removed {MaxGaps} records of a partition");
        }

        return causes.Count == 0 ? null : new MirrorNote(
            Name,
            $"Failback may become impossible {string.Join(", or ", causes)}. To begin it: milena mirror back {round.Context.Name} {Name}",
            IsWarning: AgeMs >= limit * Soon);
    }
}
