using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Coordinators.Transactions;

/// <summary>
/// Coordinates the transactional ids of one partition of <c>__transaction_state</c>, with their producers and open
/// transactions.
/// </summary>
/// <remarks>
/// As with groups, the state changes when a request is handled, and responses and calls wait until its record is
/// committed. Work that a crash interrupts is either not in the log and was not acknowledged, or is in the log and is
/// continued by the next coordinator (<see cref="Loaded"/>).
/// </remarks>
public sealed class TransactionCoordinator : ICoordinator
{
    /// <summary>
    /// How long a request waits for the markers of the previous transaction, before the client has to retry.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private const int MaxParkedRequests = 16;

    /// <summary>
    /// From this version on, AddPartitionsToTxn comes from brokers instead of clients. A broker uses it to verify
    /// partitions or, for a client of transaction protocol version 2, to add them.
    /// </summary>
    private const short FirstBrokerAddPartitionsVersion = 4;

    private readonly Dictionary<string, Transaction> _transactions = new(StringComparer.Ordinal);
    private readonly TransactionSettings _settings;
    private readonly ProducerInitiation _initiation;
    private readonly AddPartitionsHandler _addPartitionsHandler;
    private readonly TransactionAdmin _admin;
    private DateTimeOffset? _monotonicTime;

    public TransactionCoordinator(TransactionSettings settings)
    {
        _settings = settings;
        _initiation = new ProducerInitiation(settings, _transactions);
        _addPartitionsHandler = new AddPartitionsHandler(settings);
        _admin = new TransactionAdmin(_transactions);
    }

    /// <summary>Decides which transactional ids have expired; null to use the time of each call.</summary>
    public TimeProvider? ExpiryTime { get; init; }

    /// <summary>The number of unreadable records that the replay skipped.</summary>
    public long MalformedRecords { get; private set; }

    public int Count => _transactions.Count;

    public void Replay(byte[] key, byte[]? value, DateTimeOffset recordTime)
    {
        if (!TransactionRecords.TryRead(key, value, out var id, out var transaction))
        {
            MalformedRecords++;
        }
        else if (transaction is null)
        {
            _transactions.Remove(id);
        }
        else
        {
            _transactions[id] = transaction;
        }
    }

    public void SetMonotonicTime(DateTimeOffset time) => _monotonicTime = time;

    public void Loaded(DateTimeOffset now, CoordinatorEffects effects)
    {
        var step = CreateStep(now, effects);
        effects.SetTimer(TransactionTimers.Timeouts, _settings.TimeoutCheckInterval);
        effects.SetTimer(TransactionTimers.Expiry, _settings.ExpiryCheckInterval);
        foreach (var transaction in _transactions.Values.Where(
            transaction => transaction.Status == TransactionStatus.Ongoing))
        {
            // Clamp at zero: the previous coordinator recorded the start time, and its clock may have been ahead.
            var ageMs = Math.Max(0, step.WallTimeMs - transaction.StartMs);
            transaction.Deadline = step.Now.AddMilliseconds(Math.Max(0, transaction.TimeoutMs - ageMs));
        }

        foreach (var transaction in _transactions.Values.Where(transaction => transaction.IsEnding))
        {
            TransactionCompleter.RequestMarkers(transaction, step);
        }
    }

    public void Handle(in CoordinatorRequest request, DateTimeOffset now, CoordinatorEffects effects)
    {
        var step = CreateStep(now, effects);
        switch (request.Request)
        {
            case InitProducerIdRequest initiate:
                HandleInitProducerId(request, initiate, step);
                break;
            case AddPartitionsToTxnRequest add:
                HandleAddPartitions(request, add, step);
                break;
            case EndTxnRequest end:
                var transaction = _transactions.GetValueOrDefault(end.TransactionalId);
                var response = TransactionCompleter.End(
                    transaction, end, request.ApiVersion, request.SpareProducerId, step);
                effects.Reply(request.ReplyTo, response);
                break;
            case ListTransactionsRequest list:
                effects.Reply(request.ReplyTo, _admin.List(list, step.WallTimeMs));
                break;
            case DescribeTransactionsRequest describe:
                effects.Reply(request.ReplyTo, _admin.Describe(describe));
                break;
            default:
                throw new ArgumentException(
                    $"{request.Request.GetType().Name} is no affair of the transaction coordinator.", nameof(request));
        }
    }

