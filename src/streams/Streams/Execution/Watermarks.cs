using Milena.Model;

namespace Milena.Streams;

/// <summary>Holds the windows of one task open for the slowest task that writes to it through a <see cref="TimedTopic"/>.</summary>
/// <param name="topics">Those of the topology. None where one task runs all of it, and so takes records in the order of their times.</param>
internal sealed class Watermarks(IReadOnlyList<TimedTopic> topics)
{
    private volatile Watermark[] _all = [];

    /// <summary>One for each such topic that the task reads. Replaced, never changed.</summary>
    public IReadOnlyList<Watermark> All => _all;

    /// <summary>Steps close nothing by a later time; <see cref="long.MaxValue"/> where the task reads no such topic.</summary>
    public long LimitMs => Lowest(feeding: null);

    /// <summary>The latest time of the writer of the record in hand; -1 where that is not known.</summary>
    public long WriterMs { get; set; } = -1;

    /// <summary>
    /// The record in hand is not late by a later time. Its own writer's records make it late as they would have live, and others' do not.
    /// </summary>
    public long LateLimitMs => Math.Max(LimitMs, WriterMs);

    /// <returns>Null where the step writes to another kind of topic.</returns>
    public TimedTopic? WrittenBy(string step) => topics.FirstOrDefault(topic => topic.Sink.Name == step);

    /// <summary>The task reads a partition from now on.</summary>
    /// <returns>Null where it is of another kind of topic.</returns>
    public Watermark? Add(SourceDefinition source, TopicPartition partition)
    {
        if (topics.FirstOrDefault(topic => source.Topics.Contains(topic.Name)) is not { } read)
        {
            return null;
        }

        _all = [.. _all.Where(other => other.Partition != partition), new Watermark(read, partition)];
        return _all[^1];
    }

    /// <summary>Has them go on at the times that were committed. What an earlier version has committed leaves them at the time of the task.</summary>
    public void Open(StepTimes times)
    {
        foreach (var watermark in _all)
        {
            watermark.GoOn(times.GoOn(watermark.Topic.Name, () => watermark.TimeMs));
        }
    }

    /// <param name="feeding">The numbers of the topics that count; null for all.</param>
    public long Lowest(IReadOnlySet<int>? feeding)
    {
        var lowestMs = long.MaxValue;
        foreach (var watermark in _all)
        {
            if (feeding is null || feeding.Contains(watermark.Topic.Number))
            {
                lowestMs = Math.Min(lowestMs, watermark.TimeMs);
            }
        }

        return lowestMs;
    }

    /// <summary>The numbers of the topics whose records reach a topic.</summary>
    public IReadOnlySet<int> Feeding(TimedTopic topic) => topics.Where(topic.IsFedBy).Select(other => other.Number).ToHashSet();
}
