using Milena.Coordinators.Share;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Storage;

namespace Milena.Broker.Sharing;

/// <summary>Applies a share consumer's acknowledgements, and then acquires records for it. Waits if there are none.</summary>
public sealed class ShareFetchHandler(BrokerContext broker, ShareRequests requests, ShareSessions sessions) : GuardedApiHandler<ShareFetchRequest>(
    ApiKey.ShareFetch, new(1, 2), [new(Operation.Read, ResourceType.Group), new(Operation.Read, ResourceType.Topic)])
{
    /// <summary>The consumer wants no more records than it names, not even the rest of a batch.</summary>
    private const sbyte StrictMode = 1;

    private const int MaxRecords = 10_000;

    protected override async ValueTask<IResponseMessage?> HandleAsync(RequestContext context, ShareFetchRequest request)
    {
        if ((requests.Check(request.GroupId, request.MemberId) is { Error: not ErrorCode.None } wrong ? wrong : Check(request))
            is { Error: not ErrorCode.None } rejection)
        {
            return new ShareFetchResponse { ErrorCode = rejection.Error, ErrorMessage = rejection.Message };
        }

        var group = request.GroupId!;
        var member = request.MemberId!;
        var named = request.Topics
            .SelectMany(topic => topic.Partitions.Select(partition => new SharePartitionId(group, topic.TopicId, partition.PartitionIndex)))
            .ToList();
        var forgotten = request.ForgottenTopicsData.SelectMany(
            topic => topic.Partitions.Select(partition => new SharePartitionId(group, topic.TopicId, partition)));
        if (sessions.Continue(
            group, member, request.ShareSessionEpoch, mayBegin: true, context.Connection, named, forgotten, out var session, out var isLast)
            is var error and not ErrorCode.None)
        {
            return new ShareFetchResponse { ErrorCode = error };
        }

        var response = new ShareFetchResponseBuilder(context, requests, requests.LockMsOf(group));
        var acknowledged = request.Topics.SelectMany(
            topic => topic.Partitions.Where(partition => partition.AcknowledgementBatches.Count > 0).Select(partition =>
            {
                var id = new SharePartitionId(group, topic.TopicId, partition.PartitionIndex);
                var responses = partition.AcknowledgementBatches.ConvertAll(
                    batch => new Acknowledgement(batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes));
                return (Id: id, Outcome: requests.AcknowledgeAsync(context, id, member, responses, request.IsRenewAck));
            })).ToList();
        if (!isLast && !request.IsRenewAck)
        {
            // If the request has acknowledgements, the wait for records ends when their results are ready.
            await FetchAsync(
                context, request, session!, response, acknowledged.Count > 0 ? Task.WhenAll(acknowledged.Select(entry => entry.Outcome)) : null);
        }

        foreach (var (id, taken) in acknowledged)
        {
            response.Acknowledged(id, await taken);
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

    private static ShareRequests.Outcome Check(ShareFetchRequest request) =>
        request.ShareSessionEpoch == 0
            && request.Topics.Exists(topic => topic.Partitions.Exists(partition => partition.AcknowledgementBatches.Count > 0))
            ? new ShareRequests.Outcome(
                ErrorCode.InvalidRequest,
                "The first request of a share session acknowledges nothing: what the consumer had before is no longer its own.")
        : request is { IsRenewAck: false, ShareSessionEpoch: >= 0, MaxRecords: <= 0 }
            ? new ShareRequests.Outcome(ErrorCode.InvalidRequest, $"A consumer cannot be given {request.MaxRecords} records.")
        : ErrorCode.None;

    /// <param name="acknowledged">Ends the wait for records; null where the request has no acknowledgements.</param>
    private async Task FetchAsync(
        RequestContext context, ShareFetchRequest request, ShareSession session, ShareFetchResponseBuilder response, Task? acknowledged)
    {
        var started = broker.Time.GetTimestamp();
        var client = context.Connection;
        var hurries = client.WakeCount;
        var order = sessions.RotatePartitions(session);
        if (Take(context, request, session, order, response) || request.MaxWaitMs <= 0)
        {
            return;
        }

        var news = new FetchWait();
        using var hurry = client.OnWake(news.Wake);
        var watched = new List<SharedPartition>();
        try
        {
            while (true)
            {
                news.Rearm();
                var hasFailed = Watch(context, order, watched, news, response);
                var left = TimeSpan.FromMilliseconds(request.MaxWaitMs) - broker.Time.GetElapsedTime(started);
                if (Take(context, request, session, order, response) || hasFailed || left <= TimeSpan.Zero || client.WakeCount != hurries
                    || client.Closed.IsCancellationRequested || acknowledged is { IsCompleted: true })
                {
                    return;
                }

                var woken = acknowledged is null ? news.Woken : Task.WhenAny(news.Woken, acknowledged);
                // The loop checks once more, whatever ended the wait.
                await woken.WaitAsync(left, broker.Time, client.Closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            foreach (var partition in watched)
            {
                partition.Waiters.Remove(news);
                partition.Replica.Waiters.Remove(news);
            }
        }
    }

    /// <summary>
    /// Subscribes to new records and to records that other consumers release. Called repeatedly, because a partition is replaced when its leader
    /// epoch changes.
    /// </summary>
    /// <returns>True if a partition is not served, which the consumer must learn.</returns>
    private bool Watch(
        RequestContext context, IReadOnlyList<SharePartitionId> order, List<SharedPartition> watched, FetchWait news,
        ShareFetchResponseBuilder response)
    {
        var hasFailed = false;
        foreach (var id in order)
        {
            var found = requests.Find(context, id, out var partition);
            if (found.Error != ErrorCode.None)
            {
                response.Failed(id, found);
                hasFailed = true;
            }
            else if (!watched.Contains(partition!))
            {
                watched.Add(partition!);
                partition!.Waiters.Add(news);
                partition.Replica.Waiters.Add(news);
            }
        }

        return hasFailed;
    }

    /// <returns>Whether the consumer is to be served now.</returns>
    private bool Take(
        RequestContext context, ShareFetchRequest request, ShareSession session, IReadOnlyList<SharePartitionId> order,
        ShareFetchResponseBuilder response)
    {
        var records = (long)Math.Min(request.MaxRecords, MaxRecords);
        var bytes = Math.Min(request.MaxBytes, broker.Settings.GetInt("fetch.max.bytes"));
        var allowance = broker.FindFetchAllowance(context);
        bytes = Math.Min(bytes, allowance ?? bytes);
        // A consumer that has used up its quota acquires nothing, and learns its throttle time at once.
        var isDone = allowance == 0;
        var atLeastOneBatch = true;
        foreach (var id in order)
        {
            var found = requests.Find(context, id, out var partition);
            if (found.Error != ErrorCode.None)
            {
                response.Failed(id, found);
                isDone = true;
                continue;
            }

            if (records <= 0 || bytes <= 0)
            {
                break;
            }

            try
            {
                if (partition!.Acquire(session.Member, (int)records, bytes, atLeastOneBatch, request.ShareAcquireMode == StrictMode) is { } read)
                {
                    response.Acquired(id, read);
                    records -= read.Count;
                    bytes -= read.Records.Length;
                    atLeastOneBatch = false;
                    isDone = true;
                }
                else if (partition.FindBlockingDamage() is { } damage)
                {
                    var message = $"The offsets {damage.From} to {damage.To - 1} are damaged, and the partition has no other replica.";
                    response.Failed(id, new ShareRequests.Outcome(ErrorCode.CorruptMessage, message));
                    isDone = true;
                }
            }
            catch (LogIOException)
            {
                response.Failed(id, ErrorCode.KafkaStorageError);
                isDone = true;
            }
        }

        if (isDone && context.Connection.Closed.IsCancellationRequested)
        {
            // The session has ended while records were taken for it.
            foreach (var id in order)
            {
                requests.Partitions.FindExisting(id)?.Release(session.Member);
            }
        }

        return isDone;
    }
}
