using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Keeps each application's safe position in the progress of one of its repartition topics. The next supervisor cannot
/// find one by itself while the application's results lag, which is when it needs one.
/// </summary>
internal sealed class SavedRewindPoints
{
    /// <summary>Limits the writes to the metadata. An older position only causes more repeats.</summary>
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(10);

    private long _savedAt;

    /// <returns>The offsets of the group's inputs; null if none are saved.</returns>
    public static Dictionary<TopicPartition, long>? Find(TrackedGroup group, IEnumerable<MirrorTopic> topics)
    {
        var progress = FindHolder(group, topics)?.Progress;

        // A point from before a cutover and its failback would repeat all work since.
        if (progress?.RewindPoint is not { } point || point.SwitchedAtMs != progress.SwitchedAtMs)
        {
            return null;
        }

        return ToOffsets(point);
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

            var saved = Find(group, [topic]);
            var point = CreatePoint(group, topic);
            if (saved is null || (isDue && !saved.ToHashSet().SetEquals(ToOffsets(point))))
            {
                await context.UpdateProgressAsync([topic], progress => progress.RewindPoint = point, cancellation);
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

    private static Dictionary<TopicPartition, long> ToOffsets(MirrorTopicProgress.GroupPosition point) =>
        point.Inputs.ToDictionary(input => new TopicPartition(input.Topic, input.Partition), input => input.Offset);

    private static MirrorTopicProgress.GroupPosition CreatePoint(TrackedGroup application, MirrorTopic topic)
    {
        var inputs =
            from offset in application.SafePosition!
            where !application.RepartitionTopics.Contains(offset.Key.Topic)
            select new MirrorTopicProgress.InputOffset
            {
                Topic = offset.Key.Topic,
                Partition = offset.Key.Partition,
                Offset = offset.Value.Offset,
            };
        return new() { SwitchedAtMs = topic.Progress.SwitchedAtMs, Inputs = [.. inputs] };
    }
}
