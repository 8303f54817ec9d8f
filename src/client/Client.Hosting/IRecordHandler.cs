namespace Milena.Client.Hosting;

/// <summary>Processes the records of a hosted consumer. It is created in a new scope for each record.</summary>
public interface IRecordHandler<TKey, TValue>
{
    /// <summary>Processes one record. If this method throws, the record is retried.</summary>
    /// <param name="stopping">
    /// Cancelled when the host stops, and after <see cref="HostedConsumerOptions.HandlerTimeout"/>.
    /// </param>
    Task HandleAsync(ConsumedRecord<TKey, TValue> record, CancellationToken stopping);
}

/// <summary>
/// Processes the records of a hosted consumer in batches. It is created in a new scope for each batch.
/// </summary>
public interface IBatchHandler<TKey, TValue>
{
    /// <summary>
    /// Processes a batch. If this method throws, each record is retried in a separate batch.
    /// </summary>
    /// <param name="records">
    /// From 1 to <see cref="HostedConsumerOptions.BatchSize"/> records of any partitions, in the order of reading.
    /// </param>
    /// <param name="stopping">
    /// Cancelled when the host stops, and after <see cref="HostedConsumerOptions.HandlerTimeout"/>.
    /// </param>
    Task HandleAsync(IReadOnlyList<ConsumedRecord<TKey, TValue>> records, CancellationToken stopping);
}

/// <summary>
/// Runs around each call of a hosted consumer's handler, in the handler's scope and within its time limit.
/// </summary>
public interface IConsumerMiddleware
{
    /// <summary>
    /// When it returns, the records count as processed, even if the handler was not called; when it throws, they have
    /// failed.
    /// </summary>
    /// <param name="next">Calls the next middleware, or the handler, and throws what these throw.</param>
    /// <param name="stopping">The handler's token.</param>
    Task InvokeAsync(HandlerContext context, Func<Task> next, CancellationToken stopping);
}

/// <summary>What middleware knows about a call of a handler.</summary>
/// <param name="Group">The consumer's group.</param>
/// <param name="Records">
/// The record, or the records of the batch, with the keys and values that the handler gets.
/// </param>
/// <param name="Attempt">
/// The attempt number of the first record, starting at 1. A rebalance resets the count, except for the attempts that
/// moved the record to a retry topic.
/// </param>
public sealed record HandlerContext(string Group, IReadOnlyList<ConsumedRecord<object, object>> Records, int Attempt)
{
    /// <summary>The same records before deserialization; null unless a hosted consumer has made the context.</summary>
    internal IReadOnlyList<ConsumedRecord<byte[], byte[]>>? SerializedRecords { get; init; }
}
