using System.Runtime.InteropServices;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>
/// The pending schedules of one partition, by key and by time, in a SQLite file. It starts empty, and disposal deletes
/// the file.
/// </summary>
/// <remarks>
/// <para>
/// <see cref="Add"/> appends to <c>records</c>, and keeps the keys in memory. <see cref="Merge"/> sorts them into
/// <c>by_key</c> and <c>by_time</c>, so that it reads and writes each page of those once, and not once for each row.
/// Queries need a merge first.
/// </para>
/// <para>
/// One task changes the index, and any thread may call <see cref="Count"/>. After any exception it must be replaced.
/// SQLite has no checksums, so each record has its own.
/// </para>
/// </remarks>
internal sealed class ScheduleIndex : IDisposable
{
    private const string Schema = TimeOrder.Schema + """
        CREATE TABLE by_key (key BLOB PRIMARY KEY, retry INTEGER, due INTEGER, log_offset INTEGER) WITHOUT ROWID;
        CREATE TABLE records (log_offset INTEGER PRIMARY KEY, checksum INTEGER, key BLOB, value BLOB, headers BLOB);
        """;

    private const string SelectSchedules = "SELECT retry, due, log_offset, checksum, key, value, headers FROM by_time LEFT JOIN records USING (log_offset)";
    private const string DeleteRecord = "DELETE FROM records WHERE log_offset = ?1";

    /// <summary>
    /// Bounds the keys, values and headers that one call reads into memory, beyond its last schedule.
    /// </summary>
    private const int MaxBatchBytes = 1 << 20;

    /// <summary>Bounds the memory of the changes that wait for a merge, beyond those of one call.</summary>
    private const int MaxUnmergedBytes = 4 << 20;

    /// <summary>What a change takes in memory, besides its key.</summary>
    private const int ChangeBytes = 80;

    private readonly Lock _lock = new();
    private readonly SqliteFile _file;
    private readonly TimeOrder _byTime;

    /// <summary>The last change of each key. Null removes its schedule.</summary>
    private Dictionary<byte[], Slot?> _unmerged = new(KeyComparer.Instance);
    private int _unmergedBytes;
    private bool _isDisposed;

    public ScheduleIndex(string path)
    {
        _file = new SqliteFile(path, Schema);
        _byTime = new TimeOrder(_file);
    }

    /// <summary>Replaces the schedule of each key, in order. Null removes it.</summary>
    public void Add(IEnumerable<(byte[] Key, Schedule? Schedule)> changes)
    {
        RunInTransaction(() =>
        {
            foreach (var (key, schedule) in changes)
            {
                ref var slot = ref CollectionsMarshal.GetValueRefOrAddDefault(_unmerged, key, out var exists);
                if (!exists)
                {
                    _unmergedBytes += key.Length + ChangeBytes;
                }

                if (slot is { } replaced)
                {
                    _file.Execute(DeleteRecord, replaced.Offset);
                }

                slot = schedule is null ? null : AppendRecord(schedule);
            }
        });
        if (_unmergedBytes >= MaxUnmergedBytes)
        {
            Merge();
        }
    }

    /// <summary>Makes all added changes visible to queries.</summary>
    public void Merge()
    {
        if (_unmerged.Count == 0)
        {
            return;
        }

        RunInTransaction(() =>
        {
            foreach (var (key, slot) in _unmerged.OrderBy(change => change.Key, KeyComparer.Instance))
            {
                ReplaceKeyRow(key, slot);
            }

            var addedSlots = _unmerged.Values.Where(slot => slot is not null).Select(slot => slot!.Value);
            foreach (var slot in addedSlots.Order(Slot.Order))
            {
                _byTime.Add(slot);
            }
        });
        _unmerged = new(KeyComparer.Instance);
        _unmergedBytes = 0;
    }

    /// <summary>
    /// Takes schedules out of the order of due times. <see cref="ReadRetries"/> returns each from its own time on.
    /// </summary>
    public void Postpone(IEnumerable<(Schedule Schedule, long RetryMs)> retries) => RunInTransaction(() =>
    {
        foreach (var (schedule, retryMs) in retries)
        {
            if (FindSlot(schedule.Key) is { } slot && slot.Offset == schedule.Offset)
            {
                _file.Execute("UPDATE by_key SET retry = ?1 WHERE key = ?2", retryMs, schedule.Key);
                _byTime.Remove(slot);
                _byTime.Add(slot with { RetryMs = retryMs });
            }
        }
    });

