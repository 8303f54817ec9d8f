using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>Copies the offsets of all chosen groups in rounds, so that they are here when the source is lost.</summary>
internal sealed class OffsetCopier : IMirrorCopier
{
    /// <summary>
    /// How long the status names a group after it has committed on both sides. Groups do not commit in every round.
    /// </summary>
    private static readonly TimeSpan WarningRetention = TimeSpan.FromMinutes(2);

    private readonly Dictionary<(string Group, string Topic), long> _onBothSides = [];
    private readonly GroupPositions _positions = new();
    private readonly ReturnPositions _returning = new();

    public string Kind => "groups";

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    public bool IsWanted(MirrorSettings settings) => settings.HasGroups;

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        // The final round alone knows where the topics of a forced cutover end.
        var topics = context.Topics.Where(topic => !topic.IsBeingForced()).ToList();
        if (topics.Count == 0)
        {
            return [];
        }

        var returned =
            await OffsetReturn.RunAsync(context, topics.FindAll(topic => topic.FlowsBack()), _returning, cancellation);
        var transfer = new OffsetTransfer(context, topics);
        var readOnBothSides = new HashSet<(string Group, string Topic)>();
        var pending = new List<MirrorNote>();
        var listed = await context.Source.Admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false);
        foreach (var (chunk, areShare) in SelectMirroredGroups(context, listed))
        {
            var localGroups = await transfer.ReadHereAsync(chunk.Select(group => group.Id), areShare, cancellation)
                .ConfigureAwait(false);
            var source = await transfer.ReadSourceAsync(localGroups.Select(group => group.Id), areShare, cancellation)
                .ConfigureAwait(false);
            var heldBack =
                await _positions.HoldAsync(context, localGroups, source, outputs: null, onlyLost: false, cancellation);
            await transfer.WriteAsync(localGroups, source, heldBack, cancellation).ConfigureAwait(false);
            pending.AddRange(
                localGroups.Where(group => heldBack.ContainsKey(group.Id) && HasPendingOffset(group, source[group.Id]))
                    .Select(CreatePendingNote));
            readOnBothSides.UnionWith(
                await FindReadOnBothSidesAsync(context, chunk, localGroups, cancellation).ConfigureAwait(false));
        }

        _positions.Retain(listed.Select(group => group.Id));
        TrackCommitsOnBothSides(transfer.OnBothSides, context.Time);
        return
        [
            .. readOnBothSides.Union(_onBothSides.Keys).Order().Select(side => new MirrorNote(
                OffsetTransfer.SubjectOf(side.Group),
                $"It reads {side.Topic} in both clusters, so records are processed twice. Stop it in one of them.",
                IsWarning: true)),
            .. transfer.Errors.Select(
                error => new MirrorNote(OffsetTransfer.SubjectOf(error.Key), error.Value.Message, IsWarning: true)),
            .. transfer.Notes,
            .. pending,
            .. returned,
            .. DescribeUnmatchedGroups(context, listed),
        ];
    }

    public async Task CopyAloneAsync(MirrorContext context, CancellationToken cancellation) =>
        (await OffsetCut.RunAsync(context, [], _positions, cancellation)).ThrowIfIncomplete();

    public async Task FinishAloneAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation) =>
        (await OffsetCut.RunAsync(context, topics, _positions, cancellation)).ThrowIfIncomplete();

    /// <remarks>Covers the other topics too, because offsets in them may have waited for results in these.</remarks>
    public async Task FinishAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        // This comes first, because it needs no source.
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

        transfer.ThrowIfFailed();

        async Task<List<string>> CopyFinalAsync(List<LocalGroup> here, bool areShare)
        {
            var source = await transfer.ReadSourceAsync(here.Select(group => group.Id), areShare, cancellation)
                .ConfigureAwait(false);
            var ids = await transfer.SourceIdsAsync(cancellation).ConfigureAwait(false);
            var partitions = ListPartitions(topics.Where(topic => ids.ContainsKey(topic.Name)));
            var stableReads = source
                .Where(group => !areShare && group.Value.Count > 0)
                .Select(
                    group => ReadStableOffsetsAsync(context, group.Key, group.Value, partitions, ids, cancellation));
            await Task.WhenAll(stableReads).ConfigureAwait(false);

            // In a planned cutover the source lives, so results in other topics will arrive. No later round may come to
            // release the offsets of the groups that move with it. All other groups stay at the source, which may be
            // lost before their results arrive.
            var planned = topics.Where(topic => !topic.IsForced).Select(topic => topic.Name).ToHashSet();
            var groupsToRetry = new List<string>();
            foreach (var part in here.GroupBy(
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

    /// <summary>The chosen groups of a cluster, in portions of one kind.</summary>
    internal static async Task<IEnumerable<(GroupListing[] Groups, bool AreShare)>> ListAsync(
        MirrorContext context, MilenaClient cluster, CancellationToken cancellation) =>
        SelectMirroredGroups(
            context, await cluster.Admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false));

    /// <summary>
    /// Whether the offsets of a group are copied by its name. Those of SQL queries come with their statements.
    /// </summary>
    internal static bool Copies(MirrorSettings settings, string group) => settings.TakesGroup(group)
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
        // Each partition has to be stable once: those of a busy group never are all at the same moment.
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
            there => !group.Offsets.TryGetValue(there.Key, out var here)
                || (here.IsCopied && here.Offset != there.Value.Offset));

    private MirrorNote CreatePendingNote(LocalGroup group)
    {
        var (text, isLost) = _positions.Describe(group.Id)!.Value;
        if (isLost)
        {
            text += " If it writes none of them, add it to groups.readers.";
        }

        return new(OffsetTransfer.SubjectOf(group.Id), text, isLost);
    }

    /// <summary>
    /// Without this note, a mistyped pattern shows only when a consumer has moved and finds no offsets.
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

    private static IEnumerable<(GroupListing[] Groups, bool AreShare)> SelectMirroredGroups(
        MirrorContext context, IEnumerable<GroupListing> listed) =>
        OffsetTransfer.ChunkGroupsByKind(listed.Where(group => Copies(context.Settings, group.Id)));

    private static IEnumerable<TopicPartition> ListPartitions(IEnumerable<MirrorTopic> topics) =>
        topics.SelectMany(
            topic => Enumerable.Range(0, topic.PartitionCount)
                .Select(partition => new TopicPartition(topic.Name, partition)));

    /// <summary>Members on both sides are in order as long as they read different topics.</summary>
    private static async Task<IEnumerable<(string Group, string Topic)>> FindReadOnBothSidesAsync(
        MirrorContext context, GroupListing[] listed, List<LocalGroup> here, CancellationToken cancellation)
    {
        var read = here.SelectMany(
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
        foreach (var (entry, _) in _onBothSides.Where(side => time.GetElapsedTime(side.Value) > WarningRetention)
            .ToList())
        {
            _onBothSides.Remove(entry);
        }

        foreach (var side in onBothSides)
        {
            _onBothSides[side] = time.GetTimestamp();
        }
    }
}
