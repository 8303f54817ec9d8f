using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Transactions;

/// <summary>
/// A transaction that is open in a partition but unknown to its coordinator. It never ends, and blocks read_committed
/// consumers.
/// </summary>
public sealed record HangingTransaction(TopicPartition Partition, ProducerState Producer);

/// <summary>Finds hanging transactions.</summary>
public static class HangingTransactions
{
    extension(AdminClient admin)
    {
        /// <param name="before">
        /// Transactions that wrote after this time are ignored, as they may be about to end.
        /// </param>
        /// <exception cref="ClientException">
        /// A broker does not list its transactions, so none can be judged to hang.
        /// </exception>
        public async Task<IReadOnlyList<HangingTransaction>> FindHangingTransactionsAsync(
            IEnumerable<TopicPartition> partitions, DateTimeOffset before, CancellationToken cancellation = default)
        {
            var producers = await admin.DescribeProducersAsync(partitions, cancellation).ConfigureAwait(false);
            producers.ThrowIfFailed();
            var openTransactions = producers.Values
                .SelectMany(pair =>
                    pair.Value.Where(
                        producer => producer.TransactionStart is not null && producer.LastTimestamp < before)
                        .Select(producer => new HangingTransaction(pair.Key, producer)))
                .ToList();
            if (openTransactions.Count == 0)
            {
                return [];
            }

            var producerIds = openTransactions.Select(transaction => transaction.Producer.ProducerId).ToHashSet();
            var transactionalIds = (await admin.ListTransactionsAsync(cancellation: cancellation).ConfigureAwait(false))
                .Where(transaction => producerIds.Contains(transaction.ProducerId))
                .Select(transaction => transaction.TransactionalId)
                .ToList();
            var described = await admin.DescribeTransactionsAsync(transactionalIds, cancellation).ConfigureAwait(false);
            var knownToCoordinator = described.Values.Values.SelectMany(transaction =>
                transaction.Partitions.Select(partition => (partition, transaction.ProducerId))).ToHashSet();
            return
            [
                .. openTransactions.Where(
                    transaction =>
                        !knownToCoordinator.Contains((transaction.Partition, transaction.Producer.ProducerId))),
            ];
        }
    }
}
