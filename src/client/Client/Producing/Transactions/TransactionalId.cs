using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>
/// The transaction state of a producer: at most one transaction at a time, each with an epoch of its own (KIP-890).
/// </summary>
internal sealed partial class TransactionalId(ClusterLink cluster, string name, TimeSpan timeout) : IDisposable
{
    private const string Feature = "transaction.version";
    private const short MinFeatureLevel = 2;
    private const string TransactionEndedMessage = "The transaction has ended.";

    private readonly CoordinatorConnection _coordinator = new(cluster, name, lane: 0, CoordinatorKind.Transaction);
    private readonly ILogger _logger = cluster.Options.Logs.CreateLogger("Milena.Client.Producer");
    private readonly SemaphoreSlim _mutex = new(1);
    private readonly Lock _lock = new();
    private (long Id, short Epoch)? _identity;
    private Transaction? _openTransaction;

    /// <summary>
    /// Whether the coordinator could not be informed of a transaction's end. The next transaction then initializes the
    /// producer id again.
    /// </summary>
    private bool _needsReinitialization;

    /// <summary>
    /// The outcomes that were requested for the open transaction (true for commit). A request without a response may
    /// still have taken effect.
    /// </summary>
    private readonly HashSet<bool> _requestedOutcomes = [];

    /// <summary>Why the open transaction can only be aborted.</summary>
    private ClientException? _abortableError;

    /// <summary>Why the producer can do nothing more.</summary>
    private ClientException? _fatalError;
    private bool _hasContent;

    /// <summary>Whether the open transaction accepts no more records or offsets.</summary>
    private bool _isEnding;
    private volatile bool _isDropping;

    /// <summary>
    /// Spares a transaction's later records the lock. Whatever makes <see cref="EnlistWrite"/> throw must clear it.
    /// </summary>
    private volatile bool _isWriteEnlisted;

    /// <summary>
    /// Whether unwritten records must be dropped, because their transaction is being aborted or has ended.
    /// </summary>
    public bool IsDropping => _isDropping;

    /// <summary>The producer id and epoch of the open transaction; null if none is open.</summary>
    public (long Id, short Epoch)? Identity
    {
        get
        {
            lock (_lock)
            {
                return _openTransaction is null ? null : _identity;
            }
        }
    }

    /// <summary>Null if none is open.</summary>
    public Transaction? OpenTransaction
    {
        get
        {
            lock (_lock)
            {
                return _openTransaction;
            }
        }
    }

