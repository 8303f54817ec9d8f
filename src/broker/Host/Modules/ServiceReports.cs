namespace Milena.Host.Modules;

/// <summary>A part that counts the entries that a log has lost, so that the loss raises an alert.</summary>
/// <param name="Log">The log's name in a sentence, such as <c>audit log</c>.</param>
/// <param name="CountLost">Returns the number of entries lost since the node began.</param>
public sealed record LossyLog(string Log, Func<long> CountLost);

/// <summary>
/// A part that names a flag which is off, and which <c>milena secure init</c> turns on. <c>milena doctor</c> recommends
/// it for a node with authentication and ACLs.
/// </summary>
public sealed record LenientSetting(string Key);
