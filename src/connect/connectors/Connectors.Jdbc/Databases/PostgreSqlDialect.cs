using System.Data.Common;
using System.Globalization;
using Npgsql;
using NpgsqlTypes;

namespace Milena.Connectors.Jdbc;

internal sealed class PostgreSqlDialect : Dialect
{
    private static readonly string[] MultiplexingKeys =
        ["Multiplexing", "Write Coalescing Buffer Threshold Bytes", "WriteCoalescingBufferThresholdBytes"];

    /// <summary>The longest connection timeout that Npgsql accepts.</summary>
    private const int MaxTimeoutSeconds = 1024;

    /// <summary>PostgreSQL counts days and microseconds from this date.</summary>
    private static readonly WideTime Epoch = new DateTime(2000, 1, 1);

    public override string Name => "PostgreSQL";

    public override DbProviderFactory Factory => NpgsqlFactory.Instance;

    public override bool HoldsZeroBytes => false;

    protected override (char Open, char Close) Quotes => ('"', '"');

    protected override string TablesSql =>
        """
        SELECT NULL::text, n.nspname::text, c.relname::text,
          CASE WHEN c.relispartition THEN 'PARTITION' WHEN c.relkind IN ('r', 'p') THEN 'TABLE' WHEN c.relkind = 'v' THEN 'VIEW' WHEN c.relkind = 'm' THEN 'MATERIALIZED VIEW' ELSE 'FOREIGN TABLE' END,
          CASE WHEN n.nspname = current_schema() THEN 0 ELSE 1 END
        FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
        WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f') AND n.nspname <> 'information_schema' AND n.nspname !~ '^pg_'
        ORDER BY n.nspname, c.relname
        """;

    /// <remarks>
    /// Includes the table's file number (relfilenode), which also changes with TRUNCATE. A partitioned table has no
    /// file, so the file numbers of its sequences are included too: they change when a sequence restarts.
    /// </remarks>
    protected override string IncarnationSql =>
        """
        SELECT concat_ws('.', c.oid, c.relfilenode, (
            SELECT string_agg(s.relfilenode::text, '.' ORDER BY s.oid) FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_class s ON s.oid = d.objid
            WHERE d.classid = c.tableoid AND d.refclassid = c.tableoid AND d.refobjid = c.oid AND s.relkind = 'S'))
        FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
        WHERE c.relname = @name AND (n.nspname = @schema OR (@schema IS NULL AND pg_table_is_visible(c.oid)))
        """;

    protected override string ColumnsSql =>
        """
        SELECT a.attname::text, format_type(COALESCE(NULLIF(t.typbasetype, 0), a.atttypid), COALESCE(NULLIF(a.atttypmod, -1), t.typtypmod)), NOT a.attnotnull, COALESCE(i.indisprimary, false),
          a.attidentity <> '' OR COALESCE(pg_get_expr(d.adbin, d.adrelid) LIKE 'nextval(%', false), false
        FROM pg_catalog.pg_attribute a
          JOIN pg_catalog.pg_class c ON c.oid = a.attrelid
          JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
          JOIN pg_catalog.pg_type t ON t.oid = a.atttypid
          LEFT JOIN pg_catalog.pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
          LEFT JOIN pg_catalog.pg_index i ON i.indrelid = a.attrelid AND i.indisprimary AND a.attnum = ANY (i.indkey)
        WHERE c.relname = @name AND (n.nspname = @schema OR (@schema IS NULL AND pg_table_is_visible(c.oid))) AND a.attnum > 0 AND NOT a.attisdropped
        ORDER BY a.attnum
        """;

