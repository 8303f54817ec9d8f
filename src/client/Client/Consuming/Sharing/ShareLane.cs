using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>A share consumer's session with one broker: fetches records and sends acknowledgements. At most one request is in flight.</summary>
/// <param name="take">Gets what was fetched.</param>
/// <param name="moved">Called when a partition's leader may have changed.</param>
/// <param name="failed">Called on a permanent error.</param>
/// <param name="partitionFailed">Called on an error of one partition that new metadata does not fix. The others are still read.</param>
internal sealed partial class ShareLane(
    ClusterLink cluster, string group, string member, int broker, ShareConsumerOptions options, int lane, Action<AcquiredRecords> take,
    Action moved, Action<Exception> failed, Action<ClientException> partitionFailed, CancellationToken stopping)
{
    public const sbyte Gap = 0;

    private const sbyte Renew = 4;
    private const int FirstEpoch = 0;
    private const int LastEpoch = -1;

    /// <summary>
    /// The next response is fetched while the application reads one. More are not prefetched, because their acquisition locks would run meanwhile.
    /// </summary>
    private const int MaxWaiting = 2;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _due = new(0);
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.ShareConsumer");
    private HashSet<SharePartitionKey> _wanted = [];
    private HashSet<SharePartitionKey> _known = [];
    private AcknowledgementBatch _acknowledgements = new();
    private AcknowledgementBatch? _sent;
    private int _epoch;
    private int _waiting;
    private int _session;
    private Task _running = Task.CompletedTask;

    /// <summary>Why the first acknowledgement since the last commit was lost. Acknowledgements also leave, and fail, while no commit waits.</summary>
    private ErrorCode _unreportedError;

    /// <summary>Acknowledgements that are sent in one request.</summary>
    private sealed class AcknowledgementBatch
    {
        public Dictionary<SharePartitionKey, SortedDictionary<long, (long Last, sbyte Type)>> Of { get; } = [];

        /// <summary>The first error, or none.</summary>
        public TaskCompletionSource<ErrorCode> Taken { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool HasRenewals { get; set; }

        /// <summary>Whether a record is accepted, released or rejected.</summary>
        public bool HasOutcomes { get; set; }
    }

    /// <summary>Counts the share sessions. Records acquired in an earlier session no longer belong to this consumer.</summary>
    public int Session => Volatile.Read(ref _session);

    /// <summary>Fetches these partitions from now on.</summary>
    public void Want(IEnumerable<SharePartitionKey> partitions)
    {
        lock (_gate)
        {
            _wanted = [.. partitions];
            if (_running.IsCompleted)
            {
                _running = SupervisedLoop.Ends(failed).Start(RunAsync, stopping);
            }
        }

        _due.Release();
    }

    /// <returns>The result of the request that carries the acknowledgement; null if the records' session has ended.</returns>
    public Task<ErrorCode>? Respond(AcquiredRecords from, long first, long last, sbyte type)
    {
        var isOutcome = type is not (Gap or Renew);
        lock (_gate)
        {
            if (from.Session != _session)
            {
                if (isOutcome)
                {
                    KeepError(ErrorCode.InvalidRecordState);
                }

                return null;
            }

            if (!_acknowledgements.Of.TryGetValue(from.Partition, out var ranges))
            {
                _acknowledgements.Of.Add(from.Partition, ranges = []);
            }

            ranges[first] = (last, type);
            _acknowledgements.HasRenewals |= type == Renew;
            _acknowledgements.HasOutcomes |= isOutcome;
            return _acknowledgements.Taken.Task;
        }
    }

    public Task<ErrorCode> RenewAsync(AcquiredRecords from, long offset)
    {
        var result = Respond(from, offset, offset, Renew);
        _due.Release();
        return result ?? Task.FromResult(ErrorCode.InvalidRecordState);
    }

    /// <summary>Completes when each acknowledgement made so far is confirmed or lost. <see cref="TakeError"/> tells which.</summary>
    public Task FlushAsync()
    {
        Task sent, next;
        lock (_gate)
        {
            sent = _sent is { Of.Count: > 0 } ? _sent.Taken.Task : Task.CompletedTask;
            next = _acknowledgements.Of.Count > 0 ? _acknowledgements.Taken.Task : Task.CompletedTask;
        }

        _due.Release();
        return Task.WhenAll(sent, next);
    }

    /// <summary>Why the first acknowledgement since the last call was lost; None if none was.</summary>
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
    public void Left()
    {
        lock (_gate)
        {
            _waiting--;
        }

        _due.Release();
    }

    /// <summary>
    /// Sends the last acknowledgements and closes the session, which releases all other records. Call it after <c>stopping</c> is cancelled.
    /// </summary>
    public async Task CloseAsync(CancellationToken cancellation)
    {
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_epoch == FirstEpoch)
        {
            return;
        }

        var last = Take();
        try
        {
            var request =
                new ShareAcknowledgeRequest { GroupId = group, MemberId = member, ShareSessionEpoch = LastEpoch, Topics = ToAcknowledge(last) };
            using var response = await cluster.RequestAsync<ShareAcknowledgeResponse>(
                broker, ConnectionUse.Fetching, ApiKey.ShareAcknowledge, request, cancellation, lane: lane).ConfigureAwait(false);
            Complete(last, ErrorOf(response.Message));
        }
        catch (Exception e) when (Errors.IsLostConnection(e) || e is OperationCanceledException or ObjectDisposedException)
        {
            Complete(last, ErrorCode.NetworkException);
        }
    }

    private async Task RunAsync()
    {
        for (var attempt = 0; !stopping.IsCancellationRequested;)
        {
            AcknowledgementBatch? responses = null;
            try
            {
                bool mayFetch;
                lock (_gate)
                {
                    mayFetch = _waiting < MaxWaiting && (_wanted.Count > 0 || _known.Count > 0) && !_acknowledgements.HasRenewals;
                }

                if (mayFetch)
                {
                    responses = Take();
                    await FetchAsync(responses).ConfigureAwait(false);
                }
                else if (_acknowledgements.Of.Count > 0 && _epoch != FirstEpoch)
                {
                    responses = Take();
                    await AcknowledgeAsync(responses).ConfigureAwait(false);
                }
                else
                {
                    await _due.WaitAsync(stopping).ConfigureAwait(false);
                }

                attempt = 0;
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                Complete(responses, ErrorCode.NetworkException);
                return;
            }
            catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
            {
                Lost(_logger, group, broker, e.Message);
                Restart(responses, ErrorCode.NetworkException);
                moved();
                await Task.Delay(cluster.Backoff.After(++attempt), cluster.Options.Time, stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e)
            {
                Restart(responses, (e as ClientException)?.Code ?? ErrorCode.UnknownServerError);
                throw;
            }
        }
    }

    private AcknowledgementBatch Take()
    {
        lock (_gate)
        {
            var taken = _acknowledgements;
            _acknowledgements = new();
            _sent = taken;
            return taken;
        }
    }

    private async Task FetchAsync(AcknowledgementBatch responses)
    {
        HashSet<SharePartitionKey> wanted;
        lock (_gate)
        {
            wanted = _wanted;
        }

        var request = new ShareFetchRequest
        {
            GroupId = group,
            MemberId = member,
            ShareSessionEpoch = _epoch,
            MaxWaitMs = (int)options.MaxWait.TotalMilliseconds,
            MinBytes = 1,
            MaxBytes = options.MaxBytes,
            MaxRecords = options.MaxBatchRecords,
            BatchSize = options.MaxBatchRecords,
            Topics =
            [
                .. wanted.Except(_known).Union(responses.Of.Keys).GroupBy(partition => partition.TopicId)
                .Select(topic => new ShareFetchRequest.FetchTopic
                {
                    TopicId = topic.Key,
                    Partitions = [.. topic.Select(partition => new ShareFetchRequest.FetchPartition
                    {
                        PartitionIndex = partition.Partition.Partition,
                        AcknowledgementBatches = [.. BatchesOf(responses, partition).Select(batch => new ShareFetchRequest.AcknowledgementBatch
                        {
                            FirstOffset = batch.First,
                            LastOffset = batch.Last,
                            AcknowledgeTypes = [batch.Type]
                        })],
                    })],
                }),
            ],
            ForgottenTopicsData =
            [
                .. _known.Union(responses.Of.Keys).Except(wanted).GroupBy(partition => partition.TopicId)
                    .Select(topic => new ShareFetchRequest.ForgottenTopic
                    {
                        TopicId = topic.Key,
                        Partitions = [.. topic.Select(partition => partition.Partition.Partition)]
                    }),
            ],
        };
        var response = new SharedFetchResponse(await cluster.RequestAsync<ShareFetchResponse>(
            broker, ConnectionUse.Fetching, ApiKey.ShareFetch, request, stopping, cluster.Options.RequestTimeout + options.MaxWait,
            lane).ConfigureAwait(false));
        try
        {
            if (!IsGood(response.Message.ErrorCode, response.Message.ErrorMessage, responses))
            {
                return;
            }

            _known = wanted;
            _epoch = _epoch == int.MaxValue ? 1 : _epoch + 1;
            if (!Read(response, responses))
            {
                // The broker responds at once while the error lasts.
                await Task.Delay(cluster.Backoff.After(1), cluster.Options.Time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            response.Release();
        }
    }

    /// <returns>False if a partition has an error, and no other one has records.</returns>
    private bool Read(SharedFetchResponse response, AcknowledgementBatch responses)
    {
        var lasts = cluster.Options.Time.GetTimestamp()
            + (response.Message.AcquisitionLockTimeoutMs * cluster.Options.Time.TimestampFrequency / 1000);
        var rejected = ErrorCode.None;
        var hasMoved = false;
        var hasRecords = false;
        foreach (var topic in response.Message.Responses)
        {
            foreach (var data in topic.Partitions)
            {
                rejected = rejected == ErrorCode.None ? data.AcknowledgeErrorCode : rejected;
                hasMoved |= data.ErrorCode != ErrorCode.None;
                var partition = _known.FirstOrDefault(key => key.TopicId == topic.TopicId && key.Partition.Partition == data.PartitionIndex);
                if (data.ErrorCode is ErrorCode.CorruptMessage or ErrorCode.TopicAuthorizationFailed or ErrorCode.InvalidRequest
                    && partition != default)
                {
                    var reason = string.IsNullOrEmpty(data.ErrorMessage) ? $"{data.ErrorCode}." : data.ErrorMessage;
                    partitionFailed(new ClientException(data.ErrorCode, $"{partition.Partition} cannot be read: {reason}"));
                }

                if (data.AcquiredRecords.Count > 0 && partition != default)
                {
                    hasRecords = true;
                    response.Keep();
                    lock (_gate)
                    {
                        _waiting++;
                    }

                    take(new AcquiredRecords(this, partition, data, lasts, options.CheckCrcs, response.Release));
                }
            }
        }

        OnResponse(responses, rejected);
        if (hasMoved)
        {
            moved();
        }

        return hasRecords || !hasMoved;
    }

    private async Task AcknowledgeAsync(AcknowledgementBatch responses)
    {
        var request = new ShareAcknowledgeRequest
        {
            GroupId = group,
            MemberId = member,
            ShareSessionEpoch = _epoch,
            IsRenewAck = responses.HasRenewals,
            Topics = ToAcknowledge(responses)
        };
        using var response = await cluster.RequestAsync<ShareAcknowledgeResponse>(
            broker, ConnectionUse.Fetching, ApiKey.ShareAcknowledge, request, stopping, lane: lane).ConfigureAwait(false);
        if (IsGood(response.Message.ErrorCode, response.Message.ErrorMessage, responses))
        {
            _epoch = _epoch == int.MaxValue ? 1 : _epoch + 1;
            OnResponse(responses, ErrorOf(response.Message));
        }
    }

    /// <returns>False if the session is begun again.</returns>
    private bool IsGood(ErrorCode code, string? message, AcknowledgementBatch responses)
    {
        switch (code)
        {
            case ErrorCode.None:
                return true;
            case ErrorCode.ShareSessionNotFound or ErrorCode.InvalidShareSessionEpoch:
                Restart(responses, code);
                return false;
            default:
                throw new ClientException(code, $"Broker {broker} refuses the share group '{group}': {message ?? code.ToString()}");
        }
    }

    private void OnResponse(AcknowledgementBatch responses, ErrorCode error)
    {
        if (error != ErrorCode.None)
        {
            Refused(_logger, group, broker, error);
        }

        Complete(responses, error);
    }

    private void Complete(AcknowledgementBatch? responses, ErrorCode error)
    {
        lock (_gate)
        {
            if (responses is not null && responses.Taken.TrySetResult(error) && responses.HasOutcomes)
            {
                KeepError(error);
            }
        }
    }

    /// <summary>Call it with the lock held.</summary>
    private void KeepError(ErrorCode error) => _unreportedError = _unreportedError == ErrorCode.None ? error : _unreportedError;

    /// <summary>Abandons the share session. The records acquired in it return to the group.</summary>
    private void Restart(AcknowledgementBatch? responses, ErrorCode reason)
    {
        lock (_gate)
        {
            _epoch = FirstEpoch;
            _known = [];
            _session++;
            Complete(responses, reason);
            Complete(_acknowledgements, reason);
            _acknowledgements = new();
        }
    }

    private static ErrorCode ErrorOf(ShareAcknowledgeResponse response) => response.ErrorCode != ErrorCode.None
        ? response.ErrorCode
        : response.Responses.SelectMany(topic => topic.Partitions).Select(partition => partition.ErrorCode)
            .FirstOrDefault(error => error != ErrorCode.None);

    private static List<ShareAcknowledgeRequest.AcknowledgeTopic> ToAcknowledge(AcknowledgementBatch responses) =>
    [
        .. responses.Of.Keys.GroupBy(partition => partition.TopicId).Select(topic => new ShareAcknowledgeRequest.AcknowledgeTopic
        {
            TopicId = topic.Key,
            Partitions = [.. topic.Select(partition => new ShareAcknowledgeRequest.AcknowledgePartition
            {
                PartitionIndex = partition.Partition.Partition,
                AcknowledgementBatches = [.. BatchesOf(responses, partition).Select(batch => new ShareAcknowledgeRequest.AcknowledgementBatch
                {
                    FirstOffset = batch.First,
                    LastOffset = batch.Last,
                    AcknowledgeTypes = [batch.Type]
                })],
            })],
        }),
    ];

    /// <summary>Merges adjacent ranges that have the same acknowledgement type.</summary>
    private static List<(long First, long Last, sbyte Type)> BatchesOf(AcknowledgementBatch responses, SharePartitionKey partition)
    {
        var batches = new List<(long First, long Last, sbyte Type)>();
        foreach (var (first, (last, type)) in responses.Of.GetValueOrDefault(partition) ?? [])
        {
            if (batches.Count > 0 && batches[^1] is var before && before.Type == type && before.Last + 1 == first)
            {
                batches[^1] = before with { Last = last };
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
