using Milena.Client;

namespace Milena.Streams;

internal static class ReadingWithPatience
{
    /// <summary>All records that lie ready; waits for the first, but no longer than that.</summary>
    /// <remarks>The last offsets of a partition may be markers, or compacted away: then no record tells that its end is reached.</remarks>
    public static async Task<IReadOnlyList<ConsumedRecord<byte[], byte[]>>> NextBatchAsync(this Consumer<byte[], byte[]> consumer, TimeSpan patience, CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        ending.CancelAfter(patience);
        try
        {
            return await consumer.NextBatchAsync(ending.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return [];
        }
    }
}
