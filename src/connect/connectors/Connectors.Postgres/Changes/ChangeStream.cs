using System.Runtime.CompilerServices;
using Milena.Connect.Api;
using Npgsql.Replication;
using Npgsql.Replication.PgOutput;
using Npgsql.Replication.PgOutput.Messages;
using NpgsqlTypes;

namespace Milena.Connectors.Postgres;

/// <summary>Turns what the server sends of its log into records.</summary>
/// <param name="from">Where to continue. If that is inside a transaction, the server sends its earlier changes again, and they are skipped.</param>
internal sealed class ChangeStream(CaptureSettings settings, TableCatalog catalog, Envelope envelope, Position from)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<uint, CapturedTable?> _tables = [];
    private Position? _resume = from.Transaction is null || from.IsSnapshot ? null : from;
    private TransactionRecords _transaction = null!;
    private int _count;
    private bool _isWithinTransaction;

    /// <summary>The position after the last record that was returned.</summary>
    public Position Position { get; private set; } = from;

    /// <summary>
    /// Whether more records of the same change follow. Only the last one carries the change's offset, so stopping before it would
    /// repeat the earlier ones.
    /// </summary>
    public bool IsWithinChange { get; private set; }

    /// <summary>
    /// Advances the position over log for which the server sent nothing, so that the server need not keep it. Safe to call while
    /// <see cref="ReadAsync"/> waits for the server.
    /// </summary>
    /// <param name="received">The server's position, read before this call.</param>
    /// <returns>The position; null within a transaction.</returns>
    public Position? Advance(ulong received)
    {
        lock (_lock)
        {
            return _isWithinTransaction ? null : Position = Position.Advance(received);
        }
    }

    public async IAsyncEnumerable<SourceRecord> ReadAsync(
        LogicalReplicationConnection connection, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var (begin, timeUs) = (0u, 0L);
        var options = new PgOutputReplicationOptions(settings.Publication, PgOutputProtocolVersion.V1);
        await foreach (var message in connection.StartReplication(
            new PgOutputReplicationSlot(settings.Slot), options, cancellation, new NpgsqlLogSequenceNumber(Position.Commit)))
        {
            switch (message)
            {
                case BeginMessage one:
                    SetWithinTransaction(true);
                    (begin, timeUs, _count) = (
                        one.TransactionXid, (one.TransactionCommitTimestamp - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond, 0);
                    _transaction = new TransactionRecords(settings, envelope, begin, (ulong)one.TransactionFinalLsn, timeUs);
                    _resume = _resume?.Transaction == begin ? _resume : null;
                    break;
                case CommitMessage commit:
                    Position = new Position((ulong)commit.TransactionEndLsn, (ulong)commit.TransactionEndLsn, TimeUs: timeUs);
                    if (_transaction.Count > 0 && settings.HasTransactions)
                    {
                        yield return _transaction.End(Position);
                    }

                    _resume = null;
                    SetWithinTransaction(false);
                    break;
                case RelationMessage relation:
                    _tables[relation.RelationId] = await catalog.DescribeAsync(relation, cancellation);
                    break;
                case InsertMessage or UpdateMessage or DeleteMessage or TruncateMessage:
                    _count++;
                    // Several rows may share one log position. An offset from Debezium does not say how many of them were read, so
                    // they are all sent again.
                    var isKnown = _resume is { } known && (known.Count is { } count ? _count <= count : (ulong)message.WalStart < known.Lsn);
                    var next = new Position(Position.Commit, (ulong)message.WalStart, begin, _count, timeUs);
                    var records = await ReadAsync(message, new Origin("false", begin, next.Lsn, Position.Commit, timeUs), cancellation);
                    if (isKnown)
                    {
                        break;
                    }

                    for (var i = 0; i < records.Count; i++)
                    {
                        // Only the last record of a change carries the new offset, so a restart never skips the rest of a change.
                        IsWithinChange = i < records.Count - 1;
                        yield return IsWithinChange ? records[i] : records[i] with { SourceOffset = next.ToOffset() };
                    }

                    Position = next;
                    break;
            }
        }
    }

    private void SetWithinTransaction(bool value)
    {
        lock (_lock)
        {
            _isWithinTransaction = value;
        }
    }

    private async Task<IReadOnlyList<SourceRecord>> ReadAsync(PgOutputReplicationMessage message, Origin origin, CancellationToken cancellation)
    {
        switch (message)
        {
            case InsertMessage insert when Find(insert.Relation, "c") is { } table:
                var inserted = await ReadAsync(insert.NewRow, cancellation);
                return Write(table, "c", table.KeyOf(inserted), null, table.RowOf(inserted), origin);
            case UpdateMessage update when Find(update.Relation, "u") is { } table:
                // The server sends the old row first: in full, or only its key if that has changed.
                var whole = update is FullUpdateMessage full ? await ReadAsync(full.OldRow, cancellation) : null;
                var old = update is IndexUpdateMessage index ? await ReadAsync(index.Key, cancellation) : whole;
                var values = await ReadAsync(update.NewRow, cancellation);
                for (var i = 0; i < values.Length; i++)
                {
                    // A large unchanged value appears only in the old row, even if it belongs to the key.
                    values[i] = ReferenceEquals(values[i], CapturedTable.Unavailable) && old?[i] is { } known ? known : values[i];
                }

                return Update(table, old, whole, values, origin);
            case KeyDeleteMessage delete when Find(delete.Relation, "d") is { } table:
                return Delete(table, await ReadAsync(delete.Key, cancellation), origin);
            case FullDeleteMessage delete when Find(delete.Relation, "d") is { } table:
                return Delete(table, await ReadAsync(delete.OldRow, cancellation), origin);
            case TruncateMessage truncate:
                return
                [
                    .. truncate.Relations.Select(relation => Find(relation, "t")).OfType<CapturedTable>()
                        .SelectMany(table => Write(table, "t", null, null, null, origin))
                ];
            default:
                return [];
        }
    }

    /// <returns>Null for a table or a change that is left out.</returns>
    private CapturedTable? Find(RelationMessage relation, string operation) =>
        settings.Skips(operation) ? null : _tables.GetValueOrDefault(relation.RelationId);

    /// <summary>Writes an update. A changed key becomes a delete and a create, each with the other key in a header.</summary>
    private IReadOnlyList<SourceRecord> Update(CapturedTable table, string?[]? old, string?[]? whole, string?[] values, Origin origin)
    {
        var (before, row, key) = (whole is null ? null : table.RowOf(whole), table.RowOf(values), table.KeyOf(values));
        if (old is null || key is null || table.KeyOf(old) is not { } oldKey || oldKey.Equals(key))
        {
            return Write(table, "u", key, before, row, origin);
        }

        return
        [
            .. Delete(table, old, origin, new Header("__debezium.newkey", key.Schema, key)),
            .. Write(table, "c", key, null, row, origin, new Header("__debezium.oldkey", key.Schema, oldKey)),
        ];
    }

    private IReadOnlyList<SourceRecord> Delete(CapturedTable table, string?[] values, Origin origin, params IReadOnlyList<Header> headers)
    {
        var key = table.KeyOf(values);
        var deleted = Write(table, "d", key, table.RowOf(values), null, origin, headers);
        return key is null || !settings.HasTombstones ? deleted : [.. deleted, envelope.Tombstone(table, key, Position)];
    }

    private IReadOnlyList<SourceRecord> Write(
        CapturedTable table, string operation, Struct? key, Struct? before, Struct? after, Origin origin, params IReadOnlyList<Header> headers)
    {
        var isFirst = _transaction.Count == 0;
        var place = settings.HasTransactions ? _transaction.Next(table) : null;
        var change = envelope.Change(table, operation, key, before, after, origin, Position, place) with { Headers = headers };
        return place is not null && isFirst ? [_transaction.Begin(Position), change] : [change];
    }

    private static async Task<string?[]> ReadAsync(ReplicationTuple row, CancellationToken cancellation)
    {
        var values = new string?[row.NumColumns];
        var column = 0;
        await foreach (var value in row.WithCancellation(cancellation))
        {
            values[column++] = value.Kind switch
            {
                TupleDataKind.Null => null,
                TupleDataKind.UnchangedToastedValue => CapturedTable.Unavailable,
                _ => await value.Get<string>(cancellation),
            };
        }

        return values;
    }
}
