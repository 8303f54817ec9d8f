using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Milena.Scheduler;

/// <summary>
/// A temporary SQLite database: it starts empty, and disposal deletes its file. It is not thread-safe.
/// </summary>
/// <remarks>
/// Statements run through SQLite's own interface, because a <see cref="SqliteCommand"/> costs several times as much as
/// a small statement. Their parameters are <c>?1</c>, <c>?2</c> and so on, and each is a <see cref="long"/> or a byte
/// array. A failure is an <see cref="IOException"/>.
/// </remarks>
internal sealed class SqliteFile : IDisposable
{
    /// <summary>
    /// The file is never read again after a crash, so it needs neither journal nor sync. The cache size is in KiB.
    /// </summary>
    private const string Settings =
        "PRAGMA page_size = 8192; PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA locking_mode = EXCLUSIVE; PRAGMA cache_size = -4096;";

    private readonly Dictionary<string, sqlite3_stmt> _statements = [];
    private readonly SqliteConnection _connection;
    private readonly string _path;

    public SqliteFile(string path, string schema)
    {
        _path = path;
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.Delete(path);
        _connection = new SqliteConnection(
            new SqliteConnectionStringBuilder { DataSource = path, Pooling = false }.ConnectionString);
        try
        {
            _connection.Open();
            CheckResult(raw.sqlite3_exec(_connection.Handle, Settings + schema));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <returns>The number of rows that an INSERT or a DELETE has changed.</returns>
    public int Execute(string sql, params ReadOnlySpan<object> values)
    {
        using var rows = Query(sql, values);
        rows.Read();
        return raw.sqlite3_changes(_connection.Handle);
    }

    /// <returns>The first column of the first row; null if there is none.</returns>
    public long? QueryScalar(string sql, params ReadOnlySpan<object> values)
    {
        using var rows = Query(sql, values);
        if (!rows.Read() || rows.IsNull(0))
        {
            return null;
        }

        return rows.GetInt64(0);
    }

    /// <summary>Binds the values and returns the rows. Prepared statements are cached by their SQL text.</summary>
    public Rows Query(string sql, params ReadOnlySpan<object> values)
    {
        if (!_statements.TryGetValue(sql, out var statement))
        {
            CheckResult(raw.sqlite3_prepare_v2(_connection.Handle, sql, out statement));
            _statements[sql] = statement;
        }

        for (var index = 0; index < values.Length; index++)
        {
            if (values[index] is byte[] bytes)
            {
                CheckResult(raw.sqlite3_bind_blob(statement, index + 1, bytes));
            }
            else
            {
                CheckResult(raw.sqlite3_bind_int64(statement, index + 1, (long)values[index]));
            }
        }

        return new Rows(this, statement);
    }

    /// <summary>The error for content that differs from what was written.</summary>
    public IOException CreateCorruptionError() =>
        new($"The index {_path} is damaged, and is built again from the topic.");

    public void Dispose()
    {
        foreach (var statement in _statements.Values)
        {
            statement.Dispose();
        }

        _connection.Dispose();
        File.Delete(_path);
    }

    private int CheckResult(int result)
    {
        if (result is raw.SQLITE_OK or raw.SQLITE_ROW or raw.SQLITE_DONE)
        {
            return result;
        }

        var reason = raw.sqlite3_errmsg(_connection.Handle).utf8_to_string();
        throw new IOException($"The index {_path} cannot be used: {reason}.");
    }

    /// <summary>The result of a query. Its statement can run again once this is disposed.</summary>
    internal readonly struct Rows(SqliteFile file, sqlite3_stmt statement) : IDisposable
    {
        public bool Read() => file.CheckResult(raw.sqlite3_step(statement)) == raw.SQLITE_ROW;

        public bool IsNull(int column) => raw.sqlite3_column_type(statement, column) == raw.SQLITE_NULL;

        public long GetInt64(int column) => raw.sqlite3_column_int64(statement, column);

        public byte[] GetBytes(int column) => raw.sqlite3_column_blob(statement, column).ToArray();

        /// <remarks>
        /// The result is ignored, because it only repeats an error that <see cref="Read"/> has thrown.
        /// </remarks>
        public void Dispose() => _ = raw.sqlite3_reset(statement);
    }
}
