namespace Milena.Connectors.Changes;

/// <summary>A table whose changes are captured now.</summary>
/// <param name="Id">
/// Differs for another table with this name, and after a gap in the capture. Empty if the database has nothing of that
/// kind.
/// </param>
internal record ListedTable(string Schema, string Name, string Id)
{
    /// <summary>
    /// Describes the columns of the records' key with all that decides their order. When it changes, the table is read
    /// from its start. Null if there is no key by which the database can page: the table is then read in one piece.
    /// </summary>
    public string? KeyOrder { get; init; }

    /// <summary>
    /// Whether the log has had all its rows, under this name, since it was created. If the lists included it then, it
    /// is not read.
    /// </summary>
    public bool IsLoggedSinceCreation { get; init; }

    /// <summary>
    /// Versions of the table's file and of its columns' definitions. If both change, DDL has rewritten the rows, for
    /// which the log has no changes, and the table is read again.
    /// </summary>
    public (string Storage, string Columns) Version { get; init; } = ("", "");

    /// <summary>
    /// Whether a new file may be the only sign that the table was not logged for a while. Maintenance gives it one too.
    /// </summary>
    public bool MayPauseLogging { get; init; }

    public sealed override string ToString() => $"{Schema}.{Name}";
}

/// <summary>
/// Asks for rows in the order of their keys. Keys are values of <see cref="CapturedTable.KeyValuesOf"/>.
/// </summary>
/// <param name="MaxRows">
/// Null for all rows in any order, if the table has no <see cref="ListedTable.KeyOrder"/>.
/// </param>
/// <param name="After">The exclusive lower bound, if any.</param>
/// <param name="UpTo">The inclusive upper bound, if any.</param>
internal sealed record ChunkQuery(
    ListedTable Table, int? MaxRows, string?[]? After = null, string?[]? UpTo = null, bool IsDescending = false);

/// <summary>The database-specific part of <see cref="IncrementalSnapshot"/>. It never writes to the database.</summary>
internal interface IChunkSource
{
    /// <summary>The time between two calls of <see cref="ListAsync"/>.</summary>
    TimeSpan ListInterval { get; }

    /// <summary>
    /// The tables that the lists include. It runs beside the other calls and the changes, so it needs a connection of
    /// its own.
    /// </summary>
    /// <exception cref="SnapshotDelayedException">The tables cannot be listed now.</exception>
    Task<IReadOnlyList<ListedTable>> ListAsync(CancellationToken cancellation);

    /// <summary>Reads rows while no change is delivered. The caller may stop before the last one.</summary>
    /// <remarks>
    /// The low watermark is the position of the changes: the query must see every transaction before it. A server may
    /// send a commit before queries see it, so that needs a check.
    /// </remarks>
    /// <exception cref="SnapshotDelayedException">
    /// That check fails, or the table is locked, forbidden, gone or not as it was listed.
    /// </exception>
    IAsyncEnumerable<SnapshotRow> ReadAsync(ChunkQuery query, CancellationToken cancellation);

    /// <summary>Takes the end of the log as the high watermark.</summary>
    /// <returns>Tells whether the changes were delivered up to there.</returns>
    Task<Func<bool>> FindHighWatermarkAsync(CancellationToken cancellation);

    /// <summary>The field <c>source</c> for a row, with <see cref="IncrementalSnapshot.Mark"/>.</summary>
    Struct SourceOf(CapturedTable table);
}
