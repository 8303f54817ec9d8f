using System.Data.Common;
using System.Globalization;
using Microsoft.Data.Sqlite;
using Milena.Platform;
using SQLitePCL;

namespace Milena.Connectors.Jdbc;

/// <summary>SQLite stores any value in any column, so the declared types are only hints.</summary>
internal sealed class SqliteDialect : Dialect
{
    private const string ClockFormat = " HH:mm:ss.fff";
    private const string TimeFormat = "yyyy-MM-dd" + ClockFormat;

    // SQLite's result codes.
    private const int Error = 1;
    private const int Busy = 5;
    private const int Locked = 6;
    private const int ReadOnly = 8;
    private const int IoError = 10;
    private const int Full = 13;
    private const int CannotOpen = 14;
    private const int TooBig = 18;
    private const int Constraint = 19;
    private const int Mismatch = 20;
    private const int RaisedByTrigger = 1811;

    public override string Name => "SQLite";

    public override DbProviderFactory Factory => SqliteFactory.Instance;

    public override bool ReadsInPages => true;

    public override bool KeepsAnyValue => true;

    /// <remarks>
    /// SQLite stores values as strings if the column's type name contains <c>TEXT</c>, so no digits are lost.
    /// </remarks>
    public override string VariableDecimalColumn => DebeziumTypes.DecimalText;

    protected override (char Open, char Close) Quotes => ('"', '"');

    protected override string TablesSql =>
        @"SELECT NULL, NULL, name, upper(type), 0 FROM sqlite_master WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite\_%' ESCAPE '\' ORDER BY name";

    /// <remarks>SQLite has only one counter for the schema changes of all tables.</remarks>
    protected override string IncarnationSql => "SELECT schema_version FROM pragma_schema_version";

    /// <remarks>
    /// A single INTEGER primary key is the rowid, which SQLite assigns itself, so it counts as auto-increment.
    /// </remarks>
    protected override string ColumnsSql =>
        """
        SELECT name, type, "notnull" = 0 AND NOT (pk = 1 AND upper(type) = 'INTEGER'), pk > 0,
          pk = 1 AND upper(type) = 'INTEGER' AND (SELECT count(*) FROM pragma_table_info(@name) WHERE pk > 0) = 1, 0
        FROM pragma_table_info(@name)
        """;

    public override DbConnectionStringBuilder BuildConnection(JdbcUrl url, ICollection<string> ignored)
    {
        var connection = new SqliteConnectionStringBuilder { DataSource = url.Database };
        foreach (var (name, value) in url.Properties)
        {
            switch (name.ToLowerInvariant())
            {
                case "mode" when value == "ro":
                    connection.Mode = SqliteOpenMode.ReadOnly;
                    break;
                case "foreign_keys":
                    connection.ForeignKeys = value is "true" or "on" or "1";
                    break;
                case "password":
                    connection.Password = value;
                    break;
                default:
                    ignored.Add(name);
                    break;
            }
        }

        return connection;
    }

    public override DbConnectionStringBuilder BuildConnection(string text) => new SqliteConnectionStringBuilder(text);

    public override void Complete(DbConnectionStringBuilder connection, string? user, string? password)
    {
        var builder = (SqliteConnectionStringBuilder)connection;
        builder.Password = string.IsNullOrEmpty(password) ? builder.Password : password;
        builder.Pooling = false;
    }

    /// <summary>
    /// Blocks SQL from accessing any file but the database. This also blocks <c>VACUUM INTO</c>, which attaches its
    /// target.
    /// </summary>
    public static void DenyOtherFiles(DbConnection connection)
    {
        var handle = ((SqliteConnection)connection).Handle;
        SqliteException.ThrowExceptionForRC(
            raw.sqlite3_set_authorizer(handle, (strdelegate_authorizer)Authorize, null), handle);

        static int Authorize(object state, int action, string name, string argument, string database, string trigger)
        {
            var setsDirectory = action == raw.SQLITE_PRAGMA
                && name.EndsWith("_directory", StringComparison.OrdinalIgnoreCase);
            var reachesOtherFiles = action == raw.SQLITE_ATTACH || setsDirectory;
            return reachesOtherFiles ? raw.SQLITE_DENY : raw.SQLITE_OK;
        }
    }

    public override string Describe(DbConnectionStringBuilder connection) =>
        $"{Name} in {((SqliteConnectionStringBuilder)connection).DataSource}";

    public override TableName ParseName(string text)
    {
        var isQuoted = text.Length > 1 && text[0] is '"' or '`' or '[';
        return isQuoted ? base.ParseName(text) : new TableName(null, null, text);
    }

