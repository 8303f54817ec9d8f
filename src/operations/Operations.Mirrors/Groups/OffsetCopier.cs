using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Periodically copies the offsets of the selected groups, so that they survive a loss of the source.
/// </summary>
internal sealed class OffsetCopier : IMirrorCopier
{
    /// <summary>
    /// How long to keep warning about a group that committed in both clusters. The warning must outlast one copy pass
    /// (round), because groups do not commit during every round.
    /// </summary>
    private static readonly TimeSpan WarningRetention = TimeSpan.FromMinutes(2);

    private readonly Dictionary<(string Group, string Topic), long> _commitTimesOnBothSides = [];
    private readonly GroupPositions _positions = new();
    private readonly ReturnPositions _failbackPositions = new();
    private readonly DeletedOffsets _deletedOffsets = new();
    private readonly SharedNodeIds _sharedNodeIds = new();

    public string Kind => "groups";

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    public bool IsWanted(MirrorSettings settings) => settings.HasGroups;

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        // Skip topics in a forced cutover. Their end offsets are known only in FinishAsync.
        var topics = context.Topics.Where(topic => !topic.IsBeingForced()).ToList();
        if (topics.Count == 0)
        {
            return [];
        }

        var failbackNotes =
            await OffsetReturn.RunAsync(
                context, topics.FindAll(topic => topic.IsFailingBack()), _failbackPositions, cancellation);
        var transfer = new OffsetTransfer(context, topics);
        var readOnBothSides = new HashSet<(string Group, string Topic)>();
        var pending = new List<MirrorNote>();
        var listed = await context.Source.Admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false);
        foreach (var (chunk, areShare) in SelectMirroredGroups(context, listed))
        {
            var localGroups = await transfer.ReadLocalGroupsAsync(
                chunk.Select(group => group.Id), areShare, cancellation)
                .ConfigureAwait(false);
            var source = await transfer.ReadSourceAsync(localGroups.Select(group => group.Id), areShare, cancellation)
                .ConfigureAwait(false);
            _deletedOffsets.Track(context, localGroups, source);
            var heldBack =
                await _positions.HoldAsync(context, localGroups, source, outputs: null, onlyLost: false, cancellation);
            await transfer.WriteAsync(localGroups, source, heldBack, cancellation).ConfigureAwait(false);
            pending.AddRange(
                localGroups.Where(group => heldBack.ContainsKey(group.Id))
                    .Where(
                        group => HasPendingOffset(group, source[group.Id]) || _positions.LacksPurgedRecords(group.Id))
                    .Select(CreatePendingNote));
            readOnBothSides.UnionWith(
                await FindReadOnBothSidesAsync(context, chunk, localGroups, cancellation).ConfigureAwait(false));
        }

        var copied = listed.Where(group => ShouldCopyGroup(context.Settings, group.Id)).ToList();
        _deletedOffsets.Retain(copied.Select(group => group.Id), context.Time);
        _positions.Retain(listed.Select(group => group.Id));
        await SkippedRecords.StoreGroupsAsync(context, _positions, cancellation);
        await _positions.SaveRewindPointsAsync(context, cancellation);
        TrackCommitsOnBothSides(transfer.CommittedOnBothSides, context.Time);
        return
        [
            .. readOnBothSides.Union(_commitTimesOnBothSides.Keys).Order().Select(side => new MirrorNote(
                OffsetTransfer.SubjectOf(side.Group),
                $"It reads {side.Topic} in both clusters, so records are processed twice. Stop it in one of them.",
                IsWarning: true)),
            .. transfer.Errors.Select(
                error => new MirrorNote(OffsetTransfer.SubjectOf(error.Key), error.Value.Message, IsWarning: true)),
            .. transfer.Notes,
            .. pending,
            .. failbackNotes,
            .. _deletedOffsets.CreateNotes(),
            .. await _sharedNodeIds.DescribeAsync(context, copied, cancellation),
            .. DescribeUnmatchedGroups(context, listed),
            .. await DescribeUnmirroredTopicsAsync(context, cancellation),
        ];
    }

    public Task CopyAloneAsync(MirrorContext context, CancellationToken cancellation) =>
        FinishAloneAsync(context, [], cancellation);

    public async Task FinishAloneAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var transfer = await OffsetCut.RunAsync(context, topics, _positions, cancellation);
        await SkippedRecords.StoreGroupsAsync(context, _positions, cancellation);
        transfer.ThrowIfIncomplete();
    }

    public Task<IReadOnlyList<MirrorNote>> TakeOverAsync(MirrorContext context, CancellationToken cancellation) =>
        SkippedRecords.DescribeAsync(context, cancellation);

    /// <remarks>Also copies offsets in other topics, which may have waited for output in the cut-over topics.</remarks>
    public async Task FinishAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        // Correct the local offsets first, because that works even if the source is unreachable.
        var transfer = await OffsetCut.RunAsync(context, topics, topics[0].IsForced ? _positions : null, cancellation);
        foreach (var (chunk, areShare) in await ListAsync(context, context.Source, cancellation))
        {
            await transfer.RepeatAsync(
                chunk.Select(group => group.Id), areShare, here => CopyFinalAsync(here, areShare), cancellation);
            await transfer.RepeatAsync(
                chunk.Select(group => group.Id),
                areShare,
                here => OffsetCut.ApplyAsync(context, transfer, here, cancellation),
                cancellation);
        }

        await SkippedRecords.StoreGroupsAsync(context, _positions, cancellation);
        transfer.ThrowIfFailed();

        async Task<List<string>> CopyFinalAsync(List<LocalGroup> localGroups, bool areShare)
        {
            var source = await transfer.ReadSourceAsync(localGroups.Select(group => group.Id), areShare, cancellation)
                .ConfigureAwait(false);
            var ids = await transfer.SourceIdsAsync(cancellation).ConfigureAwait(false);
            var partitions = ListPartitions(topics.Where(topic => ids.ContainsKey(topic.Name)));
            var stableReads = source
                .Where(group => !areShare && group.Value.Count > 0)
                .Select(
                    group => ReadStableOffsetsAsync(context, group.Key, group.Value, partitions, ids, cancellation));
            await Task.WhenAll(stableReads).ConfigureAwait(false);

            // In a planned cutover the source is alive, so output in other topics will still arrive. Release the
            // offsets of groups that read a cut-over topic now, because there may be no later round. Other groups
            // remain held back: they stay in the source, which could be lost before their output arrives.
            var planned = topics.Where(topic => !topic.IsForced).Select(topic => topic.Name).ToHashSet();
            var groupsToRetry = new List<string>();
            foreach (var part in localGroups.GroupBy(
                group => source.GetValueOrDefault(group.Id)?.Keys.Any(read => planned.Contains(read.Topic)) == true))
            {
                var heldBack =
                    await _positions.HoldAsync(context, part, source, outputs: null, onlyLost: part.Key, cancellation);
                groupsToRetry.AddRange(
                    await transfer.WriteAsync(part, source, heldBack, cancellation).ConfigureAwait(false));
            }

            return groupsToRetry;
        }
    }

    /// <summary>Lists a cluster's selected groups, in chunks of only share groups or only consumer groups.</summary>
    internal static async Task<IEnumerable<(GroupListing[] Groups, bool AreShare)>> ListAsync(
        MirrorContext context, MilenaClient cluster, CancellationToken cancellation) =>
        SelectMirroredGroups(
            context, await cluster.Admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false));

    /// <summary>
    /// Whether this copier handles a group. The offsets of SQL queries are copied with their statements instead.
    /// </summary>
    internal static bool ShouldCopyGroup(MirrorSettings settings, string group) => settings.TakesGroup(group)
        && !(settings.SqlServiceId is { } service
            && group.StartsWith($"{GroupOutputs.SqlPrefix}{service}query_", StringComparison.Ordinal));

    /// <summary>Updates <paramref name="offsets"/> from the source, waiting for open transactions to end.</summary>
    private static async Task ReadStableOffsetsAsync(
        MirrorContext context,
        string group,
        Dictionary<TopicPartition, CommittedOffset> offsets,
        IEnumerable<TopicPartition> partitions,
        IReadOnlyDictionary<string, Guid> topicIds,
        CancellationToken cancellation)
    {
        // Accept each partition as soon as it is stable. A busy group's partitions are never all stable at once.
        var unstable = partitions.ToHashSet();
        while (true)
        {
            var found = await context.Source.Admin.ListStableOffsetsAsync(group, unstable, topicIds, cancellation)
                .ConfigureAwait(false);
            foreach (var (partition, offset) in found.Where(pair => pair.Value is { Offset: >= 0 }))
            {
                offsets[partition] = offset!.Value;
            }

            unstable = [.. found.Where(pair => pair.Value is null).Select(pair => pair.Key)];
            if (unstable.Count == 0)
            {
                return;
            }

            await Task.Delay(OffsetTransfer.RetryBackoff, context.Time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Whether the mirror still sets an offset of a group, and that offset is not the source's.</summary>
    private static bool HasPendingOffset(LocalGroup group, Dictionary<TopicPartition, CommittedOffset> source) =>
        source.Any(
            sourceOffset => !group.Offsets.TryGetValue(sourceOffset.Key, out var localOffset)
                || (localOffset.IsCopied && localOffset.Offset != sourceOffset.Value.Offset));

    private MirrorNote CreatePendingNote(LocalGroup group)
    {
        var (text, isLost) = _positions.Describe(group.Id)!.Value;
        if (isLost)
        {
            text += " If it writes none of them, add it to groups.readers.";
        }

        return new(OffsetTransfer.SubjectOf(group.Id), text, isLost || _positions.SkipsPurgedRecords(group.Id));
    }

    /// <summary>
    /// Reports the groups that match no pattern. Otherwise a mistyped pattern would go unnoticed until a consumer
    /// moves and finds no offsets.
    /// </summary>
    private static MirrorNote[] DescribeUnmatchedGroups(MirrorContext context, IEnumerable<GroupListing> listed)
    {
        var unmatched = listed
            .Select(group => group.Id)
            .Where(id => id.Length > 0 && !context.Settings.TakesGroup(id))
            .Order(StringComparer.Ordinal)
            .ToList();
        if (unmatched.Count == 0)
        {
            return [];
        }

        return
        [
            new("other groups", $"They do not match, so their offsets are not copied: {Diagnostics.Checks.Names(unmatched)}."),
        ];
    }

    /// <summary>Reports the applications' topics whose records no position can wait for.</summary>
    private static async Task<MirrorNote[]> DescribeUnmirroredTopicsAsync(
        MirrorContext context, CancellationToken cancellation)
    {
        var listed = await context.Source.Admin.ListTopicsAsync(cancellation: cancellation);
        var unmirrored = listed.Select(topic => topic.Name)
            .Where(name => !name.StartsWith('_') && StatefulFeatures.FindTopic(name) is not { IsPerSite: true })
            .Except(context.Topics.Select(topic => topic.Name))
            .Where(name => !IsAboutToBeMirrored(context, name))
            .Order(StringComparer.Ordinal)
            .ToList();
        if (unmirrored.Count == 0)
        {
            return [];
        }

        var names = Diagnostics.Checks.Names(unmirrored);
        var text = $"They are not mirrored, so groups continue without results in them: {names}.";
        return [new(NoteSubjects.OtherTopics, text)];
    }

    private static bool IsAboutToBeMirrored(MirrorContext context, string topic) =>
        context.Settings.TakesTopic(topic)
        && !context.RejectedTopics.Contains(topic)
        && !context.Stored.Deleted.Contains(topic);

    private static IEnumerable<(GroupListing[] Groups, bool AreShare)> SelectMirroredGroups(
        MirrorContext context, IEnumerable<GroupListing> listed) =>
        OffsetTransfer.ChunkGroupsByKind(listed.Where(group => ShouldCopyGroup(context.Settings, group.Id)));

    private static IEnumerable<TopicPartition> ListPartitions(IEnumerable<MirrorTopic> topics) =>
        topics.SelectMany(
            topic => Enumerable.Range(0, topic.PartitionCount)
                .Select(partition => new TopicPartition(topic.Name, partition)));

    /// <summary>
    /// Finds topics that a group consumes in both clusters. Consuming different topics in each is fine.
    /// </summary>
    private static async Task<IEnumerable<(string Group, string Topic)>> FindReadOnBothSidesAsync(
        MirrorContext context, GroupListing[] listed, List<LocalGroup> localGroups, CancellationToken cancellation)
    {
        var read = localGroups.SelectMany(
            group => group.Offsets.Where(offset => offset.Value.IsRead)
                .Select(offset => (Group: group.Id, offset.Key.Topic)))
            .ToHashSet();
        var active = listed.Where(group => group.State != "Empty")
            .Select(group => group.Id)
            .Intersect(read.Select(entry => entry.Group));
        var described =
            await context.Source.Admin.DescribeGroupsAsync(active, cancellation: cancellation).ConfigureAwait(false);
        return described.Values.Values
            .SelectMany(
                group => group.Members.SelectMany(member => member.Partitions)
                    .Select(partition => (group.Id, partition.Topic)))
            .Where(read.Contains);
    }

    private void TrackCommitsOnBothSides(HashSet<(string Group, string Topic)> onBothSides, TimeProvider time)
    {
        foreach (var (entry, _) in _commitTimesOnBothSides.Where(
            side => time.GetElapsedTime(side.Value) > WarningRetention)
            .ToList())
        {
            _commitTimesOnBothSides.Remove(entry);
        }

        foreach (var side in onBothSides)
        {
            _commitTimesOnBothSides[side] = time.GetTimestamp();
        }
    }
}
