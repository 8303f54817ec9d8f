using Milena.Connect.Api;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>What a sink task knows about the log of one of its partitions. No I/O.</summary>
/// <param name="Known">
/// The log that the sink has read before in this partition, else in another one of the topic, else the log that it
/// inherits from another connector. Null for none.
/// </param>
/// <param name="IsStored">Whether <paramref name="Known"/> is stored for this partition.</param>
internal sealed record SinkPartitionLog(SinkPartition Partition, SinkLog? Known, bool IsStored)
{
    /// <summary>Null until a broker has described the topic.</summary>
    public LogHistory? Topic { get; private init; }

    /// <summary>The log that the task reads now. It must be stored before the sink gets a record of it.</summary>
    public SinkLog? Current { get; private init; } = Known;

    public PartitionHistory History { get; private init; } =
        Known?.CreateHistory(TopicForks.None, Partition.Partition) ?? PartitionHistory.Unforked;

    /// <summary>The leader epoch of the last record for which the history is known to be complete.</summary>
    public int? LeaderEpoch { get; init; }

    public bool HasUnstoredChange => Current is not null && (!IsStored || Current != Known);

    /// <summary>Whether the topic holds another log than the one that the sink has read.</summary>
    public bool IsReplaced => Known is not null && Topic?.Continues(Known.LogId) == false;

    public SinkPartitionLog AdvanceTo(LogHistory topic, DateTimeOffset now)
    {
        // A log of which the sink got no record leaves no trace, so a restore of its predecessor still continues.
        var before = Current is not null && topic.Continues(Current.LogId) ? Current : Known;
        return WithLog(topic, (before ?? new SinkLog(topic.LogId)).AdvanceTo(topic, now));
    }

    /// <summary>Makes all records count as new. The topic must have been described.</summary>
    public SinkPartitionLog AddOwnFork(DateTimeOffset now) =>
        WithLog(Topic!, Current!.AddOwnFork(now).AdvanceTo(Topic!, now));

    public SinkPartitionLog WithEndOffset(long? endOffset) =>
        this with { History = new PartitionHistory(History.Forks) { KnownEndOffset = endOffset } };

    /// <summary>Finds where a task must continue that has read with an earlier history.</summary>
    /// <param name="fetchedOffset">The offset of the record that the consumer has just returned.</param>
    /// <param name="nextOffset">The offset after the last record that the sink has got, if known.</param>
    /// <returns>Null if the task continues with that record.</returns>
    public long? FindResumeOffset(PartitionHistory earlier, long fetchedOffset, long? nextOffset)
    {
        if (History.Forks.Except(earlier.Forks).Min(fork => (long?)fork.StartOffset) is not { } forkStart)
        {
            return null;
        }

        if (forkStart < fetchedOffset || forkStart < nextOffset)
        {
            return forkStart;
        }

        // The consumer may have been reset to the log's start, but the sink has the records that both logs share.
        return fetchedOffset < nextOffset ? nextOffset : null;
    }

    /// <exception cref="ConnectException">
    /// The offset comes from an unknown fork, so seeking to it could skip records.
    /// </exception>
    public long ResolveSeekOffset(long sinkOffset)
    {
        if (History.LacksForkOf(sinkOffset))
        {
            throw CreateUnknownForkError(sinkOffset);
        }

        // An unknown fork that precedes known ones is harmless if the sink had reached their start.
        var logOffset = History.ToLogOffset(sinkOffset);
        var earlierForks = History.Forks.Where(fork => fork.Shift <= sinkOffset);
        var earlierHistory = new PartitionHistory(earlierForks) { KnownEndOffset = logOffset };
        var precedesKnownForks = earlierHistory.LacksForkOf(sinkOffset);
        var lowestPossibleOffset = sinkOffset % SinkLog.ShiftPerId;
        if (precedesKnownForks && lowestPossibleOffset < logOffset)
        {
            throw CreateUnknownForkError(sinkOffset);
        }

        return logOffset;
    }

    public static bool IsShifted(long sinkOffset) => PartitionHistory.Unforked.LacksForkOf(sinkOffset);

    public ConnectException CreateUnknownForkError(long sinkOffset) => new(
        $"The sink has stored the offset {sinkOffset} for {Partition.Topic}-{Partition.Partition}. It is from after a "
        + "forced cutover, a restore or a recreation of the topic, which this cluster does not know. Correct or delete "
        + "the stored offset. If this topic has the same records as in the cluster where the sink ran, copy its "
        + $"setting {TopicForks.Setting} from there instead.");

    private SinkPartitionLog WithLog(LogHistory topic, SinkLog log) =>
        this with { Topic = topic, Current = log, History = log.CreateHistory(topic.Forks, Partition.Partition) };
}
