namespace Milena.Client.Akka;

/// <summary>
/// Commits output records and the offsets of their input records in one transaction. Not thread-safe.
/// </summary>
/// <remarks>
/// No transaction stays open between two calls, and revocations are blocked during a call. A message is therefore
/// either committed before its input partition is revoked, or dropped and produced again by the partition's next owner.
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
        // Messages may come from merged sources. Each source is a separate group member, so each needs its own
        // transaction.
        var sources = messages.GroupBy(message => message.PassThrough.Lease.Committer).ToList();
        try
        {
            foreach (var sourceMessages in sources)
            {
                var source = sourceMessages.Key;
                using var holding = await source.HoldAsync().ConfigureAwait(false);
                var ownedMessages = sourceMessages.Where(message => source.IsHeld(message.PassThrough.Lease)).ToList();
                var revokedInputs = sourceMessages.Select(message => message.PassThrough)
                    .Where(input => !source.IsHeld(input.Lease))
                    .ToList();
                if (ownedMessages.Count > 0)
                {
                    results.AddRange(await CommitAsync(source, ownedMessages).ConfigureAwait(false));
                }

                RequireUncommitted(revokedInputs);
            }
        }
        catch (Exception e)
        {
            // A stream may restart only its sink. Fail the sources too, or the next commit would skip these messages.
            sources.ForEach(sourceMessages => sourceMessages.Key.Abandon(e));
            throw;
        }

        return results;
    }

    public ValueTask DisposeAsync() => _producer?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Dropping a message is safe only if the partition's next owner reads its record again.</summary>
    private static void RequireUncommitted(List<PartitionOffset> revokedInputs)
    {
        if (revokedInputs.Find(input => input.Offset < input.Lease.CommittedEndOffset) is { } repeated)
        {
            throw new InvalidOperationException(
                $"A second message for offset {repeated.Offset} of {repeated.Partition} has reached a transactional "
                    + "sink after the record was committed and its partition revoked. The message is not written. "
                    + "Make one message of each record with ProducerMessage.Multi, and process this record again.");
        }
    }

    private static Dictionary<PartitionLease, CommittedOffset> CollectOffsetsToCommit(
        IEnumerable<PartitionOffset> positions)
    {
        var offsets = new Dictionary<PartitionLease, CommittedOffset>();
        foreach (var position in positions)
        {
            // Require every emitted record, in order. The sink cannot distinguish a filtered-out record from a late
            // or lost one, so it must never commit past a missing record.
            var end = offsets.TryGetValue(position.Lease, out var next)
                ? next.Offset
                : position.Lease.CommittedEndOffset;
            if (position.PreviousEndOffset != end)
            {
                throw position.CreateOutOfOrderError(end);
            }

            offsets[position.Lease] = position.Next;
        }

        return offsets;
    }

    private Producer GetProducer(ILeaseCommitter source) => _producer ??= client.CreateProducer(
        client.Options.Producer with { TransactionalId = transactionalId ?? $"{source.Group}-{Guid.NewGuid():N}" });

    /// <summary>
    /// A second message for a record fails the stream. If the first has already committed the record, this moves the
    /// group back, so that the next stream produces the second message too. The commit marks a
    /// <see cref="SplitRecord"/>.
    /// </summary>
    private async Task RewindToRepeatedRecordsAsync(ILeaseCommitter source, List<PartitionOffset> inputs)
    {
        var offsets = inputs
            .Where(input => input.Offset < input.Lease.CommittedEndOffset)
            .OrderBy(input => input.Offset)
            .DistinctBy(input => input.Partition)
            .ToDictionary(
                input => input.Partition,
                input => input.Next with { Offset = input.Offset, Metadata = SplitRecord.CommitMetadata });
        if (offsets.Count == 0)
        {
            return;
        }

        await using var transaction = await GetProducer(source).BeginTransactionAsync().ConfigureAwait(false);
        await source.AddToAsync(transaction, offsets).ConfigureAwait(false);
        await transaction.CommitAsync().ConfigureAwait(false);
    }

    private async Task<List<ProducerResult<TKey, TValue, PartitionOffset>>> CommitAsync(
        ILeaseCommitter source, List<ProducerMessage<TKey, TValue, PartitionOffset>> messages)
    {
        var inputs = messages.ConvertAll(message => message.PassThrough);
        await RewindToRepeatedRecordsAsync(source, inputs).ConfigureAwait(false);
        var offsets = CollectOffsetsToCommit(inputs);
        var producer = GetProducer(source);
        await using var transaction = await producer.BeginTransactionAsync().ConfigureAwait(false);
        var sending = messages.ConvertAll(message => Task.WhenAll(message.Records.Select(SendRecordAsync)));
        var positions = await Task.WhenAll(sending).ConfigureAwait(false);
        await source.AddToAsync(
            transaction,
            offsets.ToDictionary(offset => offset.Key.Partition, offset => offset.Value)).ConfigureAwait(false);
        await transaction.CommitAsync().ConfigureAwait(false);
        foreach (var (lease, offset) in offsets)
        {
            // Mark the offset as committed first. Otherwise the source could see it as processed but uncommitted,
            // and commit it outside the transaction.
            var previousEndOffset = lease.CommittedEndOffset;
            lease.MarkCommitted(offset.Offset);
            lease.MarkProcessed(offset, previousEndOffset);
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
