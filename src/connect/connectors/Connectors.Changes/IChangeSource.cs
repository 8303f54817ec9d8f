namespace Milena.Connectors.Changes;

/// <summary>
/// The database-specific part of <see cref="ChangeTask"/>. Disposing closes its connections; it may be read again
/// later.
/// </summary>
internal interface IChangeSource : IAsyncDisposable
{
    /// <summary>Whether the server sends changes.</summary>
    bool IsConnected { get; }

    /// <summary>
    /// Whether the current change has more records to come. A batch must not end here, because a restart would repeat
    /// the change's earlier records.
    /// </summary>
    bool IsWithinChange { get; }

    /// <summary>
    /// Continues after the last record returned. The sequence ends only in snapshot-only modes.
    /// </summary>
    IAsyncEnumerable<SourceRecord> ReadAsync(CancellationToken cancellation);

    /// <summary>
    /// Returns the idle offset: the position after everything that the server has sent. It is called while
    /// <see cref="ReadAsync"/> waits for the server.
    /// </summary>
    /// <returns>Null in the middle of a transaction, or if the offset has not changed since the last call.</returns>
    IReadOnlyDictionary<string, object?>? FindRest();

    /// <summary>Runs a user's statement on a connection of its own.</summary>
    Task RunAsync(string statement, CancellationToken cancellation);

    /// <summary>Whether an exception comes from the server or the network.</summary>
    bool IsServerError(Exception error);

    /// <summary>
    /// Converts a server or network error to a retriable exception, or to a fatal one if a user must fix the cause.
    /// </summary>
    ConnectException Explain(Exception error);
}
