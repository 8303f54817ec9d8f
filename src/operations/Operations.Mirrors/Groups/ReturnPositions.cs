using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors.Positions;
using Milena.Wire;
using Offsets = System.Collections.Generic.IReadOnlyDictionary<Milena.Model.TopicPartition, Milena.Client.CommittedOffset>;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// During failback, delays committing a group's offsets to the source until the group's output has been replayed there.
/// Not thread-safe.
/// </summary>
/// <remarks>If this cluster is lost during failback, applications continue at the source's offsets.</remarks>
internal sealed class ReturnPositions
{
    private readonly Dictionary<string, PendingPositions<Offsets>> _groups = [];

    /// <param name="groups">The groups, with their local offsets.</param>
    /// <returns>For each delayed group, the newest offsets whose output has reached the source.</returns>
    public async Task<Dictionary<string, Offsets>> HoldAsync(
        MirrorContext context, IEnumerable<LocalGroup> groups, CancellationToken cancellation)
    {
        // Include every topic whose failback is requested, even while the source rejects its records.
        var sourceEnds = context.Topics.Where(topic => topic.State > MirrorState.Switched)
            .SelectMany(topic => GetSourceEnds(context, topic)).ToDictionary();
        var heldBack = new Dictionary<string, Offsets>();
        List<MissingRecords>? backlog = null;
        foreach (var group in groups)
        {
            var offsets = group.Offsets.ToDictionary(
                offset => offset.Key, offset => new CommittedOffset(offset.Value.Offset, offset.Value.Metadata));
            if (!GroupOutputs.MayWrite(context.Settings, group))
            {
                continue;
            }

            backlog ??= await ReadBacklogAsync(context.Own, sourceEnds, cancellation);
            if (!_groups.TryGetValue(group.Id, out var positions))
            {
                positions = new((first, second) => first.ToHashSet().SetEquals(second));
                _groups[group.Id] = positions;
            }

            positions.Add(offsets, backlog.ToDictionary(missing => missing.Partition, missing => missing.Required));
            positions.Release(sourceEnds);
            if (positions.IsPending)
            {
                heldBack[group.Id] = positions.Released ?? new Dictionary<TopicPartition, CommittedOffset>();
            }
        }

        return heldBack;
    }

    /// <summary>Describes the records that a group waits for. Call it only for a delayed group.</summary>
    public string Describe(string group) =>
        $"Its newest offsets flow back after records that may be its results: {Backlog.Describe(_groups[group].NewestRequiredEnds)}.";

    /// <summary>Forgets all other groups.</summary>
    public void Retain(IEnumerable<string> groups) =>
        _groups.Keys.Except(groups).ToList().ForEach(group => _groups.Remove(group));

    /// <remarks>No transaction is open at a common end offset, so it also serves as the last stable offset.</remarks>
    private static IEnumerable<(TopicPartition, LogEnds)> GetSourceEnds(MirrorContext context, MirrorTopic topic)
    {
        var ends = context.CommonEnds(topic) ?? [];
        return Enumerable.Range(0, topic.PartitionCount)
            .Select(
                index => (new TopicPartition(topic.Name, index),
                    new LogEnds(ends.ElementAtOrDefault(index), ends.ElementAtOrDefault(index))));
    }

    private static async Task<List<MissingRecords>> ReadBacklogAsync(
        MilenaClient localClient, Dictionary<TopicPartition, LogEnds> sourceEnds, CancellationToken cancellation)
    {
        var ends = await PartitionOffsets.FindAsync(localClient, sourceEnds.Keys, OffsetSpec.Latest, cancellation);
        var behind = ends.Where(end => end.Value > sourceEnds[end.Key].End).Select(end => end.Key).ToList();
        var backlog = new List<MissingRecords>();
        var withoutEnd = sourceEnds.Keys.Except(ends.Keys);
        foreach (var partition in withoutEnd.Concat(behind))
        {
            var required = ends.TryGetValue(partition, out var end) ? new LogEnds(end, end) : LogEnds.Unknown;
            backlog.Add(new MissingRecords(partition, required, IsLost: false));
        }

        return backlog;
    }
}