    /// <summary>The due schedules that were never postponed, by due time and then by offset.</summary>
    public List<Schedule> ReadDue(long nowMs, int maxCount) =>
        ReadSchedules(
            SelectSchedules + " WHERE retry = 0 AND due <= ?1 ORDER BY due, log_offset LIMIT ?2", nowMs, maxCount);

    public List<Schedule> ReadRetries(long nowMs, int maxCount) =>
        ReadSchedules(
            SelectSchedules + " WHERE retry BETWEEN 1 AND ?1 ORDER BY retry, due, log_offset LIMIT ?2",
            nowMs,
            maxCount);

    /// <summary>When the next schedule is due or retried; <see cref="long.MaxValue"/> if none waits.</summary>
    /// <param name="retryShiftMs">Converts the times of retries to the clock of the due times.</param>
    public long FindNextDeliveryMs(long retryShiftMs = 0)
    {
        using var lockScope = _lock.EnterScope();
        var nextDueMs = _file.QueryScalar("SELECT min(due) FROM by_time WHERE retry = 0") ?? long.MaxValue;
        var nextRetryMs = _file.QueryScalar("SELECT min(retry) FROM by_time WHERE retry > 0");
        if (nextRetryMs is null)
        {
            return nextDueMs;
        }

        return Math.Min(nextDueMs, nextRetryMs.Value + retryShiftMs);
    }

    /// <summary>False once the schedule was replaced or removed.</summary>
    public bool Contains(Schedule schedule)
    {
        using var lockScope = _lock.EnterScope();
        // Both tables must agree: neither a cancellation nor a delivery removes a record that by_key lacks.
        var hasRecord = _file.QueryScalar("SELECT 1 FROM records WHERE log_offset = ?1", schedule.Offset) is not null;
        var hasKey = FindSlot(schedule.Key)?.Offset == schedule.Offset;
        if (hasRecord != hasKey)
        {
            throw _file.CreateCorruptionError();
        }

        return hasRecord;
    }

    /// <inheritdoc cref="TimeOrder.Scrub"/>
    public bool Scrub(int maxRows)
    {
        using var lockScope = _lock.EnterScope();
        return _byTime.Scrub(maxRows);
    }

    /// <param name="overdueMs">
    /// Schedules that were due before this time are overdue, and so are the postponed ones.
    /// </param>
    /// <returns>Null after the index was disposed.</returns>
    public (long Pending, long Overdue, long Postponed, long? EarliestDueMs)? Count(long overdueMs)
    {
        using var lockScope = _lock.EnterScope();
        if (_isDisposed)
        {
            return null;
        }

        var late = _file.QueryScalar("SELECT count(*) FROM by_time WHERE retry = 0 AND due < ?1", overdueMs) ?? 0;
        var postponed = _file.QueryScalar("SELECT count(*) FROM by_time WHERE retry > 0") ?? 0;
        long?[] earliest =
            [
                _file.QueryScalar("SELECT min(due) FROM by_time WHERE retry = 0"),
                _file.QueryScalar("SELECT min(due) FROM by_time WHERE retry > 0"),
            ];
        return (_byTime.Count, late + postponed, postponed, earliest.Min());
    }

    public void Dispose()
    {
        using var lockScope = _lock.EnterScope();
        _isDisposed = true;
        _file.Dispose();
    }

    private void RunInTransaction(Action changes)
    {
        using var lockScope = _lock.EnterScope();
        _file.Execute("BEGIN");
        changes();
        _file.Execute("COMMIT");
    }

    private Slot AppendRecord(Schedule schedule)
    {
        var headers = SerializeHeaders(schedule.Headers);
        var checksum = ComputeChecksum(schedule.Offset, schedule.Key, schedule.DueMs, schedule.Value, headers);
        _file.Execute(
            "INSERT INTO records VALUES (?1, ?2, ?3, ?4, ?5)",
            schedule.Offset,
            checksum,
            schedule.Key,
            schedule.Value,
            headers);
        return new Slot(RetryMs: 0, schedule.DueMs, schedule.Offset);
    }

