namespace Milena.Connectors.Files;

/// <summary>Where the counting of a table's rows began. The offset keeps it, because appended rows may change the guess.</summary>
/// <param name="Line">The line of the first row that was counted.</param>
/// <param name="HasNames">Whether the row above it was taken for the header.</param>
internal sealed record TableStart(long Line, bool HasNames);
