namespace Milena.Host.Modules;

/// <summary>A part that counts the entries that a log has lost, so that the loss raises an alert.</summary>
/// <param name="Log">The log's name in a sentence, such as <c>processing log</c>.</param>
/// <param name="CountLost">Returns the number of entries lost since the node began.</param>
public sealed record LossyLog(string Log, Func<long> CountLost);
