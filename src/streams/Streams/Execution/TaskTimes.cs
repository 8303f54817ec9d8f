using System.Globalization;
using System.Text;

namespace Milena.Streams;

/// <summary>Writes the times that a task has reached beside the offsets that it commits, so that it goes on with them elsewhere: no window closes twice, and what was late stays late.</summary>
/// <remarks>
/// The text is <c>time=1700000000000 partition=1699999998000 step:time=1699999995000 store:closed=1699999990000 0.3:sent=1699999997000</c>.
/// What is left out has the time of the task. Anything else, such as the text of another library, is no time. A watermark stands as a step with the
/// name of its topic, and <c>0.3:sent</c> is the writer 3 of the <see cref="TimedTopic"/> 0, which is left out unless it is ahead of the watermark.
/// </remarks>
internal static class TaskTimes
{
    private const string StreamTime = "time";
    private const string PartitionTime = "partition";
    private const string OfStep = ":time";
    private const string Closed = ":closed";
    private const string Sent = ":sent";

    /// <summary>Brokers take 4096 bytes by default, and refuse the offset too if there are more.</summary>
    private const int MaxLength = 4000;

    /// <param name="partitionTimeMs">The latest time of the partition whose offset it is.</param>
    public static string Write(TaskContext context, long partitionTimeMs)
    {
        var text = new StringBuilder(Part(StreamTime, context.StreamTimeMs));
        if (partitionTimeMs != context.StreamTimeMs)
        {
            text.Append(' ').Append(Part(PartitionTime, partitionTimeMs));
        }

        var others = context.StepTimes.Besides(context.StreamTimeMs).Select(step => Part(step.Key + OfStep, step.Value)).Concat(context.EmittedUntilMs.Select(store => Part(store.Key + Closed, store.Value)));
        var writers =
            context.Watermarks.All.SelectMany(one => one.Ahead.Select(writer => Part($"{one.Topic.Number}.{writer.Key}{Sent}", writer.Value)));
        foreach (var part in others.Concat(writers).Where(part => text.Length + 1 + part.Length <= MaxLength))
        {
            text.Append(' ').Append(part);
        }

        return text.ToString();
    }

    /// <summary>Takes over what is later than that which the task knows.</summary>
    /// <returns>The latest time of the partition whose offset it is; -1 where it is not known.</returns>
    public static long Read(string text, TaskContext context)
    {
        var (streamTimeMs, partitionTimeMs) = (-1L, (long?)null);
        var steps = new Dictionary<string, long>();
        foreach (var (name, time) in Parts(text))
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
            else if (name.EndsWith(OfStep, StringComparison.Ordinal))
            {
                steps[name[..^OfStep.Length]] = time;
            }
            else if (name.EndsWith(Closed, StringComparison.Ordinal))
            {
                var store = name[..^Closed.Length];
                context.EmittedUntilMs[store] = Math.Max(context.EmittedUntilMs.GetValueOrDefault(store, long.MinValue), time);
            }
            else if (name.EndsWith(Sent, StringComparison.Ordinal) && name[..^Sent.Length].Split('.') is [var topic, var number]
                && int.TryParse(number, CultureInfo.InvariantCulture, out var writer))
            {
                context.Watermarks.All.FirstOrDefault(one => one.Topic.Number.ToString(CultureInfo.InvariantCulture) == topic)?.Hear(writer, time);
            }
        }

        context.StepTimes.Take(streamTimeMs, steps);
        return partitionTimeMs ?? streamTimeMs;
    }

    /// <summary>How far another task was with the partition whose offset it is.</summary>
    /// <param name="topic">Null unless the partition is of such a topic.</param>
    /// <returns>The partition's time or its watermark, and the time of the task; -1 where they are not known.</returns>
    public static (long ReachedMs, long LatestMs) Reached(string text, TimedTopic? topic)
    {
        var times = Parts(text).DistinctBy(part => part.Name).ToDictionary();
        var latestMs = times.GetValueOrDefault(StreamTime, -1);
        return (times.GetValueOrDefault(topic is null ? PartitionTime : Uri.EscapeDataString(topic.Name) + OfStep, latestMs), latestMs);
    }

    private static IEnumerable<(string Name, long TimeMs)> Parts(string text)
    {
        foreach (var part in text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            var at = part.IndexOf('=', StringComparison.Ordinal);
            if (at >= 0 && long.TryParse(part.AsSpan(at + 1), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var time))
            {
                yield return (part[..at], time);
            }
        }
    }

    private static string Part(string name, long time) => string.Create(CultureInfo.InvariantCulture, $"{name}={time}");
}
