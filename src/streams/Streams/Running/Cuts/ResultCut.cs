using System.Globalization;
using System.Text;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// A consistent cut through the topics of a <see cref="SingleTask"/>: the records of its result topic below these
/// offsets are the complete results of the input records below these offsets.
/// </summary>
/// <remarks>
/// The markers of one transaction reach its partitions at different times, so the last stable offsets can show a part
/// of a commit. Readers therefore stop at a cut. Each commit adds the latest cut to the metadata of one of its offsets:
/// <code>
/// cut=NUMBER;TOPIC:OFFSET,OFFSET;TOPIC:OFFSET
/// </code>
/// The result topic comes first, then the task's inputs, then their inputs. Topics that do not fit are left out.
/// </remarks>
/// <param name="Number">Grows with each cut. Cut 0 only says where the results began, and has no inputs.</param>
/// <param name="Topics">The end offsets of each topic, indexed by partition.</param>
internal sealed record ResultCut(long Number, IReadOnlyList<(string Topic, long[] Ends)> Topics)
{
    private const string Prefix = "cut=";

    /// <summary>Whether the results are complete for some input. False until the task has first caught up.</summary>
    public bool HasInputs => Number > 0;

    /// <returns>Null if no offset has a cut.</returns>
    public static ResultCut? FindLatest(IEnumerable<CommittedOffset> offsets) => offsets
        .SelectMany(offset => offset.Metadata.Split(' '))
        .Where(entry => entry.StartsWith(Prefix, StringComparison.Ordinal))
        .Select(entry => Parse(entry[Prefix.Length..]))
        .MaxBy(cut => cut.Number);

    /// <returns>Null if the cut does not cover the topic.</returns>
    public long[]? FindEnds(string topic) => Topics.FirstOrDefault(entry => entry.Topic == topic).Ends;

    /// <returns>Null if the cut does not cover the partition's topic; 0 for a partition that was added later.</returns>
    public long? FindEnd(TopicPartition partition) =>
        FindEnds(partition.Topic)?.ElementAtOrDefault(partition.Partition);

    public bool HasSameEnds(ResultCut other) =>
        Topics.Count == other.Topics.Count
        && Topics.All(entry => other.FindEnds(entry.Topic)?.SequenceEqual(entry.Ends) == true);

    /// <summary>Writes the number even if no topic fits, so that readers do not stay at an earlier cut.</summary>
    public CommittedOffset AddTo(CommittedOffset offset)
    {
        var metadata = new StringBuilder(offset.Metadata).Append(CultureInfo.InvariantCulture, $" {Prefix}{Number}");
        foreach (var (topic, ends) in Topics)
        {
            var entry = $";{topic}:{string.Join(',', ends)}";
            if (metadata.Length + entry.Length > TaskTimes.MaxLength)
            {
                break;
            }

            metadata.Append(entry);
        }

        return offset with { Metadata = metadata.ToString() };
    }

    private static ResultCut Parse(string text)
    {
        var entries = text.Split(';');
        return new ResultCut(ParseNumber(entries[0]), [.. entries.Skip(1).Select(ParseTopic)]);
    }

    private static (string Topic, long[] Ends) ParseTopic(string text)
    {
        var parts = text.Split(':');
        return (parts[0], Array.ConvertAll(parts[1].Split(','), ParseNumber));
    }

    private static long ParseNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
