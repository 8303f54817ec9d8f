namespace Milena.Connectors.Changes;

/// <summary>A table whose changes are captured now.</summary>
/// <param name="Id">
/// An identity that changes when the table is recreated or its capture is interrupted. Empty if the database provides
/// no such identity.
/// </param>
internal record ListedTable(string Schema, string Name, string Id)
{
    /// <summary>
    /// Describes the key columns and everything that affects their sort order. If it changes, the table's snapshot
    /// restarts. Null if the table has no key to page by, in which case one query reads all rows.
    /// </summary>
    public string? KeyOrder { get; init; }

    /// <summary>
    /// Whether the log contains every change since the table was created, under its current name. Such a table needs no
    /// snapshot if the table filters already included it at its creation.
    /// </summary>
    public bool IsLoggedSinceCreation { get; init; }

    /// <summary>
    /// The versions of the table's storage file and column definitions. If both change, DDL has rewritten the rows
    /// without logging changes, so the table needs a new snapshot.
    /// </summary>
    public (string Storage, string Columns) Version { get; init; } = ("", "");

    /// <summary>
    /// Whether logging can be suspended for the table without causing a new snapshot. That leaves a new storage file,
    /// which is no proof, because maintenance also creates one.
    /// </summary>
    public bool MayPauseLogging { get; init; }

    /// <summary>Whether suspended logging also changes the version of the columns. Maintenance does not.</summary>
    public bool ShowsLoggingPauses { get; init; }

    /// <summary>Whether two tables are the same, or partitions whose records go to one topic.</summary>
    public bool HasSameName(ListedTable other) => Schema == other.Schema && Name == other.Name;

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
    /// Lists the tables that match the include and exclude lists. It runs concurrently with the other calls and with
    /// streaming, so it needs its own connection.
    /// </summary>
    /// <exception cref="SnapshotDelayedException">The tables cannot be listed now.</exception>
    Task<IReadOnlyList<ListedTable>> ListAsync(CancellationToken cancellation);

    /// <summary>Reads rows while streaming is paused. The caller may stop before the last row.</summary>
    /// <remarks>
    /// The query must see every transaction before the low watermark, which is the stream's current position. An
    /// implementation must check this, because a server may stream a commit before queries can see it.
    /// </remarks>
    /// <exception cref="SnapshotDelayedException">
    /// The visibility check fails, access is denied, or the table is locked, dropped or changed since it was listed.
    /// </exception>
    IAsyncEnumerable<SnapshotRow> ReadAsync(ChunkQuery query, CancellationToken cancellation);

    /// <summary>Takes the end of the log as the high watermark.</summary>
    /// <returns>A function that tells whether the stream has reached that watermark.</returns>
    Task<Func<bool>> FindHighWatermarkAsync(CancellationToken cancellation);

    /// <summary>The field <c>source</c> for a row, with <see cref="IncrementalSnapshot.Mark"/>.</summary>
    Struct SourceOf(CapturedTable table);
}
