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
    Action<AcquiredRecords> take,
    Action moved,
    Action<Exception> failed,
    Action<ClientException> partitionFailed,
    CancellationToken stopping)
{
    /// <summary>The acknowledgement type for acquired offsets that have no record.</summary>
    public const sbyte GapAckType = 0;

    private const sbyte RenewAckType = 4;
    private const int OpenSessionEpoch = 0;
    private const int CloseSessionEpoch = -1;

    /// <summary>
    /// The next response is fetched while the application reads one. More are not prefetched, because their acquisition
    /// locks could expire while they wait.
    /// </summary>
    private const int MaxBufferedFetches = 2;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _workSignal = new(0);
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.ShareConsumer");
    private HashSet<SharePartitionKey> _assignedPartitions = [];
    private HashSet<SharePartitionKey> _sessionPartitions = [];
    private AcknowledgementBatch _pendingAcks = new();
    private AcknowledgementBatch? _sentAcks;
    private int _epoch;
    private int _bufferedFetches;
    private int _session;
    private Task _running = Task.CompletedTask;

    /// <summary>
    /// The first acknowledgement error since the last commit. It is kept for the next commit, because acknowledgements
    /// are also sent in the background, where no caller sees the failure.
    /// </summary>
    private ErrorCode _unreportedError;

    /// <summary>Acknowledgements that are sent in one request.</summary>
    private sealed class AcknowledgementBatch
    {
        public Dictionary<SharePartitionKey, SortedDictionary<long, (long Last, sbyte Type)>> Ranges { get; } = [];

        /// <summary>Completes with the request's first error, or with <see cref="ErrorCode.None"/>.</summary>
        public TaskCompletionSource<ErrorCode> Completion { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool HasRenewals { get; set; }

        /// <summary>Whether the batch accepts, releases or rejects a record, as opposed to gaps and renewals.</summary>
        public bool HasOutcomes { get; set; }
    }

    /// <summary>
    /// Counts the share sessions. Records acquired in an earlier session no longer belong to this consumer.
    /// </summary>
    public int Session => Volatile.Read(ref _session);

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

        _workSignal.Release();
    }

    /// <returns>
    /// The result of the request that carries the acknowledgement; null if the records' session has ended.
    /// </returns>
    public Task<ErrorCode>? QueueAcknowledgement(AcquiredRecords from, long first, long last, sbyte type)
    {
        var isOutcome = type is not (GapAckType or RenewAckType);
        lock (_gate)
        {
            if (from.Session != _session)
            {
                if (isOutcome)
                {
                    KeepFirstError(ErrorCode.InvalidRecordState);
                }

                return null;
            }

            if (!_pendingAcks.Ranges.TryGetValue(from.Partition, out var ranges))
            {
                ranges = [];
                _pendingAcks.Ranges.Add(from.Partition, ranges);
            }

            ranges[first] = (last, type);
            _pendingAcks.HasRenewals |= type == RenewAckType;
            _pendingAcks.HasOutcomes |= isOutcome;
            return _pendingAcks.Completion.Task;
        }
    }

    public Task<ErrorCode> RenewAsync(AcquiredRecords from, long offset)
    {
        var result = QueueAcknowledgement(from, offset, offset, RenewAckType);
        _workSignal.Release();
        return result ?? Task.FromResult(ErrorCode.InvalidRecordState);
    }

    /// <summary>
    /// Completes when each acknowledgement made so far is confirmed or lost. <see cref="TakeError"/> tells which.
    /// </summary>
    public Task FlushAsync()
    {
        Task sent, next;
        lock (_gate)
        {
            sent = _sentAcks is { Ranges.Count: > 0 } ? _sentAcks.Completion.Task : Task.CompletedTask;
            next = _pendingAcks.Ranges.Count > 0 ? _pendingAcks.Completion.Task : Task.CompletedTask;
        }

        _workSignal.Release();
        return Task.WhenAll(sent, next);
    }

    /// <summary>Returns and clears the first acknowledgement error; None if there was no error.</summary>
    public ErrorCode TakeError()
    {
        lock (_gate)
        {
            var error = _unreportedError;
            _unreportedError = ErrorCode.None;
            return error;
        }
    }

    /// <summary>Call it when the application has finished with one partition's fetched records.</summary>
    public void OnFetchReleased()
    {
        lock (_gate)
        {
            _bufferedFetches--;
        }

        _workSignal.Release();
    }

    /// <summary>
    /// Sends the last acknowledgements and closes the session, which releases all other records. Call it after
    /// <c>stopping</c> is cancelled.
    /// </summary>
    public async Task CloseAsync(CancellationToken cancellation)
    {
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_epoch == OpenSessionEpoch)
        {
            return;
        }

        var finalAcks = TakePendingAcks();
        try
        {
            var request =
                new ShareAcknowledgeRequest
                {
                    GroupId = group,
                    MemberId = member,
                    ShareSessionEpoch = CloseSessionEpoch,
                    Topics = ToAcknowledgeTopics(finalAcks),
                };
            using var response = await cluster.RequestAsync<ShareAcknowledgeResponse>(
                broker,
                ConnectionUse.Fetching,
                ApiKey.ShareAcknowledge,
                request,
                cancellation,
                lane: lane).ConfigureAwait(false);
            CompleteAcks(finalAcks, FindFirstError(response.Message));
        }
        catch (Exception e)
            when (Errors.IsLostConnection(e) || e is OperationCanceledException or ObjectDisposedException)
        {
            CompleteAcks(finalAcks, ErrorCode.NetworkException);
        }
    }

    private async Task RunSessionAsync()
    {
        var attempt = 0;
        while (!stopping.IsCancellationRequested)
        {
            AcknowledgementBatch? acks = null;
            try
            {
                bool mayFetch;
                lock (_gate)
                {
                    var hasPartitions = _assignedPartitions.Count > 0 || _sessionPartitions.Count > 0;
                    mayFetch = _bufferedFetches < MaxBufferedFetches && hasPartitions && !_pendingAcks.HasRenewals;
                }

                if (mayFetch)
                {
                    acks = TakePendingAcks();
                    await SendShareFetchAsync(acks).ConfigureAwait(false);
                }
                else if (_pendingAcks.Ranges.Count > 0 && _epoch != OpenSessionEpoch)
                {
                    acks = TakePendingAcks();
                    await SendAcknowledgementsAsync(acks).ConfigureAwait(false);
                }
                else
                {
                    await _workSignal.WaitAsync(stopping).ConfigureAwait(false);
                }

                attempt = 0;
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                CompleteAcks(acks, ErrorCode.NetworkException);
                return;
            }
            catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
            {
                Lost(_logger, group, broker, e.Message);
                RestartSession(acks, ErrorCode.NetworkException);
                moved();
                attempt++;
                await Task.Delay(cluster.Backoff.GetDelay(attempt), cluster.Options.Time, stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e)
            {
                RestartSession(acks, (e as ClientException)?.Code ?? ErrorCode.UnknownServerError);
                throw;
            }
        }
    }

    private AcknowledgementBatch TakePendingAcks()
    {
        lock (_gate)
        {
            var taken = _pendingAcks;
            _pendingAcks = new();
            _sentAcks = taken;
            return taken;
        }
    }

    private async Task SendShareFetchAsync(AcknowledgementBatch acks)
    {
        HashSet<SharePartitionKey> assigned;
        lock (_gate)
        {
            assigned = _assignedPartitions;
        }

        var request = CreateFetchRequest(assigned, acks);
        var response = new SharedFetchResponse(await cluster.RequestAsync<ShareFetchResponse>(
            broker, ConnectionUse.Fetching, ApiKey.ShareFetch, request, stopping,
            cluster.Options.RequestTimeout + options.MaxWait,
            lane).ConfigureAwait(false));
        try
        {
            if (!HandleSessionResult(response.Message.ErrorCode, response.Message.ErrorMessage, acks))
            {
                return;
            }

            _sessionPartitions = assigned;
            AdvanceSessionEpoch();
            if (!HandleFetchResponse(response, acks))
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
    private ShareFetchRequest CreateFetchRequest(HashSet<SharePartitionKey> assigned, AcknowledgementBatch acks)
    {
        var addedOrAcknowledged = assigned.Except(_sessionPartitions).Union(acks.Ranges.Keys);
        var topics = addedOrAcknowledged
            .GroupBy(partition => partition.TopicId)
            .Select(topic => new ShareFetchRequest.FetchTopic
            {
                TopicId = topic.Key,
                Partitions = [.. topic.Select(partition => ToFetchPartition(partition, acks))],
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
            MaxWaitMs = (int)options.MaxWait.TotalMilliseconds,
            MinBytes = 1,
            MaxBytes = options.MaxBytes,
            MaxRecords = options.MaxBatchRecords,
            BatchSize = options.MaxBatchRecords,
            Topics = [.. topics],
            ForgottenTopicsData = [.. forgottenTopics],
        };
    }

    private static ShareFetchRequest.FetchPartition ToFetchPartition(
        SharePartitionKey partition, AcknowledgementBatch acks)
    {
        var batches = MergeAckRanges(acks, partition).Select(batch => new ShareFetchRequest.AcknowledgementBatch
        {
            FirstOffset = batch.First,
            LastOffset = batch.Last,
            AcknowledgeTypes = [batch.Type],
        });
        return new() { PartitionIndex = partition.Partition.Partition, AcknowledgementBatches = [.. batches] };
    }

    /// <summary>The epoch wraps to 1, because 0 starts a new session.</summary>
    private void AdvanceSessionEpoch() => _epoch = _epoch == int.MaxValue ? 1 : _epoch + 1;

    /// <returns>False if a partition has an error, and no other one has records.</returns>
    private bool HandleFetchResponse(SharedFetchResponse response, AcknowledgementBatch acks)
    {
        var locksExpireAt = cluster.Options.Time.GetTimestamp()
            + (response.Message.AcquisitionLockTimeoutMs * cluster.Options.Time.TimestampFrequency / 1000);
        var firstAckError = ErrorCode.None;
        var hasPartitionError = false;
        var hasRecords = false;
        foreach (var topic in response.Message.Responses)
        {
            foreach (var data in topic.Partitions)
            {
                if (firstAckError == ErrorCode.None)
                {
                    firstAckError = data.AcknowledgeErrorCode;
                }

                hasPartitionError |= data.ErrorCode != ErrorCode.None;
                var partition = _sessionPartitions.FirstOrDefault(
                    key => key.TopicId == topic.TopicId && key.Partition.Partition == data.PartitionIndex);
                if (partition == default)
                {
                    continue;
                }

                if (data.ErrorCode is ErrorCode.CorruptMessage or ErrorCode.TopicAuthorizationFailed
                    or ErrorCode.InvalidRequest)
                {
                    var reason = string.IsNullOrEmpty(data.ErrorMessage) ? $"{data.ErrorCode}." : data.ErrorMessage;
                    partitionFailed(
                        new ClientException(data.ErrorCode, $"{partition.Partition} cannot be read: {reason}"));
                }

                if (data.AcquiredRecords.Count > 0)
                {
                    hasRecords = true;
                    response.AddReference();
                    lock (_gate)
                    {
                        _bufferedFetches++;
                    }

                    take(new AcquiredRecords(
                        this, partition, data, locksExpireAt, options.CheckCrcs, response.Release));
                }
            }
        }

        HandleAckResult(acks, firstAckError);
        if (hasPartitionError)
        {
            moved();
        }

        return hasRecords || !hasPartitionError;
    }

    private async Task SendAcknowledgementsAsync(AcknowledgementBatch acks)
    {
        var request = new ShareAcknowledgeRequest
        {
            GroupId = group,
            MemberId = member,
            ShareSessionEpoch = _epoch,
            IsRenewAck = acks.HasRenewals,
            Topics = ToAcknowledgeTopics(acks)
        };
        using var response = await cluster.RequestAsync<ShareAcknowledgeResponse>(
            broker,
            ConnectionUse.Fetching,
            ApiKey.ShareAcknowledge,
            request,
            stopping,
            lane: lane).ConfigureAwait(false);
        if (HandleSessionResult(response.Message.ErrorCode, response.Message.ErrorMessage, acks))
        {
            AdvanceSessionEpoch();
            HandleAckResult(acks, FindFirstError(response.Message));
        }
    }

    /// <returns>False if the session had to be restarted.</returns>
    private bool HandleSessionResult(ErrorCode code, string? message, AcknowledgementBatch acks)
    {
        switch (code)
        {
            case ErrorCode.None:
                return true;
            case ErrorCode.ShareSessionNotFound or ErrorCode.InvalidShareSessionEpoch:
                RestartSession(acks, code);
                return false;
            default:
                throw new ClientException(
                    code, $"Broker {broker} refuses the share group '{group}': {message ?? code.ToString()}");
        }
    }

    private void HandleAckResult(AcknowledgementBatch acks, ErrorCode error)
    {
        if (error != ErrorCode.None)
        {
            Refused(_logger, group, broker, error);
        }

        CompleteAcks(acks, error);
    }

    private void CompleteAcks(AcknowledgementBatch? acks, ErrorCode error)
    {
        lock (_gate)
        {
            if (acks is not null && acks.Completion.TrySetResult(error) && acks.HasOutcomes)
            {
                KeepFirstError(error);
            }
        }
    }

    /// <summary>Call it with the lock held.</summary>
    private void KeepFirstError(ErrorCode error)
    {
        if (_unreportedError == ErrorCode.None)
        {
            _unreportedError = error;
        }
    }

    /// <summary>Abandons the share session. The records acquired in it return to the group.</summary>
    private void RestartSession(AcknowledgementBatch? acks, ErrorCode reason)
    {
        lock (_gate)
        {
            _epoch = OpenSessionEpoch;
            _sessionPartitions = [];
            _session++;
            CompleteAcks(acks, reason);
            CompleteAcks(_pendingAcks, reason);
            _pendingAcks = new();
        }
    }

    private static ErrorCode FindFirstError(ShareAcknowledgeResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            return response.ErrorCode;
        }

        return response.Responses
            .SelectMany(topic => topic.Partitions)
            .Select(partition => partition.ErrorCode)
            .FirstOrDefault(error => error != ErrorCode.None);
    }

    private static List<ShareAcknowledgeRequest.AcknowledgeTopic> ToAcknowledgeTopics(AcknowledgementBatch acks) =>
    [
        .. acks.Ranges.Keys.GroupBy(partition => partition.TopicId).Select(
            topic => new ShareAcknowledgeRequest.AcknowledgeTopic
            {
                TopicId = topic.Key,
                Partitions = [.. topic.Select(partition => ToAcknowledgePartition(partition, acks))],
            }),
    ];

    private static ShareAcknowledgeRequest.AcknowledgePartition ToAcknowledgePartition(
        SharePartitionKey partition, AcknowledgementBatch acks)
    {
        var batches = MergeAckRanges(acks, partition).Select(batch => new ShareAcknowledgeRequest.AcknowledgementBatch
        {
            FirstOffset = batch.First,
            LastOffset = batch.Last,
            AcknowledgeTypes = [batch.Type],
        });
        return new() { PartitionIndex = partition.Partition.Partition, AcknowledgementBatches = [.. batches] };
    }

    /// <summary>Merges adjacent ranges that have the same acknowledgement type.</summary>
    private static List<(long First, long Last, sbyte Type)> MergeAckRanges(
        AcknowledgementBatch acks, SharePartitionKey partition)
    {
        var batches = new List<(long First, long Last, sbyte Type)>();
        foreach (var (first, (last, type)) in acks.Ranges.GetValueOrDefault(partition) ?? [])
        {
            var extendsPrevious = batches.Count > 0 && batches[^1].Type == type && batches[^1].Last + 1 == first;
            if (extendsPrevious)
            {
                batches[^1] = batches[^1] with { Last = last };
            }
            else
            {
                batches.Add((first, last, type));
            }
        }

        return batches;
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "Share group {Group}: broker {Broker} is asked again: {Reason}")]
    private static partial void Lost(ILogger logger, string group, int broker, string reason);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "Share group {Group}: broker {Broker} did not take all acknowledgements ({Code}). The records are delivered again")]
    private static partial void Refused(ILogger logger, string group, int broker, ErrorCode code);
}