    public void Returned(object call, DateTimeOffset now, CoordinatorEffects effects)
    {
        var markers = (WriteMarkers)call;
        var transaction = _transactions[markers.TransactionalId];
        TransactionCompleter.Complete(transaction, CreateStep(now, effects));
        effects.CancelTimer(TransactionTimers.WaitingOf(transaction.Id));
        HandleNextParkedRequest(transaction, now, effects);
    }

    public void TimerFired(TimerName timer, DateTimeOffset now, CoordinatorEffects effects)
    {
        var step = CreateStep(now, effects);
        if (timer == TransactionTimers.Timeouts)
        {
            AbortTimedOutTransactions(step);
        }
        else if (timer == TransactionTimers.Expiry)
        {
            RemoveExpiredTransactionalIds(step with { WallTime = ExpiryTime?.GetUtcNow() ?? now });
        }
        else if (_transactions.TryGetValue(timer.Owner, out var transaction))
        {
            if (transaction.IsEnding)
            {
                RejectParkedRequests(transaction, ErrorCode.ConcurrentTransactions, effects);
            }
            else
            {
                HandleNextParkedRequest(transaction, now, effects);
            }
        }
    }

    public void Unload(DateTimeOffset now, CoordinatorEffects effects)
    {
        foreach (var transaction in _transactions.Values)
        {
            RejectParkedRequests(transaction, ErrorCode.NotCoordinator, effects);
        }
    }

    /// <summary>The state as text, one sorted line per id, for tests that compare two coordinators.</summary>
    public IReadOnlyList<string> Snapshot() =>
    [
        .. _transactions.Values.OrderBy(transaction => transaction.Id, StringComparer.Ordinal).Select(transaction =>
            $"{transaction.Id}: {transaction.Status} {transaction.ProducerId}/{transaction.Epoch} v{transaction.Version} after "
                + $"{transaction.LastEpoch} {transaction.TimeoutMs} ms since {transaction.StartMs}, "
            + $"before {transaction.PreviousProducerId}, next {transaction.NextProducerId}, "
            + $"{string.Join(' ', transaction.Partitions.Select(partition => partition.ToString()).Order(StringComparer.Ordinal))}"),
    ];

    private void HandleInitProducerId(
        in CoordinatorRequest request, InitProducerIdRequest initiate, in TransactionStep step)
    {
        if (_transactions.TryGetValue(initiate.TransactionalId!, out var transaction) && transaction.IsEnding)
        {
            ParkRequest(transaction, request, step);
            return;
        }

        var response = _initiation.Initiate(initiate, request.SpareProducerId, step);
        if (response is not null)
        {
            step.Effects.Reply(request.ReplyTo, response);
        }
        else
        {
            // The open transaction of this id is being aborted first.
            ParkRequest(transaction!, request, step);
        }
    }

    /// <summary>
    /// Handles the next waiting request. Each request gets its own step, because the records of a step are one batch.
    /// </summary>
    private void HandleNextParkedRequest(Transaction transaction, DateTimeOffset now, CoordinatorEffects effects)
    {
        if (transaction.WaitingRequests.Count == 0)
        {
            return;
        }

        var next = transaction.WaitingRequests[0];
        transaction.WaitingRequests.RemoveAt(0);
        if (transaction.WaitingRequests.Count > 0)
        {
            effects.SetTimer(TransactionTimers.WaitingOf(transaction.Id), TimeSpan.Zero);
        }

        Handle(next, now, effects);
    }

    /// <summary>
    /// Handles a request for one transaction. The caller has split a request for several transactions.
    /// </summary>
    private void HandleAddPartitions(
        in CoordinatorRequest request, AddPartitionsToTxnRequest add, in TransactionStep step)
    {
        var transactionRequest = add.Transactions[0];
        var transaction = _transactions.GetValueOrDefault(transactionRequest.TransactionalId);
        var version = request.ApiVersion >= FirstBrokerAddPartitionsVersion
            ? TransactionRecords.FirstVersionWithEpochBump
            : (short)0;
        var result = _addPartitionsHandler.Add(transaction, transactionRequest, version, step);
        if (!transactionRequest.VerifyOnly && transaction is { IsEnding: true } && HasConcurrencyError(result))
        {
            // Wait instead of refusing: producers start the next transaction as soon as the commit is confirmed, which
            // is before its markers are written.
            ParkRequest(transaction, request, step);
            return;
        }

        step.Effects.Reply(request.ReplyTo, new AddPartitionsToTxnResponse { ResultsByTransaction = [result] });
    }

