using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Transactions;

/// <summary>A transaction that is open in a partition but unknown to its coordinator. It never ends, and blocks read_committed consumers.</summary>
public sealed record HangingTransaction(TopicPartition Partition, ProducerState Producer);

/// <summary>Finds hanging transactions.</summary>
public static class HangingTransactions
{
    extension(AdminClient admin)
    {
        /// <param name="before">Younger transactions are left out: their coordinator may be about to end them.</param>
        /// <exception cref="ClientException">A broker does not list its transactions, so none can be judged to hang.</exception>
        public async Task<IReadOnlyList<HangingTransaction>> FindHangingTransactionsAsync(
            IEnumerable<TopicPartition> partitions, DateTimeOffset before, CancellationToken cancellation = default)
        {
            var producers = await admin.DescribeProducersAsync(partitions, cancellation).ConfigureAwait(false);
            producers.ThrowIfFailed();
            var open = producers.Values
                .SelectMany(one =>
                    one.Value.Where(producer => producer.TransactionStart is not null && producer.LastTimestamp < before)
                        .Select(producer => new HangingTransaction(one.Key, producer)))
                .ToList();
            if (open.Count == 0)
            {
                return [];
            }

            var writers = open.Select(one => one.Producer.ProducerId).ToHashSet();
            var known = (await admin.ListTransactionsAsync(cancellation: cancellation).ConfigureAwait(false))
                .Where(one => writers.Contains(one.ProducerId))
                .Select(one => one.TransactionalId)
                .ToList();
            var described = await admin.DescribeTransactionsAsync(known, cancellation).ConfigureAwait(false);
            var looked = described.Values.Values.SelectMany(one => one.Partitions.Select(partition => (partition, one.ProducerId))).ToHashSet();
            return [.. open.Where(one => !looked.Contains((one.Partition, one.Producer.ProducerId)))];
        }
    }
}
