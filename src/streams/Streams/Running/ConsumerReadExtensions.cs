using Milena.Client;

namespace Milena.Streams;

internal static class ConsumerReadExtensions
{
    /// <summary>Returns all records that are ready. Waits for the first one, but only for the given time.</summary>
    /// <remarks>
    /// The limit is needed because a partition's last offsets may be markers or compacted away, so that no record
    /// arrives at its end.
    /// </remarks>
    public static async Task<IReadOnlyList<ConsumedRecord<TKey, TValue>>> NextBatchAsync<TKey, TValue>(
        this Consumer<TKey, TValue> consumer, TimeSpan timeout, CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        try
        {
            return await consumer.NextBatchAsync(deadline.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return [];
        }
    }
}
