using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors.Positions;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>One pass that copies group offsets for a set of topics from the source. Not thread-safe.</summary>
/// <remarks>
/// Callers read this cluster first, then the source, and then write. A write is skipped if the offset has changed since
/// it was read here, so an older reading of the source never replaces a newer one.
/// </remarks>
internal sealed class OffsetTransfer(MirrorContext context, IEnumerable<MirrorTopic> topics)
{
    public const string ShareType = "share";

    /// <summary>Bounds the size of requests.</summary>
    public const int MaxGroupsPerRequest = 200;

    public static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<string, IReadOnlyList<long>?> _commonEnds = [];
    private readonly Dictionary<string, MirrorTopic> _topics = topics.ToDictionary(topic => topic.Name);
    private Dictionary<string, Guid>? _sourceIds;

    /// <summary>
    /// The end offsets of topics that are sealed, and have no <see cref="MirrorTopic.SwitchOffsets"/> yet.
    /// </summary>
    public IReadOnlyDictionary<TopicPartition, long> SealedEndOffsets { get; private init; } =
        new Dictionary<TopicPartition, long>();

    public List<MirrorNote> Notes { get; } = [];

    /// <summary>The errors of groups that could not be read or written.</summary>
    public Dictionary<string, ClientException> Errors { get; } = [];

    /// <summary>The groups that have committed in both clusters since the last pass, with the topic.</summary>
    public HashSet<(string Group, string Topic)> CommittedOnBothSides { get; } = [];

    public static string SubjectOf(string group) => $"group {group}";

    /// <summary>
    /// Creates a transfer for all topics, except those in a forced cutover without final end offsets.
    /// </summary>
    /// <param name="sealedTopics">The topics of a cutover, with their final ends.</param>
    public static OffsetTransfer OfAllTopics(MirrorContext context, IReadOnlyList<MirrorTopic> sealedTopics)
    {
        var unforcedTopics = context.Topics.Where(topic => !topic.IsBeingForced());
        var ends =
            from topic in sealedTopics
            from partition in topic.Partitions
            select (new TopicPartition(topic.Name, partition.Partition), partition.EndOffset);
        return new(context, sealedTopics.UnionBy(unforcedTopics, topic => topic.Name))
        {
            SealedEndOffsets = ends.ToDictionary(),
        };
    }

    /// <summary>Splits groups into chunks that contain only share groups or only consumer groups.</summary>
    public static IEnumerable<(GroupListing[] Groups, bool AreShare)> ChunkGroupsByKind(
        IEnumerable<GroupListing> listed) =>
        listed.Where(group => group.Id.Length > 0)
            .GroupBy(group => group.Type.Equals(ShareType, StringComparison.OrdinalIgnoreCase))
            // Share groups go one at a time. Their start offsets are written without compare-and-set, so the time
            // between reading and writing must be short.
            .SelectMany(kind => kind.Chunk(kind.Key ? 1 : MaxGroupsPerRequest).Select(chunk => (chunk, kind.Key)));

    /// <summary>The topics of this pass in which a group has offsets.</summary>
    public IEnumerable<MirrorTopic> TopicsOf(LocalGroup group) =>
        group.Offsets.Keys.Select(partition => partition.Topic)
            .Distinct()
            .Select(_topics.GetValueOrDefault)
            .OfType<MirrorTopic>();

    /// <summary>
    /// The offset up to which both clusters have the same records; null for a partition that does not come from the
    /// source.
    /// </summary>
    public long? FindCommonEndOffset(TopicPartition partition)
    {
        if (!_topics.TryGetValue(partition.Topic, out var topic) || partition.Partition >= topic.PartitionCount)
        {
            return null;
        }

        if (!_commonEnds.TryGetValue(topic.Name, out var ends))
        {
            ends = context.CommonEnds(topic);
            _commonEnds[topic.Name] = ends;
        }

        if (SealedEndOffsets.TryGetValue(partition, out var end))
        {
            return end;
        }

        if (ends is null)
        {
            return long.MaxValue;
        }

        if (partition.Partition < ends.Count)
        {
            return ends[partition.Partition];
        }

        // The partition was added locally after the cutover. It matters only during failback, which creates it in the
        // source and reads the offsets there.
        return topic.State == MirrorState.Switched ? null : 0;
    }

