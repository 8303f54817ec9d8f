using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Migrations;
using Milena.Protocol;

namespace Milena.Operations.Mirrors.Back;

/// <summary>One of a partition's transactional ids on the source.</summary>
/// <param name="Outcome">
/// The letter in the id that says how its transactions end. So the outcome stays known after the local records are
/// removed.
/// </param>
internal readonly record struct Slot(string Outcome, int Number)
{
    public const string Commit = "c";
    public const string Abort = "a";

    public static string GetOutcome(bool commits) => commits ? Commit : Abort;
}

/// <summary>A producer identity with which the replay writes to the source.</summary>
/// <param name="Slot">Null for records outside of transactions.</param>
/// <param name="Sequence">The sequence number of the producer's next record.</param>
internal readonly record struct Writer(Slot? Slot, long Id, short Epoch, int Sequence);

/// <summary>
/// Manages the transactional ids used to replay one partition's transactions. Each concurrently open transaction uses
/// a separate numbered id, called a <see cref="Slot"/>.
/// </summary>
/// <remarks>
/// An id is never taken over with InitProducerId, which would abort its open transaction. All supervisors share its
/// producer id and epoch.
/// </remarks>
/// <param name="hasEpochs">Whether each transaction on the source has an epoch of its own (KIP-890).</param>
internal sealed class SourceTransactions(AdminClient admin, PartitionLink source, bool hasEpochs)
{
    /// <summary>The prefix of all ids, for which the mirror's user needs rights.</summary>
    public const string Prefix = FailbackReplay.TransactionalIdPrefix;

    private const short MaxClientAddPartitionsVersion = 3;
    private const short MaxEndTxnVersionWithoutEpochs = 4;
    private const short MinTransactionVersionWithEpochs = 2;

    /// <summary>
    /// Kafka's default of <c>transaction.max.timeout.ms</c>. It is halved until the source accepts it.
    /// </summary>
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(15);

    private readonly Dictionary<Slot, CoordinatorConnection> _coordinators = [];
    private readonly Dictionary<long, Slot> _slots = [];

    public bool HasEpochs => hasEpochs;

    /// <summary>Asks a cluster whether each transaction has an epoch of its own.</summary>
    public static async Task<bool> HasEpochsAsync(MilenaClient client, CancellationToken cancellation)
    {
        using var response = await client.Cluster.QueryAnyAsync<ApiVersionsResponse>(
            ApiKey.ApiVersions, Wire.BrokerVersions.Request(), cancellation);
        return response.Message.FinalizedFeatures.Exists(
            feature => feature is { Name: "transaction.version", MaxVersionLevel: >= MinTransactionVersionWithEpochs });
    }

    public string IdOf(Slot slot) => $"{Prefix}{source.Name}-{slot.Outcome}{slot.Number}";

    /// <summary>
    /// Finds the slot that currently uses a producer id; null if the id does not belong to the replay.
    /// </summary>
    public async Task<Slot?> SlotOfAsync(long producerId, CancellationToken cancellation)
    {
        // The lowest free slot is always used, so the first unknown id ends the search.
        foreach (var outcome in new[] { Slot.Commit, Slot.Abort, SlotsWithoutOutcome.Outcome })
        {
            var slot = new Slot(outcome, 0);
            while (!_slots.ContainsKey(producerId) && await DescribeTransactionAsync(slot, cancellation) is { } found)
            {
                _slots[found.ProducerId] = slot;
                slot = slot with { Number = slot.Number + 1 };
            }
        }

        return _slots.TryGetValue(producerId, out var known) ? known : null;
    }

    /// <summary>
    /// The producer of a slot in which the caller knows no open transaction. Creates the transactional id if needed.
    /// </summary>
    /// <remarks>
    /// Another supervisor may have used the slot meanwhile: the caller must look at the source's log again before it
    /// writes.
    /// </remarks>
    public async Task<Writer> FindAsync(Slot slot, CancellationToken cancellation)
    {
        if (await DescribeTransactionAsync(slot, cancellation) is not { } found)
        {
            await CreateTransactionalIdAsync(slot, cancellation);
            found = await DescribeTransactionAsync(slot, cancellation) ?? throw CreateBusyError(slot);
        }

        if (found.State.StartsWith("Prepare", StringComparison.Ordinal))
        {
            // The previous transaction is still completing, so its marker may not be in the log yet.
            throw CreateBusyError(slot);
        }

        var writer = new Writer(slot, found.ProducerId, (short)found.ProducerEpoch, Sequence: 0);

        // Continue the sequence if the last transaction used the same epoch. Even with per-transaction epochs, that
        // happens if the last transaction ran before the source was upgraded.
        var producers = (await admin.DescribeProducersAsync([source.Name], cancellation))[source.Name];
        return producers.FirstOrDefault(
            producer => producer.ProducerId == writer.Id && producer.ProducerEpoch == writer.Epoch) switch
        {
            { TransactionStart: not null } => throw CreateBusyError(slot),
            { LastSequence: { } last } => writer with { Sequence = RecordBatchHeader.AddSequence(last, 1) },
            _ => writer,
        };
    }

