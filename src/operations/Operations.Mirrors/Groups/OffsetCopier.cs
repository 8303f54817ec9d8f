using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>Copies the offsets of all chosen groups in rounds, so that they are here when the source is lost.</summary>
internal sealed class OffsetCopier : IMirrorCopier
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>How long the status names a group after it has committed on both sides. Groups do not commit in every round.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromMinutes(2);

    private readonly Dictionary<(string Group, string Topic), long> _onBothSides = [];

    public string Kind => "groups";

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    public bool IsWanted(MirrorSettings settings) => settings.HasGroups;

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        // The final round alone knows where the topics of a forced switch end.
        var topics = context.Topics.Where(topic => topic is not { State: MirrorState.Sealing, IsForced: true }).ToList();
        if (topics.Count == 0)
        {
            return [];
        }

        var returned = await OffsetReturn.RunAsync(context, topics.FindAll(topic => topic.FlowsBack()), cancellation).ConfigureAwait(false);
        var transfer = new OffsetTransfer(context, topics);
        var readOnBothSides = new HashSet<(string Group, string Topic)>();
        var listed = await context.Source.Admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false);
        foreach (var (some, areShare) in Choose(context, listed))
        {
            var here = await transfer.ReadHereAsync(some.Select(group => group.Id), areShare, cancellation).ConfigureAwait(false);
            var source = await transfer.ReadSourceAsync(here.Select(group => group.Id), areShare, cancellation).ConfigureAwait(false);
            await transfer.WriteAsync(here, source, cancellation).ConfigureAwait(false);
            readOnBothSides.UnionWith(await FindReadOnBothSidesAsync(context, some, here, cancellation).ConfigureAwait(false));
        }

        Remember(transfer.OnBothSides, context.Time);
        return
        [
            .. readOnBothSides.Union(_onBothSides.Keys).Order().Select(one => new MirrorNote(
                OffsetTransfer.SubjectOf(one.Group),
                $"It reads {one.Topic} in both clusters, so records are processed twice. Stop it in one of them.",
                IsWarning: true)),
            .. transfer.Errors.Select(error => new MirrorNote(OffsetTransfer.SubjectOf(error.Key), error.Value.Message, IsWarning: true)),
            .. transfer.Notes,
            .. returned,
            .. LeftOut(context, listed),
        ];
    }

    public async Task FinishAloneAsync(MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation) =>
        (await CutAsync(context, topics, cancellation).ConfigureAwait(false)).ThrowIfFailed();

    public async Task FinishAsync(MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        // This comes first, because it needs no source.
        var transfer = await CutAsync(context, topics, cancellation).ConfigureAwait(false);
        await ForAllAsync(context, context.Source, transfer, CopyFinalAsync, cancellation).ConfigureAwait(false);
        transfer.ThrowIfFailed();

        async Task<List<string>> CopyFinalAsync(List<GroupHere> here, bool areShare)
        {
            var source = await transfer.ReadSourceAsync(here.Select(group => group.Id), areShare, cancellation).ConfigureAwait(false);
            var ids = await transfer.SourceIdsAsync(cancellation).ConfigureAwait(false);
            await Task.WhenAll(source.Where(group => !areShare && group.Value.Count > 0).Select(async group =>
            {
                var open = PartitionsOf(topics.Where(topic => ids.ContainsKey(topic.Name))).ToHashSet();
                // Each partition has to be stable once: those of a busy group never are all at the same moment.
                while (true)
                {
                    var found = await context.Source.Admin.ListStableOffsetsAsync(group.Key, open, ids, cancellation).ConfigureAwait(false);
                    foreach (var (partition, offset) in found.Where(one => one.Value is { Offset: >= 0 }))
                    {
                        group.Value[partition] = offset!.Value;
                    }

                    open = [.. found.Where(one => one.Value is null).Select(one => one.Key)];
                    if (open.Count == 0)
                    {
                        return;
                    }

                    await Task.Delay(Pause, context.Time, cancellation).ConfigureAwait(false);
                }
            })).ConfigureAwait(false);
            return await transfer.WriteAsync(here, source, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The chosen groups of a cluster, in portions of one kind.</summary>
    internal static async Task<IEnumerable<(GroupListing[] Groups, bool AreShare)>> ListAsync(
        MirrorContext context, MilenaClient cluster, CancellationToken cancellation) =>
        Choose(context, await cluster.Admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false));

    /// <summary>A mistyped pattern would else show only when a consumer has moved, and has lost its place.</summary>
    private static MirrorNote[] LeftOut(MirrorContext context, IEnumerable<GroupListing> listed) =>
        listed.Select(group => group.Id).Where(id => id.Length > 0 && !context.Settings.TakesGroup(id)).Order(StringComparer.Ordinal).ToList()
            is { Count: > 0 } others
            ? [new("other groups", $"They do not match, so their offsets are not copied: {Diagnostics.Checks.Names(others)}.")]
            : [];

    private static IEnumerable<(GroupListing[] Groups, bool AreShare)> Choose(MirrorContext context, IEnumerable<GroupListing> listed) =>
        listed.Where(group => group.Id.Length > 0 && context.Settings.TakesGroup(group.Id))
            .GroupBy(group => group.Type.Equals(OffsetTransfer.ShareType, StringComparison.OrdinalIgnoreCase))
            // Start offsets are set without a comparison, so little time may pass between reading and writing them.
            .SelectMany(kind => kind.Chunk(kind.Key ? 1 : OffsetTransfer.GroupsAtOnce).Select(some => (some, kind.Key)));

    /// <summary>Moves the offsets that lie beyond the ends of sealed topics back to them.</summary>
    private static async Task<OffsetTransfer> CutAsync(MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var ends = await context.Own.Admin.ListOffsetsAsync(
            PartitionsOf(topics).ToDictionary(partition => partition, _ => OffsetSpec.Latest), cancellation: cancellation).ConfigureAwait(false);
        ends.ThrowIfFailed();
        var transfer = new OffsetTransfer(context, topics) { Ends = ends.Values.ToDictionary(end => end.Key, end => end.Value.Offset!.Value) };
        await ForAllAsync(context, context.Own, transfer, (here, _) => transfer.CutAsync(here, cancellation), cancellation).ConfigureAwait(false);
        return transfer;
    }

    private static IEnumerable<TopicPartition> PartitionsOf(IEnumerable<MirrorTopic> topics) =>
        topics.SelectMany(topic => Enumerable.Range(0, topic.PartitionCount).Select(partition => new TopicPartition(topic.Name, partition)));

    /// <param name="pass">Returns the groups that need another pass.</param>
    private static async Task ForAllAsync(
        MirrorContext context, MilenaClient cluster, OffsetTransfer transfer, Func<List<GroupHere>, bool, Task<List<string>>> pass,
        CancellationToken cancellation)
    {
        foreach (var (some, areShare) in await ListAsync(context, cluster, cancellation).ConfigureAwait(false))
        {
            List<string> open = [.. some.Select(group => group.Id)];
            while (true)
            {
                open = await pass(await transfer.ReadHereAsync(open, areShare, cancellation).ConfigureAwait(false), areShare).ConfigureAwait(false);
                if (open.Count == 0)
                {
                    break;
                }

                await Task.Delay(Pause, context.Time, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Members on both sides are in order as long as they read different topics.</summary>
    private static async Task<IEnumerable<(string Group, string Topic)>> FindReadOnBothSidesAsync(
        MirrorContext context, GroupListing[] listed, List<GroupHere> here, CancellationToken cancellation)
    {
        var read = here.SelectMany(group => group.Offsets.Where(one => one.Value.IsRead).Select(one => (Group: group.Id, one.Key.Topic))).ToHashSet();
        var active = listed.Where(group => group.State != "Empty").Select(group => group.Id).Intersect(read.Select(one => one.Group));
        var described = await context.Source.Admin.DescribeGroupsAsync(active, cancellation: cancellation).ConfigureAwait(false);
        return described.Values.Values
            .SelectMany(group => group.Members.SelectMany(member => member.Partitions).Select(partition => (group.Id, partition.Topic)))
            .Where(read.Contains);
    }

    private void Remember(HashSet<(string Group, string Topic)> onBothSides, TimeProvider time)
    {
        foreach (var (one, _) in _onBothSides.Where(one => time.GetElapsedTime(one.Value) > Memory).ToList())
        {
            _onBothSides.Remove(one);
        }

        foreach (var one in onBothSides)
        {
            _onBothSides[one] = time.GetTimestamp();
        }
    }
}
