using System.Diagnostics;
using Milena.Model;

namespace Milena.Client;

/// <summary>
/// A set of records and group offsets that become visible to read-committed consumers atomically.
/// </summary>
/// <remarks>
/// Every record that the producer sends while the transaction is open belongs to it. Disposing the transaction without
/// calling <see cref="CommitAsync"/> aborts it.
/// </remarks>
public sealed class Transaction : IAsyncDisposable
{
    private readonly Producer _producer;
    private readonly TransactionalId _id;
    private readonly long _startedAt = Stopwatch.GetTimestamp();

    internal Transaction(Producer producer, TransactionalId id)
    {
        _producer = producer;
        _id = id;
    }

    /// <summary>
    /// Adds a consumer's positions to the transaction. The records that it has returned then count as processed
    /// atomically with the output made from them.
    /// </summary>
    /// <remarks>
    /// Auto-commit must be off: set <see cref="ConsumerOptions.AutoCommitInterval"/> to zero. A read call may revoke
    /// partitions, and their positions are then lost. So this call fails if the transaction spans several read calls
    /// and has records of a revoked partition. To avoid that, commit the transaction in
    /// <see cref="RebalanceCallbacks.Revoked"/>, and begin the next one there.
    /// </remarks>
    /// <exception cref="InvalidOperationException">The consumer has no group, or the transaction has ended.</exception>
    /// <exception cref="ClientException">
    /// The group refuses, because its partitions were given to other members for example. The transaction can only be
    /// aborted.
    /// </exception>
    public Task AddPositionsAsync<TKey, TValue>(
        Consumer<TKey, TValue> consumer, CancellationToken cancellation = default)
    {
        _id.ThrowIfEnded(this);
        if (consumer.GroupMetadata is null)
        {
            throw new InvalidOperationException("The consumer has no group to commit offsets for.");
        }

        return consumer.AddToTransactionAsync(_id, this, _startedAt, cancellation);
    }

    /// <summary>
    /// Adds given positions to the transaction. For applications that track their progress themselves, because they
    /// buffer records that are not processed yet.
    /// </summary>
    /// <param name="positions">
    /// The next offset to process in each partition. The consumer must still own all these partitions.
    /// </param>
    /// <exception cref="InvalidOperationException">The consumer has no group, or the transaction has ended.</exception>
    /// <exception cref="ClientException">
    /// The group refuses, or has given a partition to another member. The transaction can only be aborted.
    /// </exception>
    public Task AddPositionsAsync<TKey, TValue>(
        Consumer<TKey, TValue> consumer,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> positions,
        CancellationToken cancellation = default)
    {
        _id.ThrowIfEnded(this);
        return consumer.AddToTransactionAsync(_id, this, positions, cancellation);
    }

    /// <summary>Commits offsets of a group with the transaction.</summary>
    /// <param name="group">From <see cref="Consumer{TKey, TValue}.GroupMetadata"/>.</param>
    /// <param name="offsets">For each partition the next one to read.</param>
    /// <exception cref="InvalidOperationException">The transaction has ended.</exception>
    /// <exception cref="ClientException">The group refuses. The transaction can only be aborted.</exception>
    public Task AddOffsetsAsync(
        ConsumerGroupMetadata group,
        IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets,
        CancellationToken cancellation = default)
    {
        if (offsets.Count == 0)
        {
            return Task.CompletedTask;
        }

        return _id.AddOffsetsAsync(this, group, offsets, cancellation);
    }

    /// <summary>
    /// Waits until all records are written, then commits. No records can be added after this call.
    /// </summary>
    /// <remarks>
    /// A call that is cancelled or gets no response may have committed. Call it again, or <see cref="AbortAsync"/>, to
    /// find out.
    /// </remarks>
    /// <exception cref="InvalidOperationException">The transaction has ended.</exception>
    /// <exception cref="ClientException">
    /// A record was not written: the transaction can only be aborted. Where <see cref="ClientException.IsRetriable"/>
    /// is true the coordinator did not respond in time, and the same call may be made again.
    /// </exception>
    public async Task CommitAsync(CancellationToken cancellation = default)
    {
        _id.BeginCommit(this);
        await _producer.FlushIgnoringFailuresAsync(cancellation).ConfigureAwait(false);
        await _id.EndAsync(this, commit: true, cancellation).ConfigureAwait(false);
    }

    /// <summary>Aborts the transaction. Read-committed consumers never see its records.</summary>
    /// <exception cref="InvalidOperationException">The transaction has ended.</exception>
    /// <exception cref="ClientException">
    /// The coordinator did not respond in time, or another producer has taken over the transactional id. After a commit
    /// that got no response, <see cref="ErrorCode.InvalidTxnState"/> means that the commit succeeded. The producer can
    /// then begin the next transaction.
    /// </exception>
    public async Task AbortAsync(CancellationToken cancellation = default)
    {
        _id.BeginAbort(this);
        await _producer.DropAllAsync(cancellation).ConfigureAwait(false);
        await _id.EndAsync(this, commit: false, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Aborts the transaction if it has not ended. If that fails, the coordinator aborts it after its timeout, or when
    /// the next producer takes the same id.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (_id.IsOpen(this))
        {
            try
            {
                await AbortAsync().ConfigureAwait(false);
            }
            catch (ClientException e)
            {
                _id.AbandonTransaction(this, e);
            }
        }
    }
}
