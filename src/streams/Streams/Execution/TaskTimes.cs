using System.Globalization;
using System.Text;

namespace Milena.Streams;

/// <summary>
/// Encodes a task's times in the metadata of its committed offsets. A task that moves resumes with them: no window
/// closes twice, and late records stay late.
/// </summary>
/// <remarks>
/// The metadata is a list of <c>name=milliseconds</c> entries, separated by spaces:
/// <code>
/// time               the task's stream time
/// partition          the time of the offset's partition
/// STEP:time          the time of a step; a watermark is written like a step that has its topic's name
/// STORE:closed       the time up to which the store's closed windows were emitted
/// STORE:rows         the time that the watermark step of a relation has reached in the offset's partition
/// TOPIC.WRITER:sent  the time of one writer of a timed topic, both by number; only if it is ahead of the watermark
/// </code>
/// Omitted values equal the task's stream time. Other content, such as an <see cref="ITaskNote"/> or metadata of
/// another library, is ignored.
/// </remarks>
internal static class TaskTimes
{
    private const string StreamTime = "time";
    private const string PartitionTime = "partition";
    private const string StepSuffix = ":time";
    private const string ClosedSuffix = ":closed";
    private const string RowsSuffix = ":rows";
    private const string SentSuffix = ":sent";

    /// <summary>
    /// By default, brokers accept 4096 bytes of metadata, and reject the whole offset if there is more.
    /// </summary>
    public const int MaxLength = 4000;

    /// <param name="partition">The number of the partition whose offset is being committed.</param>
    /// <param name="partitionTimeMs">The highest timestamp of that partition.</param>
    public static string Write(TaskContext context, int partition, long partitionTimeMs)
    {
        var text = new StringBuilder(FormatEntry(StreamTime, context.StreamTimeMs));
        if (partitionTimeMs != context.StreamTimeMs)
        {
            text.Append(' ').Append(FormatEntry(PartitionTime, partitionTimeMs));
        }

        if (context.Note?.Entry is { Length: > 0 } note && IsFirstPartition(context, partition))
        {
            text.Append(' ').Append(note);
        }

        var steps = context.StepTimes.GetTimesOtherThan(context.StreamTimeMs)
            .Select(step => FormatEntry(step.Key + StepSuffix, step.Value));
        var stores = context.EmittedUntilMs.Select(store => FormatEntry(store.Key + ClosedSuffix, store.Value));
        var rows = context.RowTimes.ListReachedTimes(partition)
            .Select(step => FormatEntry(step.Key + RowsSuffix, step.Value));
        var writers = context.Watermarks.All.SelectMany(FormatWriterTimes);
        var entries = steps.Concat(stores).Concat(rows).Concat(writers);
        if (context.FormatCommitEntry?.Invoke() is { } hostEntry && IsFirstPartition(context, partition))
        {
            entries = entries.Append(hostEntry);
        }

        foreach (var entry in entries)
        {
            if (text.Length + 1 + entry.Length <= MaxLength)
            {
                text.Append(' ').Append(entry);
            }
        }

        return text.ToString();
    }

    /// <summary>Restores the committed times, if they are later than those that the task already has.</summary>
    /// <returns>The time of the partition for which the metadata was committed; -1 if unknown.</returns>
    public static long Read(string text, TaskContext context)
    {
        var streamTimeMs = -1L;
        long? partitionTimeMs = null;
        var steps = new Dictionary<string, long>();
        foreach (var (name, time) in ParseEntries(text))
        {
            if (name == StreamTime)
            {
                streamTimeMs = time;
                context.StreamTimeMs = Math.Max(context.StreamTimeMs, time);
            }
            else if (name == PartitionTime)
            {
                partitionTimeMs = time;
            }
            else if (name.EndsWith(StepSuffix, StringComparison.Ordinal))
            {
                steps[name[..^StepSuffix.Length]] = time;
            }
            else if (name.EndsWith(ClosedSuffix, StringComparison.Ordinal))
            {
                var store = name[..^ClosedSuffix.Length];
                context.EmittedUntilMs[store] = Math.Max(
                    context.EmittedUntilMs.GetValueOrDefault(store, long.MinValue), time);
            }
            else if (name.EndsWith(SentSuffix, StringComparison.Ordinal))
            {
                RestoreWriterTime(name[..^SentSuffix.Length], time, context.Watermarks);
            }
        }

        context.StepTimes.AddCommittedTimes(streamTimeMs, steps);
        return partitionTimeMs ?? streamTimeMs;
    }

    /// <summary>Reads the times that another task committed with a partition's offset.</summary>
    /// <param name="topic">The name of the partition's <see cref="TimedTopic"/>; null if it belongs to none.</param>
    /// <returns>The partition's time or its watermark, and the time of the task; -1 where they are not known.</returns>
    public static (long ReachedMs, long LatestMs) ReadReachedTimes(string text, string? topic)
    {
        var times = ParseEntries(text).DistinctBy(part => part.Name).ToDictionary();
        var latestMs = times.GetValueOrDefault(StreamTime, -1);
        var name = topic is null ? PartitionTime : Uri.EscapeDataString(topic) + StepSuffix;
        return (times.GetValueOrDefault(name, latestMs), latestMs);
    }

    /// <returns>The time that another task has committed for a relation's watermark step; null for none.</returns>
    public static long? ReadRowTime(string text, string store) => ParseEntries(text)
        .Where(entry => entry.Name == store + RowsSuffix)
        .Max(entry => (long?)entry.Value);

    /// <summary>A single task may read a thousand partitions, and one copy of its note is enough.</summary>
    private static bool IsFirstPartition(TaskContext context, int partition) =>
        !context.Queues.Any(queue => queue.Partition.Partition < partition && queue.ProcessedEndOffset is not null);

    private static IEnumerable<string> FormatWriterTimes(Watermark watermark) =>
        watermark.WritersAhead.Select(
            writer => FormatEntry($"{watermark.Topic.Number}.{writer.Key}{SentSuffix}", writer.Value));

    private static void RestoreWriterTime(string topicAndWriter, long timeMs, Watermarks watermarks)
    {
        if (topicAndWriter.Split('.') is not [var topicNumber, var writerNumber]
            || !int.TryParse(writerNumber, CultureInfo.InvariantCulture, out var writer))
        {
            return;
        }

        var watermark = watermarks.All.FirstOrDefault(
            candidate => candidate.Topic.Number.ToString(CultureInfo.InvariantCulture) == topicNumber);
        watermark?.Observe(writer, timeMs);
    }

    public static IEnumerable<(string Name, long Value)> ParseEntries(string text)
    {
        foreach (var part in text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            var separator = part.IndexOf('=', StringComparison.Ordinal);
            if (separator >= 0
                && long.TryParse(
                    part.AsSpan(separator + 1),
                    NumberStyles.AllowLeadingSign,
                    CultureInfo.InvariantCulture,
                    out var time))
            {
                yield return (part[..separator], time);
            }
        }
    }

    public static string FormatEntry(string name, long time) =>
        string.Create(CultureInfo.InvariantCulture, $"{name}={time}");
}
