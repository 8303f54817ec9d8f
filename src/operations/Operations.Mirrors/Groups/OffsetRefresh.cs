using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Positions;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>
/// Reads a group's offsets from the source at the moment when one of its consumers asks this cluster for them.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A consumer that just left the source may have committed after the last periodic copy. If the source does not
/// respond, consumers wait for up to <see cref="MirrorSettings.GroupsWait"/> and then get the last copied offsets, so
/// that a lost source cannot block them forever.
/// </remarks>
public sealed partial class OffsetRefresh(TimeProvider time, ILogger log)
{
    /// <summary>After this time the consumer is told to retry, because the refresh blocks its other requests.</summary>
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(4);

    /// <summary>
    /// After this time without a failure, a group's earlier failures no longer count toward its wait.
    /// </summary>
    private static readonly TimeSpan FailureRetention = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Mirror, string Group), (long First, long Last)> _failures = [];

    /// <returns>False if the consumer has to ask again.</returns>
    public Task<bool> TryAsync(
        MirrorContext context, string group, bool isShare, IReadOnlyList<TopicPartition> partitions) =>
        TryAsync(context, group, isShare, partitions, respond: null);

    /// <param name="respond">Takes the offsets that are only for this consumer; null to store all.</param>
    /// <returns>False if the consumer has to ask again.</returns>
    internal async Task<bool> TryAsync(
        MirrorContext context,
        string group,
        bool isShare,
        IReadOnlyList<TopicPartition> partitions,
        Action<TopicPartition, CommittedOffset>? respond)
    {
        if (!OffsetCopier.ShouldCopyGroup(context.Settings, group))
        {
            return true;
        }

        var names = partitions.Select(partition => partition.Topic).ToHashSet();
        var topics = context.Topics.Where(topic => names.Contains(topic.Name)).ToList();
        var began = time.GetTimestamp();
        using var attempt = new CancellationTokenSource(AttemptTimeout, time);
        try
        {
            var isCurrent = await RefreshOffsetsAsync(
                context, topics, group, isShare, partitions, respond, attempt.Token).ConfigureAwait(false);
            lock (_gate)
            {
                _failures.Remove((context.Name, group));
            }

            return isCurrent;
        }
        catch (Exception e)
        {
            // A forced cutover gives up the source, and a retry cannot change an authorization failure.
            var isSourceAbandoned = topics.TrueForAll(
                topic => topic is { State: MirrorState.Switched, IsForced: true });
            var isDenied =
                e is ClientException { Code: ErrorCode.GroupAuthorizationFailed or ErrorCode.TopicAuthorizationFailed };
            if (!isSourceAbandoned && !isDenied)
            {
                var failingFor = RecordFailure((context.Name, group), began);
                if (failingFor < context.Settings.GroupsWait)
                {
                    return false;
                }
            }

            var reason = e is OperationCanceledException
                ? "No response came in time."
                : context.Settings.Hide(e.Message);
            GaveUp(log, group, context.Name, reason);
            return true;
        }
    }

    private static async Task<bool> RefreshOffsetsAsync(
        MirrorContext context,
        List<MirrorTopic> topics,
        string id,
        bool isShare,
        IReadOnlyList<TopicPartition> partitions,
        Action<TopicPartition, CommittedOffset>? respond,
        CancellationToken cancellation)
    {
        if (topics.Find(topic => topic.IsBeingForced()) is { } sealing)
        {
            throw new ClientException(ErrorCode.OffsetNotAvailable, $"The end of {sealing.Name} is not final yet.");
        }

        var transfer = new OffsetTransfer(context, topics);
        await transfer.RepeatAsync(
            [id], isShare, groups => OffsetCut.ApplyAsync(context, transfer, groups, cancellation), cancellation);
        var localGroups = await transfer.ReadLocalGroupsAsync([id], isShare, cancellation).ConfigureAwait(false);
        transfer.ThrowIfFailed();
        var switched = topics.Where(topic => topic.State == MirrorState.Switched)
            .Select(topic => topic.Name)
            .ToHashSet();
        var wanted = partitions.Where(DependsOnSource).ToList();
        if (wanted.Count == 0)
        {
            return true;
        }

        var isActiveShareGroup = isShare && localGroups[0].Stored.HasMembers;
        if (localGroups[0].IsOfOtherKind || isActiveShareGroup)
        {
            return true;
        }

        var (source, isStable) = isShare
            ? (await ReadSharesAsync().ConfigureAwait(false), true)
            : await ReadStableAsync().ConfigureAwait(false);
        // The source is reachable, so output still in transit will arrive. Hold offsets back only for lost output.
        var heldBack = await new GroupPositions()
            .HoldAsync(context, localGroups, source, outputs: null, onlyLost: true, cancellation);
        var storesNoProgress =
            respond is not null && heldBack.Count == 0 && MayOnlyBeInspected(context, localGroups[0]);
        if (storesNoProgress)
        {
            heldBack[id] = new Dictionary<TopicPartition, CommittedOffset>();
        }

        var groupsToRetry =
            await transfer.WriteAsync(localGroups, source, heldBack, cancellation).ConfigureAwait(false);
        if (storesNoProgress)
        {
            await RespondWithSourceOffsetsAsync(transfer, id, source[id], respond!, cancellation);
        }

        transfer.ThrowIfFailed();
        var returning = topics.Where(topic => topic.IsFailingBack()).Select(topic => topic.Name).ToHashSet();
        if (source.TryGetValue(id, out var sourceOffsets)
            && sourceOffsets.Any(pair => IsBeyondVerifiedRecords(pair.Key, pair.Value.Offset)))
        {
            throw new ClientException(
                ErrorCode.OffsetNotAvailable,
                "The group has read records there that are not known to be this cluster's.");
        }

        return isStable && groupsToRetry.Count == 0;

        bool DependsOnSource(TopicPartition partition)
        {
            if (transfer.FindCommonEndOffset(partition) is not { } limit)
            {
                return false;
            }

            if (!localGroups[0].Offsets.TryGetValue(partition, out var offset))
            {
                return true;
            }

            // A group that has moved to this cluster no longer depends on the source.
            return switched.Contains(partition.Topic) ? offset.IsCopied : !OffsetChoice.HasMovedHere(offset, limit);
        }

        bool IsBeyondVerifiedRecords(TopicPartition partition, long sourceOffset) =>
            returning.Contains(partition.Topic)
            && sourceOffset > transfer.FindCommonEndOffset(partition)
            && sourceOffset != localGroups[0].Offsets.GetValueOrDefault(partition)?.Offset;

        async Task<Dictionary<string, Dictionary<TopicPartition, CommittedOffset>>> ReadSharesAsync()
        {
            var found = await transfer.ReadSourceAsync([id], areShare: true, cancellation).ConfigureAwait(false);
            // A source without share groups has no offsets for this one.
            if (transfer.Errors.GetValueOrDefault(id) is { Code: ErrorCode.UnsupportedVersion })
            {
                transfer.Errors.Clear();
            }

            return found;
        }

        async Task<(Dictionary<string, Dictionary<TopicPartition, CommittedOffset>>, bool)> ReadStableAsync()
        {
            var ids = await transfer.SourceIdsAsync(cancellation).ConfigureAwait(false);
            var found =
                await context.Source.Admin.ListStableOffsetsAsync(id, wanted, ids, cancellation).ConfigureAwait(false);
            return (
                new()
                {
                    [id] = found.Where(pair => pair.Value is { Offset: >= 0 })
                        .ToDictionary(pair => pair.Key, pair => pair.Value!.Value),
                },
                found.Values.All(offset => offset is not null));
        }
    }

    /// <summary>
    /// Whether the request may come from a tool, while the group still runs at the source and has results in transit.
    /// </summary>
    private static bool MayOnlyBeInspected(MirrorContext context, LocalGroup group) =>
        group is { IsShare: false, Stored.HasMembers: false }
        && GroupOutputs.MayWrite(context.Settings, group)
        && context.Topics.Any(topic => !topic.HasLeftSource());

    private static async Task RespondWithSourceOffsetsAsync(
        OffsetTransfer transfer,
        string group,
        Dictionary<TopicPartition, CommittedOffset> source,
        Action<TopicPartition, CommittedOffset> respond,
        CancellationToken cancellation)
    {
        var groups = await transfer.ReadLocalGroupsAsync([group], areShare: false, cancellation);
        foreach (var (partition, stored) in groups.SelectMany(found => found.Offsets))
        {
            if (stored.IsCopied && source.TryGetValue(partition, out var newest))
            {
                var bounds = transfer.BoundsOf(partition, start: 0);
                var offset = PositionRule.Choose(newest.Offset, newest.Offset, stored.Offset, bounds);
                respond(partition, new(offset, newest.Metadata));
            }
        }
    }

    /// <returns>For how long the group's attempts have failed.</returns>
    private TimeSpan RecordFailure((string Mirror, string Group) key, long began)
    {
        lock (_gate)
        {
            foreach (var (old, _) in _failures.Where(
                failure => time.GetElapsedTime(failure.Value.Last) > FailureRetention).ToList())
            {
                _failures.Remove(old);
            }

            var first = _failures.TryGetValue(key, out var known) ? known.First : began;
            _failures[key] = (first, time.GetTimestamp());
            return time.GetElapsedTime(first);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Group {Group} gets the offsets that mirror {Mirror} copied last, and may read records again. Asking the source failed: {Reason}")]
    private static partial void GaveUp(ILogger logger, string group, string mirror, string reason);
}