    private static bool HasConcurrencyError(AddPartitionsToTxnResponse.AddPartitionsToTxnResult result) =>
        result.TopicResults.Exists(topic => topic.ResultsByPartition.Exists(
            partition => partition.PartitionErrorCode == ErrorCode.ConcurrentTransactions));

    /// <summary>Parks a request until the previous transaction of its id has ended.</summary>
    private static void ParkRequest(Transaction transaction, in CoordinatorRequest request, in TransactionStep step)
    {
        if (transaction.WaitingRequests.Count == MaxParkedRequests)
        {
            RejectRequest(request, ErrorCode.ConcurrentTransactions, step.Effects);
            return;
        }

        if (transaction.WaitingRequests.Count == 0)
        {
            step.Effects.SetTimer(TransactionTimers.WaitingOf(transaction.Id), MaxWait);
        }

        transaction.WaitingRequests.Add(request);
    }

    private static void RejectParkedRequests(Transaction transaction, ErrorCode error, CoordinatorEffects effects)
    {
        foreach (var request in transaction.WaitingRequests)
        {
            RejectRequest(request, error, effects);
        }

        transaction.WaitingRequests.Clear();
    }

    private static void RejectRequest(in CoordinatorRequest request, ErrorCode error, CoordinatorEffects effects) =>
        effects.Reply(request.ReplyTo, request.Request switch
        {
            AddPartitionsToTxnRequest add =>
                new AddPartitionsToTxnResponse
                {
                    ResultsByTransaction = [TransactionResponses.Of(add.Transactions[0], _ => error)],
                },
            _ => new InitProducerIdResponse
            {
                ErrorCode = error,
                ProducerId = Transaction.NoProducerId,
                ProducerEpoch = Transaction.NoEpoch,
            },
        });

    private TransactionStep CreateStep(DateTimeOffset now, CoordinatorEffects effects) =>
        new(_monotonicTime ?? now, now, effects);

    private void AbortTimedOutTransactions(in TransactionStep step)
    {
        var now = step.Now;
        var bytes = 0L;
        var timedOut = _transactions.Values.Where(
            transaction => transaction.Status == TransactionStatus.Ongoing && now >= transaction.Deadline);
        foreach (var transaction in timedOut)
        {
            bytes += transaction.PartitionBytes + TransactionRecords.MaxBytesOf(transaction.Id);
            if (bytes > _settings.MaxBatchBytes)
            {
                step.Effects.SetTimer(TransactionTimers.Timeouts, TimeSpan.Zero);
                return;
            }

            TransactionCompleter.Fence(transaction, step);
        }

        step.Effects.SetTimer(TransactionTimers.Timeouts, _settings.TimeoutCheckInterval);
    }

    private void RemoveExpiredTransactionalIds(in TransactionStep step)
    {
        var cutoffMs = step.WallTimeMs - (long)_settings.IdExpiration.TotalMilliseconds;
        var bytes = 0L;
        var expired = _transactions.Values
            .Where(transaction => !transaction.IsEnding && transaction.Status != TransactionStatus.Ongoing)
            .Where(transaction => transaction.UpdateMs <= cutoffMs)
            .ToList();
        foreach (var transaction in expired)
        {
            bytes += TransactionRecords.MaxBytesOf(transaction.Id);
            if (bytes > _settings.MaxBatchBytes)
            {
                step.Effects.SetTimer(TransactionTimers.Expiry, TimeSpan.Zero);
                return;
            }

            _transactions.Remove(transaction.Id);
            step.Effects.Append(TransactionRecords.Tombstone(transaction.Id));
        }

        step.Effects.SetTimer(TransactionTimers.Expiry, _settings.ExpiryCheckInterval);
    }
}
