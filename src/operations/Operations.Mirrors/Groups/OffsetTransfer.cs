using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>A group in this cluster.</summary>
/// <param name="Offsets">Those of <paramref name="Stored"/>; for a share group its start offsets, with what was noted about them.</param>
internal sealed record GroupHere(string Id, bool IsShare, MirroredGroup Stored, IReadOnlyDictionary<TopicPartition, MirroredOffset> Offsets)
{
    /// <summary>Whether the id belongs to a group here that cannot take the source's offsets.</summary>
    public bool IsOfOtherKind => Stored.Type.Length > 0 && IsShare != (Stored.Type == OffsetTransfer.ShareType);
}

/// <summary>One pass that brings offsets of some topics from the source. Not thread-safe.</summary>
/// <remarks>
/// Callers read this cluster first, then the source, and then write. A write is skipped if the offset has changed since it was read here, so an
/// older reading of the source never replaces a newer one.
/// </remarks>
internal sealed class OffsetTransfer(MirrorContext context, IEnumerable<MirrorTopic> topics)
{
    public const string ShareType = "share";

    /// <summary>Bounds the size of requests.</summary>
    public const int GroupsAtOnce = 200;

    private readonly Dictionary<string, MirrorTopic> _topics = topics.ToDictionary(topic => topic.Name);
    private Dictionary<string, Guid>? _sourceIds;

    /// <summary>The end offsets of topics that are sealed, and have no <see cref="MirrorTopic.SwitchOffsets"/> yet.</summary>
    public IReadOnlyDictionary<TopicPartition, long>? Ends { get; init; }

    public List<MirrorNote> Notes { get; } = [];

    /// <summary>The errors of groups that could not be read or written.</summary>
    public Dictionary<string, ClientException> Errors { get; } = [];

    /// <summary>The groups that have committed in both clusters since the last pass, with the topic.</summary>
    public HashSet<(string Group, string Topic)> OnBothSides { get; } = [];

    public static string SubjectOf(string group) => $"group {group}";

    /// <summary>The offset up to which both clusters have the same records; null for a partition that does not come from the source.</summary>
    public long? LimitOf(TopicPartition partition) =>
        !_topics.TryGetValue(partition.Topic, out var topic) || partition.Partition >= topic.PartitionCount ? null
        : Ends is not null ? Ends[partition]
        : topic.CommonEnds() is not { } ends ? long.MaxValue
        : partition.Partition < ends.Count ? ends[partition.Partition]
        : topic.State == MirrorState.Switched ? null
        // The way back adds the partition to the source, and reads the offsets there.
        : 0;

    /// <summary>The ids of the topics that the source still has. Offsets in a new topic of the same name do not fit the records here.</summary>
    public async Task<IReadOnlyDictionary<string, Guid>> SourceIdsAsync(CancellationToken cancellation)
    {
        if (_sourceIds is null)
        {
            var described = await context.Source.Admin.DescribeTopicsAsync(_topics.Keys, cancellation: cancellation).ConfigureAwait(false);
            if (described.Errors.Values.Any(error => error.Code is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.TopicAuthorizationFailed)))
            {
                described.ThrowIfFailed();
            }

            if (_topics.Values.Any(topic => topic.SourceTopicId == Guid.Empty))
            {
                await context.CheckSourceAsync(cancellation).ConfigureAwait(false);
            }

            _sourceIds = described.Values.Where(one => _topics[one.Key].SourceTopicId is var id && (id == Guid.Empty || id == one.Value.Id))
                .ToDictionary(one => one.Key, one => one.Value.Id);
        }