    public override DbConnectionStringBuilder BuildConnection(JdbcUrl url, ICollection<string> ignored)
    {
        var connection = new NpgsqlConnectionStringBuilder
        {
            Host = string.Join(',', url.Hosts.Select(host => $"{host.Name}:{host.Port}")),
            Database = url.Database
        };
        if (url.Hosts.Count == 1)
        {
            connection.Host = url.Hosts[0].Name;
            connection.Port = url.Hosts[0].Port;
        }

        foreach (var (name, value) in url.Properties)
        {
            switch (name.ToLowerInvariant())
            {
                case "user":
                    connection.Username = value;
                    break;
                case "password":
                    connection.Password = value;
                    break;
                case "ssl" when !url.Properties.ContainsKey("sslmode"):
                    // As in PostgreSQL's Java driver, ssl=true also verifies the certificate.
                    connection.SslMode = value.Equals("false", StringComparison.OrdinalIgnoreCase)
                        ? SslMode.Disable
                        : SslMode.VerifyFull;
                    break;
                case "ssl":
                    break;
                case "sslmode":
                    connection.SslMode = ParseSslMode(value);
                    break;
                case "sslrootcert":
                    connection.RootCertificate = value;
                    break;
                case "sslcert":
                    connection.SslCertificate = value;
                    break;
                case "sslkey":
                    connection.SslKey = value;
                    break;
                case "sslpassword":
                    connection.SslPassword = value;
                    break;
                case "currentschema":
                    connection.SearchPath = value;
                    break;
                case "applicationname":
                    connection.ApplicationName = value;
                    break;
                case "options":
                    connection.Options = value;
                    break;
                case "connecttimeout" or "logintimeout":
                    connection.Timeout = ParseTimeoutSeconds(name, value);
                    break;
                case "targetservertype":
                    connection.TargetSessionAttributes = value.ToLowerInvariant() switch
                    {
                        "primary" or "master" => "primary",
                        "secondary" or "slave" => "standby",
                        "prefersecondary" or "preferslave" => "prefer-standby",
                        "preferprimary" => "prefer-primary",
                        _ => "any",
                    };
                    break;
                default:
                    ignored.Add(name);
                    break;
            }
        }

        return connection;
    }

    public override DbConnectionStringBuilder BuildConnection(string text)
    {
        // Stored configurations may have settings of multiplexing, which Npgsql rejects.
        var settings = new DbConnectionStringBuilder { ConnectionString = text };
        if (!Array.Exists(MultiplexingKeys, settings.ContainsKey))
        {
            return new NpgsqlConnectionStringBuilder(text);
        }

        foreach (var key in MultiplexingKeys)
        {
            settings.Remove(key);
        }

        return new NpgsqlConnectionStringBuilder(settings.ConnectionString);
    }

    public override void Complete(DbConnectionStringBuilder connection, string? user, string? password)
    {
        var npgsql = (NpgsqlConnectionStringBuilder)connection;
        npgsql.Username = user ?? npgsql.Username;
        npgsql.Password = password ?? npgsql.Password;
        npgsql.Pooling = false;
        npgsql.CommandTimeout = 0;
        npgsql.TcpKeepAlive = true;
    }

    public override string Describe(DbConnectionStringBuilder connection)
    {
        var npgsql = (NpgsqlConnectionStringBuilder)connection;
        var includesPort = npgsql.Host?.Contains(':') == true;
        var server = includesPort ? npgsql.Host : $"{npgsql.Host}:{npgsql.Port}";
        return $"{Name} at {server}/{npgsql.Database}";
    }

    public override string? SetIsolation(string level) =>
        $"SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL {level}";

    public override ColumnType Classify(TypeName type) => type.Name switch
    {
        "boolean" => ColumnKind.Boolean,
        "smallint" => ColumnKind.Int16,
        "integer" => ColumnKind.Int32,
        "bigint" or "oid" => ColumnKind.Int64,
        "real" => ColumnKind.Float32,
        "double precision" => ColumnKind.Float64,
        "numeric" => ColumnType.Decimal(type),
        "bytea" => ColumnKind.Bytes,
        "date" => ColumnKind.Date,
        "time without time zone" => ColumnKind.Time,
        "timestamp without time zone" => ColumnKind.Timestamp,
        "timestamp with time zone" => ColumnKind.Moment,
        _ => ColumnKind.String,
    };

    /// <summary>
    /// Requests string and decimal columns in the server's text format. This covers types that Connect lacks (json,
    /// uuid, arrays, intervals) and numbers too long for .NET's decimal.
    /// </summary>
    public override void Expect(DbCommand command, IReadOnlyList<Column> columns) =>
        ((NpgsqlCommand)command).UnknownResultTypeList =
            [
                .. columns.Select(
                    column => Classify(TypeName.Parse(column.Type)).Kind is ColumnKind.String or ColumnKind.Decimal),
            ];

