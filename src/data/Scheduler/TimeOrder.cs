namespace Milena.Scheduler;

/// <summary>The sort key of a schedule, which determines the order of delivery.</summary>
/// <param name="RetryMs">When a postponed schedule is tried again; 0 for all others.</param>
internal readonly record struct Slot(long RetryMs, long DueMs, long Offset)
{
    public static Comparer<Slot> Order { get; } = Comparer<Slot>.Create(static (left, right) =>
        (left.RetryMs, left.DueMs, left.Offset).CompareTo((right.RetryMs, right.DueMs, right.Offset)));

    /// <summary>Reads the columns <c>retry</c>, <c>due</c> and <c>log_offset</c>.</summary>
    public static Slot FromRow(SqliteFile.Rows row) => new(row.GetInt64(0), row.GetInt64(1), row.GetInt64(2));
}

/// <summary>Changes the table <c>by_time</c>, and keeps a checksum of it in memory.</summary>
/// <remarks>
/// Corruption that removes a row of this table, or moves it to a later time, would hide a schedule from all queries.
/// A scrub detects this by reading the whole table in small steps, interleaved with changes. The checksum is the sum of
/// all row hashes. A scrub starts with that sum and subtracts the hash of each row that it reads, so it must end at
/// zero.
/// </remarks>
internal sealed class TimeOrder(SqliteFile file)
{
    public const string Schema =
        "CREATE TABLE by_time (retry INTEGER, due INTEGER, log_offset INTEGER, PRIMARY KEY (retry, due, log_offset)) WITHOUT ROWID;";

    private static readonly Slot BeforeAll = new(RetryMs: -1, DueMs: 0, Offset: 0);

    private Slot _lastScrubbed = BeforeAll;
    private int _checksum;
    private int _unscrubbedChecksum;

    public long Count { get; private set; }

    public void Add(Slot slot) => ChangeRow("INSERT INTO by_time VALUES (?1, ?2, ?3)", slot, sign: 1);

    public void Remove(Slot slot) =>
        ChangeRow("DELETE FROM by_time WHERE retry = ?1 AND due = ?2 AND log_offset = ?3", slot, sign: -1);

    /// <returns>True if the scrub has reached the end. The next call then begins another.</returns>
    /// <exception cref="IOException">The table differs from what was written.</exception>
    public bool Scrub(int maxRows)
    {
        using var rows = file.Query(
            "SELECT retry, due, log_offset FROM by_time WHERE (retry, due, log_offset) > (?1, ?2, ?3) ORDER BY retry, due, log_offset",
            _lastScrubbed.RetryMs, _lastScrubbed.DueMs, _lastScrubbed.Offset);
        var count = 0;
        while (rows.Read())
        {
            var slot = Slot.FromRow(rows);
            if (!IsUnscrubbed(slot))
            {
                throw file.CreateCorruptionError();
            }

            _lastScrubbed = slot;
            _unscrubbedChecksum -= HashSlot(slot);
            count++;
            if (count == maxRows)
            {
                return false;
            }
        }

        if (_unscrubbedChecksum != 0)
        {
            throw file.CreateCorruptionError();
        }

        _unscrubbedChecksum = _checksum;
        _lastScrubbed = BeforeAll;
        return true;
    }

    private void ChangeRow(string sql, Slot slot, int sign)
    {
        var changedRows = file.Execute(sql, slot.RetryMs, slot.DueMs, slot.Offset);
        if (changedRows != 1)
        {
            throw file.CreateCorruptionError();
        }

        var change = sign * HashSlot(slot);
        Count += sign;
        _checksum += change;
        if (IsUnscrubbed(slot))
        {
            _unscrubbedChecksum += change;
        }
    }

    private bool IsUnscrubbed(Slot slot) => Slot.Order.Compare(slot, _lastScrubbed) > 0;

    private static int HashSlot(Slot slot) => HashCode.Combine(slot.RetryMs, slot.DueMs, slot.Offset);
}
