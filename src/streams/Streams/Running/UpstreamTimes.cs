using Milena.Model;

namespace Milena.Streams;

/// <summary>How far an application has committed one partition.</summary>
/// <param name="Offset">The committed offset, or the end offset if no record follows the committed one.</param>
/// <param name="Metadata">As <see cref="TaskTimes"/> writes it; empty if nothing is committed.</param>
internal readonly record struct UpstreamPosition(
    TopicPartition Partition, long Offset, long EndOffset, string Metadata);

/// <summary>Computes a lower bound for the timestamps that other applications will still write to a topic.</summary>
/// <remarks>
/// <para>
/// The bound propagates along a chain of applications. A topic's bound holds for the records after its current end
/// offset. Once an application has committed that offset, the bound also holds for the application's output topics.
/// </para>
/// <para>
/// The first topics of a chain use the waiting application's own time as their bound, as for an idle writer. This needs
/// no timestamps from upstream, but takes effect only after the whole upstream backlog is processed. To advance sooner,
/// the committed partition time is used too, for partitions that only plain producers write. This class does no I/O.
/// </para>
/// </remarks>
internal sealed class UpstreamTimes
{
    /// <summary>The watermark that each application would have for each of its partitions.</summary>
    private Dictionary<(string ApplicationId, TopicPartition Partition, bool KeepsTimes), Watermark> _watermarks = [];

    /// <param name="topics">The topics in dependency order: each comes after the topics that feed it.</param>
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
                var timedTopic = new TimedTopic(Number: 0, input.LocalName, Sink: null, Feeds: []);
                watermark = new Watermark(timedTopic, position.Partition);
            }

            _watermarks[key] = watermark;
            watermark.AddReport(new WriterTimes(position.EndOffset, [times[input.Topic]]));
            watermark.ApplyReports(position.Offset);
            if (!input.KeepsTimes)
            {
                return watermark.NextMs;
            }

            if (!input.Topic.IsWritten)
            {
                return Math.Max(watermark.NextMs, TaskTimes.ReadReachedTimes(position.Metadata, topic: null).ReachedMs);
            }

            // A task whose own watermark is behind may still hold back results of the records that it has committed.
            var (reachedMs, latestMs) = TaskTimes.ReadReachedTimes(position.Metadata, input.LocalName);
            return reachedMs < latestMs ? Math.Min(watermark.NextMs, reachedMs) : watermark.NextMs;
        }
    }
}
