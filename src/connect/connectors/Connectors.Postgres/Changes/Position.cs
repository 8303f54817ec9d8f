using System.Globalization;

namespace Milena.Connectors.Postgres;

/// <summary>
/// How far the write-ahead log has been read. Offsets are stored in Debezium's format, so this connector and Debezium
/// can each resume from the other's offsets.
/// </summary>
/// <param name="Commit">The end of the last transaction that was read in full. The server starts there.</param>
/// <param name="Lsn">The log position of the last change.</param>
/// <param name="Transaction">The transaction of that change.</param>
/// <param name="Count">
/// How many changes of that transaction were read. Null in offsets that Debezium wrote.
/// </param>
/// <param name="TimeUs">When it was committed, in microseconds since 1970.</param>
/// <param name="IsSnapshot">Whether the record is a row of a snapshot.</param>
/// <param name="IsComplete">Whether no more snapshot rows follow.</param>
/// <param name="LeadsSlot">
/// Whether the offset's writer always stores an offset before confirming it to the slot. If so, a slot that is ahead of
/// the offset must have been advanced by another reader. Debezium gives no such guarantee.
/// </param>
internal sealed record Position(
    ulong Commit,
    ulong Lsn,
    long? Transaction = null,
    int? Count = null,
    long? TimeUs = null,
    bool IsSnapshot = false,
    bool IsComplete = true,
    bool LeadsSlot = true)
{
    private const string LsnKey = "lsn";
    private const string CommitKey = "lsn_commit";
    private const string ChangeKey = "lsn_proc";
    private const string TransactionKey = "txId";
    private const string TimeKey = "ts_usec";
    private const string SnapshotKey = "snapshot";
    private const string LastKey = "last_snapshot_record";
    private const string CompletedKey = "snapshot_completed";

    /// <summary>A key that only Milena writes, because several changes may share one log position.</summary>
    private const string CountKey = "change_of_transaction";
    private const string LeadsKey = "leads_slot";

    /// <exception cref="ConnectException">The offset has no valid position.</exception>
    public static Position Read(IReadOnlyDictionary<string, object?> offset)
    {
        var lsn = FindNumber(LsnKey) ?? throw new ConnectException($"The offset has no {LsnKey}.");
        var isSnapshot = offset.GetValueOrDefault(SnapshotKey) is { } snapshot
            && !"false".Equals(snapshot.ToString(), StringComparison.OrdinalIgnoreCase);
        var endsSnapshot = offset.GetValueOrDefault(LastKey) is true || offset.GetValueOrDefault(CompletedKey) is true;
        return new Position(
            (ulong)(FindNumber(CommitKey) ?? lsn),
            (ulong)(FindNumber(ChangeKey) ?? lsn),
            FindNumber(TransactionKey),
            (int?)FindNumber(CountKey),
            FindNumber(TimeKey),
            isSnapshot,
            IsComplete: !isSnapshot || endsSnapshot,
            LeadsSlot: offset.GetValueOrDefault(LeadsKey) is true);

        long? FindNumber(string key)
        {
            try
            {
                return offset.GetValueOrDefault(key) is { } value
                    ? Convert.ToInt64(value, CultureInfo.InvariantCulture)
                    : null;
            }
            catch (Exception e) when (e is FormatException or InvalidCastException or OverflowException)
            {
                throw new ConnectException($"The offset's {key} is no whole number.", e);
            }
        }
    }

    /// <summary>
    /// Advances to <paramref name="lsn"/>. The caller guarantees that no unread transaction commits before that LSN.
    /// The progress within a partly read transaction is preserved.
    /// </summary>
    public Position Advance(ulong lsn)
    {
        if (lsn <= Commit)
        {
            return this;
        }

        if (IsSnapshot || Transaction is null)
        {
            return new Position(lsn, lsn, TimeUs: TimeUs);
        }

        return this with { Commit = lsn };
    }

    public IReadOnlyDictionary<string, object?> ToOffset()
    {
        var offset = new Dictionary<string, object?>
        {
            [LsnKey] = (long)Lsn,
            [TransactionKey] = Transaction,
            [TimeKey] = TimeUs,
            [LeadsKey] = LeadsSlot
        };
        if (IsSnapshot)
        {
            offset[SnapshotKey] = true;
            offset[LastKey] = IsComplete;
        }
        else
        {
            offset[ChangeKey] = (long)Lsn;
            offset[CommitKey] = (long)Commit;
            offset[CountKey] = Count;
        }

        return offset;
    }
}
