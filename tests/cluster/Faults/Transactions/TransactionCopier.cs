using Milena.Client;
using Milena.Faults.Checking;

namespace Milena.Faults.Transactions;

/// <summary>
/// Copies the load with Milena's client, some records in each transaction. It aborts some of them, and sometimes
/// another producer takes its transactional id over.
/// </summary>
/// <param name="reportViolation">Takes what the cluster did wrong.</param>
internal sealed class TransactionCopier(
    CopyTopics topics,
    int number,
    Random random,
    TransactionLedger ledger,
    Action<ViolationKind, string> reportViolation)
    : ICopier
{
    private const int MaxRecords = 200;
    private const int Hundred = 100;
    private const int PercentAborted = 15;
    private const int PercentTakenOver = 3;

    /// <summary>Shorter than most faults, so that clients give up during some.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan TransactionTimeout = TimeSpan.FromSeconds(20);

    private readonly string _id = $"copier-{number}";

    public int Restarts { get; private set; }

    /// <summary>Gets the delay before each transaction.</summary>
    public TimeSpan Pause { get; init; }

    public async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await CopyAsync(stopping);
                Restarts++;
            }
            catch (ClientException)
            {
                // The next producer aborts any open transaction when it initializes.
                Restarts++;
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                return;
            }
        }
    }

    /// <summary>Ends when another producer has taken over.</summary>
    private async Task CopyAsync(CancellationToken stopping)
    {
        await using var client = MilenaClient.Connect(
            topics.Bootstrap, new ClientOptions { ClientId = _id, CallTimeout = CallTimeout });
        await using var consumer = client.CreateConsumer<byte[], byte[]>(
            [topics.Source], topics.Group,
            new ConsumerOptions
            {
                AutoCommitInterval = TimeSpan.Zero,
                SessionTimeout = SessionTimeout,
                MaxBatchRecords = 1 + random.Next(MaxRecords)
            });
        await using var producer = NewProducer(client);
        while (true)
        {
            await Task.Delay(Pause, stopping);
            var records = await consumer.NextBatchAsync(stopping);
            var transaction = await producer.BeginTransactionAsync(stopping);
            var id = ledger.Begin();
            try
            {
                await FillTransactionAsync(producer, transaction, id, records, consumer);
            }
            catch (ClientException)
            {
                await AbortAsync(transaction, id);
                await SeekToCommittedAsync(consumer);
                continue;
            }

            switch (random.Next(Hundred))
            {
                case < PercentAborted:
                    await AbortAsync(transaction, id);
                    await SeekToCommittedAsync(consumer);
                    break;
                case < PercentAborted + PercentTakenOver:
                    await CheckFencingAsync(client, transaction, id);
                    return;
                default:
                    await CommitAsync(transaction, id);
                    break;
            }
        }
    }

    private async Task FillTransactionAsync(
        Producer producer,
        Transaction transaction,
        long id,
        IReadOnlyList<ConsumedRecord<byte[], byte[]>> records,
        Consumer<byte[], byte[]> consumer)
    {
        foreach (var record in records)
        {
            var copy = new CopiedRecord(id, records.Count, record.Partition, record.Offset);
            await producer.PostAsync(topics.Copy, null, copy.ToBytes(), partition: topics.PartitionOf(copy));
        }

        await transaction.AddPositionsAsync(consumer);
    }

    /// <summary>
    /// Retries until the coordinator responds, because the transaction's outcome is unknown until then.
    /// </summary>
    private async Task CommitAsync(Transaction transaction, long id)
    {
        while (true)
        {
            try
            {
                await transaction.CommitAsync();
                ledger.End(id, isCommitted: true);
                return;
            }
            catch (ClientException e) when (e.IsRetriable)
            {
            }
        }
    }

    /// <summary>Aborts a transaction. Without a response, the producer abandons it and uses a new epoch.</summary>
    private async Task AbortAsync(Transaction transaction, long id)
    {
        await using (transaction)
        {
            try
            {
                await transaction.AbortAsync();
                ledger.End(id, isCommitted: false);
            }
            catch (ClientException e) when (e.IsRetriable)
            {
            }
        }
    }

    /// <summary>
    /// From the moment at which another producer has the transactional id, this one must not be able to commit.
    /// </summary>
    private async Task CheckFencingAsync(MilenaClient client, Transaction transaction, long id)
    {
        await using var successor = NewProducer(client);
        await using var first = await successor.BeginTransactionAsync();
        ledger.End(id, isCommitted: false);
        try
        {
            await transaction.CommitAsync();
            reportViolation(
                ViolationKind.AbortedRead,
                $"transaction {id} of '{_id}' was committed after another producer had taken over");
        }
        catch (ClientException)
        {
            // It is fenced, as it has to be.
        }
    }

    /// <summary>Rewinds to the committed offsets to reread the input of an aborted transaction.</summary>
    private static async Task SeekToCommittedAsync(Consumer<byte[], byte[]> consumer)
    {
        var assigned = consumer.Assignment;
        var committed = await consumer.CommittedAsync(assigned);
        foreach (var partition in assigned)
        {
            consumer.Seek(partition, committed.TryGetValue(partition, out var offset) ? offset.Offset : 0);
        }
    }

    private Producer NewProducer(MilenaClient client) =>
        client.CreateProducer(
            new ProducerOptions
            {
                TransactionalId = _id,
                TransactionTimeout = TransactionTimeout,
                DeliveryTimeout = TransactionTimeout,
            });
}
