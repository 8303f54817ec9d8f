using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Operations.Mirrors.Positions;
using Milena.Wire;
using Offsets = System.Collections.Generic.IReadOnlyDictionary<Milena.Model.TopicPartition, Milena.Client.CommittedOffset>;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Holds the offsets of groups back from the source until their results have flowed back. Not thread-safe.
/// </summary>
/// <remarks>If this cluster is lost during failback, applications continue at the source's offsets.</remarks>
internal sealed class ReturnPositions
{
    private readonly Dictionary<string, PendingPositions<Offsets>> _groups = [];

    /// <param name="groups">With their offsets here.</param>
    /// <returns>For each group that is held back, its offsets whose results the source has.</returns>
    public async Task<Dictionary<string, Offsets>> HoldAsync(
        MirrorContext context, IEnumerable<LocalGroup> groups, CancellationToken cancellation)
    {
        // A topic whose failback is requested counts also while the source does not take its records.
        var returned = context.Topics.Where(topic => topic.State > MirrorState.Switched)
            .SelectMany(topic => GetSourceEnds(context, topic)).ToDictionary();
        var heldBack = new Dictionary<string, Offsets>();
        List<MissingRecords>? backlog = null;
        foreach (var group in groups)
        {
            var offsets = group.Offsets.ToDictionary(
                offset => offset.Key, offset => new CommittedOffset(offset.Value.Offset, offset.Value.Metadata));
            if (GroupOutputs.Of(context.Settings, group, offsets) is not { } mayWrite)
            {
                continue;
            }

            backlog ??= await ReadBacklogAsync(context.Own, returned, cancellation);
            if (!_groups.TryGetValue(group.Id, out var positions))
            {
                positions = new((first, second) => first.ToHashSet().SetEquals(second));
                _groups[group.Id] = positions;
            }

            positions.Add(
                offsets,
                backlog.Where(mayWrite).ToDictionary(missing => missing.Partition, missing => missing.Required));
            positions.Release(returned);
            if (positions.IsPending)
            {
                heldBack[group.Id] = positions.Released ?? new Dictionary<TopicPartition, CommittedOffset>();
            }
        }

        return heldBack;
    }

    /// <summary>Names the records that a group waits for. It must be held back.</summary>
    public string Describe(string group) =>
        $"Its newest offsets flow back after records that may be its results: {Backlog.Describe(_groups[group].Newest)}.";

    /// <summary>Forgets all other groups.</summary>
    public void Retain(IEnumerable<string> groups) =>
        _groups.Keys.Except(groups).ToList().ForEach(group => _groups.Remove(group));

    /// <remarks>No transaction is open at a common end, so each is a last stable offset too.</remarks>
    private static IEnumerable<(TopicPartition, LogEnds)> GetSourceEnds(MirrorContext context, MirrorTopic topic)
    {
        var ends = context.CommonEnds(topic) ?? [];
        return Enumerable.Range(0, topic.PartitionCount)
            .Select(
                index => (new TopicPartition(topic.Name, index),
                    new LogEnds(ends.ElementAtOrDefault(index), ends.ElementAtOrDefault(index))));
    }

    private static async Task<List<MissingRecords>> ReadBacklogAsync(
        MilenaClient own, Dictionary<TopicPartition, LogEnds> returned, CancellationToken cancellation)
    {
        var ends = await PartitionOffsets.FindAsync(own, returned.Keys, OffsetSpec.Latest, cancellation);
        var behind = ends.Where(end => end.Value > returned[end.Key].End).Select(end => end.Key).ToList();
        var producers = (await own.Admin.DescribeProducersAsync(behind, cancellation)).Values;
        var backlog = new List<MissingRecords>();
        var withoutEnd = returned.Keys.Except(ends.Keys);
        foreach (var partition in withoutEnd.Concat(behind))
        {
            var required = ends.TryGetValue(partition, out var end) ? new LogEnds(end, end) : LogEnds.Unknown;
            var isTransactional = producers.GetValueOrDefault(partition)?.Any(Backlog.IsTransactional) ?? true;
            backlog.Add(new MissingRecords(partition, required, isTransactional, IsLost: false));
        }

        return backlog;
    }
}