    /// <summary>Adds the partition to the writer's transaction, so that its end writes a marker there.</summary>
    public Task AddAsync(Writer writer, CancellationToken cancellation) =>
        SendToCoordinatorAsync<AddPartitionsToTxnResponse>(
            writer.Slot!.Value,
            ApiKey.AddPartitionsToTxn,
            MaxClientAddPartitionsVersion,
            new AddPartitionsToTxnRequest
            {
                V3AndBelowTransactionalId = IdOf(writer.Slot.Value),
                V3AndBelowProducerId = writer.Id,
                V3AndBelowProducerEpoch = writer.Epoch,
                V3AndBelowTopics = [new() { Name = source.Name.Topic, Partitions = [source.Name.Partition] }],
            },
            response => response.ResultsByTopicV3AndBelow.Single().ResultsByPartition.Single().PartitionErrorCode,
            cancellation);

    /// <summary>Commits or aborts. The marker follows later.</summary>
    /// <returns>The writer of the slot's next transaction.</returns>
    public async Task<Writer> EndAsync(Writer writer, bool commit, CancellationToken cancellation)
    {
        var slot = writer.Slot!.Value;
        var request = new EndTxnRequest
        {
            TransactionalId = IdOf(slot),
            ProducerId = writer.Id,
            ProducerEpoch = writer.Epoch,
            Committed = commit,
        };
        var maxVersion = hasEpochs ? short.MaxValue : MaxEndTxnVersionWithoutEpochs;
        var response = await SendToCoordinatorAsync<EndTxnResponse>(
            slot, ApiKey.EndTxn, maxVersion, request, txnResponse => txnResponse.ErrorCode, cancellation);
        return hasEpochs ? new Writer(slot, response.ProducerId, response.ProducerEpoch, 0) : writer;
    }

    private ClientException CreateBusyError(Slot slot) =>
        new(ErrorCode.ConcurrentTransactions, $"The transaction of '{IdOf(slot)}' is still under way.");

    private async Task<TransactionDescription?> DescribeTransactionAsync(Slot slot, CancellationToken cancellation)
    {
        var id = IdOf(slot);
        var results = await admin.DescribeTransactionsAsync([id], cancellation);
        return results.Errors.GetValueOrDefault(id)?.Code == ErrorCode.TransactionalIdNotFound ? null : results[id];
    }

    private async Task CreateTransactionalIdAsync(Slot slot, CancellationToken cancellation)
    {
        for (var timeout = MaxTimeout; ; timeout /= 2)
        {
            // With a producer id set, InitProducerId creates a missing transactional id (KIP-360), but fails if the id
            // exists with another producer. The dummy producer id thus keeps a second supervisor from fencing the
            // first.
            var request = new InitProducerIdRequest
            {
                TransactionalId = IdOf(slot),
                TransactionTimeoutMs = (int)timeout.TotalMilliseconds,
                ProducerId = long.MaxValue,
                ProducerEpoch = 0,
            };
            try
            {
                await SendToCoordinatorAsync<InitProducerIdResponse>(
                    slot, ApiKey.InitProducerId, short.MaxValue, request, response => response.ErrorCode,
                    cancellation);
                return;
            }
            catch (ClientException e) when (e.Code is ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch)
            {
                return;
            }
            catch (ClientException e)
                when (e.Code == ErrorCode.InvalidTransactionTimeout && timeout > TimeSpan.FromSeconds(1))
            {
                continue;
            }
        }
    }

    /// <summary>
    /// Sends a request without retrying. Before a retry, the caller must check whether another supervisor has written.
    /// </summary>
    private async Task<T> SendToCoordinatorAsync<T>(
        Slot slot,
        ApiKey key,
        short maxVersion,
        IRequestMessage request,
        Func<T, ErrorCode> errorOf,
        CancellationToken cancellation)
        where T : IResponseMessage
    {
        if (!_coordinators.TryGetValue(slot, out var coordinator))
        {
            coordinator = new CoordinatorConnection(
                source.Cluster, IdOf(slot), source.ConnectionSet, CoordinatorKind.Transaction);
            _coordinators[slot] = coordinator;
        }

        var broker = await coordinator.LocateAsync(cancellation);
        var connection = await source.Cluster.ConnectAsync(
            broker, ConnectionUse.Calls, cancellation, source.ConnectionSet);
        var result = await OlderVersions.RequestAsync<T>(
            connection, key, maxVersion, request, source.Cluster.Options.RequestTimeout, cancellation);
        var error = errorOf(result);
        if (error != ErrorCode.None)
        {
            throw new ClientException(
                error, $"The source responds to {key} for the transactional id '{IdOf(slot)}' with {error}.");
        }

        return result;
    }
}
