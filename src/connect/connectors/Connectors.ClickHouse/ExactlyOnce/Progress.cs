namespace Milena.Connectors.ClickHouse;

/// <summary>The rows that one partition sends to one table. They are inserted in the order of their offsets.</summary>
internal readonly record struct Route(SinkPartition Partition, string Table)
{
    public static Route Of(Row row) => new(PartitionOf(row.Record), row.Table);

    public static SinkPartition PartitionOf(SinkRecord record) => new(record.Origin.Topic, record.Origin.Partition);

    public override string ToString() => $"{Partition.Topic}-{Partition.Partition} in the table {Table}";
}

/// <summary>How far the rows of a <see cref="Route"/> are written.</summary>
/// <param name="Version">Grows by one with each stored change.</param>
/// <param name="NextOffset">All rows below this offset are written or rejected.</param>
/// <param name="PendingEndOffset">
/// The rows from <paramref name="NextOffset"/> to here are in one insert whose outcome is unknown.
/// </param>
/// <param name="Token">The deduplication token of the last insert.</param>
/// <param name="MaxTimestampMs">The highest timestamp of all records that were sent.</param>
internal sealed record Progress(long Version, long NextOffset, long PendingEndOffset, string Token, long MaxTimestampMs)
{
    public static Progress None { get; } = new(0, 0, 0, "", 0);

    public bool IsWritten(Row row) => row.Offset < NextOffset;

    public bool IsPending(Row row) => !IsWritten(row) && !IsNew(row);

    public bool IsNew(Row row) => row.Offset >= PendingEndOffset;

    /// <summary>Whether the row's offset counts as sent, although the row itself cannot have been sent.</summary>
    public bool Contradicts(Row row) =>
        !IsNew(row) && (GetTimestampMs(row) > MaxTimestampMs || row.Record.History.LacksForkOf(PendingEndOffset));

    public Progress BeginInsert(IReadOnlyList<Row> rows) => new(
        Version + 1,
        rows[0].Offset,
        rows[^1].Offset + 1,
        Guid.NewGuid().ToString("N"),
        Math.Max(MaxTimestampMs, rows.Max(GetTimestampMs)));

    public Progress CompleteInsert() => this with { Version = Version + 1, NextOffset = PendingEndOffset };

    /// <summary>This need not be stored: a task that repeats the insert gets the same rejection.</summary>
    public Progress DiscardRejectedInsert() => this with { PendingEndOffset = NextOffset };

    private static long GetTimestampMs(Row row) => row.Record.Timestamp?.ToUnixTimeMilliseconds() ?? 0;
}
