using System.Collections.Immutable;

namespace Milena.Connectors.MySql;

/// <summary>The state of the transaction that is being read.</summary>
internal sealed class LoggedTransaction
{
    private const int LogicalClockBytes = 17;
    private const int CommitTimeBytes = 7;
    private const long CommitTimeMask = (1L << 55) - 1;

    private readonly ImmutableDictionary<string, long> _deliveredRowCounts;
    private readonly Dictionary<string, long> _savepoints = new(StringComparer.OrdinalIgnoreCase);
    private long _rowCount;

    /// <param name="first">The transaction's GTID event, or else its first statement.</param>
    /// <param name="resume">The stored position, which records how many rows an earlier run has delivered.</param>
    public LoggedTransaction(LogEvent first, Position resume, ChangeSettings settings, Envelope envelope)
    {
        var body = new ByteReader(first.Body);
        TimeUs = first.Time * 1_000_000;
        if (first.Type == EventType.MariaDbGtid)
        {
            var sequence = body.ReadLittleEndian(8);
            var domain = body.ReadLittleEndian(4);
            Gtid = $"{domain}-{first.ServerId}-{sequence}";
            IsMariaDbXaCommit = first.HasMariaDbFlag(MariaDbGtidFlags.CompletedXa);
            AwaitsCommit = !first.HasMariaDbFlag(MariaDbGtidFlags.Standalone) || IsMariaDbXaCommit;
        }
        else if (!first.IsStatement)
        {
            // Bytes  Field
            //  1     flags
            // 16     server UUID
            //  8     transaction number
            // 17     logical clock
            //  7     commit time in the low 55 bits (since MySQL 8)
            _ = body.ReadByte();
            var server = new Guid(body.ReadBytes(16).Span, bigEndian: true);
            var number = body.ReadLittleEndian(8);
            Gtid = first.Type == EventType.Gtid ? $"{server}:{number}" : null;
            if (body.Remaining.Length >= LogicalClockBytes + CommitTimeBytes)
            {
                TimeUs = new ByteReader(body.Remaining[LogicalClockBytes..]).ReadLittleEndian(CommitTimeBytes)
                    & CommitTimeMask;
            }
        }

        Id = Gtid ?? $"file={first.End.File},pos={first.Start}";
        Records = new TransactionRecords(settings, envelope, Id, TimeUs);
        _deliveredRowCounts = Id == resume.Transaction ? resume.Rows : [];
        Rows = _deliveredRowCounts;
    }

    public string Id { get; }

    public string? Gtid { get; }

    public long TimeUs { get; }

    public TransactionRecords Records { get; }

    /// <summary>True if the transaction continues until a commit event; false if it is a single statement.</summary>
    public bool AwaitsCommit { get; private set; }

    public bool IsMariaDbXaCommit { get; }

    public long? Thread { get; private set; }

    /// <inheritdoc cref="Position.Rows"/>
    public ImmutableDictionary<string, long> Rows { get; private set; }

    /// <summary>Whether an earlier run has delivered the row that was counted last.</summary>
    public bool IsRowAlreadyDelivered { get; private set; }

    private Dictionary<TableName, long> RowCountsByTable { get; } = [];

    public void CountRow(TableName table)
    {
        var name = table.ToString();
        var count = RowCountsByTable.GetValueOrDefault(table) + 1;
        RowCountsByTable[table] = count;
        _rowCount++;
        IsRowAlreadyDelivered = count <= _deliveredRowCounts.GetValueOrDefault(name);
        if (!IsRowAlreadyDelivered)
        {
            Rows = Rows.SetItem(name, count);
        }
    }

    /// <exception cref="MissedChangesException">
    /// The statement rolls back logged rows. Servers log such rows if the transaction has also changed a
    /// non-transactional table.
    /// </exception>
    public void Track(Statement statement, BinlogPosition end)
    {
        Thread = statement.Thread;
        switch (statement.Kind)
        {
            case StatementKind.Begin or StatementKind.BeginXa:
                AwaitsCommit = true;
                break;
            case StatementKind.Savepoint:
                _savepoints[statement.SavepointName] = _rowCount;
                break;
            case StatementKind.Rollback when _rowCount > 0:
            case StatementKind.RollbackToSavepoint when _rowCount
                > _savepoints.GetValueOrDefault(statement.SavepointName):
                throw new MissedChangesException(
                    $"a rollback before {end} takes back rows that the log has, and that were delivered");
        }
    }
}
