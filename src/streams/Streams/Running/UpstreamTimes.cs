using Milena.Model;

namespace Milena.Streams;

/// <summary>How far an application has committed one partition.</summary>
/// <param name="Offset">The partition's end if no record follows the committed offset.</param>
/// <param name="Metadata">As <see cref="TaskTimes"/> writes it; empty if nothing is committed.</param>
internal readonly record struct UpstreamPosition(
    TopicPartition Partition, long Offset, long EndOffset, string Metadata);

/// <summary>Works out a time below which other applications write no more records to a topic. No I/O.</summary>
/// <remarks>
/// A watermark propagates along a chain of applications together with end offsets. A topic's time is a lower bound for
/// the records after its current end offset. Once a reader has committed that offset, the bound applies to its output
/// too. The chain starts with the waiting application's own time, as for an idle writer. That needs no times from the
/// writers, but waits for their whole backlog. So the committed time of a partition that only producers write counts
/// too.
/// </remarks>
internal sealed class UpstreamTimes
{
    /// <summary>The watermark that each application would have for each of its partitions.</summary>
    private Dictionary<(string ApplicationId, TopicPartition Partition, bool KeepsTimes), Watermark> _watermarks = [];

    /// <param name="topics">Each after the topics of its inputs.</param>
    /// <param name="positionsOf">The offsets, which must have been fetched before the end offsets.</param>
    /// <param name="idleMs">A time that the waiting application had reached before the offsets were fetched.</param>
    /// <returns>The time of each topic, for the records after its end offsets.</returns>
    public Dictionary<UpstreamTopic, long> Advance(
        IReadOnlyList<UpstreamTopic> topics,
        Func<UpstreamInput, IEnumerable<UpstreamPosition>> positionsOf,
        long idleMs)
    {
        var previousWatermarks = _watermarks;
        _watermarks = [];
        var times = new Dictionary<UpstreamTopic, long>(ReferenceEqualityComparer.Instance);
        foreach (var topic in topics)
        {
            times[topic] = topic.Inputs.SelectMany(positionsOf, AdvanceInputTime).DefaultIfEmpty(idleMs).Min();
        }

        return times;

        long AdvanceInputTime(UpstreamInput input, UpstreamPosition position)
        {
            var key = (input.ApplicationId, position.Partition, input.KeepsTimes);
            if (!previousWatermarks.TryGetValue(key, out var watermark))
            {
                watermark = new Watermark(new TimedTopic(0, input.LocalName, null, []), position.Partition);
            }

            _watermarks[key] = watermark;
            watermark.Update(new WriterTimes(position.EndOffset, [times[input.Topic]]));
            watermark.ApplyReports(position.Offset);
            if (!input.KeepsTimes)
            {
                return watermark.NextMs;
            }

            if (!input.Topic.IsWritten)
            {
                return Math.Max(watermark.NextMs, TaskTimes.ReadReachedTimes(position.Metadata, null).ReachedMs);
            }

            // A task whose own watermark is behind may still hold back results of the records that it has committed.
            var (reachedMs, latestMs) = TaskTimes.ReadReachedTimes(position.Metadata, input.LocalName);
            return reachedMs < latestMs ? Math.Min(watermark.NextMs, reachedMs) : watermark.NextMs;
        }
    }
}
