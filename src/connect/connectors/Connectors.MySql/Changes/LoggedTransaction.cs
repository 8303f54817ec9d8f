using System.Collections.Immutable;

namespace Milena.Connectors.MySql;

/// <summary>The state of the transaction that is being read.</summary>
internal sealed class LoggedTransaction
{
    private readonly ImmutableDictionary<string, long> _known;
    private readonly Dictionary<string, long> _savepoints = new(StringComparer.OrdinalIgnoreCase);
    private long _count;

    /// <param name="first">The event with its GTID, or its first statement.</param>
    /// <param name="resume">Tells which rows an earlier run has read.</param>
    public LoggedTransaction(LogEvent first, Position resume, ChangeSettings settings, Envelope envelope)
    {
        var body = new ByteReader(first.Body);
        TimeUs = first.Time * 1_000_000;
        if (first.Type == EventType.MariaDbGtid)
        {
            var sequence = body.Little(8);
            var domain = body.Little(4);
            Gtid = $"{domain}-{first.ServerId}-{sequence}";
            IsMariaDbXaCommit = first.HasMariaDbFlag(MariaDbGtidFlags.CompletedXa);
            HasBegun = !first.HasMariaDbFlag(MariaDbGtidFlags.Standalone) || IsMariaDbXaCommit;
        }
        else if (!first.IsStatement)
        {
            // Flags 1, server 16, number 8, logical clock 17. Since MySQL 8, the time of the commit follows in 55 bits.
            var (_, server, number) = (body.Byte(), new Guid(body.Take(16).Span, bigEndian: true), body.Little(8));
            Gtid = first.Type == EventType.Gtid ? $"{server}:{number}" : null;
            TimeUs = body.Rest.Length >= 24 ? new ByteReader(body.Rest[17..]).Little(7) & ((1L << 55) - 1) : TimeUs;
        }

        Id = Gtid ?? $"file={first.End.File},pos={first.Start}";
        Records = new TransactionRecords(settings, envelope, Id, TimeUs);
        Rows = _known = Id == resume.Transaction ? resume.Rows : [];
    }

    public string Id { get; }

    public string? Gtid { get; }

    public long TimeUs { get; }

    public TransactionRecords Records { get; }

    /// <summary>Whether it lasts until a commit. Otherwise it is one statement.</summary>
    public bool HasBegun { get; private set; }

    public bool IsMariaDbXaCommit { get; }

    public long? Thread { get; private set; }

    /// <inheritdoc cref="Position.Rows"/>
    public ImmutableDictionary<string, long> Rows { get; private set; }

    /// <summary>Whether an earlier run has delivered the row that was counted last.</summary>
    public bool IsRepeated { get; private set; }

    private Dictionary<TableName, long> Seen { get; } = [];

    public void Count(TableName table)
    {
        var name = table.ToString();
        var count = Seen[table] = Seen.GetValueOrDefault(table) + 1;
        _count++;
        IsRepeated = count <= _known.GetValueOrDefault(name);
        Rows = IsRepeated ? Rows : Rows.SetItem(name, count);
    }

    /// <exception cref="MissedChangesException">
    /// The statement takes rows back. Servers log such rows if the transaction has also changed a table without transactions.
    /// </exception>
    public void Track(Statement statement, BinlogPosition end)
    {
        Thread = statement.Thread;
        switch (statement.Kind)
        {
            case StatementKind.Begin or StatementKind.BeginXa:
                HasBegun = true;
                break;
            case StatementKind.Savepoint:
                _savepoints[statement.LastName] = _count;
                break;
            case StatementKind.Rollback when _count > 0:
            case StatementKind.RollbackToSavepoint when _count > _savepoints.GetValueOrDefault(statement.LastName):
                throw new MissedChangesException($"a rollback before {end} takes back rows that the log has, and that were delivered");
        }
    }
}
