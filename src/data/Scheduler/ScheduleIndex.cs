using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using Milena.Model;

namespace Milena.Scheduler;

/// <summary>The waiting schedules of one partition, by key and by time, in a SQLite file. It begins empty, and its file goes with it.</summary>
/// <remarks>
/// One task changes it, and any thread may call <see cref="Count"/>. After any exception it must be replaced. SQLite has no checksums, so each
/// row has its own.
/// </remarks>
internal sealed class ScheduleIndex : IDisposable
{
    /// <summary>The file is never read again after a crash, so it needs neither journal nor sync. The cache size is in KiB.</summary>
    private const string Schema = """
        PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA locking_mode = EXCLUSIVE; PRAGMA cache_size = -4096;
        CREATE TABLE schedules (
            log_offset INTEGER PRIMARY KEY, key BLOB NOT NULL UNIQUE, due INTEGER NOT NULL, retry INTEGER NOT NULL, checksum INTEGER,
            value BLOB, headers BLOB);
        CREATE INDEX by_time ON schedules (retry, due);
        """;

    private const string Columns = "SELECT log_offset, key, due, value, headers, checksum FROM schedules";

    /// <summary>Bounds the keys, values and headers that one call reads into memory, beyond its last schedule.</summary>
    private const int MaxBatchBytes = 1 << 20;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, SqliteCommand> _statements = [];
    private readonly SqliteConnection _connection;
    private readonly string _path;
    private long _count;
    private bool _isDisposed;

