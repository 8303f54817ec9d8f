using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Sharing;

/// <summary>
/// Applies a share consumer's acknowledgements, and then acquires records for it. Waits if there are none.
/// </summary>
public sealed class ShareFetchHandler(BrokerContext broker, ShareRequests requests, ShareSessions sessions)
    : GuardedApiHandler<ShareFetchRequest>(
        ApiKey.ShareFetch,
        new(1, 2),
        [new(Operation.Read, ResourceType.Group), new(Operation.Read, ResourceType.Topic)])
{
    /// <summary>The acquire mode in which the record limit is exact, even in the middle of a batch.</summary>
    private const sbyte StrictMode = 1;

    private const int MaxRecords = 10_000;

    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ShareFetchRequest request)
    {
        var rejection = ValidateRequest(request);
        if (rejection.Error != ErrorCode.None)
        {
            return new ShareFetchResponse { ErrorCode = rejection.Error, ErrorMessage = rejection.Message };
        }

        var group = request.GroupId!;
        var member = request.MemberId!;
        var requested = request.Topics
            .SelectMany(
                topic => topic.Partitions.Select(
                    partition => new SharePartitionId(group, topic.TopicId, partition.PartitionIndex)))
            .ToList();
        var forgotten = request.ForgottenTopicsData.SelectMany(
            topic => topic.Partitions.Select(partition => new SharePartitionId(group, topic.TopicId, partition)));
        var error = sessions.ContinueOrBeginSession(
            group, member, request.ShareSessionEpoch, mayBegin: true, context.Connection, requested, forgotten,
            out var session, out var isLast);
        if (error != ErrorCode.None)
        {
            return new ShareFetchResponse { ErrorCode = error };
        }

        var response = new ShareFetchResponseBuilder(context, requests, requests.GetLockDurationMs(group));
        var pendingAcks = StartAcknowledgements(context, request, group, member);
        if (!isLast && !request.IsRenewAck)
        {
            // If the request has acknowledgements, the wait for records ends when their results are ready.
            var allAcknowledged = pendingAcks.Count > 0 ? Task.WhenAll(pendingAcks.Select(ack => ack.Outcome)) : null;
            await AcquireOrWaitAsync(context, request, session!, response, allAcknowledged);
        }

        foreach (var (id, outcome) in pendingAcks)
        {
            response.AddAcknowledgeResult(id, await outcome);
        }

        if (isLast)
        {
            sessions.End(session!);
        }

        return response.Response;
    }

    protected override Resource ResourceOf(ShareFetchRequest request) => Resource.Group(request.GroupId ?? "");

    protected override IResponseMessage Reject(ShareFetchRequest request, short version, ErrorCode error) =>
        new ShareFetchResponse { ErrorCode = error };

    private ShareRequests.Outcome ValidateRequest(ShareFetchRequest request)
    {
        var outcome = requests.ValidateGroupAndMember(request.GroupId, request.MemberId);
        if (outcome.Error != ErrorCode.None)
        {
            return outcome;
        }

        if (request.ShareSessionEpoch == 0 && HasAcknowledgements(request))
        {
            return new(
                ErrorCode.InvalidRequest,
                "The first request of a share session acknowledges nothing: what the consumer had before is no longer its own.");
        }

        // Zero is valid: with an exact limit, Java asks one broker for records, and only updates its other sessions.
        var wantsRecords = !request.IsRenewAck && request.ShareSessionEpoch >= 0;
        if (wantsRecords && request.MaxRecords < 0)
        {
            return new(ErrorCode.InvalidRequest, $"A consumer cannot be given {request.MaxRecords} records.");
        }

        return ErrorCode.None;
    }

    private static bool HasAcknowledgements(ShareFetchRequest request) =>
        request.Topics.Exists(
            topic => topic.Partitions.Exists(partition => partition.AcknowledgementBatches.Count > 0));

    private List<(SharePartitionId Id, Task<ShareRequests.Outcome> Outcome)> StartAcknowledgements(
        RequestContext context, ShareFetchRequest request, string group, string member)
    {
        var pending = new List<(SharePartitionId, Task<ShareRequests.Outcome>)>();
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions.Where(partition => partition.AcknowledgementBatches.Count > 0))
            {
                var id = new SharePartitionId(group, topic.TopicId, partition.PartitionIndex);
                var acknowledgements = partition.AcknowledgementBatches.ConvertAll(
                    batch => new Acknowledgement(batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes)
                    {
                        IsUnread = batch.IsUnread,
                    });
                pending.Add((id, requests.AcknowledgeAsync(context, id, member, acknowledgements, request.IsRenewAck)));
            }
        }

        return pending;
    }

    /// <param name="acknowledged">Ends the wait for records; null where the request has no acknowledgements.</param>
    private async Task AcquireOrWaitAsync(
        RequestContext context,
        ShareFetchRequest request,
        ShareSession session,
        ShareFetchResponseBuilder response,
        Task? acknowledged)
    {
        var started = broker.Time.GetTimestamp();
        var connection = context.Connection;
        var initialWakeCount = connection.WakeCount;
        var partitionIds = sessions.RotatePartitions(session);
        var mustRespond = AcquireRecords(context, request, session, partitionIds, response);
        if (mustRespond || request.MaxWaitMs <= 0 || request.MaxRecords == 0)
        {
            return;
        }

        var changed = new FetchWait();
        using var wakeSubscription = connection.OnWake(changed.Wake);
        var watched = new List<SharedPartition>();
        try
        {
            while (true)
            {
                changed.Rearm();
                var hasFailed = WatchPartitions(context, partitionIds, watched, changed, response);
                var remaining = TimeSpan.FromMilliseconds(request.MaxWaitMs) - broker.Time.GetElapsedTime(started);
                mustRespond = AcquireRecords(context, request, session, partitionIds, response);
                if (mustRespond || hasFailed || remaining <= TimeSpan.Zero)
                {
                    return;
                }

                var blocksLaterRequest = connection.WakeCount != initialWakeCount;
                if (blocksLaterRequest
                    || connection.Closed.IsCancellationRequested
                    || acknowledged is { IsCompleted: true })
                {
                    return;
                }

                var woken = acknowledged is null ? changed.Woken : Task.WhenAny(changed.Woken, acknowledged);
                // Round up, because .NET does not wait for a part of a millisecond, and this loop would spin.
                var wholeMs = TimeSpan.FromMilliseconds(Math.Ceiling(remaining.TotalMilliseconds));
                // The loop checks once more, whatever ended the wait.
                await woken.WaitAsync(wholeMs, broker.Time, connection.Closed)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            foreach (var partition in watched)
            {
                partition.Waiters.Remove(changed);
                partition.Replica.Waiters.Remove(changed);
            }
        }
    }

    /// <summary>
    /// Subscribes to new records and to records that other consumers release. Called repeatedly, because a partition is
    /// replaced when its leader epoch changes.
    /// </summary>
    /// <returns>True if a partition lookup failed, so that the error must be sent at once.</returns>
    private bool WatchPartitions(
        RequestContext context,
        IReadOnlyList<SharePartitionId> partitionIds,
        List<SharedPartition> watched,
        FetchWait changed,
        ShareFetchResponseBuilder response)
    {
        var hasFailed = false;
        foreach (var id in partitionIds)
        {
            var lookup = requests.FindPartition(context, id, out var partition);
            if (lookup.Error != ErrorCode.None)
            {
                response.AddFetchError(id, lookup);
                hasFailed = true;
            }
            else if (!watched.Contains(partition!))
            {
                watched.Add(partition!);
                partition!.Waiters.Add(changed);
                partition.Replica.Waiters.Add(changed);
            }
        }

        return hasFailed;
    }

    /// <returns>Whether the response must be sent now, without waiting for more records.</returns>
    private bool AcquireRecords(
        RequestContext context,
        ShareFetchRequest request,
        ShareSession session,
        IReadOnlyList<SharePartitionId> partitionIds,
        ShareFetchResponseBuilder response)
    {
        var remainingRecords = (long)Math.Min(request.MaxRecords, MaxRecords);
        var remainingBytes = Math.Min(request.MaxBytes, broker.Settings.GetInt("fetch.max.bytes"));
        var allowance = broker.FindFetchAllowance(context);
        remainingBytes = Math.Min(remainingBytes, allowance ?? remainingBytes);
        // A consumer that has used up its quota acquires nothing, and learns its throttle time at once.
        var mustRespond = allowance == 0;
        var atLeastOneBatch = true;
        foreach (var id in partitionIds)
        {
            var lookup = requests.FindPartition(context, id, out var partition);
            if (lookup.Error != ErrorCode.None)
            {
                response.AddFetchError(id, lookup);
                mustRespond = true;
                continue;
            }

            if (MayHaveSuccessor(partition!))
            {
                // A successor may have delivered the records that are still available here. An error would make
                // consumers give up the records that they hold, also where the quorum only elects a new leader.
                continue;
            }

            if (remainingRecords <= 0 || remainingBytes <= 0)
            {
                // The other partitions are still looked up, which fixes where a new group starts in them.
                continue;
            }

            try
            {
                var isStrict = request.ShareAcquireMode == StrictMode;
                var acquired = partition!.Acquire(
                    session.Member, (int)remainingRecords, remainingBytes, atLeastOneBatch, isStrict);
                if (acquired is { } read)
                {
                    response.AddAcquiredRecords(id, read);
                    remainingRecords -= read.Count;
                    remainingBytes -= read.Records.Length;
                    atLeastOneBatch = false;
                    mustRespond = true;
                }
                else if (partition.FindBlockingDamage() is { } damage)
                {
                    var message = $"The offsets {damage.From} to {damage.To - 1} are damaged, and the partition has no other replica.";
                    response.AddFetchError(id, new ShareRequests.Outcome(ErrorCode.CorruptMessage, message));
                    mustRespond = true;
                }
            }
            catch (LogIOException)
            {
                response.AddFetchError(id, ErrorCode.KafkaStorageError);
                mustRespond = true;
            }
        }

        if (mustRespond && context.Connection.Closed.IsCancellationRequested)
        {
            // The connection closed during the acquisition, so release the records for other consumers.
            foreach (var id in partitionIds)
            {
                requests.Partitions.FindExisting(id)?.Release(session.Member);
            }
        }

        return mustRespond;
    }

    /// <remarks>
    /// Stricter than for appends, which a replaced leader cannot commit. Nothing takes back a delivery.
    /// </remarks>
    private bool MayHaveSuccessor(SharedPartition partition)
    {
        var contact = broker.Replicas.Contact;
        return contact.MayBeFencedUnnoticed || contact.MayBeReplaced(partition.Replica.Id);
    }
}
