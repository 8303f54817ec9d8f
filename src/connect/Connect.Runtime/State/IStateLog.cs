namespace Milena.Connect.Runtime;

/// <summary>The records from which a worker builds its configurations or its statuses. Thread-safe.</summary>
internal interface IStateLog : IAsyncDisposable
{
    /// <summary>Completes when the existing records are applied.</summary>
    Task OpenAsync(CancellationToken cancellation);

    /// <summary>Completes when all records that were written before the call are applied.</summary>
    Task CatchUpAsync(CancellationToken cancellation);

    /// <summary>
    /// Writes records, and completes when this worker has applied them. A value of null deletes a key.
    /// </summary>
    /// <returns>The offset of the last record; -1 if it is not known.</returns>
    Task<long> WriteAsync(IReadOnlyList<KeyValuePair<string, byte[]?>> records, CancellationToken cancellation);
}
