namespace Milena.Connectors.Files;

/// <summary>
/// Where the data rows of a CSV file begin. The offset stores this, because detecting it again after rows were appended
/// could give a different result, and the offset's row count would then refer to the wrong rows.
/// </summary>
/// <param name="Line">The line of the first row that was counted.</param>
/// <param name="HasNames">Whether the row above it was taken for the header.</param>
internal sealed record TableStart(long Line, bool HasNames);