    /// <summary>
    /// Sets or removes a key's row, and removes its earlier schedule from all tables. A new key takes one statement.
    /// </summary>
    private void ReplaceKeyRow(byte[] key, Slot? slot)
    {
        if (TryInsert())
        {
            return;
        }

        if (FindSlot(key) is { } earlier)
        {
            _byTime.Remove(earlier);
            _file.Execute(DeleteRecord, earlier.Offset);
            _file.Execute("DELETE FROM by_key WHERE key = ?1", key);
            TryInsert();
        }

        bool TryInsert()
        {
            if (slot is not { } added)
            {
                return false;
            }

            var insertedRows = _file.Execute(
                "INSERT OR IGNORE INTO by_key VALUES (?1, 0, ?2, ?3)", key, added.DueMs, added.Offset);
            return insertedRows == 1;
        }
    }

    private Slot? FindSlot(byte[] key)
    {
        using var rows = _file.Query("SELECT retry, due, log_offset FROM by_key WHERE key = ?1", key);
        return rows.Read() ? Slot.FromRow(rows) : null;
    }

    private List<Schedule> ReadSchedules(string sql, long nowMs, long maxCount)
    {
        using var lockScope = _lock.EnterScope();
        var schedules = new List<Schedule>();
        using var rows = _file.Query(sql, nowMs, maxCount);
        var bytes = 0L;
        while (bytes < MaxBatchBytes && rows.Read())
        {
            var (retryMs, dueMs, offset) = Slot.FromRow(rows);
            var checksum = rows.GetInt64(3);
            var key = rows.GetBytes(4);
            var value = rows.GetBytes(5);
            var headers = rows.GetBytes(6);
            // Retries have their own clock, which cannot be compared with due times.
            var deliveryMs = retryMs > 0 ? retryMs : dueMs;
            if (deliveryMs > nowMs || checksum != ComputeChecksum(offset, key, dueMs, value, headers))
            {
                throw _file.CreateCorruptionError();
            }

            schedules.Add(new Schedule(offset, key, dueMs, value, DeserializeHeaders(headers)));
            bytes += key.Length + value.Length + headers.Length;
        }

        return schedules;
    }

    private static long ComputeChecksum(long offset, byte[] key, long dueMs, byte[] value, byte[] headers)
    {
        ReadOnlySpan<long> numbers = [offset, dueMs, key.Length, value.Length];
        var checksum = Crc32C.Compute(MemoryMarshal.AsBytes(numbers));
        checksum = Crc32C.Append(checksum, key);
        checksum = Crc32C.Append(checksum, value);
        return Crc32C.Append(checksum, headers);
    }

    /// <remarks>
    /// For each header:
    /// <code>
    /// name    string   as BinaryWriter writes it
    /// length  int32    -1 for a null value
    /// value   bytes
    /// </code>
    /// </remarks>
    private static byte[] SerializeHeaders(IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        foreach (var (name, value) in headers)
        {
            writer.Write(name);
            writer.Write(value?.Length ?? -1);
            writer.Write(value.AsSpan());
        }

        return bytes.ToArray();
    }

    private static List<KeyValuePair<string, byte[]?>> DeserializeHeaders(byte[] bytes)
    {
        var headers = new List<KeyValuePair<string, byte[]?>>();
        using var reader = new BinaryReader(new MemoryStream(bytes));
        while (reader.BaseStream.Position < bytes.Length)
        {
            var name = reader.ReadString();
            var length = reader.ReadInt32();
            var value = length < 0 ? null : reader.ReadBytes(length);
            headers.Add(new(name, value));
        }

        return headers;
    }

    /// <summary>Orders keys as SQLite orders blobs.</summary>
    private sealed class KeyComparer : IEqualityComparer<byte[]>, IComparer<byte[]>
    {
        public static KeyComparer Instance { get; } = new();

        public int Compare(byte[]? x, byte[]? y) => x.AsSpan().SequenceCompareTo(y);

        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(byte[] obj)
        {
            var hash = new HashCode();
            hash.AddBytes(obj);
            return hash.ToHashCode();
        }
    }
}