    /// <summary>Whether this pass belongs to a forced cutover of the partition.</summary>
    public bool IsBeingForced(TopicPartition partition) =>
        SealedEndOffsets.ContainsKey(partition) && _topics[partition.Topic].IsBeingForced();

    public PartitionBounds BoundsOf(TopicPartition partition, long start) =>
        new(start, Math.Max(start, FindCommonEndOffset(partition) ?? 0), _topics[partition.Topic].HasFlowedBack());

    /// <summary>Reads local groups and runs a pass over them. Repeats for the groups that the pass returns.</summary>
    public async Task RepeatAsync(
        IEnumerable<string> groups,
        bool areShare,
        Func<List<LocalGroup>, Task<List<string>>> pass,
        CancellationToken cancellation)
    {
        var groupsToRetry = await pass(await ReadLocalGroupsAsync(groups, areShare, cancellation));
        while (groupsToRetry.Count > 0)
        {
            await Task.Delay(RetryBackoff, context.Time, cancellation);
            groupsToRetry = await pass(await ReadLocalGroupsAsync(groupsToRetry, areShare, cancellation));
        }
    }

    /// <summary>
    /// Returns the ids of the mirrored topics that still exist in the source. A recreated topic is excluded, because
    /// its offsets do not match the local records.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, Guid>> SourceIdsAsync(CancellationToken cancellation)
    {
        if (_sourceIds is null)
        {
            var described = await context.Source.Admin.DescribeTopicsAsync(_topics.Keys, cancellation: cancellation)
                .ConfigureAwait(false);
            if (described.Errors.Values.Any(
                error => error.Code is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.TopicAuthorizationFailed)))
            {
                described.ThrowIfFailed();
            }

            if (_topics.Values.Any(topic => topic.SourceTopicId == Guid.Empty))
            {
                await context.CheckSourceAsync(cancellation).ConfigureAwait(false);
            }

            _sourceIds = described.Values
                .Where(pair => MatchesSourceId(_topics[pair.Key], pair.Value.Id))
                .ToDictionary(pair => pair.Key, pair => pair.Value.Id);
        }

        return _sourceIds;

