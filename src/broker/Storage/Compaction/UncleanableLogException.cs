namespace Milena.Storage;

/// <summary>
/// The records of a log are damaged, so that compaction would lose some of them: the log stays as it is.
/// </summary>
internal sealed class UncleanableLogException(string message) : Exception(message);
