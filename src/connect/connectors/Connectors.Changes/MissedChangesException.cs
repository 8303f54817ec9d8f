namespace Milena.Connectors.Changes;

/// <summary>The next changes are missing from the log. Only a new snapshot can bring the topics up to date.</summary>
/// <param name="reason">The end of a sentence, without a full stop.</param>
internal sealed class MissedChangesException(string reason, Exception? inner = null) : Exception(reason, inner);
