using System.Globalization;
using System.Runtime.CompilerServices;
using Npgsql.Replication;
using Npgsql.Replication.PgOutput;
using Npgsql.Replication.PgOutput.Messages;
using NpgsqlTypes;

namespace Milena.Connectors.Postgres;

/// <summary>Converts the server's logical replication messages to records.</summary>
/// <param name="from">
/// Where to continue. If that is inside a transaction, the server sends its earlier changes again, and they are
/// skipped.
/// </param>
internal sealed class ChangeStream(
    Server server,
    CaptureSettings settings,
    TableCatalog catalog,
    Envelope envelope,
    IPluginContext context,
    SnapshotProgress progress,
    RemovedRowNotes notes,
    Position from)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<uint, CapturedTable?> _tables = [];
    private Position? _resumePosition = from.Transaction is null || from.IsSnapshot ? null : from;
    private TransactionRecords _transaction = null!;
    private IncrementalSnapshot? _incremental;
    private int _changeCount;
    private bool _isWithinTransaction;

    /// <summary>The position after the last record that was returned.</summary>
    public Position Position { get; private set; } = from;

    /// <summary>
    /// Whether more records of the same change follow. Only the last one carries the change's offset, so stopping
    /// before it would repeat the earlier ones.
    /// </summary>
    public bool IsWithinChange { get; private set; }

    /// <inheritdoc cref="IncrementalSnapshot.WouldStartOver"/>
    public bool WouldRepeatSnapshot => _incremental is { WouldStartOver: true };

    /// <summary>
    /// Advances the position past WAL that produced no messages, so that the server can discard that WAL. Safe to call
    /// while <see cref="ReadAsync"/> waits for the server.
    /// </summary>
    /// <param name="received">The server's position, read before this call.</param>
    /// <returns>The position; null within a transaction.</returns>
    public Position? Advance(ulong received)
    {
        lock (_lock)
        {
            if (_isWithinTransaction)
            {
                return null;
            }

            Position = Position.Advance(received);
            return Position;
        }
    }

    public async IAsyncEnumerable<SourceRecord> ReadAsync(
        LogicalReplicationConnection connection, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var xid = 0u;
        var timeUs = 0L;
        var options = new PgOutputReplicationOptions(settings.Publication, PgOutputProtocolVersion.V1);
        await using var largeValues = new LargeValues(server, context, allowsPlaceholders: !settings.SyncsTables);
        await using var chunks = new ChunkSource(
            server,
            settings,
            catalog,
            envelope,
            notes,
            delivered: () => Math.Max(Position.Commit, (ulong)connection.LastReceivedLsn));
        await using var incremental = new IncrementalSnapshot(settings, envelope, context, progress, chunks);
        _incremental = incremental;
        var storedProgress = progress.Current;
        await incremental.StartAsync(cancellation);
        if (progress.Current != storedProgress)
        {
            yield return SourceRecord.OfOffset(envelope.Partition, Position.ToOffset());
        }

        var start = new NpgsqlLogSequenceNumber(Position.Commit);
        var slot = new PgOutputReplicationSlot(settings.Slot);
        var messages = connection.StartReplication(slot, options, cancellation, start);
        await foreach (var message in Ticks.AddAsync(messages, () => incremental.Tick, cancellation))
        {
            switch (message)
            {
                case BeginMessage beginMessage:
                    SetWithinTransaction(true);
                    xid = beginMessage.TransactionXid;
                    timeUs = (beginMessage.TransactionCommitTimestamp - DateTime.UnixEpoch).Ticks
                        / TimeSpan.TicksPerMicrosecond;
                    BeginTransaction(xid, (ulong)beginMessage.TransactionFinalLsn, timeUs);
                    break;
                case CommitMessage commit:
                    Position = new Position(
                        (ulong)commit.TransactionEndLsn, (ulong)commit.TransactionEndLsn, TimeUs: timeUs);
                    if (_transaction.End(Position.ToOffset()) is { } end)
                    {
                        yield return end;
                    }

                    _resumePosition = null;
                    chunks.RecordCommit(xid);
                    SetWithinTransaction(false);
                    break;
                case RelationMessage relation:
                    _tables[relation.RelationId] = await catalog.DescribeAsync(relation, cancellation);
                    if (settings.SyncsTables && _tables[relation.RelationId] is not null)
                    {
                        incremental.RequestListing();
                    }

                    // While a table is renamed, its changes do not reach the topic of its listed name. Restart its
                    // snapshot now, because the next listing would not notice a table that was renamed back.
                    if (chunks.FindRenamed(relation) is [_, ..] renamed)
                    {
                        renamed.ForEach(incremental.Restart);
                        yield return SourceRecord.OfOffset(envelope.Partition, Position.ToOffset());
                    }

                    break;
                case InsertMessage or UpdateMessage or DeleteMessage or TruncateMessage:
                    _changeCount++;
                    ReportSkippedTruncate(message);
                    var isDelivered = IsAlreadyDelivered(message);
                    var next = new Position(Position.Commit, (ulong)message.WalStart, xid, _changeCount, timeUs);
                    var changes = (await RowChange.ReadAsync(message, FindCapturedTable, cancellation)).ToArray();
                    for (var i = 0; i < changes.Length && !isDelivered; i++)
                    {
                        changes[i] = await largeValues.FillMissingValuesAsync(changes[i], xid, cancellation);
                        incremental.Apply(changes[i].Table, changes[i].Before, changes[i].After);
                    }

                    // Build the records even if the change was already delivered, so that later records get the
                    // correct sequence numbers within the transaction.
                    var records = CreateRecords(changes, new Origin("false", xid, next.Lsn, Position.Commit, timeUs));
                    if (isDelivered)
                    {
                        break;
                    }

                    for (var i = 0; i < records.Count; i++)
                    {
                        // Only the last record of a change carries the new offset, so a restart never skips the rest of
                        // a change.
                        IsWithinChange = i < records.Count - 1;
                        yield return IsWithinChange ? records[i] : records[i] with { SourceOffset = next.ToOffset() };
                    }

                    Position = next;
                    break;
            }

            await largeValues.CloseIdleConnectionAsync();
            if (!_isWithinTransaction && incremental.IsDue)
            {
                // Freeze the position, as during a transaction. Otherwise a snapshot row could carry an offset older
                // than one that was already confirmed to the slot.
                SetWithinTransaction(true);
                await foreach (var record in incremental.ContinueAsync(Position.ToOffset(), cancellation))
                {
                    yield return record;
                }

                SetWithinTransaction(false);
            }
        }
    }

    private void BeginTransaction(uint xid, ulong finalLsn, long timeUs)
    {
        _changeCount = 0;
        var id = string.Create(CultureInfo.InvariantCulture, $"{xid}:{finalLsn}");
        _transaction = new TransactionRecords(settings, envelope, id, timeUs);
        if (_resumePosition?.Transaction != xid)
        {
            _resumePosition = null;
        }
    }

    private bool IsAlreadyDelivered(PgOutputReplicationMessage message)
    {
        if (_resumePosition is null)
        {
            return false;
        }

        if (_resumePosition.Count is { } deliveredCount)
        {
            return _changeCount <= deliveredCount;
        }

        // Several rows may share one log position. An offset from Debezium does not say how many of them were read, so
        // they are all sent again.
        return (ulong)message.WalStart < _resumePosition.Lsn;
    }

    private void ReportSkippedTruncate(PgOutputReplicationMessage message)
    {
        if (message is TruncateMessage truncate && settings.Skips("t"))
        {
            var tables = truncate.Relations.Select(relation => _tables.GetValueOrDefault(relation.RelationId))
                .OfType<CapturedTable>();
            notes.Report([.. tables.Select(table => $"{table.SchemaName}.{table.Name}")]);
        }
    }

    private void SetWithinTransaction(bool value)
    {
        lock (_lock)
        {
            _isWithinTransaction = value;
        }
    }

    private List<SourceRecord> CreateRecords(RowChange[] changes, Origin origin)
    {
        var offset = Position.ToOffset();
        var records = new List<SourceRecord>();
        foreach (var change in changes)
        {
            var source = origin.ToSource(envelope, settings.Database, change.Table);
            records.AddRange(change.ToRecords(_transaction, source, offset));
        }

        return records;
    }

    /// <returns>Null if the table is not captured or the operation is skipped.</returns>
    private CapturedTable? FindCapturedTable(RelationMessage relation, string operation) =>
        settings.Skips(operation) ? null : _tables.GetValueOrDefault(relation.RelationId);
}
