using System.Diagnostics;
using Milena.Model;

namespace Milena.Client;

/// <summary>What a consumer does for the transactions that its positions are committed with.</summary>
internal sealed partial class ConsumerCore
{
    private volatile GivenUp? _givenUp;

    /// <summary>A partition whose records the application was given since a moment, and which the group has taken before a transaction had its position; null where there is none.</summary>
    /// <param name="timestamp">As <see cref="Stopwatch.GetTimestamp"/> has it.</param>
    public TopicPartition? GivenUpSince(long timestamp) => _givenUp is { } givenUp && givenUp.Timestamp >= timestamp ? givenUp.Partition : null;

    /// <summary>Gives offsets of partitions that this consumer reads to a transaction, also while its group rebalances.</summary>
    /// <exception cref="InvalidOperationException">The consumer has no group.</exception>
    /// <exception cref="ClientException">The group refuses. The transaction can only be aborted.</exception>
    public async Task AddToTransactionAsync(TransactionalId id, Transaction transaction, IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets, CancellationToken cancellation)
    {
        if (_group is null)
        {
            throw new InvalidOperationException("The consumer has no group to commit offsets for.");
        }

        try
        {
            while (true)
            {
                ThrowIfNotHeld(offsets.Keys);
                var (joining, generation) = (_joining, Metadata!.Generation);
                try
                {
                    await id.SendOffsetsAsync(transaction, () => Metadata!, offsets, cancellation).ConfigureAwait(false);
                    return;
                }
                catch (ClientException e) when (e.Code == ErrorCode.IllegalGeneration)
                {
                    // The generation changed under way. What this member still reads then, no other has yet.
                    await ((Task?)joining ?? Task.CompletedTask).WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    cancellation.ThrowIfCancellationRequested();
                    if (Metadata!.Generation == generation)
                    {
                        throw;
                    }
                }
            }
        }
        catch (Exception e)
        {
            id.Fail(e);
            throw;
        }
    }

    /// <summary>Called before partitions are dropped, of which a transaction may have records still.</summary>
    /// <param name="since">When the application began to hear of it: what it begins from then on has nothing of them.</param>
    private void NoteGivenUp(IEnumerable<TopicPartition> partitions, long since)
    {
        if (partitions.Select(Fetcher.Find).FirstOrDefault(position => position is { HasGiven: true }) is { } position)
        {
            _givenUp = new GivenUp(since, position.Partition);
        }
    }

    private sealed record GivenUp(long Timestamp, TopicPartition Partition);
}