        static bool MatchesSourceId(MirrorTopic topic, Guid id) =>
            topic.SourceTopicId == Guid.Empty || topic.SourceTopicId == id;
    }

    public Task<List<LocalGroup>> ReadLocalGroupsAsync(
        IEnumerable<string> groups, bool areShare, CancellationToken cancellation) =>
        LocalGroup.ReadAsync(context.Own.Admin, groups, areShare, Errors, cancellation);

    /// <summary>The offsets that are committed on the source by now. Open transactions are not waited for.</summary>
    public async Task<Dictionary<string, Dictionary<TopicPartition, CommittedOffset>>> ReadSourceAsync(
        IEnumerable<string> groups, bool areShare, CancellationToken cancellation)
    {
        var source = context.Source.Admin;
        var listing = areShare
            ? source.ListShareOffsetsAsync(groups, cancellation)
            : source.ListGroupOffsetsAsync(groups, cancellation: cancellation);
        var found = CollectErrorsAndGetValues(await listing.ConfigureAwait(false));
        var ids = await SourceIdsAsync(cancellation).ConfigureAwait(false);
        return found.ToDictionary(
            group => group.Key,
            group => group.Value.Where(
                pair => ids.ContainsKey(pair.Key.Topic) && FindCommonEndOffset(pair.Key) is not null)
                .ToDictionary());
    }

    /// <param name="source">The source offsets by group, only for partitions that come from the source.</param>
    /// <param name="held">
    /// For each group whose newest offsets are delayed, the offsets whose output is mirrored.
    /// </param>
    /// <returns>The groups that need another pass, because they changed here meanwhile.</returns>
    public async Task<List<string>> WriteAsync(
        IEnumerable<LocalGroup> groups, Dictionary<string, Dictionary<TopicPartition, CommittedOffset>> source,
        Dictionary<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>> held, CancellationToken cancellation)
    {
        var changes = new Dictionary<string, List<MirroredOffsetChange>>();
        var groupsToRetry = new List<string>();
        var areShare = false;
        var starts = await PartitionOffsets.FindAsync(
            context.Own,
            [.. held.Keys.SelectMany(group => source[group].Keys).Distinct()],
            OffsetSpec.Earliest,
            cancellation);
        foreach (var group in groups.Where(group => source.GetValueOrDefault(group.Id) is { Count: > 0 }))
        {
            areShare = group.IsShare;
            if (group.IsOfOtherKind)
            {
                AddWarning(
                    group.Id,
                    $"Its offsets are not copied: this cluster has a {group.Stored.Type} group with this id. Delete that group.");
                continue;
            }

            var (groupChanges, movedOffsets) =
                PrepareChanges(group, source[group.Id], held.GetValueOrDefault(group.Id), starts);
            if (group.IsShare && movedOffsets.Count > 0)
            {
                if (!await TryRecordFirstCopiesAsync(group, groupChanges, cancellation))
                {
                    groupsToRetry.Add(group.Id);
                    continue;
                }

                if (Errors.ContainsKey(group.Id) || !await TryMoveSharesAsync(group, movedOffsets, cancellation))
                {
                    continue;
                }
            }

            if (groupChanges.Count > 0)
            {
                changes[group.Id] = groupChanges;
            }
        }

        return [.. groupsToRetry, .. await ApplyChangesAsync(changes, areShare, cancellation).ConfigureAwait(false)];
    }

    /// <summary>Sets a group's offsets, and preserves their metadata and recorded source offsets.</summary>
    /// <inheritdoc cref="WriteAsync" path="/returns"/>
    public async Task<List<string>> CorrectAsync(
        LocalGroup group, Dictionary<TopicPartition, long> offsets, CancellationToken cancellation)
    {
        if (offsets.Count == 0)
        {
            return [];
        }

        if (group.IsShare && !await TryMoveSharesAsync(group, offsets, cancellation))
        {
            return [];
        }

        var changes = new List<MirroredOffsetChange>();
        foreach (var (partition, offset) in offsets)
        {
            var former = group.Offsets.GetValueOrDefault(partition)
                ?? group.Stored.Offsets.GetValueOrDefault(partition);
            if (former is not null)
            {
                var change = CreateChange(group, partition, new(offset, former.Metadata), former.SourceOffset);
                changes.Add(change with { IsCopied = former.IsCopied });
            }
            else
            {
                changes.Add(CreateChange(group, partition, new(offset), sourceOffset: -1));
            }
        }

        return await ApplyChangesAsync(new() { [group.Id] = changes }, group.IsShare, cancellation);
    }

    public void ThrowIfFailed()
    {
        if (Errors.Values.FirstOrDefault() is { } error)
        {
            throw new ClientException(error.Code, error.Message, error);
        }
    }

    /// <summary>Throws if a group could not be read or written, or if its offsets stay pending.</summary>
    public void ThrowIfIncomplete()
    {
        ThrowIfFailed();
        if (Notes is [var note, ..])
        {
            throw new ClientException(ErrorCode.OffsetNotAvailable, $"{note.Subject}: {note.Text}");
        }
    }

    private (List<MirroredOffsetChange> Changes, Dictionary<TopicPartition, long> MovedOffsets) PrepareChanges(
        LocalGroup group,
        Dictionary<TopicPartition, CommittedOffset> source,
        IReadOnlyDictionary<TopicPartition, CommittedOffset>? released,
        IReadOnlyDictionary<TopicPartition, long> starts)
    {
        var changes = new List<MirroredOffsetChange>();
        var movedOffsets = new Dictionary<TopicPartition, long>();
        foreach (var (partition, sourceOffset) in source)
        {
            var localOffset = group.Offsets.GetValueOrDefault(partition);
            var limit = FindCommonEndOffset(partition)!.Value;
            CommittedOffset? safeOffset = (released ?? source).TryGetValue(partition, out var found) ? found : null;
            var bounds = BoundsOf(partition, Math.Min(starts.GetValueOrDefault(partition), limit));
            var offset = PositionRule.Choose(sourceOffset.Offset, safeOffset?.Offset, localOffset?.Offset, bounds);
            var next = new CommittedOffset(offset, safeOffset?.Metadata ?? localOffset?.Metadata ?? "");
            var decision = OffsetChoice.Choose(localOffset, sourceOffset, next, limit);
            if (decision == OffsetDecision.Keep)
            {
                continue;
            }

            // For a share group, the stored entry always tracks the source's offset. The group's actual start offset
            // is kept by the share coordinator.
            CommittedOffset? noted = group.IsShare ? new(Math.Min(sourceOffset.Offset, limit)) : null;
            changes.Add(
                CreateChange(group, partition, decision == OffsetDecision.Take ? next : noted, sourceOffset.Offset));
            if (decision == OffsetDecision.Take && next.Offset != localOffset?.Offset)
            {
                movedOffsets[partition] = next.Offset;
            }

            if (decision == OffsetDecision.Note && IsCommittedOnBothSides(partition, localOffset!, sourceOffset))
            {
                CommittedOnBothSides.Add((group.Id, partition.Topic));
            }
        }

        return (changes, movedOffsets);
    }

    /// <summary>
    /// Records a share group's first start offsets before they are set. A start offset without such a record counts as
    /// this cluster's own, and is never replaced. A cutover or a crash between the two writes must not leave one.
    /// </summary>
    /// <remarks>
    /// The record follows the source for as long as the start offset cannot be set, because a forced cutover uses it.
    /// The caller sends the changes again afterwards, because an older coordinator takes none for a missing group. A
    /// current one skips them then, which costs one more pass.
    /// </remarks>
    /// <returns>False if the group or a topic has changed meanwhile.</returns>
    private async Task<bool> TryRecordFirstCopiesAsync(
        LocalGroup group, List<MirroredOffsetChange> changes, CancellationToken cancellation)
    {
        var firstCopies = changes.FindAll(
            change => change.Former is null || !group.Offsets.ContainsKey(new(change.Topic.Name, change.Partition)));
        if (firstCopies.Count == 0)
        {
            return true;
        }

        var changedGroups = await ApplyChangesAsync(new() { [group.Id] = firstCopies }, areShare: true, cancellation);
        return changedGroups.Count == 0;
    }

    private bool IsCommittedOnBothSides(TopicPartition partition, MirroredOffset local, CommittedOffset source)
    {
        var hasSourceMoved = local.SourceOffset >= 0 || source.Offset > local.Offset;

        // During failback the source's offsets move because the mirror commits them.
        return local.Offset != source.Offset
            && hasSourceMoved
            && _topics[partition.Topic].State is not (MirrorState.Returning or MirrorState.HandingBack);
    }

    private async Task<bool> TryMoveSharesAsync(
        LocalGroup group, Dictionary<TopicPartition, long> starts, CancellationToken cancellation)
    {
        var moved =
            await context.Own.Admin.AlterShareOffsetsAsync(group.Id, starts, cancellation).ConfigureAwait(false);
        switch (moved.Errors.Values.FirstOrDefault())
        {
            case null:
                return true;
            case { Code: ErrorCode.NonEmptyGroup } when starts.Keys.All(
                partition => _topics[partition.Topic].IsBeingForced()):
                // The coordinator has yet to learn of the cutover.
                await Task.Delay(RetryBackoff, context.Time, cancellation);
                return await TryMoveSharesAsync(group, starts, cancellation);
            case { Code: ErrorCode.NonEmptyGroup }:
                AddWarning(
                    group.Id,
                    $"Its start offsets in {string.Join(", ", starts.Keys.Select(key => key.Topic).Distinct())} are pending while it "
                        + "has members in this cluster. Stop them all for a moment.");
                return false;
            case var error:
                Errors[group.Id] = error;
                return false;
        }
    }

    private MirroredOffsetChange CreateChange(
        LocalGroup group, TopicPartition partition, CommittedOffset? next, long sourceOffset) =>
        new(_topics[partition.Topic], partition.Partition, group.Stored.Offsets.GetValueOrDefault(partition), next, sourceOffset);

    private async Task<List<string>> ApplyChangesAsync(
        Dictionary<string, List<MirroredOffsetChange>> changes, bool areShare, CancellationToken cancellation)
    {
        var written = await context.Own.Admin.CopyGroupOffsetsAsync(
            changes.Keys, areShare, group => changes[group], cancellation)
            .ConfigureAwait(false);
        // Retry only if a skipped change may have set an offset. Merely recording the source offset is not worth a
        // retry.
        return [.. CollectErrorsAndGetValues(written)
            .Where(pair => pair.Value.Skipped > 0 && changes[pair.Key].Exists(change => change.Next is not null))
            .Select(pair => pair.Key)];
    }

    private void AddWarning(string group, string text) => Notes.Add(new(SubjectOf(group), text, IsWarning: true));

    private IReadOnlyDictionary<string, T> CollectErrorsAndGetValues<T>(Results<string, T> results) =>
        LocalGroup.CollectErrorsAndGetValues(results, Errors);
}