    /// <summary>Opens a transaction. The first call fences any earlier producer with this transactional id.</summary>
    public async Task<Transaction> BeginAsync(Producer producer, CancellationToken cancellation)
    {
        await _mutex.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            lock (_lock)
            {
                ThrowIfFatalError();
                if (_openTransaction is not null)
                {
                    throw new InvalidOperationException(
                        $"The last transaction of '{name}' is still open: a producer has one at a time.");
                }
            }

            if (_identity is null || _needsReinitialization)
            {
                var identity = await InitProducerIdAsync(cancellation).ConfigureAwait(false);
                lock (_lock)
                {
                    _identity = identity;
                    _needsReinitialization = false;
                }
            }

            // A send that raced with the end of the previous transaction may have left a record in the buffer. Drop
            // it, so that it does not become part of the new transaction.
            _isDropping = true;
            await producer.DropAllAsync(cancellation).ConfigureAwait(false);
            // Restart the sequences before anything can be sent, because brokers reject batches with the previous
            // transaction's epoch.
            producer.EndSequences();
            _requestedOutcomes.Clear();
            lock (_lock)
            {
                _abortableError = null;
                _hasContent = false;
                _isEnding = false;
                _isDropping = false;
                _openTransaction = new Transaction(producer, this);
                return _openTransaction;
            }
        }
        finally
        {
            _mutex.Release();
        }
    }

    /// <summary>Checks that the open transaction accepts a write, and marks the transaction as non-empty.</summary>
    /// <exception cref="InvalidOperationException">No transaction is open, or it is ending.</exception>
    /// <exception cref="ClientException">The transaction has failed and can only be aborted.</exception>
    public void EnlistWrite()
    {
        if (_isWriteEnlisted)
        {
            return;
        }

        lock (_lock)
        {
            ThrowIfFatalError();
            if (_openTransaction is null)
            {
                throw new InvalidOperationException(
                    $"A producer with a transactional id sends within transactions only: begin one with {nameof(Producer.BeginTransactionAsync)}.");
            }

            if (_isEnding)
            {
                throw new InvalidOperationException(
                    $"The transaction of '{name}' is being ended, and takes nothing more.");
            }

            ThrowIfAbortableError();
            _hasContent = true;
            _isWriteEnlisted = true;
        }
    }

    /// <summary>
    /// Marks the open transaction as failed because a record or offset was not written, even if the caller ignores that
    /// error.
    /// </summary>
    public void Fail(Exception reason)
    {
        var failure = reason as ClientException
            ?? new ClientException(ErrorCode.TransactionAbortable, reason.Message, reason);
        lock (_lock)
        {
            _abortableError ??= failure;
            _isWriteEnlisted = false;
            if (failure.Code == ErrorCode.ProducerFenced)
            {
                _fatalError ??= failure;
            }
        }
    }

    public bool IsOpen(Transaction transaction) => OpenTransaction == transaction;

    /// <exception cref="InvalidOperationException">The transaction has ended.</exception>
    public void ThrowIfEnded(Transaction transaction)
    {
        if (!IsOpen(transaction))
        {
            throw new InvalidOperationException(TransactionEndedMessage);
        }
    }

    public void BeginCommit(Transaction transaction)
    {
        lock (_lock)
        {
            ThrowIfEnded(transaction);
            _isEnding = true;
            _isWriteEnlisted = false;
        }
    }

    public void BeginAbort(Transaction transaction)
    {
        lock (_lock)
        {
            ThrowIfEnded(transaction);
            _isEnding = true;
            _isWriteEnlisted = false;
            _isDropping = true;
        }
    }

    /// <summary>Abandons a transaction whose end could not be sent to the coordinator.</summary>
    public void AbandonTransaction(Transaction transaction, ClientException reason)
    {
        lock (_lock)
        {
            if (_openTransaction != transaction)
            {
                return;
            }

            // The next transaction initializes the producer id again, which aborts this one. The coordinator refuses if
            // another producer has the id by then.
            _openTransaction = null;
            _isWriteEnlisted = false;
            _needsReinitialization = true;
        }

        NotAborted(_logger, name, reason.Message);
    }

    public async Task AddOffsetsAsync(
        Transaction transaction,
        ConsumerGroupMetadata group,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation)
    {
        try
        {
            if (ConsumerCommits.FindIssuer(group) is { } consumer)
            {
                var topicIds = consumer.GetReadTopicIds(offsets);
                await consumer.SendOffsetsAsync(this, transaction, () => group, offsets, topicIds, cancellation)
                    .ConfigureAwait(false);
            }
            else
            {
                await SendOffsetsAsync(transaction, () => group, offsets, cancellation).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            Fail(e);
            throw;
        }
    }

    /// <summary>
    /// Sends offsets for the transaction. A rejection by the group does not mark the transaction as failed.
    /// </summary>
    /// <param name="getGroup">Returns the member's group metadata. Called each time a request is sent.</param>
    public async Task SendOffsetsAsync(
        Transaction transaction,
        Func<ConsumerGroupMetadata> getGroup,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation)
    {
        ThrowIfEnded(transaction);
        EnlistWrite();
        var identity = Identity ?? throw new InvalidOperationException(TransactionEndedMessage);
        var coordinator = new CoordinatorConnection(cluster, getGroup().Group, lane: 0);
        await coordinator.RetryAsync(
            async () =>
            {
                var request = CreateOffsetCommitRequest(getGroup(), identity, offsets);
                using var response =
                    await coordinator.RequestAsync(ConnectionUse.Group, request, cancellation).ConfigureAwait(false);
                var rejected = response.Message.Topics.SelectMany(topic => topic.Partitions)
                    .FirstOrDefault(partition => partition.ErrorCode != ErrorCode.None);
                if (rejected is not null)
                {
                    throw new ClientException(
                        rejected.ErrorCode,
                        $"The group '{coordinator.Group}' takes no offsets from the transaction: {rejected.ErrorCode}.");
                }

                return true;
            },
            cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Commits or aborts the transaction at the coordinator. All its records must have been written or have failed.
    /// </summary>
    public async Task EndAsync(Transaction transaction, bool commit, CancellationToken cancellation)
    {
        await _mutex.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            ThrowIfEnded(transaction);
            bool hasContent;
            (long Id, short Epoch) identity;
            lock (_lock)
            {
                ThrowIfFatalError();
                if (commit)
                {
                    ThrowIfAbortableError();
                }

                hasContent = _hasContent;
                identity = _identity!.Value;
            }

            // An empty transaction is unknown to the coordinator, so it needs no EndTxn request.
            var nextIdentity = identity;
            var isCommitted = commit;
            if (hasContent)
            {
                (nextIdentity, isCommitted) = await ResolveOutcomeAsync(identity, commit, cancellation)
                    .ConfigureAwait(false);
            }

            lock (_lock)
            {
                _identity = nextIdentity;
                _openTransaction = null;
                _isWriteEnlisted = false;
                _isDropping = true;
            }

            if (isCommitted != commit)
            {
                var end = isCommitted ? "committed" : "aborted";
                throw new ClientException(
                    ErrorCode.InvalidTxnState,
                    $"The transaction of '{name}' was {end} by an earlier call that got no response.");
            }
        }
        catch (ClientException e) when (IsFatalError(e.Code) && IsOpen(transaction))
        {
            lock (_lock)
            {
                _fatalError ??= e;
                _isWriteEnlisted = false;
            }

            throw;
        }
        finally
        {
            _mutex.Release();
        }
    }

    public void Dispose() => _mutex.Dispose();

    private static TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic ToOffsetCommitTopic(
        IGrouping<string, KeyValuePair<TopicPartition, CommittedOffset>> topic)
    {
        var partitions = topic.Select(pair => new TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition
        {
            PartitionIndex = pair.Key.Partition,
            CommittedOffset = pair.Value.Offset,
            CommittedLeaderEpoch = pair.Value.LeaderEpoch,
            CommittedMetadata = pair.Value.Metadata,
        });
        return new() { Name = topic.Key, Partitions = [.. partitions] };
    }

    /// <summary>Another producer has the transactional id now, or the coordinator has forgotten it.</summary>
    private static bool IsFatalError(ErrorCode code) =>
        code is ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch or ErrorCode.InvalidProducerIdMapping
            or ErrorCode.InvalidTxnState
        or ErrorCode.TransactionalIdAuthorizationFailed;

    private TxnOffsetCommitRequest CreateOffsetCommitRequest(
        ConsumerGroupMetadata group,
        (long Id, short Epoch) identity,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets) => new()
        {
            TransactionalId = name,
            GroupId = group.Group,
            ProducerId = identity.Id,
            ProducerEpoch = identity.Epoch,
            GenerationId = group.Generation,
            MemberId = group.MemberId,
            GroupInstanceId = group.InstanceId,
            Topics = [.. offsets.GroupBy(offset => offset.Key.Topic).Select(ToOffsetCommitTopic)],
        };

    private async Task RequireTransactionVersionAsync(CancellationToken cancellation)
    {
        var features = new ApiVersionsRequest
        {
            ClientSoftwareName = "milena",
            ClientSoftwareVersion = typeof(TransactionalId).Assembly.GetName().Version!.ToString(3)
        };
        using var response = await cluster.QueryAnyAsync<ApiVersionsResponse>(
            ApiKey.ApiVersions, features, cancellation).ConfigureAwait(false);
        if (response.Message.FinalizedFeatures.Find(feature => feature.Name == Feature)
            is not { MaxVersionLevel: >= MinFeatureLevel })
        {
            throw new ClientException(ErrorCode.UnsupportedVersion,
                $"Transactions of this client need a cluster with {Feature} {MinFeatureLevel} or higher: Milena, or Apache Kafka from 4.0 on.");
        }
    }

    private Task<(long Id, short Epoch)> InitProducerIdAsync(CancellationToken cancellation) =>
        _coordinator.RetryAsync(
            async () =>
            {
                await RequireTransactionVersionAsync(cancellation).ConfigureAwait(false);
                var request = new InitProducerIdRequest
                {
                    TransactionalId = name,
                    TransactionTimeoutMs = (int)timeout.TotalMilliseconds,
                    ProducerId = _identity?.Id ?? -1,
                    ProducerEpoch = _identity?.Epoch ?? -1
                };
                using var response =
                    await _coordinator.RequestAsync(ConnectionUse.Group, request, cancellation).ConfigureAwait(false);
                if (response.Message.ErrorCode != ErrorCode.None)
                {
                    throw new ClientException(
                        response.Message.ErrorCode,
                        $"The transactional id '{name}' cannot be used: {response.Message.ErrorCode}.");
                }

                return (response.Message.ProducerId, response.Message.ProducerEpoch);
            },
            cancellation);

    /// <returns>The producer id and epoch for the next transaction, and how this one has ended.</returns>
    private async Task<((long Id, short Epoch) Next, bool IsCommitted)> ResolveOutcomeAsync(
        (long Id, short Epoch) identity, bool commit, CancellationToken cancellation)
    {
        _requestedOutcomes.Add(commit);
        try
        {
            var next = await SendEndTxnAsync(identity, commit, cancellation).ConfigureAwait(false);
            return (next, IsCommitted: commit);
        }
        catch (ClientException e) when (IsFatalError(e.Code) && _requestedOutcomes.Contains(!commit))
        {
            // An earlier request for the opposite outcome may have taken effect, which causes the same errors as being
            // fenced. Repeat that request to find out: it succeeds if the coordinator has executed it.
            var next = await SendEndTxnAsync(identity, !commit, cancellation).ConfigureAwait(false);
            return (next, IsCommitted: !commit);
        }
    }

    /// <returns>The producer id and epoch for the next transaction.</returns>
    private Task<(long Id, short Epoch)> SendEndTxnAsync(
        (long Id, short Epoch) identity, bool commit, CancellationToken cancellation)
    {
        var request = new EndTxnRequest
        {
            TransactionalId = name,
            ProducerId = identity.Id,
            ProducerEpoch = identity.Epoch,
            Committed = commit,
        };
        return _coordinator.RetryAsync(
            async () =>
            {
                using var response =
                    await _coordinator.RequestAsync(ConnectionUse.Group, request, cancellation).ConfigureAwait(false);
                var code = response.Message.ErrorCode;
                if (code != ErrorCode.None)
                {
                    var outcome = commit ? "committed" : "aborted";
                    throw new ClientException(code, $"The transaction of '{name}' cannot be {outcome}: {code}.");
                }

                return (response.Message.ProducerId, response.Message.ProducerEpoch);
            },
            cancellation);
    }

    private void ThrowIfFatalError()
    {
        if (_fatalError is { } error)
        {
            throw new ClientException(
                error.Code, $"This producer can send nothing more as '{name}': {error.Message}", error);
        }
    }

    private void ThrowIfAbortableError()
    {
        if (_abortableError is { } failure)
        {
            // Use a code that is not retriable, even if the original error was.
            throw new ClientException(
                ErrorCode.TransactionAbortable,
                $"The transaction of '{name}' can only be aborted: {failure.Message}",
                failure);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "A transaction of '{Id}' was left to its time-out: {Reason}")]
    private static partial void NotAborted(ILogger logger, string id, string reason);
}
