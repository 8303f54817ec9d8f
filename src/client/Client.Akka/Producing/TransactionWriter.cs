namespace Milena.Client.Akka;

/// <summary>
/// Commits the records of messages together with the offsets that they were made of. For one caller at a time.
/// </summary>
/// <remarks>
/// No transaction stays open between two calls, and a source gives up no partition during a call. So a message is
/// either committed before its partition moves, or it is dropped, and the partition's next reader makes it again.
/// </remarks>
/// <param name="transactionalId">Null for an id that no other producer has.</param>
internal sealed class TransactionWriter<TKey, TValue>(
    MilenaClient client, ISerde<TKey> keys, ISerde<TValue> values, string? transactionalId)
    : IAsyncDisposable
{
    private Producer? _producer;

    /// <returns>The messages that were committed.</returns>
    /// <exception cref="ClientException">
    /// The transaction has failed, or its outcome is unknown. The sources fail with it.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// A record of a partition is missing, repeated or out of order.
    /// </exception>
    public async Task<List<ProducerResult<TKey, TValue, PartitionOffset>>> WriteAsync(
        IEnumerable<ProducerMessage<TKey, TValue, PartitionOffset>> messages)
    {
        var results = new List<ProducerResult<TKey, TValue, PartitionOffset>>();
        // Messages may come from merged sources. Each source has a place in its group, and so a transaction, of its
        // own.
        var sources = messages.GroupBy(message => message.PassThrough.Lease.Committer).ToList();
        try
        {
            foreach (var sourceMessages in sources)
            {
                var source = sourceMessages.Key;
                using var holding = await source.HoldAsync().ConfigureAwait(false);
                var ownedMessages = sourceMessages.Where(message => source.IsHeld(message.PassThrough.Lease)).ToList();
                if (ownedMessages.Count > 0)
                {
                    results.AddRange(await CommitAsync(source, ownedMessages).ConfigureAwait(false));
                }
            }
        }
        catch (Exception e)
        {
            // A stream may restart its sink alone. The sources must not go on, or the next commit would skip these
            // messages.
            sources.ForEach(sourceMessages => sourceMessages.Key.Abandon(e));
            throw;
        }

        return results;
    }

    public ValueTask DisposeAsync() => _producer?.DisposeAsync() ?? ValueTask.CompletedTask;

    private static Dictionary<PartitionLease, CommittedOffset> CollectOffsetsToCommit(
        IEnumerable<PartitionOffset> positions)
    {
        var offsets = new Dictionary<PartitionLease, CommittedOffset>();
        foreach (var position in positions)
        {
            // The sink cannot tell a record that is filtered out from one that is late or lost, so a commit may pass
            // neither.
            var end = offsets.TryGetValue(position.Lease, out var next)
                ? next.Offset
                : position.Lease.CommittedEndOffset;
            if (position.PreviousEndOffset != end)
            {
                throw CreateOutOfOrderError(position, end);
            }

            offsets[position.Lease] = position.Next;
        }

        return offsets;
    }

    private static InvalidOperationException CreateOutOfOrderError(PartitionOffset position, long endOffset)
    {
        var problem = position.Offset < endOffset
            ? "again. "
            : $"before offset {position.PreviousEndOffset - 1}, which a commit would lose. ";
        return new InvalidOperationException(
            $"Offset {position.Offset} of {position.Partition} has reached a transactional sink "
                + problem
                + "Keep the order of each partition, and make exactly one message of each record: ProducerMessage.PassThrough sends "
                + "nothing, and ProducerMessage.Multi several records.");
    }

    private async Task<List<ProducerResult<TKey, TValue, PartitionOffset>>> CommitAsync(
        ILeaseCommitter source, List<ProducerMessage<TKey, TValue, PartitionOffset>> messages)
    {
        var offsets = CollectOffsetsToCommit(messages.Select(message => message.PassThrough));
        if (_producer is null)
        {
            var id = transactionalId ?? $"{source.Group}-{Guid.NewGuid():N}";
            _producer = client.CreateProducer(client.Options.Producer with { TransactionalId = id });
        }

        var producer = _producer;
        await using var transaction = await producer.BeginTransactionAsync().ConfigureAwait(false);
        var sending = messages.ConvertAll(message => Task.WhenAll(message.Records.Select(SendRecordAsync)));
        var positions = await Task.WhenAll(sending).ConfigureAwait(false);
        await source.AddToAsync(
            transaction,
            offsets.ToDictionary(offset => offset.Key.Partition, offset => offset.Value)).ConfigureAwait(false);
        await transaction.CommitAsync().ConfigureAwait(false);
        foreach (var (lease, offset) in offsets)
        {
            // In this order, the source never sees an offset that it would have to commit itself.
            lease.MarkCommitted(offset.Offset);
            lease.MarkProcessed(offset);
        }

        return
        [
            .. messages.Zip(
                positions, (message, written) => new ProducerResult<TKey, TValue, PartitionOffset>(message, written)),
        ];

        Task<RecordPosition> SendRecordAsync(ProducerRecord<TKey, TValue> record) => producer
            .SendAsync(
                record.Topic, record.Key, record.Value, keys, values, record.Headers, record.Partition,
                record.Timestamp)
            .AsTask();
    }
}
