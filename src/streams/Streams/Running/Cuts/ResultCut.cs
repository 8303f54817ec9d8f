using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// A consistent cut through the topics of a <see cref="SingleTask"/>: the records of its result topic below these
/// offsets are the complete results of the input records below these offsets.
/// </summary>
/// <remarks>
/// The markers of one transaction reach its partitions at different times, so the last stable offsets can show a part
/// of a commit. Readers therefore stop at a cut. Each commit spreads the text of the latest cut over the metadata
/// of as many offsets as it needs, as <see cref="CutFragment"/>s:
/// <code>
/// TOPIC:OFFSET,OFFSET;TOPIC:OFFSET;$
/// </code>
/// The result topic comes first, then the task's inputs, then their inputs.
/// </remarks>
/// <param name="Number">Grows with each cut. Cut 0 only says where the results began, and has no inputs.</param>
/// <param name="Topics">The end offsets of each topic, indexed by partition.</param>
internal sealed record ResultCut(long Number, IReadOnlyList<(string Topic, long[] Ends)> Topics)
{
    private const string EndMark = "$";

    /// <summary>Whether the results are complete for some input. False until the task has first caught up.</summary>
    public bool HasInputs => Number > 0;

    /// <summary>False if the task has too few offsets to hold all topics, so that the last ones are missing.</summary>
    public bool IsComplete { get; init; } = true;

    /// <returns>Null if no offset has a cut.</returns>
    public static ResultCut? FindLatest(IEnumerable<CommittedOffset> offsets)
    {
        var latest = offsets.Select(offset => CutFragment.Read(offset.Metadata))
            .OfType<CutFragment>()
            .GroupBy(fragment => fragment.Number)
            .MaxBy(fragments => fragments.Key);
        if (latest is null)
        {
            return null;
        }

        var entries = CutFragment.Join(latest).Split(';');
        return new ResultCut(latest.Key, [.. entries[..^1].Select(ParseTopic)]) { IsComplete = entries[^1] == EndMark };
    }

    /// <returns>Null if the cut does not cover the topic.</returns>
    public long[]? FindEnds(string topic) => Topics.FirstOrDefault(entry => entry.Topic == topic).Ends;

    /// <returns>Null if the cut does not cover the partition's topic; 0 for a partition that was added later.</returns>
    public long? FindEnd(TopicPartition partition) =>
        FindEnds(partition.Topic)?.ElementAtOrDefault(partition.Partition);

    public bool HasSameEnds(ResultCut other) =>
        Topics.Count == other.Topics.Count
        && Topics.All(entry => other.FindEnds(entry.Topic)?.SequenceEqual(entry.Ends) == true);

    /// <summary>Writes the number even if no topic fits, so that readers do not stay at an earlier cut.</summary>
    /// <returns>The first offsets, each with a fragment. They must be committed together.</returns>
    public IEnumerable<KeyValuePair<TopicPartition, CommittedOffset>> SpreadOver(
        IEnumerable<KeyValuePair<TopicPartition, CommittedOffset>> offsets)
    {
        var topics = Topics.Select(entry => $"{entry.Topic}:{string.Join(',', entry.Ends)};");
        var text = string.Concat(topics.Append(IsComplete ? EndMark : ""));
        var start = 0;
        foreach (var (partition, offset) in offsets)
        {
            var fragment = CutFragment.Fit(Number, text, start, offset.Metadata);
            yield return KeyValuePair.Create(partition, offset with { Metadata = fragment.AppendTo(offset.Metadata) });
            start += fragment.Text.Length;
            if (start == text.Length)
            {
                yield break;
            }
        }
    }

    private static (string Topic, long[] Ends) ParseTopic(string text)
    {
        var parts = text.Split(':');
        return (parts[0], Array.ConvertAll(parts[1].Split(','), ParseNumber));
    }

    private static long ParseNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
