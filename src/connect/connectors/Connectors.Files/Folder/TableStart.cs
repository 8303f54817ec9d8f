namespace Milena.Connectors.Files;

/// <summary>
/// Where the data rows of a CSV file begin. The offset stores this, because a new guess could differ after rows were
/// appended, and the offset would then count other rows.
/// </summary>
/// <param name="Line">The line of the first row that was counted.</param>
/// <param name="HasNames">Whether the row above it was taken for the header.</param>
internal sealed record TableStart(long Line, bool HasNames);
