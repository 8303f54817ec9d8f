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
    /// Whether more records of the same change follow the last one. Stopping before them would repeat the earlier ones.
    /// </summary>
    bool IsWithinChange { get; }

    /// <summary>
    /// Reads on after the last record that was returned. The sequence ends only if changes are not read.
    /// </summary>
    IAsyncEnumerable<SourceRecord> ReadAsync(CancellationToken cancellation);

    /// <summary>
    /// The offset after all that the server has sent. Called while <see cref="ReadAsync"/> waits for the server.
    /// </summary>
    /// <returns>Null in the middle of a transaction, and if the offset is that of the last call.</returns>
    IReadOnlyDictionary<string, object?>? FindRest();

    /// <summary>Runs a user's statement on a connection of its own.</summary>
    Task RunAsync(string statement, CancellationToken cancellation);

    /// <summary>Whether an exception comes from the server or the network.</summary>
    bool IsServerError(Exception error);

    /// <summary>
    /// Classifies such an exception: retriable, as when the server restarts, or one that a user must fix.
    /// </summary>
    ConnectException Explain(Exception error);
}
