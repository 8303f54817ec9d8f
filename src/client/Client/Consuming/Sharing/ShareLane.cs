using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// A share consumer's session with one broker: fetches records and sends acknowledgements. At most one request is in
/// flight.
/// </summary>
/// <param name="lane">The id of the consumer's set of connections, from <see cref="ClusterLink.OpenLane"/>.</param>
/// <param name="take">Called with the records that a fetch has acquired in one partition.</param>
/// <param name="moved">Called when a partition's leader may have changed.</param>
/// <param name="failed">Called on a permanent error.</param>
/// <param name="partitionFailed">
/// Called on an error of one partition that new metadata does not fix. The others are still read.
/// </param>
internal sealed partial class ShareLane(
    ClusterLink cluster,
    string group,
    string member,
    int broker,
    ShareConsumerOptions options,
    int lane,
    ReadingPace pace,
    Action<AcquiredRecords> take,
    Action moved,
    Action<Exception> failed,
    Action<ClientException> partitionFailed,
    CancellationToken stopping)
{
    private const int OpenSessionEpoch = 0;
    private const int CloseSessionEpoch = -1;
    private const short FirstVersionWithRenewals = 2;

    /// <summary>The acquire mode in which a broker keeps to the record limit, even in the middle of a batch.</summary>
    private const sbyte RecordLimitMode = 1;
    private const sbyte WholeBatchMode = 0;

    /// <summary>The next response may be fetched while the application reads one.</summary>
    private const int MaxBufferedFetches = 2;

    /// <summary>From this delivery on, a record may be what crashes its consumers. Nothing waits behind it.</summary>
    private const int SuspectDeliveryCount = 3;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _workSignal = new(0);
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.ShareConsumer");
    private readonly HashSet<SharePartitionKey> _startedPartitions = [];
    private volatile HashSet<SharePartitionKey> _assignedPartitions = [];
    private HashSet<SharePartitionKey> _sessionPartitions = [];
    private RecordLocks? _locks;
    private ShareAcks? _sentAcks;
    private int _epoch;
    private int _bufferedFetches;

    /// <summary>Whether the last fetch brought records, and none of them is suspect.</summary>
    private bool _mayPrefetch;
    private Task _running = Task.CompletedTask;

    public RecordLocks Locks => _locks ?? LazyInitializer.EnsureInitialized(
        ref _locks, () => new(group, options.MaxProcessingTime, cluster.Options.Time, _logger, Wake));

    /// <summary>Fetches these partitions from now on.</summary>
    public void SetPartitions(IEnumerable<SharePartitionKey> partitions)
    {
        lock (_gate)
        {
            _assignedPartitions = [.. partitions];
            if (_running.IsCompleted)
            {
                _running = SupervisedLoop.Ends(failed).Start(RunSessionAsync, stopping);
            }
        }

        Wake();
    }

    /// <summary>Makes the lane decide again what to send.</summary>
    public void Wake()
    {
        if (_workSignal.CurrentCount == 0)
        {
            _workSignal.Release();
        }
    }

    /// <summary>
    /// Sends the last acknowledgements and closes the session, which releases all other records. Call it after
    /// <c>stopping</c> is cancelled.
    /// </summary>
    public async Task CloseAsync(CancellationToken cancellation)
    {
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            if (_epoch != OpenSessionEpoch)
            {
                _epoch = CloseSessionEpoch;
                Locks.ReleaseUnreadRecords();
                await SendAcknowledgementsAsync(Locks.TakeOutcomes(), cancellation).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (Errors.IsLostConnection(e)
            || e is ClientException or OperationCanceledException or ObjectDisposedException)
        {
            Lost(_logger, group, broker, e.Message);
        }
        finally
        {
            RestartSession(ErrorCode.NetworkException);
        }
    }

    private async Task RunSessionAsync()
    {
        var attempt = 0;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await SendNextRequestOrWaitAsync().ConfigureAwait(false);
                attempt = 0;
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                break;
            }
            catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
            {
                Lost(_logger, group, broker, e.Message);
                RestartSession(ErrorCode.NetworkException);
                moved();
                attempt++;
                await Task.Delay(cluster.Backoff.GetDelay(attempt), cluster.Options.Time, stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e)
            {
                RestartSession((e as ClientException)?.Code ?? ErrorCode.UnknownServerError);
                throw;
            }
        }

        if (cluster.Closing.IsCancellationRequested)
        {
            RestartSession(ErrorCode.NetworkException);
        }
    }

    /// <remarks>Closing the consumer does not cancel a request with acknowledgements, which would lose them.</remarks>
    private Task SendNextRequestOrWaitAsync()
    {
        if (Locks.TakeRenewals() is { } renewals)
        {
            return SendRenewalsAsync(renewals);
        }

        var assigned = _assignedPartitions;
        if (PlanFetch(assigned) is var (size, mayWait))
        {
            return SendShareFetchAsync(assigned, size, mayWait);
        }

        if (Locks.AreOutcomesDue)
        {
            return SendAcknowledgementsAsync(Locks.TakeOutcomes(), cluster.Closing);
        }

        return WaitForWorkAsync();
    }

    private (ShareFetchSize Size, bool MayWait)? PlanFetch(HashSet<SharePartitionKey> assigned)
    {
        var buffered = Volatile.Read(ref _bufferedFetches);
        var hasRoom = buffered == 0 || (_mayPrefetch && buffered < MaxBufferedFetches);
        var hasPartitions = assigned.Count > 0 || _sessionPartitions.Count > 0;
        if (hasRoom && hasPartitions && pace.ChooseFetchSize(hasBuffered: buffered > 0) is { } size)
        {
            // The first response of a session tells the lock's duration, which limits the wait.
            return (size, MayWait: buffered == 0 && _epoch != OpenSessionEpoch);
        }

        // A group's first fetch fixes where "latest" is, so it cannot wait until the application reads.
        if (buffered < MaxBufferedFetches && !assigned.IsSubsetOf(_startedPartitions))
        {
            return (new ShareFetchSize(Records: 1, IsExact: true), MayWait: false);
        }

        return null;
    }

    private async Task WaitForWorkAsync()
    {
        var remaining = Locks.NextDueAt - Locks.Now;
        if (remaining <= TimeSpan.Zero)
        {
            return;
        }

        // Timers round down to whole milliseconds.
        var delay = (remaining + TimeSpan.FromMilliseconds(1)) ?? Timeout.InfiniteTimeSpan;
        using var timer = cluster.Options.Time.CreateTimer(_ => Wake(), null, delay, Timeout.InfiniteTimeSpan);
        await _workSignal.WaitAsync(stopping).ConfigureAwait(false);
    }

    private async Task SendShareFetchAsync(HashSet<SharePartitionKey> assigned, ShareFetchSize size, bool mayWait)
    {
        var acks = Locks.TakeOutcomes();
        _sentAcks = acks;
        var hasAcks = acks.Ranges.Count > 0;

        // Kafka confirms acknowledgements only when the wait is over.
        var wait = mayWait && !hasAcks ? Locks.LimitFetchWait(options.MaxWait) : TimeSpan.Zero;
        var request = CreateFetchRequest(assigned, acks, size, wait);
        var requestedAt = Locks.Now;

        // Closing interrupts only a wait. Otherwise the response may bring records that must be returned as unread.
        var isInterruptible = wait > TimeSpan.Zero || _epoch == OpenSessionEpoch;
        var response = new SharedFetchResponse(await cluster.RequestAsync<ShareFetchResponse>(
            broker, ConnectionUse.Fetching, ApiKey.ShareFetch, request, isInterruptible ? stopping : cluster.Closing,
            cluster.Options.RequestTimeout + wait,
            lane).ConfigureAwait(false));
        try
        {
            if (!HandleSessionResult(response.Message.ErrorCode, response.Message.ErrorMessage))
            {
                return;
            }

            _sessionPartitions = assigned;
            _startedPartitions.UnionWith(assigned);
            AdvanceSessionEpoch();
            var results =
                from topic in response.Message.Responses
                from data in topic.Partitions
                select (topic.TopicId, data.PartitionIndex, data.AcknowledgeErrorCode);
            Locks.SetDuration(response.Message.AcquisitionLockTimeoutMs);
            Locks.CompleteAcks(acks, acks.FindErrors(results), requestedAt);
            if (!HandleFetchResponse(response, requestedAt))
            {
                // Back off to avoid a busy loop, because the broker responds immediately while the error persists.
                await Task.Delay(cluster.Backoff.GetDelay(1), cluster.Options.Time, stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            response.Release();
        }
    }

    /// <summary>Lists only the changes to the session, and the partitions that have acknowledgements.</summary>
    private ShareFetchRequest CreateFetchRequest(
        HashSet<SharePartitionKey> assigned, ShareAcks acks, ShareFetchSize size, TimeSpan wait)
    {
        var addedOrAcknowledged = assigned.Except(_sessionPartitions).Union(acks.Ranges.Keys);
        var topics = addedOrAcknowledged
            .GroupBy(partition => partition.TopicId)
            .Select(topic => new ShareFetchRequest.FetchTopic
            {
                TopicId = topic.Key,
                Partitions = [.. topic.Select(acks.ToFetchPartition)],
            });

        var unassigned = _sessionPartitions.Union(acks.Ranges.Keys).Except(assigned);
        var forgottenTopics = unassigned
            .GroupBy(partition => partition.TopicId)
            .Select(topic => new ShareFetchRequest.ForgottenTopic
            {
                TopicId = topic.Key,
                Partitions = [.. topic.Select(partition => partition.Partition.Partition)],
            });

        return new ShareFetchRequest
        {
            GroupId = group,
            MemberId = member,
            ShareSessionEpoch = _epoch,
            MaxWaitMs = (int)wait.TotalMilliseconds,
            MinBytes = 1,
            MaxBytes = options.MaxBytes,
            MaxRecords = size.Records,
            BatchSize = size.Records,
            ShareAcquireMode = size.IsExact ? RecordLimitMode : WholeBatchMode,
            Topics = [.. topics],
            ForgottenTopicsData = [.. forgottenTopics],
        };
    }

    /// <summary>The epoch wraps to 1, because 0 starts a new session.</summary>
    private void AdvanceSessionEpoch() => _epoch = _epoch == int.MaxValue ? 1 : _epoch + 1;

    /// <returns>False if a partition has an error, and no other one has records.</returns>
    private bool HandleFetchResponse(SharedFetchResponse response, TimeSpan requestedAt)
    {
        var hasSuspects = false;
        var hasPartitionError = false;
        var hasRecords = false;
        foreach (var topic in response.Message.Responses)
        {
            foreach (var data in topic.Partitions)
            {
                hasPartitionError |= data.ErrorCode != ErrorCode.None;
                var partition = _sessionPartitions.FirstOrDefault(
                    key => key.TopicId == topic.TopicId && key.Partition.Partition == data.PartitionIndex);
                if (partition == default)
                {
                    continue;
                }

                HandlePartitionError(partition, data);
                if (data.AcquiredRecords.Count > 0)
                {
                    hasRecords = true;
                    hasSuspects |= data.AcquiredRecords.Exists(range => range.DeliveryCount >= SuspectDeliveryCount);
                    BufferRecords(response, data, Locks.AddLocks(partition, data.AcquiredRecords, requestedAt));
                }
            }
        }

        _mayPrefetch = hasRecords && !hasSuspects;
        if (hasPartitionError)
        {
            moved();
        }

        return hasRecords || !hasPartitionError;
    }

    private void HandlePartitionError(SharePartitionKey partition, ShareFetchResponse.PartitionData data)
    {
        switch (data.ErrorCode)
        {
            case ErrorCode.CorruptMessage or ErrorCode.TopicAuthorizationFailed or ErrorCode.InvalidRequest:
                var reason = string.IsNullOrEmpty(data.ErrorMessage) ? $"{data.ErrorCode}." : data.ErrorMessage;
                partitionFailed(new ClientException(data.ErrorCode, $"{partition.Partition} cannot be read: {reason}"));
                break;
            case ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch or ErrorCode.UnknownTopicId:
                Locks.LosePartition(partition);
                _startedPartitions.Remove(partition);
                break;
        }
    }

    private void BufferRecords(
        SharedFetchResponse response, ShareFetchResponse.PartitionData data, List<RecordLock> locks)
    {
        response.AddReference();
        Interlocked.Increment(ref _bufferedFetches);
        take(new AcquiredRecords(locks, data.Records.Memory, options.CheckCrcs, ReleaseBuffer));

        void ReleaseBuffer()
        {
            response.Release();
            Interlocked.Decrement(ref _bufferedFetches);
        }
    }

    /// <summary>A broker that knows no renewals is treated like a group that forbids them.</summary>
    private async Task SendRenewalsAsync(ShareAcks renewals)
    {
        _sentAcks = renewals;
        var connection =
            await cluster.ConnectAsync(broker, ConnectionUse.Fetching, cluster.Closing, lane).ConfigureAwait(false);
        if (connection.VersionOf(ApiKey.ShareAcknowledge) < FirstVersionWithRenewals)
        {
            var errors = renewals.Ranges.Keys.ToDictionary(key => key, _ => ErrorCode.InvalidRequest);
            Locks.CompleteAcks(renewals, errors, Locks.Now);
            return;
        }

        await SendAcknowledgementsAsync(renewals, cluster.Closing).ConfigureAwait(false);
    }

    private async Task SendAcknowledgementsAsync(ShareAcks acks, CancellationToken cancellation)
    {
        var requestedAt = Locks.Now;
        if (acks.Ranges.Count == 0 && _epoch != CloseSessionEpoch)
        {
            Locks.CompleteAcks(acks, errors: [], requestedAt);
            return;
        }

        _sentAcks = acks;
        var request = new ShareAcknowledgeRequest
        {
            GroupId = group,
            MemberId = member,
            ShareSessionEpoch = _epoch,
            IsRenewAck = acks.IsRenewal,
            Topics = acks.ToAcknowledgeTopics(),
        };
        using var response = await cluster.RequestAsync<ShareAcknowledgeResponse>(
            broker,
            ConnectionUse.Fetching,
            ApiKey.ShareAcknowledge,
            request,
            cancellation,
            lane: lane).ConfigureAwait(false);
        if (HandleSessionResult(response.Message.ErrorCode, response.Message.ErrorMessage))
        {
            AdvanceSessionEpoch();
            var results =
                from topic in response.Message.Responses
                from data in topic.Partitions
                select (topic.TopicId, data.PartitionIndex, data.ErrorCode);
            Locks.SetDuration(response.Message.AcquisitionLockTimeoutMs);
            Locks.CompleteAcks(acks, acks.FindErrors(results), requestedAt);
        }
    }

    /// <returns>False if the session had to be restarted.</returns>
    private bool HandleSessionResult(ErrorCode code, string? message)
    {
        switch (code)
        {
            case ErrorCode.None:
                return true;
            case ErrorCode.ShareSessionNotFound or ErrorCode.InvalidShareSessionEpoch:
                RestartSession(code);
                return false;
            default:
                throw new ClientException(
                    code, $"Broker {broker} refuses the share group '{group}': {message ?? code.ToString()}");
        }
    }

    /// <summary>Abandons the share session. The records acquired in it return to the group.</summary>
    private void RestartSession(ErrorCode reason)
    {
        _epoch = OpenSessionEpoch;
        _sessionPartitions = [];
        Locks.LoseSession(_sentAcks, reason);
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "Share group {Group}: broker {Broker} is asked again: {Reason}")]
    private static partial void Lost(ILogger logger, string group, int broker, string reason);
}
