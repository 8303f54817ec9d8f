using System.Collections.Concurrent;
using Milena.Coordinators.Runtime;
using Milena.Metadata.Configs;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;

namespace Milena.Broker.Transactions;

/// <summary>
/// Ensures that a partition accepts a transaction's records only if the transaction coordinator knows of the partition
/// (KIP-890).
/// </summary>
/// <remarks>
/// Otherwise the partition would never get a marker, and read_committed consumers would wait forever. For clients of
/// transaction protocol version 2, the broker adds the partition. For other clients, it verifies that they added it.
/// An "entry" is a value from the log that changes with each of the producer's transaction markers. It ties a
/// verification to one transaction.
/// </remarks>
public sealed class TransactionVerification(
    BrokerContext broker, TransactionRouting routing, BrokerRequests requests, TopicAutoCreation autoCreation)
{
    private const short RequestVersion = 5;

    /// <summary>The first Produce version whose clients understand TRANSACTION_ABORTABLE.</summary>
    private const short AbortableVersion = 11;

    /// <summary>The first Produce version for which the broker adds partitions to the transaction implicitly.</summary>
    private const short ImplicitAddVersion = 12;

    /// <summary>Bounds the cache. An eviction only costs another request to the coordinator.</summary>
    private const int MaxCacheEntries = 10_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private const string VerificationSetting = "transaction.partition.verification.enable";

    /// <summary>Successful verifications. Each is needed until the transaction's first batch is in the log.</summary>
    private readonly ConcurrentDictionary<(Replica Replica, long ProducerId), (short Epoch, long Entry)> _verified =
        new();

    /// <summary>Counted here, because the dictionary's own count takes all its locks.</summary>
    private int _cacheEntryCount;

    /// <summary>
    /// Whether the broker verifies the partitions that clients should have added
    /// (<c>transaction.partition.verification.enable</c>).
    /// </summary>
    private bool IsVerificationEnabled =>
        bool.Parse(
            ConfigResolver.DynamicValue(broker.Image, broker.BrokerId, VerificationSetting)
                ?? broker.Settings.GetString(VerificationSetting));

    /// <summary>
    /// The entry value with which the log may append a transactional batch; null if the coordinator must be asked
    /// first.
    /// </summary>
    /// <param name="produceVersion">The version of the Produce request.</param>
    public long? FindVerifiedEntry(Replica replica, in RecordBatchHeader header, short produceVersion)
    {
        if (!header.IsTransactional || !header.HasProducerId)
        {
            return Storage.Log.AnyTransaction;
        }

        if (produceVersion < ImplicitAddVersion && !IsVerificationEnabled)
        {
            return Storage.Log.AnyTransaction;
        }

        var (isOpen, entry) = replica.Log.TransactionOf(header.ProducerId, header.ProducerEpoch);
        if (isOpen)
        {
            return entry;
        }

        var isVerified = _verified.TryGetValue((replica, header.ProducerId), out var cached)
            && cached.Epoch == header.ProducerEpoch
            && cached.Entry == entry;
        return isVerified ? entry : null;
    }

    /// <summary>
    /// Verifies a transaction with its coordinator, after <see cref="FindVerifiedEntry"/> has returned null.
    /// </summary>
    /// <returns>
    /// None if the partition is in the transaction, which <see cref="FindVerifiedEntry"/> reports from then on.
    /// Otherwise the error for the client.
    /// </returns>
    public async Task<(ErrorCode Error, string? Message)> VerifyAsync(
        string transactionalId,
        Replica replica,
        TransactionalProducer producer,
        short produceVersion,
        CancellationToken cancellation)
    {
        while (true)
        {
            // The previous transaction's marker may arrive while the coordinator is asked, and this transaction's
            // marker after it has responded. The response applies to the log's next transaction only if no marker
            // arrived in between; otherwise ask again.
            var (_, entry) = replica.Log.TransactionOf(producer.Id, producer.Epoch);
            var error = await VerifyAsync(
                transactionalId, replica.TopicPartition, producer, produceVersion >= ImplicitAddVersion, cancellation);
            if (error != ErrorCode.None)
            {
                return (ToProduceError(error, produceVersion),
                    $"The partition is not in the producer's transaction: {error}.");
            }

            if (replica.Log.TransactionOf(producer.Id, producer.Epoch).Entry == entry)
            {
                CacheVerification((replica, producer.Id), (producer.Epoch, entry));
                return (ErrorCode.None, null);
            }
        }
    }

    /// <summary>Adds a partition to a transaction, or verifies that it is in it.</summary>
    /// <returns>The coordinator's response, or <see cref="ErrorCode.CoordinatorNotAvailable"/>.</returns>
    public async Task<ErrorCode> VerifyAsync(
        string transactionalId,
        TopicPartition partition,
        TransactionalProducer producer,
        bool adds,
        CancellationToken cancellation)
    {
        if (!adds && !IsVerificationEnabled)
        {
            return ErrorCode.None;
        }

        var request = new AddPartitionsToTxnRequest
        {
            Transactions =
            [
                new()
                {
                    TransactionalId = transactionalId,
                    ProducerId = producer.Id,
                    ProducerEpoch = producer.Epoch,
                    VerifyOnly = !adds,
                    Topics = [new() { Name = partition.Topic, Partitions = [partition.Partition] }],
                },
            ],
        };

        // A producer that has moved here from another cluster never sent FindCoordinator, so the transaction topic may
        // not exist. Create it, so that a coordinator can reject the producer's id. Otherwise the producer would retry
        // until its timeout.
        if (routing.PartitionOf(transactionalId) is null)
        {
            await autoCreation.CreateAsync([TopicNames.TransactionState]);
        }

        return await SendToCoordinatorAsync(transactionalId, request, cancellation);
    }

    private async ValueTask<ErrorCode> SendToCoordinatorAsync(
        string transactionalId, AddPartitionsToTxnRequest request, CancellationToken cancellation)
    {
        if (routing.PartitionOf(transactionalId) is not { } statePartition)
        {
            return ErrorCode.CoordinatorNotAvailable;
        }

        var leader = broker.Image.FindTopic(statePartition.Topic)?.Find(statePartition.Partition)?.Leader ?? -1;
        if (leader < 0)
        {
            return ErrorCode.CoordinatorNotAvailable;
        }

        if (leader == broker.BrokerId)
        {
            var result = await routing.RequestAsync(transactionalId, request, RequestVersion);
            return result.Response is AddPartitionsToTxnResponse response ? GetPartitionError(response) : result.Error;
        }

        try
        {
            return GetPartitionError(await requests.RequestAsync(leader, request, Timeout, cancellation));
        }
        catch (Exception e) when (BrokerRequests.IsNoResponse(e))
        {
            return ErrorCode.CoordinatorNotAvailable;
        }
    }

    /// <summary>Whether the error is transient, so that the client may retry.</summary>
    public static bool IsTransientError(ErrorCode error) =>
        error is ErrorCode.ConcurrentTransactions or ErrorCode.CoordinatorLoadInProgress
            or ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator;

    private static ErrorCode ToProduceError(ErrorCode error, short produceVersion)
    {
        if (IsTransientError(error))
        {
            return ErrorCode.NotEnoughReplicas;
        }

        return error switch
        {
            ErrorCode.ProducerFenced => ErrorCode.InvalidProducerEpoch,
            ErrorCode.TransactionAbortable when produceVersion < AbortableVersion => ErrorCode.InvalidTxnState,
            _ => error,
        };
    }

    private void CacheVerification((Replica Replica, long ProducerId) key, (short Epoch, long Entry) entry)
    {
        if (!_verified.ContainsKey(key))
        {
            var count = Interlocked.Increment(ref _cacheEntryCount);
            if (count > MaxCacheEntries)
            {
                Volatile.Write(ref _cacheEntryCount, 1);
                _verified.Clear();
            }
        }

        _verified[key] = entry;
    }

    private static ErrorCode GetPartitionError(AddPartitionsToTxnResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            return response.ErrorCode;
        }

        if (response.ResultsByTransaction is [{ TopicResults: [{ ResultsByPartition: [var partition] }] }])
        {
            return partition.PartitionErrorCode;
        }

        return ErrorCode.CoordinatorNotAvailable;
    }
}
