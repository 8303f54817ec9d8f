using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors.Positions;
using Milena.Wire;
using Offsets = System.Collections.Generic.IReadOnlyDictionary<Milena.Model.TopicPartition, Milena.Client.CommittedOffset>;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Delays copying a group's offsets until the output that the group produced before committing them has been mirrored.
/// Offsets are "held back" until then, and "released" afterwards. Not thread-safe.
/// </summary>
/// <remarks>
/// A new instance starts without released offsets. The offsets stored in the local cluster were released by an earlier
/// instance, and remain in effect until newer ones are released.
/// </remarks>
internal sealed class GroupPositions
{
    private readonly Dictionary<string, TrackedGroup> _groups = [];
    private readonly SavedRewindPoints _savedPoints = new();

    /// <summary>Takes note of the source's offsets. Call it between reading and writing them.</summary>
    /// <param name="outputs">The topics that the groups write to; null if they are not known.</param>
    /// <param name="onlyLost">True to hold offsets back only for lost output, not for output still in transit.</param>
    /// <returns>For each group that is held back, its released offsets.</returns>
    public async Task<Dictionary<string, Offsets>> HoldAsync(
        MirrorContext context,
        IEnumerable<LocalGroup> groups,
        Dictionary<string, Dictionary<TopicPartition, CommittedOffset>> source,
        IReadOnlyCollection<string>? outputs,
        bool onlyLost,
        CancellationToken cancellation)
    {
        var detachedTopics = context.Topics.Where(topic => topic.HasLeftSource()).ToList();
        var forced = detachedTopics.Where(topic => topic.IsForced).Select(topic => topic.Name).ToHashSet();
        var switched = detachedTopics.Where(topic => topic.State != MirrorState.Sealing)
            .Select(topic => topic.Name)
            .ToHashSet();
        var changed = new List<(LocalGroup Here, TrackedGroup Tracked)>();
        List<MissingRecords>? backlog = null;
        foreach (var group in groups)
        {
            var offsets = source.GetValueOrDefault(group.Id) ?? [];
            var mayWrite = outputs is not null || GroupOutputs.MayWrite(context.Settings, group);
            if (!mayWrite || offsets.Count == 0)
            {
                continue;
            }

            var tracked = _groups.GetValueOrDefault(group.Id) ?? new(group.Id, group.IsShare);
            _groups[group.Id] = tracked;
            tracked.AdoptStoredOffsets(group, offsets.Keys, context.Topics);
            if (tracked.Positions.IsReleased(offsets))
            {
                continue;
            }

            backlog ??= await Backlog.ReadAsync(
                context, onlyLost ? detachedTopics.ConvertAll(topic => topic.Name) : outputs, cancellation);

            // A group that keeps running in the source after a topic's cutover cannot be a writer of that topic.
            var continuesAtSource = outputs is null && !offsets.Keys.Any(partition => forced.Contains(partition.Topic))
                && offsets.Any(
                    offset => offset.Value.Offset != group.Offsets.GetValueOrDefault(offset.Key)?.SourceOffset);
            var results = backlog.FindAll(
                missing => !(continuesAtSource && switched.Contains(missing.Partition.Topic)));
            tracked.Positions.Add(
                offsets, results.ToDictionary(missing => missing.Partition, missing => missing.Required));
            tracked.WaitsForLostRecords = results.Exists(
                missing => missing.IsLost && tracked.Positions.NewestRequiredEnds.ContainsKey(missing.Partition));
            changed.Add((group, tracked));
        }

        await ReleaseArrivedOffsetsAsync(context, changed.ConvertAll(group => group.Tracked), cancellation);
        var releasedOffsets = changed.Where(group => group.Tracked.Positions.IsPending)
            .ToDictionary(group => group.Here.Id, group => GetWritableOffsets(group.Here, group.Tracked));
        changed.ForEach(group => group.Tracked.LastSeen = group.Here.Offsets);
        return releasedOffsets;
    }

    /// <summary>
    /// Writes the newest offsets whose results have arrived, for the groups that are held back. Needs no source.
    /// </summary>
    /// <remarks>
    /// A cutover also covers groups without members: <see cref="OffsetRefresh"/> may have stored offsets that no round
    /// has seen.
    /// </remarks>
    public async Task WriteReleasedAsync(MirrorContext context, OffsetTransfer transfer, CancellationToken cancellation)
    {
        var groups = _groups.Where(group => group.Value.Positions.IsPending || transfer.SealedEndOffsets.Count > 0)
            .ToList();
        await ReleaseArrivedOffsetsAsync(context, groups.ConvertAll(group => group.Value), cancellation);
        foreach (var kind in groups.GroupBy(group => group.Value.IsShare, group => group.Key))
        {
            foreach (var chunk in kind.Chunk(OffsetTransfer.MaxGroupsPerRequest))
            {
                await transfer.RepeatAsync(chunk, kind.Key, WriteAsync, cancellation);
            }
        }

        Task<List<string>> WriteAsync(List<LocalGroup> localGroups)
        {
            var writable = localGroups.Where(
                group => _groups[group.Id].Positions.IsPending || !group.Stored.HasMembers);
            var sourceOffsets = localGroups.ToDictionary(group => group.Id, GetSourceOffsets);
            var released = localGroups.ToDictionary(group => group.Id, Offsets (group) => _groups[group.Id].Released);
            return transfer.WriteAsync(writable, sourceOffsets, released, cancellation);
        }

        Dictionary<TopicPartition, CommittedOffset> GetSourceOffsets(LocalGroup group) => group.Offsets
            .Where(offset => offset.Value.SourceOffset >= 0 && transfer.FindCommonEndOffset(offset.Key) is not null)
            .ToDictionary(
                offset => offset.Key, offset => new CommittedOffset(offset.Value.SourceOffset, offset.Value.Metadata));
    }