    public override string ReadNumber(DbDataReader reader, int ordinal) => reader.GetString(ordinal);

    /// <remarks>
    /// Reads the raw count of days or microseconds, because the driver's types cover only the years 1 to 9999.
    /// </remarks>
    public override WideTime? ReadTime(DbDataReader reader, int ordinal)
    {
        if (reader.GetFieldType(ordinal) == typeof(DateOnly))
        {
            return WideTime.OfDays(reader.GetFieldValue<int>(ordinal)) + TimeSpan.FromDays(Epoch.Days);
        }

        return reader.GetFieldValue<long>(ordinal) switch
        {
            long.MaxValue => WideTime.Infinity,
            long.MinValue => WideTime.MinusInfinity,
            var microseconds => new WideTime(Epoch.Ticks + ((Int128)microseconds * TimeSpan.TicksPerMicrosecond)),
        };
    }

    /// <remarks>
    /// The time is truncated to whole seconds, because a column may store only seconds: a row written later in the same
    /// second would have the timestamp of rows already read, and be missed. A column without a time zone may hold the
    /// server's local time or UTC. Without <c>db.timezone</c> the later of the two clocks is used, because the earlier
    /// could hold rows back for hours. With a delay, UTC is used.
    /// </remarks>
    public override string Now(string columnType, TimeSpan delay, TimeZoneInfo? zone, bool isEarly)
    {
        var now = "CURRENT_TIMESTAMP";
        if (!HasTimeZone(columnType))
        {
            var offset = zone?.GetUtcOffset(DateTime.UtcNow) ?? TimeSpan.Zero;
            now = string.Create(
                CultureInfo.InvariantCulture,
                $"(CURRENT_TIMESTAMP AT TIME ZONE 'UTC' + INTERVAL '{(int)offset.TotalMinutes} minutes')");
            if (zone is null && !isEarly)
            {
                now = $"GREATEST(LOCALTIMESTAMP, {now})";
            }
        }

        return string.Create(
            CultureInfo.InvariantCulture,
            $"date_trunc('second', {now} - INTERVAL '{(long)delay.TotalMilliseconds} milliseconds')");
    }

    public override void SetTime(DbParameter parameter, WideTime time, string columnType)
    {
        var npgsql = (NpgsqlParameter)parameter;
        npgsql.NpgsqlDbType = HasTimeZone(columnType) ? NpgsqlDbType.TimestampTz : NpgsqlDbType.Timestamp;
        npgsql.Value = long.CreateSaturating(
            new WideTime(time.Ticks - Epoch.Ticks).Count(TimeSpan.TicksPerMicrosecond));
    }

    public override string? ColumnFor(Schema schema, bool isKey, bool hasMicroseconds) =>
        (schema.Name, schema.Type) switch
        {
            (LogicalTypes.Decimal, _) => "DECIMAL",
            (LogicalTypes.Date, _) => "DATE",
            (LogicalTypes.Time, _) => "TIME",
            (LogicalTypes.Timestamp, _) => "TIMESTAMP",
            (_, SchemaType.Int8 or SchemaType.Int16) => "SMALLINT",
            (_, SchemaType.Int32) => "INT",
            (_, SchemaType.Int64) => "BIGINT",
            (_, SchemaType.Float32) => "REAL",
            (_, SchemaType.Float64) => "DOUBLE PRECISION",
            (_, SchemaType.Boolean) => "BOOLEAN",
            (_, SchemaType.String) => "TEXT",
            (_, SchemaType.Bytes) => "BYTEA",
            _ => null,
        };

    public override string Upsert(
        string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values)
    {
        var assignments = string.Join(", ", others.Select(column => $"{column} = EXCLUDED.{column}"));
        var action = others.Count == 0 ? "NOTHING" : $"UPDATE SET {assignments}";
        return $"{Insert(table, keys.Concat(others), values)} ON CONFLICT ({string.Join(", ", keys)}) DO {action}";
    }

