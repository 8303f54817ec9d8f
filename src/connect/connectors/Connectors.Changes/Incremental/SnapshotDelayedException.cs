namespace Milena.Connectors.Changes;

/// <summary>
/// An incremental snapshot cannot continue now. Streaming continues, the status shows the reason, and the snapshot
/// retries.
/// </summary>
/// <param name="reason">The end of a sentence, without a full stop.</param>
internal sealed class SnapshotDelayedException(string reason, Exception? inner = null) : Exception(reason, inner)
{
    /// <summary>Whether only a user can end the delay, as for a missing privilege. That raises an alert.</summary>
    public bool NeedsUser { get; init; }
}
