using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Carries out one request of an operator to save the records that only the source has, and to remove them there.
/// </summary>
/// <remarks>
/// One pass checks, rewinds the source's groups, saves and truncates. A later pass finds no difference left, and ends
/// the request by a change of state. A successor repeats what is unfinished, and may save records a second time.
/// </remarks>
internal sealed class TopicSetAside(MirrorTopic topic)
{
    public const string Advice = "If the source runs Milena, stop its writers, and use 'milena mirror back' with "
        + "--set-aside, which saves its extra records here and removes them there.";

    private readonly SetAsideTopics _copies = new(topic);
    private Dictionary<int, PartitionTruncation> _ordered = [];

    /// <summary>The forks that the source gets once it is truncated.</summary>
    private TopicForks _pendingForks =
        TopicForks.Of(topic.Progress.PendingForks.Select(fork => new TopicFork(fork.Id, [.. fork.StartOffsets])));

    public int Epoch => topic.Epoch;

    public static bool IsPermitted(MirrorTopic topic) => topic.Progress.SetAsideEpoch == topic.Epoch;

    /// <exception cref="MirrorRejectedException">The request cannot succeed.</exception>
    /// <exception cref="ClientException">A later pass may succeed.</exception>
    public async Task RunAsync(
        IReadOnlyList<PartitionReturn> partitions, FailbackPass pass, int connectionSet, CancellationToken cancellation)
    {
        var commonEnds = new long[partitions.Count];
        var truncations = new Dictionary<int, PartitionTruncation>();
        foreach (var partition in partitions.Take(pass.Source.GetPartitionCount(topic.Name)))
        {
            var tail = await FindTailAsync(partition, pass, connectionSet, cancellation);
            commonEnds[partition.Name.Partition] = tail.Offset;
            if (tail.Offset < tail.SavedEndOffset)
            {
                ThrowIfDeclined(partition.Name, tail);
                truncations[partition.Name.Partition] = tail;
            }
        }

        var context = pass.Context;
        var groups = await SourceGroupRewind.PlanAsync(context, topic, commonEnds, truncations.Keys, cancellation);
        if (truncations.Count == 0)
        {
            await groups.ApplyAsync(cancellation);
            await FinishAsync(pass, commonEnds, cancellation);
            return;
        }

        await CheckReplayPossibleAsync(commonEnds, pass, connectionSet, cancellation);
        await OrderTruncationsAsync(pass, truncations, validateOnly: true, cancellation);
        await PlanForkAsync(pass, commonEnds, cancellation);
        await groups.ApplyAsync(cancellation);
        foreach (var (index, truncation) in truncations)
        {
            await _copies.SaveAsync(index, truncation, pass, connectionSet, cancellation);
        }

        // This also fails if the operator has withdrawn the request meanwhile.
        await context.UpdateProgressAsync(
            [topic], progress => progress.FailbackCheckpoints = [.. commonEnds], cancellation);
        await OrderTruncationsAsync(pass, truncations, validateOnly: false, cancellation);
        _ordered = truncations;
    }

    /// <returns>An empty range if the source has no records of its own.</returns>
    private static async Task<PartitionTruncation> FindTailAsync(
        PartitionReturn partition, FailbackPass pass, int connectionSet, CancellationToken cancellation)
    {
        var name = partition.Name;
        var epoch = pass.Source.GetLeaderEpoch(name);
        var source = pass.Source.CreateLink(name, connectionSet, epoch);

        // The marker of an open transaction would arrive later, and take the offset of a replayed record.
        var end = await source.FindSettledEndAsync(pass.Source.GetEndOffset(name), cancellation)
            ?? throw new ClientException(
                ErrorCode.ConcurrentTransactions, $"{name}: a transaction at the source has yet to end or time out.");
        return new PartitionTruncation(
            epoch, await partition.FindCommonEndAsync(pass, connectionSet, end, cancellation), end);
    }

