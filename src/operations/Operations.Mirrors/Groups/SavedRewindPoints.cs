using System.Text.Json;
using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Keeps each application's safe position in a mark of one of its repartition topics. The next supervisor cannot find
/// one by itself while the application's results lag, which is when it needs one.
/// </summary>
internal sealed class SavedRewindPoints
{
    private const string Mark = "rewind.point";
    private const int MaxMarkLength = 32_000;

    /// <summary>Limits the writes to the metadata. An older position only causes more repeats.</summary>
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(10);

    private long _savedAt;

    /// <returns>The offsets of the group's inputs; null if none are saved.</returns>
    public static Dictionary<TopicPartition, long>? Find(TrackedGroup group, IEnumerable<MirrorTopic> topics)
    {
        if (FindHolder(group, topics) is not { } topic || !topic.Marks.TryGetValue(Mark, out var text))
        {
            return null;
        }

        var point = JsonSerializer.Deserialize<Point>(text)!;
        if (point.LastCutover != topic.Marks.GetValueOrDefault(MirrorMarks.SwitchedAt))
        {
            return null;
        }

        var offsets =
            from input in point.Offsets
            from offset in input.Value
            select (new TopicPartition(input.Key, offset.Key), offset.Value);
        return offsets.ToDictionary();
    }

    public async Task SaveAsync(MirrorContext context, IEnumerable<TrackedGroup> groups, CancellationToken cancellation)
    {
        var isDue = context.Time.GetElapsedTime(_savedAt) >= SaveInterval;
        foreach (var group in groups.Where(group => group.SafePosition is not null))
        {
            if (FindHolder(group, context.FindLatestTopics()) is not { State: MirrorState.Following } topic)
            {
                continue;
            }

            var saved = topic.Marks.GetValueOrDefault(Mark);
            var text = FormatPoint(group, topic);
            if (text != saved && (isDue || saved is null))
            {
                await context.MarkTopicsAsync([topic], Mark, text, cancellation);
            }
        }

        if (isDue)
        {
            _savedAt = context.Time.GetTimestamp();
        }
    }

    private static MirrorTopic? FindHolder(TrackedGroup group, IEnumerable<MirrorTopic> topics) => topics
        .IntersectBy(group.RepartitionTopics, topic => topic.Name)
        .MinBy(topic => topic.Name, StringComparer.Ordinal);

    /// <returns>Null if the group reads too many partitions for a mark.</returns>
    private static string? FormatPoint(TrackedGroup group, MirrorTopic topic)
    {
        var inputs = group.SafePosition!.GroupBy(offset => offset.Key.Topic)
            .ExceptBy(group.RepartitionTopics, input => input.Key);
        var offsets = inputs.ToDictionary(
            input => input.Key,
            input => input.ToDictionary(offset => offset.Key.Partition, offset => offset.Value.Offset));
        var text = JsonSerializer.Serialize(new Point(topic.Marks.GetValueOrDefault(MirrorMarks.SwitchedAt), offsets));
        return text.Length <= MaxMarkLength ? text : null;
    }

    /// <param name="LastCutover">A point from before a cutover and its failback would repeat all work since.</param>
    private sealed record Point(string? LastCutover, Dictionary<string, Dictionary<int, long>> Offsets);
}