    public ScheduleIndex(string path)
    {
        _path = path;
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.Delete(path);
        _connection = new SqliteConnection(new SqliteConnectionStringBuilder { DataSource = path, Pooling = false }.ConnectionString);
        try
        {
            _connection.Open();
            Statement(Schema).ExecuteNonQuery();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Replaces the schedule of each key, in order. Null removes it.</summary>
    public void Apply(IEnumerable<(byte[] Key, Schedule? Schedule)> changes) => Write(() =>
    {
        foreach (var (key, schedule) in changes)
        {
            _count -= Statement("DELETE FROM schedules WHERE key = $0", key).ExecuteNonQuery();
            if (schedule is not null)
            {
                var headers = Pack(schedule.Headers);
                var checksum = ChecksumOf(schedule.Offset, key, schedule.DueMs, schedule.Value, headers);
                _count += Statement(
                    "INSERT INTO schedules VALUES ($0, $1, $2, 0, $3, $4, $5)",
                    schedule.Offset, key, schedule.DueMs, checksum, schedule.Value, headers).ExecuteNonQuery();
            }
        }
    });

    /// <summary>Takes schedules out of the order of due times. <see cref="ReadRetries"/> returns each from its own time on.</summary>
    public void Postpone(IEnumerable<(Schedule Schedule, long RetryMs)> retries) => Write(() =>
    {
        foreach (var (schedule, retryMs) in retries)
        {
            Statement("UPDATE schedules SET retry = $0 WHERE log_offset = $1", retryMs, schedule.Offset).ExecuteNonQuery();
        }
    });

    /// <summary>The due schedules that were never postponed, by due time and then by offset.</summary>
    public List<Schedule> ReadDue(long nowMs, int maxCount) =>
        Read(Columns + " WHERE retry = 0 AND due <= $0 ORDER BY due, log_offset LIMIT $1", nowMs, maxCount);

    public List<Schedule> ReadRetries(long nowMs, int maxCount) =>
        Read(Columns + " WHERE retry BETWEEN 1 AND $0 ORDER BY retry, due, log_offset LIMIT $1", nowMs, maxCount);

    /// <summary>When the next schedule is due or retried; <see cref="long.MaxValue"/> if none waits.</summary>
    public long NextMs() => Math.Min(
        Number("SELECT min(due) FROM schedules WHERE retry = 0") ?? long.MaxValue,
        Number("SELECT min(retry) FROM schedules WHERE retry > 0") ?? long.MaxValue);

    /// <summary>False once the schedule was replaced or removed.</summary>
    public bool Contains(Schedule schedule)
    {
        // A row that its key does not find would have survived its cancel, and would survive its delivery.
        var hasRow = Number("SELECT 1 FROM schedules WHERE log_offset = $0", schedule.Offset) is not null;
        var hasKey = Number("SELECT log_offset FROM schedules WHERE key = $0", schedule.Key) == schedule.Offset;
        return hasRow == hasKey ? hasRow : throw Damaged();
    }

    /// <param name="overdueMs">Schedules that were due before this time are overdue, and so are the postponed ones.</param>
    /// <returns>Null after the index was disposed.</returns>
    public (long Pending, long Overdue, long? EarliestDueMs)? Count(long overdueMs)
    {
        lock (_lock)
        {
            if (_isDisposed)
            {
                return null;
            }

            var overdue = Number("SELECT count(*) FROM schedules WHERE retry = 0 AND due < $0", overdueMs)
                + Number("SELECT count(*) FROM schedules WHERE retry > 0");
            long?[] earliest = [Number("SELECT min(due) FROM schedules WHERE retry = 0"), Number("SELECT min(due) FROM schedules WHERE retry > 0")];
            return (_count, overdue ?? 0, earliest.Min());
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            foreach (var statement in _statements.Values)
            {
                statement.Dispose();
            }

            _connection.Dispose();
            File.Delete(_path);
        }
    }

    private void Write(Action changes)
    {
        lock (_lock)
        {
            Statement("BEGIN").ExecuteNonQuery();
            changes();
            Statement("COMMIT").ExecuteNonQuery();
        }
    }

    private long? Number(string sql, params ReadOnlySpan<object> values)
    {
        lock (_lock)
        {
            return Statement(sql, values).ExecuteScalar() as long?;
        }
    }

    private List<Schedule> Read(string sql, long nowMs, int maxCount)
    {
        lock (_lock)
        {
            var schedules = new List<Schedule>();
            using var rows = Statement(sql, nowMs, maxCount).ExecuteReader();
            for (var bytes = 0L; bytes < MaxBatchBytes && rows.Read();)
            {
                var (key, value, headers) = ((byte[])rows.GetValue(1), (byte[])rows.GetValue(3), (byte[])rows.GetValue(4));
                var (offset, dueMs) = (rows.GetInt64(0), rows.GetInt64(2));
                if (dueMs > nowMs || rows.GetInt64(5) != ChecksumOf(offset, key, dueMs, value, headers))
                {
                    throw Damaged();
                }

                schedules.Add(new Schedule(offset, key, dueMs, value, Unpack(headers)));
                bytes += key.Length + value.Length + headers.Length;
            }

            return schedules;
        }
    }

    /// <summary>Prepares each statement once, and sets its parameters <c>$0</c>, <c>$1</c> and so on.</summary>
    private SqliteCommand Statement(string sql, params ReadOnlySpan<object> values)
    {
        if (!_statements.TryGetValue(sql, out var statement))
        {
            _statements[sql] = statement = new SqliteCommand(sql, _connection);
            statement.Parameters.AddRange(Enumerable.Range(0, values.Length).Select(index => new SqliteParameter { ParameterName = $"${index}" }));
        }

        for (var index = 0; index < values.Length; index++)
        {
            statement.Parameters[index].Value = values[index];
        }

        return statement;
    }

    private InvalidDataException Damaged() => new($"The index {_path} is damaged, and is built again from the topic.");

    private static long ChecksumOf(long offset, byte[] key, long dueMs, byte[] value, byte[] headers)
    {
        ReadOnlySpan<long> numbers = [offset, dueMs, key.Length, value.Length];
        return Crc32C.Append(Crc32C.Append(Crc32C.Append(Crc32C.Compute(MemoryMarshal.AsBytes(numbers)), key), value), headers);
    }

    private static byte[] Pack(IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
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

    private static List<KeyValuePair<string, byte[]?>> Unpack(byte[] bytes)
    {
        var headers = new List<KeyValuePair<string, byte[]?>>();
        using var reader = new BinaryReader(new MemoryStream(bytes));
        while (reader.BaseStream.Position < bytes.Length)
        {
            var name = reader.ReadString();
            var length = reader.ReadInt32();
            headers.Add(new(name, length < 0 ? null : reader.ReadBytes(length)));
        }

        return headers;
    }
}