    private void ThrowIfDeclined(TopicPartition partition, PartitionTruncation tail)
    {
        if (_ordered.Count == 0)
        {
            return;
        }

        var ordered = _ordered.GetValueOrDefault(partition.Partition);
        if (tail.LeaderEpoch <= ordered?.LeaderEpoch)
        {
            throw new ClientException(ErrorCode.UnknownLeaderEpoch, $"{partition}: the source has yet to truncate it.");
        }

        var reason = tail.SavedEndOffset == ordered?.SavedEndOffset
            ? "They may be compacted or only in tiered storage. "
                + "To copy the whole topic instead, stop its writers here, and "
                + $"run at the source: milena topic delete {topic.Name}; "
                + $"milena mirror start back --from THIS_CLUSTER --topics {topic.Name} --groups '*'; "
                + $"milena mirror switch back {topic.Name}; milena mirror stop back. "
                + "That drops the source's records that have expired here. Finish the other topics by name."
            : "A producer still writes there. Stop it, and repeat the command.";
        throw new MirrorRejectedException(
            $"{partition}: the source has kept its records from offset {tail.Offset} on. {reason} "
            + $"What was saved is in '{_copies.Name}'.");
    }

    /// <summary>The source keeps its records unless this cluster's can take their place.</summary>
    private async Task CheckReplayPossibleAsync(
        long[] commonEnds, FailbackPass pass, int connectionSet, CancellationToken cancellation)
    {
        var blockers = new FailbackBlockers(topic, pass);
        foreach (var (index, commonEnd) in commonEnds.Index())
        {
            var name = new TopicPartition(topic.Name, index);
            var obstacle = blockers.CheckRetention(name, commonEnd);
            if (obstacle is null && blockers.NeedsSurvey)
            {
                var log = pass.OpenLocalLog(name, connectionSet);
                obstacle = blockers.CheckSurvey(name, await log.SurveyAsync(commonEnd, log.StableEnd, cancellation));
            }

            if (obstacle is not null)
            {
                throw new MirrorRejectedException(obstacle);
            }
        }
    }

    private async Task OrderTruncationsAsync(
        FailbackPass pass,
        Dictionary<int, PartitionTruncation> truncations,
        bool validateOnly,
        CancellationToken cancellation)
    {
        try
        {
            await pass.Source.Admin.TruncateForMirrorAsync(
                pass.Context.Name, pass.Source.Topics[topic.Name], truncations, validateOnly, cancellation);
        }
        catch (ClientException e)
            when (e.Code is ErrorCode.UnsupportedVersion or ErrorCode.InvalidRequest or ErrorCode.ResourceNotFound)
        {
            throw new MirrorRejectedException(
                $"Only a source that runs Milena 0.5.0 or later can remove its extra records. {e.Message}");
        }
        catch (ClientException e)
            when (e.Code is ErrorCode.ClusterAuthorizationFailed or ErrorCode.TopicAuthorizationFailed)
        {
            throw new MirrorRejectedException(
                "At the source, the mirror's user needs Alter on the cluster, and Delete on the topic.");
        }
    }

    /// <summary>Readers of the removed records may have stored offsets that other records will get.</summary>
    private async Task PlanForkAsync(FailbackPass pass, long[] commonEnds, CancellationToken cancellation)
    {
        var context = pass.Context;
        var sourceForks = await pass.Source.ReadForksAsync(topic.Name, cancellation);
        var forks = sourceForks.Union(await pass.Local.ReadForksAsync(topic.Name, cancellation));
        if (topic.IsForced && forks.All.Length > sourceForks.All.Length)
        {
            // The cutover's own fork reaches the source before the first record does.
            return;
        }

        var pending = forks.Union(_pendingForks).Add(context.Time.GetUtcNow(), commonEnds);
        var stored = pending.All.Select(
            fork => new MirrorTopicProgress.Fork { Id = fork.Id, StartOffsets = [.. fork.StartOffsets] });
        await context.UpdateProgressAsync([topic], progress => progress.PendingForks = [.. stored], cancellation);
        _pendingForks = pending;
    }

    private async Task FinishAsync(FailbackPass pass, long[] commonEnds, CancellationToken cancellation)
    {
        var context = pass.Context;
        var note = await _copies.DescribeAsync(context, cancellation);
        if (!_pendingForks.All.IsEmpty)
        {
            var sourceForks = await pass.Source.ReadForksAsync(topic.Name, cancellation);
            await context.Source.Admin.AddForksAsync(topic.Name, sourceForks.Union(_pendingForks), cancellation);
            note += " The topic has a new fork. Sinks write the records after it again.";
        }

        await context.UpdateProgressAsync(
            [topic],
            progress =>
            {
                progress.FailbackCheckpoints = [.. commonEnds];
                progress.PendingForks = [];
            },
            cancellation);
        await context.MoveAsync([topic], MirrorState.Returning, note, cancellation);
    }
}