        return _sourceIds;
    }

    public async Task<List<GroupHere>> ReadHereAsync(IEnumerable<string> groups, bool areShare, CancellationToken cancellation)
    {
        var stored = Keep(await context.Own.Admin.CopyGroupOffsetsAsync(groups, areShare, null, cancellation).ConfigureAwait(false));
        if (!areShare)
        {
            return [.. stored.Select(group => new GroupHere(group.Key, IsShare: false, group.Value, group.Value.Offsets))];
        }

        var existing = stored.Where(group => group.Value.Type == ShareType).Select(group => group.Key);
        var starts = Keep(await context.Own.Admin.ListShareOffsetsAsync(existing, cancellation).ConfigureAwait(false));
        return
        [
            .. stored.Where(group => !Errors.ContainsKey(group.Key)).Select(group => new GroupHere(
                group.Key,
                IsShare: true,
                group.Value,
                (starts.GetValueOrDefault(group.Key) ?? new Dictionary<TopicPartition, CommittedOffset>()).ToDictionary(
                    start => start.Key, start => WithNote(start.Value.Offset, group.Value, start.Key)))),
        ];

        static MirroredOffset WithNote(long start, MirroredGroup group, TopicPartition partition) =>
            group.Offsets.TryGetValue(partition, out var note)
                ? new(start, "", note.SourceOffset, IsCopied: note.IsCopied && note.Offset == start, note.IsRead)
                : new(start, "", SourceOffset: -1, IsCopied: false);
    }

    /// <summary>The offsets that are committed on the source by now. Open transactions are not waited for.</summary>
    public async Task<Dictionary<string, Dictionary<TopicPartition, CommittedOffset>>> ReadSourceAsync(
        IEnumerable<string> groups, bool areShare, CancellationToken cancellation)
    {
        var source = context.Source.Admin;
        var found = Keep(await (areShare
            ? source.ListShareOffsetsAsync(groups, cancellation)
            : source.ListGroupOffsetsAsync(groups, cancellation: cancellation)).ConfigureAwait(false));
        var ids = await SourceIdsAsync(cancellation).ConfigureAwait(false);
        return found.ToDictionary(
            group => group.Key, group => group.Value.Where(one => ids.ContainsKey(one.Key.Topic) && LimitOf(one.Key) is not null).ToDictionary());
    }

    /// <param name="source">By group; only partitions that have a limit.</param>
    /// <returns>The groups that need another pass, because they changed here meanwhile.</returns>
    public async Task<List<string>> WriteAsync(
        IEnumerable<GroupHere> groups, Dictionary<string, Dictionary<TopicPartition, CommittedOffset>> source, CancellationToken cancellation)
    {
        var (changes, areShare) = (new Dictionary<string, List<MirroredOffsetChange>>(), false);
        foreach (var group in groups.Where(group => source.GetValueOrDefault(group.Id) is { Count: > 0 }))
        {
            areShare = group.IsShare;
            if (group.IsOfOtherKind)
            {
                Warn(group.Id, $"Its offsets are not copied: this cluster has a {group.Stored.Type} group with this id. Delete that group.");
            }
            else if (await ChangesOfAsync(group, source[group.Id], cancellation).ConfigureAwait(false) is { Count: > 0 } some)
            {
                changes[group.Id] = some;
            }
        }

        return await ApplyAsync(changes, areShare, cancellation).ConfigureAwait(false);
    }

    /// <summary>Moves the offsets that lie beyond <see cref="Ends"/> back to it. The group would otherwise skip the records that come next.</summary>
    /// <inheritdoc cref="WriteAsync" path="/returns"/>
    public async Task<List<string>> CutAsync(IEnumerable<GroupHere> groups, CancellationToken cancellation)
    {
        var again = new List<string>();
        foreach (var group in groups)
        {
            var beyond = group.Offsets.Where(one => one.Value.Offset > LimitOf(one.Key)).ToList();
            var ends = beyond.ToDictionary(one => one.Key, one => LimitOf(one.Key)!.Value);
            if (beyond.Count > 0 && (!group.IsShare || await TryMoveSharesAsync(group, ends, cancellation).ConfigureAwait(false)))
            {
                var changes = beyond.ConvertAll(one =>
                    Change(group, one.Key, new(ends[one.Key], one.Value.Metadata), one.Value.SourceOffset) with { IsCopied = one.Value.IsCopied });
                again.AddRange(await ApplyAsync(new() { [group.Id] = changes }, group.IsShare, cancellation).ConfigureAwait(false));
            }
        }

        return again;
    }

    public void ThrowIfFailed()
    {
        if (Errors.Values.FirstOrDefault() is { } error)
        {
            throw new ClientException(error.Code, error.Message, error);
        }
    }

    private async Task<List<MirroredOffsetChange>> ChangesOfAsync(
        GroupHere group, Dictionary<TopicPartition, CommittedOffset> source, CancellationToken cancellation)
    {
        var (changes, taken) = (new List<MirroredOffsetChange>(), new Dictionary<TopicPartition, long>());
        foreach (var (partition, there) in source)
        {
            var (here, limit) = (group.Offsets.GetValueOrDefault(partition), LimitOf(partition)!.Value);
            var next = new CommittedOffset(Math.Min(there.Offset, limit), there.Metadata);
            var verdict = OffsetChoice.Choose(here, there, limit);
            if (verdict == OffsetVerdict.Keep)
            {
                continue;
            }

            // A share group's record here is always the source's offset: its own is at the share coordinator.
            changes.Add(Change(group, partition, verdict == OffsetVerdict.Take || group.IsShare ? next : null, there.Offset));
            if (verdict == OffsetVerdict.Take && next.Offset != here?.Offset)
            {
                taken[partition] = next.Offset;
            }

            // On the way back the source's offsets move because the mirror commits them.
            if (verdict == OffsetVerdict.Note && here!.Offset != there.Offset && (here.SourceOffset >= 0 || there.Offset > here.Offset)
                && _topics[partition.Topic].State is not (MirrorState.Returning or MirrorState.HandingBack))
            {
                OnBothSides.Add((group.Id, partition.Topic));
            }
        }

        return !group.IsShare || taken.Count == 0 || await TryMoveSharesAsync(group, taken, cancellation).ConfigureAwait(false) ? changes : [];
    }

    private async Task<bool> TryMoveSharesAsync(GroupHere group, Dictionary<TopicPartition, long> starts, CancellationToken cancellation)
    {
        var moved = await context.Own.Admin.AlterShareOffsetsAsync(group.Id, starts, cancellation).ConfigureAwait(false);
        switch (moved.Errors.Values.FirstOrDefault())
        {
            case null:
                return true;
            case { Code: ErrorCode.NonEmptyGroup }:
                Warn(group.Id, $"Its start offsets in {string.Join(", ", starts.Keys.Select(one => one.Topic).Distinct())} cannot be set while it "
                    + "has members in this cluster. Move all members of a share group together.");
                return false;
            case var error:
                Errors[group.Id] = error;
                return false;
        }
    }

    private MirroredOffsetChange Change(GroupHere group, TopicPartition partition, CommittedOffset? next, long sourceOffset) =>
        new(_topics[partition.Topic], partition.Partition, group.Stored.Offsets.GetValueOrDefault(partition), next, sourceOffset);

    private async Task<List<string>> ApplyAsync(Dictionary<string, List<MirroredOffsetChange>> changes, bool areShare, CancellationToken cancellation)
    {
        var written = await context.Own.Admin.CopyGroupOffsetsAsync(changes.Keys, areShare, group => changes[group], cancellation)
            .ConfigureAwait(false);
        // A note that was skipped changes no offset, and is not worth waiting for.
        return [.. Keep(written).Where(one => one.Value.Skipped > 0 && changes[one.Key].Exists(change => change.Next is not null))
            .Select(one => one.Key)];
    }

    private void Warn(string group, string text) => Notes.Add(new(SubjectOf(group), text, IsWarning: true));

    private IReadOnlyDictionary<string, T> Keep<T>(Results<string, T> results)
    {
        // A group that is not found has no offsets.
        foreach (var (group, error) in results.Errors.Where(one => one.Value.Code != ErrorCode.GroupIdNotFound))
        {
            Errors[group] = error;
        }

        return results.Values;
    }
}
