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
    private const int MostWaiting = 2;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _due = new(0);
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.ShareConsumer");
    private HashSet<SharePartitionKey> _wanted = [];
    private HashSet<SharePartitionKey> _known = [];
    private Answers _answers = new();
    private Answers? _sent;
    private int _epoch;
    private int _waiting;
    private int _session;
    private Task _running = Task.CompletedTask;

    /// <summary>Why the first acknowledgement since the last commit was lost. Acknowledgements also leave, and fail, while no commit waits.</summary>
    private ErrorCode _unreportedError;

    /// <summary>Acknowledgements that are sent in one request.</summary>
    private sealed class Answers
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
    public Task<ErrorCode>? Answer(AcquiredRecords from, long first, long last, sbyte type)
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

            if (!_answers.Of.TryGetValue(from.Partition, out var ranges))
            {
                _answers.Of.Add(from.Partition, ranges = []);
            }

            ranges[first] = (last, type);
            _answers.HasRenewals |= type == Renew;
            _answers.HasOutcomes |= isOutcome;
            return _answers.Taken.Task;
        }
    }

    public Task<ErrorCode> RenewAsync(AcquiredRecords from, long offset)
    {
        var result = Answer(from, offset, offset, Renew);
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
            next = _answers.Of.Count > 0 ? _answers.Taken.Task : Task.CompletedTask;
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
            using var answer = await cluster.AskAsync<ShareAcknowledgeResponse>(
                broker, ConnectionUse.Fetching, ApiKey.ShareAcknowledge, request, cancellation, lane: lane).ConfigureAwait(false);
            Complete(last, ErrorOf(answer.Message));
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
            Answers? answers = null;
            try
            {
                bool mayFetch;
                lock (_gate)
                {
                    mayFetch = _waiting < MostWaiting && (_wanted.Count > 0 || _known.Count > 0) && !_answers.HasRenewals;
                }

                if (mayFetch)
                {
                    answers = Take();
                    await FetchAsync(answers).ConfigureAwait(false);
                }
                else if (_answers.Of.Count > 0 && _epoch != FirstEpoch)
                {
                    answers = Take();
                    await AcknowledgeAsync(answers).ConfigureAwait(false);
                }
                else
                {
                    await _due.WaitAsync(stopping).ConfigureAwait(false);
                }

                attempt = 0;
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                Complete(answers, ErrorCode.NetworkException);
                return;
            }
            catch (Exception e) when (Errors.IsLostConnection(e) || e is ClientException { IsRetriable: true })
            {
                Lost(_logger, group, broker, e.Message);
                Restart(answers, ErrorCode.NetworkException);
                moved();
                await Task.Delay(cluster.Backoff.After(++attempt), cluster.Options.Time, stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception e)
            {
                Restart(answers, (e as ClientException)?.Code ?? ErrorCode.UnknownServerError);
                throw;
            }
        }
    }

    private Answers Take()
    {
        lock (_gate)
        {
            var taken = _answers;
            (_answers, _sent) = (new(), taken);
            return taken;
        }
    }

    private async Task FetchAsync(Answers answers)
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
                .. wanted.Except(_known).Union(answers.Of.Keys).GroupBy(partition => partition.TopicId)
                .Select(topic => new ShareFetchRequest.FetchTopic
                {
                    TopicId = topic.Key,
                    Partitions = [.. topic.Select(partition => new ShareFetchRequest.FetchPartition
                    {
                        PartitionIndex = partition.Partition.Partition,
                        AcknowledgementBatches = [.. BatchesOf(answers, partition).Select(batch => new ShareFetchRequest.AcknowledgementBatch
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
                .. _known.Union(answers.Of.Keys).Except(wanted).GroupBy(partition => partition.TopicId)
                    .Select(topic => new ShareFetchRequest.ForgottenTopic
                    {
                        TopicId = topic.Key,
                        Partitions = [.. topic.Select(partition => partition.Partition.Partition)]
                    }),
            ],
        };
        var answer = new SharedFetchAnswer(await cluster.AskAsync<ShareFetchResponse>(
            broker, ConnectionUse.Fetching, ApiKey.ShareFetch, request, stopping, cluster.Options.RequestTimeout + options.MaxWait,
            lane).ConfigureAwait(false));
        try
        {
            if (!IsGood(answer.Message.ErrorCode, answer.Message.ErrorMessage, answers))
            {
                return;
            }

            _known = wanted;
            _epoch = _epoch == int.MaxValue ? 1 : _epoch + 1;
            if (!Read(answer, answers))
            {
                // The broker responds at once while the error lasts.
                await Task.Delay(cluster.Backoff.After(1), cluster.Options.Time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            answer.Release();
        }
    }

    /// <returns>False if a partition has an error, and no other one has records.</returns>
    private bool Read(SharedFetchAnswer answer, Answers answers)
    {
        var lasts = cluster.Options.Time.GetTimestamp() + (answer.Message.AcquisitionLockTimeoutMs * cluster.Options.Time.TimestampFrequency / 1000);
        var (refused, hasMoved) = (ErrorCode.None, false);
        var hasRecords = false;
        foreach (var topic in answer.Message.Responses)
        {
            foreach (var data in topic.Partitions)
            {
                refused = refused == ErrorCode.None ? data.AcknowledgeErrorCode : refused;
                hasMoved |= data.ErrorCode != ErrorCode.None;
                var partition = _known.FirstOrDefault(one => one.TopicId == topic.TopicId && one.Partition.Partition == data.PartitionIndex);
                if (data.ErrorCode is ErrorCode.CorruptMessage or ErrorCode.TopicAuthorizationFailed or ErrorCode.InvalidRequest
                    && partition != default)
                {
                    var reason = string.IsNullOrEmpty(data.ErrorMessage) ? $"{data.ErrorCode}." : data.ErrorMessage;
                    partitionFailed(new ClientException(data.ErrorCode, $"{partition.Partition} cannot be read: {reason}"));
                }

                if (data.AcquiredRecords.Count > 0 && partition != default)
                {
                    hasRecords = true;
                    answer.Keep();
                    lock (_gate)
                    {
                        _waiting++;
                    }

                    take(new AcquiredRecords(this, partition, data, lasts, options.CheckCrcs, answer.Release));
                }
            }
        }

        Answered(answers, refused);
        if (hasMoved)
        {
            moved();
        }

        return hasRecords || !hasMoved;
    }

    private async Task AcknowledgeAsync(Answers answers)
    {
        var request = new ShareAcknowledgeRequest
        {
            GroupId = group,
            MemberId = member,
            ShareSessionEpoch = _epoch,
            IsRenewAck = answers.HasRenewals,
            Topics = ToAcknowledge(answers)
        };
        using var answer = await cluster.AskAsync<ShareAcknowledgeResponse>(
            broker, ConnectionUse.Fetching, ApiKey.ShareAcknowledge, request, stopping, lane: lane).ConfigureAwait(false);
        if (IsGood(answer.Message.ErrorCode, answer.Message.ErrorMessage, answers))
        {
            _epoch = _epoch == int.MaxValue ? 1 : _epoch + 1;
            Answered(answers, ErrorOf(answer.Message));
        }
    }

    /// <returns>False if the session is begun again.</returns>
    private bool IsGood(ErrorCode code, string? message, Answers answers)
    {
        switch (code)
        {
            case ErrorCode.None:
                return true;
            case ErrorCode.ShareSessionNotFound or ErrorCode.InvalidShareSessionEpoch:
                Restart(answers, code);
                return false;
            default:
                throw new ClientException(code, $"Broker {broker} refuses the share group '{group}': {message ?? code.ToString()}");
        }
    }

    private void Answered(Answers answers, ErrorCode error)
    {
        if (error != ErrorCode.None)
        {
            Refused(_logger, group, broker, error);
        }

        Complete(answers, error);
    }

    private void Complete(Answers? answers, ErrorCode error)
    {
        lock (_gate)
        {
            if (answers is not null && answers.Taken.TrySetResult(error) && answers.HasOutcomes)
            {
                KeepError(error);
            }
        }
    }

    /// <summary>Call it with the lock held.</summary>
    private void KeepError(ErrorCode error) => _unreportedError = _unreportedError == ErrorCode.None ? error : _unreportedError;

    /// <summary>Abandons the share session. The records acquired in it return to the group.</summary>
    private void Restart(Answers? answers, ErrorCode reason)
    {
        lock (_gate)
        {
            (_epoch, _known) = (FirstEpoch, []);
            _session++;
            Complete(answers, reason);
            Complete(_answers, reason);
            _answers = new();
        }
    }

    private static ErrorCode ErrorOf(ShareAcknowledgeResponse answer) => answer.ErrorCode != ErrorCode.None
        ? answer.ErrorCode
        : answer.Responses.SelectMany(topic => topic.Partitions).Select(partition => partition.ErrorCode)
            .FirstOrDefault(error => error != ErrorCode.None);

    private static List<ShareAcknowledgeRequest.AcknowledgeTopic> ToAcknowledge(Answers answers) =>
    [
        .. answers.Of.Keys.GroupBy(partition => partition.TopicId).Select(topic => new ShareAcknowledgeRequest.AcknowledgeTopic
        {
            TopicId = topic.Key,
            Partitions = [.. topic.Select(partition => new ShareAcknowledgeRequest.AcknowledgePartition
            {
                PartitionIndex = partition.Partition.Partition,
                AcknowledgementBatches = [.. BatchesOf(answers, partition).Select(batch => new ShareAcknowledgeRequest.AcknowledgementBatch
                {
                    FirstOffset = batch.First,
                    LastOffset = batch.Last,
                    AcknowledgeTypes = [batch.Type]
                })],
            })],
        }),
    ];

    /// <summary>Merges adjacent ranges that have the same acknowledgement type.</summary>
    private static List<(long First, long Last, sbyte Type)> BatchesOf(Answers answers, SharePartitionKey partition)
    {
        var batches = new List<(long First, long Last, sbyte Type)>();
        foreach (var (first, (last, type)) in answers.Of.GetValueOrDefault(partition) ?? [])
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

    [LoggerMessage(Level = LogLevel.Debug, Message = "Share group {Group}: broker {Broker} is asked anew: {Reason}")]
    private static partial void Lost(ILogger logger, string group, int broker, string reason);

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "Share group {Group}: broker {Broker} did not take all acknowledgements ({Code}). The records are delivered again")]
    private static partial void Refused(ILogger logger, string group, int broker, ErrorCode code);
}
