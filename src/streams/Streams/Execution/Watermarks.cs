using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// The watermarks of one task. They keep a window open until the slowest upstream task that writes to this task through
/// a <see cref="TimedTopic"/> has passed the window.
/// </summary>
/// <param name="topics">
/// The topology's timed topics. Empty if one task runs the whole topology, because that task processes records in
/// timestamp order.
/// </param>
internal sealed class Watermarks(IReadOnlyList<TimedTopic> topics)
{
    private volatile Watermark[] _all = [];

    /// <summary>One watermark for each timed topic that the task reads. The list is copy-on-write.</summary>
    public IReadOnlyList<Watermark> All => _all;

    /// <summary>
    /// The lowest watermark: steps close no window beyond it. <see cref="long.MaxValue"/> if the task reads no timed
    /// topic.
    /// </summary>
    public long LimitMs => GetLowestTimeMs(topicNumbers: null);

    /// <summary>The latest time of the writer of the current record; -1 where that is not known.</summary>
    public long WriterMs { get; set; } = -1;

    /// <summary>
    /// The time that decides whether the current record is late. As in live processing, earlier records of the same
    /// writer can make it late. Records of other, faster writers cannot.
    /// </summary>
    public long LateLimitMs => Math.Max(LimitMs, WriterMs);

    /// <summary>
    /// Whether the task should pause because <see cref="Watermark.AwaitsLookahead"/> is set on any watermark.
    /// </summary>
    public bool AwaitLookahead => Array.Exists(_all, static watermark => watermark.AwaitsLookahead);

    /// <returns>The timed topic that the step writes to; null if it writes to another kind of topic.</returns>
    public TimedTopic? FindTopicWrittenBy(string step) => topics.FirstOrDefault(topic => topic.Sink?.Name == step);

    /// <summary>Adds a watermark for a partition that the task starts to read.</summary>
    /// <returns>Null if the partition does not belong to a timed topic.</returns>
    public Watermark? Add(SourceDefinition source, TopicPartition partition)
    {
        if (topics.FirstOrDefault(topic => source.Topics.Contains(topic.Name)) is not { } timedTopic)
        {
            return null;
        }

        var others = Array.FindAll(_all, other => other.Partition != partition);
        var topicTimes = others.Where(other => other.Topic.Number == timedTopic.Number).Select(other => other.TimeMs);
        var added = new Watermark(timedTopic, partition);

        // A running single task also gets a topic's new partitions. They must not open its closed windows again.
        added.Restore(topicTimes.DefaultIfEmpty(-1).Min());
        _all = [.. others, added];
        return added;
    }

    /// <summary>
    /// Restores the committed watermarks. If the commit has none, as with Kafka Streams, they start at the task's
    /// stream time.
    /// </summary>
    public void Open(StepTimes times)
    {
        foreach (var watermark in _all)
        {
            // A single task has several partitions of a topic, and commits the lowest of their watermarks.
            HashSet<int> topic = [watermark.Topic.Number];
            watermark.Restore(times.Restore(watermark.Topic.Name, () => GetLowestTimeMs(topic)));
        }
    }

    /// <param name="topicNumbers">The numbers of the topics that count; null for all.</param>
    public long GetLowestTimeMs(IReadOnlySet<int>? topicNumbers)
    {
        var lowestMs = long.MaxValue;
        foreach (var watermark in _all)
        {
            if (topicNumbers is null || topicNumbers.Contains(watermark.Topic.Number))
            {
                lowestMs = Math.Min(lowestMs, watermark.TimeMs);
            }
        }

        return lowestMs;
    }

    /// <summary>Returns the numbers of the timed topics that feed records into the given topic.</summary>
    public IReadOnlySet<int> GetUpstreamTopicNumbers(TimedTopic topic) =>
        topics.Where(topic.IsFedBy).Select(other => other.Number).ToHashSet();
}
