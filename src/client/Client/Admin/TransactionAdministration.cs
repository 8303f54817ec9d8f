using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>An entry in the list of transactional ids, with the state of its transaction.</summary>
/// <param name="State">As the broker names it: Ongoing, CompleteCommit and so on.</param>
public sealed record TransactionListing(string TransactionalId, long ProducerId, string State);

/// <summary>A transactional id with its producer and its transaction.</summary>
/// <param name="Started">Null if no transaction is open.</param>
/// <param name="Partitions">The partitions that the open transaction has written to.</param>
public sealed record TransactionDescription(
    string TransactionalId, string State, long ProducerId, int ProducerEpoch, TimeSpan Timeout, DateTimeOffset? Started,
    IReadOnlyList<TopicPartition> Partitions);

/// <summary>What a partition's leader remembers of a producer.</summary>
/// <param name="LastSequence">
/// Null if the broker reports none for the producer. The same holds for <paramref name="LastTimestamp"/>.
/// </param>
/// <param name="CoordinatorEpoch">The coordinator epoch of its last transaction marker; null for none.</param>
/// <param name="TransactionStart">The first offset of its open transaction, null for none.</param>
public sealed record ProducerState(
    long ProducerId,
    int ProducerEpoch,
    int? LastSequence,
    DateTimeOffset? LastTimestamp,
    int? CoordinatorEpoch,
    long? TransactionStart);