    public override bool Holds(double notFinite) => true;

    public override string? WriteTime(WideTime time, TimeSpan? offset)
    {
        if (time.IsInfinite)
        {
            return time.ToString();
        }

        var timeOfDay = "";
        if (offset is { } utcOffset)
        {
            var sign = utcOffset < TimeSpan.Zero ? '-' : '+';
            timeOfDay = string.Create(
                CultureInfo.InvariantCulture, $" {time.Folded:HH:mm:ss.ffffff}{sign}{utcOffset:hh\\:mm}");
        }

        var (year, era) = time.Year < 1 ? (1 - time.Year, " BC") : (time.Year, "");
        return string.Create(CultureInfo.InvariantCulture, $"{year:0000}-{time.Folded:MM-dd}{timeOfDay}{era}");
    }

    /// <summary>
    /// Sends most values as untyped strings, which the server parses as the column's type: uuid, jsonb, enums, numbers
    /// of any length.
    /// </summary>
    public override void SetValue(DbParameter parameter, Schema schema, object? value)
    {
        var npgsql = (NpgsqlParameter)parameter;
        (npgsql.NpgsqlDbType, npgsql.Value) = value switch
        {
            null => (NpgsqlDbType.Unknown, DBNull.Value),
            byte[] bytes => (NpgsqlDbType.Bytea, bytes),
            bool flag => (NpgsqlDbType.Unknown, flag ? "true" : "false"),

            // A column without a time zone stores the local time and ignores the offset.
            DateTimeOffset moment =>
                (NpgsqlDbType.Unknown, moment.ToString("yyyy-MM-dd HH:mm:ss.ffffffzzz", CultureInfo.InvariantCulture)),
            DateOnly date => (NpgsqlDbType.Unknown, date.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)),
            TimeOnly time => (NpgsqlDbType.Unknown, time.ToString("HH:mm:ss.ffffff", CultureInfo.InvariantCulture)),
            float number => (NpgsqlDbType.Real, number),
            double number => (NpgsqlDbType.Double, number),
            _ => (NpgsqlDbType.Unknown, (object)(Convert.ToString(value, CultureInfo.InvariantCulture) ?? "")),
        };
    }

    public override bool IsTransient(Exception error) =>
        error is PostgresException
        {
            SqlState: PostgresErrorCodes.ReadOnlySqlTransaction
            or PostgresErrorCodes.QueryCanceled
        }
        || base.IsTransient(error);

    public override bool IsDataError(DbException error) => error is PostgresException failure && failure.SqlState switch
    {
        // An exhausted sequence (2200H) or a missing partition blocks all new rows, so neither is the fault of one
        // record.
        "2200H" => false,
        PostgresErrorCodes.CheckViolation => failure.Routine != "ExecFindPartition",

        // Of the server's limits, only the size of an index entry depends on the row.
        PostgresErrorCodes.ProgramLimitExceeded =>
            failure.Routine is "_bt_check_third_page" or "index_form_tuple" or "index_form_tuple_context",
        PostgresErrorCodes.DatatypeMismatch or PostgresErrorCodes.DuplicateColumn
            or PostgresErrorCodes.WithCheckOptionViolation => true,

        // Class 22 is a data exception, and class 23 a constraint violation.
        var state => state is ['2', '2' or '3', ..],
    };

    public override bool IsMissingTable(DbException error) =>
        error is PostgresException { SqlState: PostgresErrorCodes.UndefinedTable };

    private static SslMode ParseSslMode(string value)
    {
        if (!Enum.TryParse<SslMode>(value.Replace("-", ""), ignoreCase: true, out var mode))
        {
            throw new ConfigException($"'{value}' is no sslmode for the connection URL.");
        }

        return mode;
    }

    private static int ParseTimeoutSeconds(string name, string value)
    {
        if (!int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds))
        {
            throw new ConfigException($"'{value}' is no number for '{name}' in the connection URL.");
        }

        return Math.Min(seconds, MaxTimeoutSeconds);
    }

    private bool HasTimeZone(string columnType) => Classify(TypeName.Parse(columnType)).Kind == ColumnKind.Moment;
}