    public Task SaveRewindPointsAsync(MirrorContext context, CancellationToken cancellation) =>
        _savedPoints.SaveAsync(context, _groups.Values, cancellation);

    /// <summary>Describes the output records that a group's offsets wait for; null if none are held back.</summary>
    public (string Text, bool IsLost)? Describe(string group)
    {
        if (_groups.GetValueOrDefault(group) is not { Positions.IsPending: true } tracked)
        {
            return null;
        }

        var results = Backlog.Describe(tracked.Positions.NewestRequiredEnds);
        var text = tracked.WaitsForLostRecords
            ? $"It continues here before its last offsets at the source, because records that may be its results never arrived: {results}."
            : $"Its newest offsets are pending until records that may be its results have arrived: {results}.";
        if (tracked.PurgedTopic is { } topic)
        {
            text += tracked.SkipsPurgedRecords
                ? $" Without these results it skips records that the source has deleted from {topic}, unless it is reset."
                : $" Without these results it reads all its input again, because records were deleted from {topic}.";
        }

        return (text, tracked.WaitsForLostRecords);
    }

    /// <summary>The groups that a forced cutover would make skip records, by the topic that has lost them.</summary>
    public ILookup<string, string> ListSkippingGroups() => _groups
        .Where(group => SkipsPurgedRecords(group.Key))
        .ToLookup(group => group.Value.PurgedTopic!, group => group.Key);

    public bool SkipsPurgedRecords(string group) => LacksPurgedRecords(group) && _groups[group].SkipsPurgedRecords;

    public bool LacksPurgedRecords(string group) =>
        _groups.GetValueOrDefault(group) is { Positions.IsPending: true, PurgedTopic: not null };

    public bool HasReleasedOffsets(string group) => _groups.GetValueOrDefault(group)?.Positions.Released is not null;

    /// <summary>Forgets all other groups.</summary>
    public void Retain(IEnumerable<string> groups) =>
        _groups.Keys.Except(groups).ToList().ForEach(group => _groups.Remove(group));

    private static async Task ReleaseArrivedOffsetsAsync(
        MirrorContext context, List<TrackedGroup> groups, CancellationToken cancellation)
    {
        var following = context.Topics.Where(topic => topic.State < MirrorState.Switched)
            .ToDictionary(topic => topic.Name);
        var repartitions = groups.ToDictionary(
            group => group, group => group.RepartitionTopics.Where(following.ContainsKey)
                .SelectMany(
                    topic => Enumerable.Range(0, following[topic].PartitionCount)
                        .Select(index => new TopicPartition(topic, index)))
                .ToList());
        var allRepartitions = repartitions.Values.SelectMany(partitions => partitions).ToHashSet();
        var awaited = groups.SelectMany(group => group.Positions.AwaitedPartitions).ToHashSet();
        var arrived = await Backlog.ReadArrivedAsync(context, awaited.Concat(allRepartitions), cancellation);
        var compacted = await CompactionGaps.FindAsync(context, arrived, cancellation);
        var starts = await PartitionOffsets.FindAsync(context.Own, allRepartitions, OffsetSpec.Earliest, cancellation);
        foreach (var group in groups)
        {
            group.Positions.Postpone(compacted);
            group.Release(arrived);
            var positions = group.Positions.Released?.IntersectBy(repartitions[group], position => position.Key) ?? [];
            var drained =
                await TrailingMarkers.FindDrainedPartitionsAsync(context.Own, positions, arrived, cancellation);
            group.RewindIfPurged(context.Topics, repartitions[group], starts, arrived, drained);
        }
    }

    /// <summary>
    /// Returns the released offsets, except those that would rewind a consumer that is just starting locally.
    /// <see cref="OffsetRefresh"/> has written a newer offset for that consumer, which has not fetched it yet.
    /// </summary>
    private static Offsets GetWritableOffsets(LocalGroup group, TrackedGroup tracked)
    {
        return tracked.Released.Where(released => CanWrite(released.Key, released.Value)).ToDictionary();

        bool CanWrite(TopicPartition partition, CommittedOffset released)
        {
            if (!group.Offsets.TryGetValue(partition, out var local) || local.Offset <= released.Offset)
            {
                return true;
            }

            return !local.IsRead && tracked.LastSeen?.GetValueOrDefault(partition)?.Offset == local.Offset;
        }
    }
}