/// <summary>Finds transactions that hang, and ends them.</summary>
public static class TransactionAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>All transactional producers that this client may see.</summary>
        /// <param name="states">States of interest, such as Ongoing; null for all.</param>
        /// <param name="longerThan">Only transactions that have been open for longer (Kafka 3.8).</param>
        /// <exception cref="ClientException">A broker does not say which transactions it coordinates.</exception>
        public async Task<IReadOnlyList<TransactionListing>> ListTransactionsAsync(
            IReadOnlyCollection<string>? states = null,
            TimeSpan? longerThan = null,
            CancellationToken cancellation = default)
        {
            var transactions = await admin.Calls.GatherAsync<TransactionListing>(
                "list the transactions of broker",
                async request =>
                {
                    var response = await request.RequestAsync(new ListTransactionsRequest
                    {
                        StateFilters = [.. states ?? []],
                        DurationFilter = (long?)longerThan?.TotalMilliseconds ?? -1,
                    }).ConfigureAwait(false);
                    var listings = response.TransactionStates.ConvertAll(
                        state =>
                            new TransactionListing(state.TransactionalId, state.ProducerId, state.TransactionState));
                    request.SetResult(request.Broker, response.ErrorCode, message: null, listings);
                },
                cancellation).ConfigureAwait(false);
            return [.. transactions.DistinctBy(transaction => transaction.TransactionalId)
                .OrderBy(transaction => transaction.TransactionalId, StringComparer.Ordinal)];
        }

        /// <summary>Describes transactional ids. The result has an error for each that is unknown or refused.</summary>
        public Task<Results<string, TransactionDescription>> DescribeTransactionsAsync(
            IEnumerable<string> transactionalIds, CancellationToken cancellation = default) =>
            admin.Calls.ForEachAsync<string, TransactionDescription>(
                "describe the transaction",
                transactionalIds,
                admin.Calls.Routes.Coordinator<string>(CoordinatorKind.Transaction, id => id),
                async request =>
                {
                    var response = await request.RequestAsync(
                        new DescribeTransactionsRequest { TransactionalIds = [.. request.Keys] }).ConfigureAwait(false);
                    foreach (var state in response.TransactionStates)
                    {
                        var partitions = state.Topics.SelectMany(
                            topic => topic.Partitions,
                            (topic, partition) => new TopicPartition(topic.Topic, partition));
                        var description = new TransactionDescription(
                            state.TransactionalId,
                            state.TransactionState,
                            state.ProducerId,
                            state.ProducerEpoch,
                            TimeSpan.FromMilliseconds(state.TransactionTimeoutMs),
                            ToTimestampOrNull(state.TransactionStartTimeMs),
                            [.. partitions]);
                        request.SetResult(state.TransactionalId, state.ErrorCode, message: null, description);
                    }
                },
                cancellation);

        /// <summary>The idempotent producers that the leaders of partitions remember.</summary>
        public Task<Results<TopicPartition, IReadOnlyList<ProducerState>>> DescribeProducersAsync(
            IEnumerable<TopicPartition> partitions, CancellationToken cancellation = default) =>
            admin.Calls.ForEachAsync<TopicPartition, IReadOnlyList<ProducerState>>(
                "list the producers of",
                partitions,
                admin.Calls.Routes.Leader<TopicPartition>(partition => partition),
                async request =>
                {
                    var response = await request.RequestAsync(new DescribeProducersRequest
                    {
                        Topics =
                        [
                            .. request.Keys.GroupBy(key => key.Topic)
                                .Select(topic => new DescribeProducersRequest.TopicRequest
                                {
                                    Name = topic.Key,
                                    PartitionIndexes = [.. topic.Select(partition => partition.Partition)]
                                }),
                        ],
                    }).ConfigureAwait(false);
                    foreach (var topic in response.Topics)
                    {
                        foreach (var result in topic.Partitions)
                        {
                            var partition = new TopicPartition(topic.Name, result.PartitionIndex);
                            var producers = result.ActiveProducers.ConvertAll(ToProducerState);
                            request.SetResult(partition, result.ErrorCode, result.ErrorMessage, producers);
                        }
                    }
                },
                cancellation);

        /// <summary>
        /// Aborts a hanging transaction in one partition: a transaction that its coordinator has forgotten, and that
        /// blocks read-committed consumers.
        /// </summary>
        /// <param name="producer">
        /// A producer with an open transaction, from <see cref="DescribeProducersAsync"/>.
        /// </param>
        /// <exception cref="ClientException">
        /// The producer's state has changed meanwhile, or this client is not authorized.
        /// </exception>
        public async Task AbortTransactionAsync(
            TopicPartition partition, ProducerState producer, CancellationToken cancellation = default)
        {
            var results = await admin.Calls.ForEachAsync<TopicPartition, bool>(
                "abort the transaction in",
                [partition],
                admin.Calls.Routes.Leader<TopicPartition>(key => key),
                async request =>
                {
                    var response = await request.RequestAsync(new WriteTxnMarkersRequest
                    {
                        Markers =
                        [
                            new()
                            {
                                ProducerId = producer.ProducerId,
                                ProducerEpoch = (short)producer.ProducerEpoch,
                                // If the producer has no earlier marker in the partition, no coordinator epoch is
                                // known.
                                CoordinatorEpoch = producer.CoordinatorEpoch ?? 0,
                                TransactionResult = false,
                                Topics = [new() { Name = partition.Topic, PartitionIndexes = [partition.Partition] }],
                            },
                        ],
                    }).ConfigureAwait(false);
                    var result = response.Markers.Single().Topics.Single().Partitions.Single();
                    request.SetResult(partition, result.ErrorCode, message: null, value: true);
                },
                cancellation).ConfigureAwait(false);
            results.ThrowIfFailed();
        }

        /// <summary>
        /// Fences transactional producers, and aborts their open transactions. A producer that restarts with the same
        /// id works again.
        /// </summary>
        public async Task<Results<string>> FenceProducersAsync(
            IEnumerable<string> transactionalIds, CancellationToken cancellation = default) =>
            await admin.Calls.ForEachAsync<string, bool>(
                "fence the producer",
                transactionalIds,
                admin.Calls.Routes.Coordinator<string>(CoordinatorKind.Transaction, id => id),
                request => Task.WhenAll(request.Keys.Select(async id =>
                {
                    // InitProducerId increases the producer epoch, which fences the previous producer.
                    var response = await request.RequestAsync(
                        new InitProducerIdRequest
                        {
                            TransactionalId = id,
                            TransactionTimeoutMs = request.TimeoutMs,
                        }).ConfigureAwait(false);
                    request.SetResult(id, response.ErrorCode, message: null, value: true);
                })),
                cancellation).ConfigureAwait(false);
    }

    private static ProducerState ToProducerState(DescribeProducersResponse.ProducerState producer)
    {
        int? lastSequence = producer.LastSequence < 0 ? null : producer.LastSequence;
        int? coordinatorEpoch = producer.CoordinatorEpoch < 0 ? null : producer.CoordinatorEpoch;
        long? transactionStart = producer.CurrentTxnStartOffset < 0 ? null : producer.CurrentTxnStartOffset;
        return new ProducerState(
            producer.ProducerId,
            producer.ProducerEpoch,
            lastSequence,
            ToTimestampOrNull(producer.LastTimestamp),
            coordinatorEpoch,
            transactionStart);
    }

    private static DateTimeOffset? ToTimestampOrNull(long milliseconds) =>
        milliseconds < 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(milliseconds);
}
