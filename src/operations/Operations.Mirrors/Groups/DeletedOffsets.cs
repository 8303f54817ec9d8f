using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>Notices offsets that were deleted in this cluster, and that the mirror copies again. No I/O.</summary>
/// <remarks>They must come back: a group without offsets would skip or repeat records after a failover.</remarks>
internal sealed class DeletedOffsets
{
    private static readonly TimeSpan NoteRetention = TimeSpan.FromHours(1);

    /// <summary>By group, the ids of the topics in which it had offsets here during the last round.</summary>
    private readonly Dictionary<string, HashSet<Guid>> _topicsByGroup = [];

    private readonly Dictionary<string, long> _deletionTimesByGroup = [];

    /// <param name="source">The source's offsets, by group.</param>
    public void Track(
        MirrorContext context,
        IEnumerable<LocalGroup> groups,
        Dictionary<string, Dictionary<TopicPartition, CommittedOffset>> source)
    {
        var topicIds = context.Topics.ToDictionary(topic => topic.Name, topic => topic.Id);
        foreach (var group in groups)
        {
            var local = FindTopicIds(group.Offsets.Keys);
            var atSource = FindTopicIds((source.GetValueOrDefault(group.Id) ?? []).Keys);
            var earlier = _topicsByGroup.GetValueOrDefault(group.Id) ?? [];
            if (earlier.Except(local).Any(atSource.Contains))
            {
                _deletionTimesByGroup[group.Id] = context.Time.GetTimestamp();
            }

            _topicsByGroup[group.Id] = local;
        }

        HashSet<Guid> FindTopicIds(IEnumerable<TopicPartition> partitions) =>
        [
            .. partitions.Select(partition => partition.Topic)
                .Where(topicIds.ContainsKey)
                .Select(topic => topicIds[topic]),
        ];
    }

    /// <summary>Forgets all other groups, and old deletions.</summary>
    public void Retain(IEnumerable<string> groups, TimeProvider time)
    {
        foreach (var group in _topicsByGroup.Keys.Except(groups).ToList())
        {
            _topicsByGroup.Remove(group);
        }

        var outdated = _deletionTimesByGroup.Where(deletion => time.GetElapsedTime(deletion.Value) > NoteRetention);
        foreach (var (group, _) in outdated.ToList())
        {
            _deletionTimesByGroup.Remove(group);
        }
    }

    public IEnumerable<MirrorNote> CreateNotes() =>
        _deletionTimesByGroup.Keys.Order(StringComparer.Ordinal).Select(group => new MirrorNote(
            OffsetTransfer.SubjectOf(group),
            "Its offsets were deleted here or had expired, and are copied again. To start elsewhere, reset them. "
                + "To be rid of them, first add the group to --exclude-groups."));
}