    public override ColumnType Classify(TypeName type) => type.Word switch
    {
        "boolean" or "bool" => ColumnKind.Boolean,
        "date" => ColumnKind.Date,
        "time" => ColumnKind.Time,
        "datetime" or "timestamp" => ColumnKind.Timestamp,
        "decimal" or "numeric" => ColumnType.Decimal(type),
        "real" or "double" or "float" => ColumnKind.Float64,
        "blob" => ColumnKind.Bytes,
        var word => word.Contains("int", StringComparison.Ordinal) ? ColumnKind.Int64 : ColumnKind.String,
    };

    public override bool IsTime(ColumnKind kind) => kind is ColumnKind.String or ColumnKind.Int64 || base.IsTime(kind);

    public override WideTime? ReadTime(DbDataReader reader, int ordinal) => reader.GetValue(ordinal) switch
    {
        // SQLite's Java driver writes milliseconds since 1970.
        long milliseconds => WideTime.OfMilliseconds(milliseconds),
        string text when WideTime.TryParse(text, out var time, out var offset) => time - (offset ?? TimeSpan.Zero),
        string text =>
            (WideTime)DateTime.Parse(
                text, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal | DateTimeStyles.AssumeUniversal),
        _ => base.ReadTime(reader, ordinal),
    };

    public override TimeSpan ReadTimeOfDay(DbDataReader reader, int ordinal)
    {
        var text = reader.GetString(ordinal);
        var isEndOfDay = text.TrimEnd('0', ':', '.') == "24";
        return isEndOfDay ? TimeSpan.FromDays(1) : TimesOfDay.Parse(text).ToTimeSpan();
    }

    public override string TimeIn(Column column) =>
        $"CASE typeof({Select(column)}) WHEN 'integer' THEN strftime('%Y-%m-%d %H:%M:%f', {Select(column)} / 1000.0, 'unixepoch') "
        + $"ELSE strftime('%Y-%m-%d %H:%M:%f', {Select(column)}) END";

    // The time is truncated to whole seconds, as SQLite's CURRENT_TIMESTAMP is.
    public override string Now(string columnType, TimeSpan delay, TimeZoneInfo? zone, bool isEarly)
    {
        var utcOffset = zone?.GetUtcOffset(DateTime.UtcNow) ?? TimeSpan.Zero;
        var shift = utcOffset - delay;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"strftime('%Y-%m-%d %H:%M:%S.000', 'now', '{shift.TotalSeconds:+0.000;-0.000} seconds')");
    }

    public override void SetTime(DbParameter parameter, WideTime time, string columnType)
    {
        // The format truncates to milliseconds, so adding half of one rounds the time.
        var halfMillisecond = new TimeSpan(TimeSpan.TicksPerMillisecond / 2);
        parameter.Value = (time + halfMillisecond).ToString(ClockFormat);
    }

    public override string? ColumnFor(Schema schema, bool isKey, bool hasMicroseconds) =>
        (schema.Name, schema.Type) switch
        {
            // Decimals are stored as text, because SQLite's numbers keep only 15 digits.
            (LogicalTypes.Decimal or LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp, _) => "TEXT",
            (_, SchemaType.Boolean or SchemaType.Int8 or SchemaType.Int16 or SchemaType.Int32 or SchemaType.Int64) =>
                "INTEGER",
            (_, SchemaType.Float32 or SchemaType.Float64) => "REAL",
            (_, SchemaType.String) => "TEXT",
            (_, SchemaType.Bytes) => "BLOB",
            _ => null,
        };

    public override string Upsert(
        string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values)
    {
        var assignments = string.Join(", ", others.Select(column => $"{column} = excluded.{column}"));
        var action = others.Count == 0 ? "NOTHING" : $"UPDATE SET {assignments}";
        return $"{Insert(table, keys.Concat(others), values)} ON CONFLICT ({string.Join(", ", keys)}) DO {action}";
    }

    public override bool Holds(double notFinite) => !double.IsNaN(notFinite);

    public override string? WriteTime(WideTime time, TimeSpan? offset) =>
        time.ToString(offset is null ? "" : ClockFormat);

    public override void SetValue(DbParameter parameter, Schema schema, object? value)
    {
        switch (value)
        {
            case DateTimeOffset moment:
                parameter.Value = moment.ToString(TimeFormat, CultureInfo.InvariantCulture);
                break;
            case DateOnly date:
                parameter.Value = date.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
                break;
            case TimeOnly time:
                parameter.Value = time.ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);
                break;
            default:
                base.SetValue(parameter, schema, value);
                break;
        }
    }

    public override bool IsTransient(Exception error) =>
        error is SqliteException { SqliteErrorCode: Busy or Locked or ReadOnly or IoError or Full or CannotOpen }
        || base.IsTransient(error);

    public override bool IsDataError(DbException error) =>
        error is SqliteException
        {
            SqliteErrorCode: TooBig or Constraint or Mismatch,
            SqliteExtendedErrorCode: not RaisedByTrigger,
        };

    public override bool IsMissingTable(DbException error) =>
        error is SqliteException { SqliteErrorCode: Error }
        && error.Message.Contains("no such table", StringComparison.Ordinal);
}
