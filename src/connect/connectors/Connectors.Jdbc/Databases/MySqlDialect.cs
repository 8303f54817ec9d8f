using System.Data.Common;
using System.Globalization;
using MySqlConnector;

namespace Milena.Connectors.Jdbc;

/// <summary>MySQL and MariaDB.</summary>
internal sealed class MySqlDialect : Dialect
{
    /// <summary>Idle connections are probed after this many seconds, to detect a server that is gone.</summary>
    private const uint KeepAliveSeconds = 60;

    /// <summary>The session variable that keeps the session's original time zone after the switch to UTC.</summary>
    private const string ServerZone = "@milena_zone";

    /// <summary>The pseudo-type of a TIMESTAMP column that is converted to the server's local time.</summary>
    private const string LocalTime = "datetime local";

    /// <summary>
    /// The URL property of MySQL's Java driver that, when false, keeps the server's SQL mode and does not make it
    /// strict.
    /// </summary>
    private const string StrictTruncationProperty = "jdbccomplianttruncation";

    public override string Name => "MySQL";

    public override DbProviderFactory Factory => MySqlConnectorFactory.Instance;

    public override bool KnowsNullsOfQueries => true;

    public override bool ReadsOffsets => false;

    // By default the server disconnects a client that reads no rows for a minute. Writing to topics can stall the
    // source for longer.
    public override string? BeforeReading => "SET SESSION net_write_timeout = 86400";

    public override string? MaxMessageSqlLength => "SELECT @@max_allowed_packet";

    protected override (char Open, char Close) Quotes => ('`', '`');

    protected override string TablesSql =>
        """
        SELECT TABLE_SCHEMA, NULL, TABLE_NAME, CASE TABLE_TYPE WHEN 'BASE TABLE' THEN 'TABLE' ELSE TABLE_TYPE END,
          CASE WHEN DATABASE() IS NULL THEN 1 WHEN TABLE_SCHEMA = DATABASE() THEN 0 ELSE 2 END
        FROM information_schema.TABLES
        WHERE TABLE_SCHEMA NOT IN ('mysql', 'information_schema', 'performance_schema', 'sys')
        ORDER BY TABLE_SCHEMA, TABLE_NAME
        """;

    protected override string IncarnationSql =>
        """
        SELECT UNIX_TIMESTAMP(MAX(CREATE_TIME)) FROM information_schema.TABLES
        WHERE TABLE_SCHEMA = COALESCE(@catalog, @schema, DATABASE()) AND TABLE_NAME = @name
        """;

    protected override string ColumnsSql =>
        """
        SELECT COLUMN_NAME, COLUMN_TYPE, IS_NULLABLE = 'YES', COLUMN_KEY = 'PRI', EXTRA LIKE '%auto_increment%', EXTRA LIKE '%on update%'
        FROM information_schema.COLUMNS
        WHERE TABLE_SCHEMA = COALESCE(@catalog, @schema, DATABASE()) AND TABLE_NAME = @name
        ORDER BY ORDINAL_POSITION
        """;

    /// <summary>The SQL expression that converts a UTC time to the server's local time.</summary>
    public static string ToServerLocalTime(string time) => $"CONVERT_TZ({time}, '+00:00', {ServerZone})";

    public override DbConnectionStringBuilder BuildConnection(JdbcUrl url, ICollection<string> ignored)
    {
        var port = url.Hosts[0].Port;
        if (url.Hosts.Any(host => host.Port != port))
        {
            throw new ConfigException("The servers in the connection URL must have the same port.");
        }

        var connection = new MySqlConnectionStringBuilder
        {
            Server = string.Join(',', url.Hosts.Select(host => host.Name)),
            Port = (uint)port,
            Database = url.Database ?? ""
        };
        foreach (var (name, value) in url.Properties)
        {
            switch (name.ToLowerInvariant())
            {
                case "user":
                    connection.UserID = value;
                    break;
                case "password":
                    connection.Password = value;
                    break;
                case "connecttimeout":
                    connection.ConnectionTimeout = ParseTimeoutSeconds(name, value);
                    break;
                case "sslmode":
                    connection.SslMode = ParseSslMode(value);
                    break;
                case "usessl" when IsTrue(value) && connection.SslMode == MySqlSslMode.Preferred:
                case "requiressl" when IsTrue(value) && connection.SslMode == MySqlSslMode.Preferred:
                    connection.SslMode = MySqlSslMode.Required;
                    break;
                case "usessl" when !IsTrue(value):
                    connection.SslMode = MySqlSslMode.None;
                    break;
                case "verifyservercertificate" when IsTrue(value):
                    connection.SslMode = MySqlSslMode.VerifyCA;
                    break;
                case "serversslcert":
                    connection.SslCa = value;
                    break;
                case "allowpublickeyretrieval":
                    connection.AllowPublicKeyRetrieval = IsTrue(value);
                    break;
                case "usecompression":
                    connection.UseCompression = IsTrue(value);
                    break;
                case StrictTruncationProperty:
                    break;
                default:
                    ignored.Add(name);
                    break;
            }
        }

        return connection;
    }

    public override DbConnectionStringBuilder BuildConnection(string text) => new MySqlConnectionStringBuilder(text);

    public override void Complete(DbConnectionStringBuilder connection, string? user, string? password)
    {
        var builder = (MySqlConnectionStringBuilder)connection;
        builder.UserID = user ?? builder.UserID;
        builder.Password = password ?? builder.Password;

        // With LOAD DATA LOCAL, a server could read this machine's files.
        builder.AllowLoadLocalInfile = false;
        builder.AllowUserVariables = true;
        builder.AllowZeroDateTime = true;
        builder.TreatTinyAsBoolean = false;
        builder.GuidFormat = MySqlGuidFormat.None;
        builder.Pooling = false;
        builder.DefaultCommandTimeout = 0;
        builder.Keepalive = KeepAliveSeconds;
    }

    public override string Describe(DbConnectionStringBuilder connection)
    {
        var builder = (MySqlConnectionStringBuilder)connection;
        return $"{Name} at {builder.Server}:{builder.Port}/{builder.Database}";
    }

    /// <remarks>
    /// The session uses UTC so that each TIMESTAMP has an unambiguous string: local time repeats an hour in autumn and
    /// skips one in spring. The driver escapes values itself, and must know before it connects whether the server
    /// treats backslashes as escapes.
    /// </remarks>
    public override async Task OpenAsync(
        DbConnection connection, string connectionString, CancellationToken cancellation)
    {
        await base.OpenAsync(connection, connectionString, cancellation);
        await using var command = connection.CreateCommand();
        command.CommandText = "SELECT @@sql_mode";
        var mode = (string)(await command.ExecuteScalarAsync(cancellation))!;
        command.CommandText = $"SET {ServerZone} = @@time_zone, time_zone = '+00:00'";
        var builder = new MySqlConnectionStringBuilder(connectionString);
        if (builder.NoBackslashEscapes != mode.Contains("NO_BACKSLASH_ESCAPES", StringComparison.Ordinal))
        {
            builder.NoBackslashEscapes = !builder.NoBackslashEscapes;
            await connection.CloseAsync();
            await base.OpenAsync(connection, builder.ConnectionString, cancellation);

            // The second connection may have reached another server of the list.
            command.CommandText += $", sql_mode = '{mode}'";
        }

        await command.ExecuteNonQueryAsync(cancellation);
    }

    /// <remarks>
    /// Enables strict mode. Otherwise the server truncates values that do not fit their columns, with only a warning.
    /// </remarks>
    public override string? BeforeWriting(JdbcUrl? url)
    {
        var keepsSqlMode = url?.Properties.GetValueOrDefault(StrictTruncationProperty) is { } value && !IsTrue(value);
        return keepsSqlMode ? null : "SET sql_mode = TRIM(LEADING ',' FROM CONCAT(@@sql_mode, ',STRICT_TRANS_TABLES'))";
    }

    public override string? SetIsolation(string level) => $"SET SESSION TRANSACTION ISOLATION LEVEL {level}";

    public override TableName ParseName(string text) => base.ParseName(text) switch
    {
        // A MySQL database is what other systems call a catalog.
        { Catalog: null, Schema: { } database } table => new TableName(database, null, table.Name),
        { Schema: not null } =>
            throw new ConfigException($"'{text}' has a schema, and {Name} has databases with tables alone."),
        var table => table,
    };

    public override string TypeOf(DbColumn column)
    {
        var type = (column as MySqlDbColumn)?.ProviderType switch
        {
            MySqlDbType.NewDecimal or MySqlDbType.Decimal =>
                string.Create(
                    CultureInfo.InvariantCulture, $"decimal({column.NumericPrecision},{column.NumericScale})"),
            MySqlDbType.Bit => string.Create(CultureInfo.InvariantCulture, $"bit({column.ColumnSize})"),
            _ => base.TypeOf(column),
        };
        var isUnsigned = column.DataType == typeof(byte) || column.DataType == typeof(ushort)
            || column.DataType == typeof(uint) || column.DataType == typeof(ulong);
        var needsSuffix = isUnsigned
            && !type.Contains("unsigned", StringComparison.Ordinal)
            && !type.StartsWith("bit", StringComparison.Ordinal);
        return needsSuffix ? type + " unsigned" : type;
    }

    public override int? GetFractionDigits(TypeName type) => type.First ?? 0;

    public override ColumnType Classify(TypeName type) => type.Word switch
    {
        "bool" or "boolean" => ColumnKind.Int8,
        "tinyint" => type.IsUnsigned ? ColumnKind.Int16 : ColumnKind.Int8,
        "smallint" => type.IsUnsigned ? ColumnKind.Int32 : ColumnKind.Int16,
        "mediumint" or "int" or "integer" => type.IsUnsigned ? ColumnKind.Int64 : ColumnKind.Int32,
        "bigint" => ColumnKind.Int64,
        "float" => ColumnKind.Float32,
        "double" or "real" => ColumnKind.Float64,
        "decimal" or "numeric" => ColumnType.Decimal(type),
        "bit" => type.First is null or 1 ? ColumnKind.Int8 : ColumnKind.Bytes,
        "date" or "year" => ColumnKind.Date,
        "time" => ColumnKind.Time,
        "datetime" => ColumnKind.Timestamp,
        "timestamp" => ColumnKind.Moment,
        "binary" or "varbinary" or "tinyblob" or "blob" or "mediumblob" or "longblob" => ColumnKind.Bytes,
        "geometry" or "point" or "linestring" or "polygon" or "multipoint" or "multilinestring" or "multipolygon"
            or "geometrycollection"
            or "vector" => ColumnKind.Bytes,
        _ => ColumnKind.String,
    };

    /// <remarks>
    /// Converts FLOAT to DOUBLE, because the server sends only six digits of a FLOAT but all digits of a DOUBLE.
    /// </remarks>
    public override string Select(Column column) =>
        TypeName.Parse(column.Type).Word == "float" ? $"{base.Select(column)} + 0e0" : base.Select(column);

    public override string ReadNumber(DbDataReader reader, int ordinal)
    {
        if (reader.GetFieldType(ordinal) == typeof(decimal))
        {
            return ((MySqlDataReader)reader).GetMySqlDecimal(ordinal).ToString();
        }

        return base.ReadNumber(reader, ordinal);
    }

    public override WideTime? ReadTime(DbDataReader reader, int ordinal) => reader.GetValue(ordinal) switch
    {
        MySqlDateTime { Month: 0 } or MySqlDateTime { Day: 0 } or (short)0 or 0 => null,
        // ALLOW_INVALID_DATES lets the server keep a 30 February. The calendar repeats every 400 years, and .NET has no
        // year 0.
        MySqlDateTime time when time.Day > DateTime.DaysInMonth((time.Year % 400) + 400, time.Month) => null,
        MySqlDateTime time =>
            WideTime.OfDate(time.Year, time.Month, time.Day)
                + new TimeSpan(0, time.Hour, time.Minute, time.Second, 0, time.Microsecond),
        var year and (short or int) => WideTime.OfDate(Convert.ToInt32(year, CultureInfo.InvariantCulture), 1, 1),
        _ => base.ReadTime(reader, ordinal),
    };

    public override string? ReadInvalidTime(DbDataReader reader, int ordinal)
    {
        if (reader.GetValue(ordinal) is not MySqlDateTime time)
        {
            return null;
        }

        return string.Create(
            CultureInfo.InvariantCulture,
            $"{time.Year:0000}-{time.Month:00}-{time.Day:00} {time.Hour:00}:{time.Minute:00}:{time.Second:00}.{time.Microsecond:000000}");
    }

    /// <remarks>
    /// Most SQL modes refuse to compare a time with an invalid date, so the two are compared as texts.
    /// </remarks>
    public override string FormatTime(string time) =>
        $"CONCAT({time}, SUBSTRING('0000-00-00 00:00:00.000000', CHAR_LENGTH({time}) + 1))";

    /// <remarks>An invalid date, such as 30 February, counts as a missing timestamp.</remarks>
    public override string HasNoTime(Column column) =>
        $"TO_DAYS({TimeIn(column)}) IS NULL OR DAY({TimeIn(column)}) > DAY(LAST_DAY({TimeIn(column)}))";

    /// <remarks>
    /// If the columns mix DATETIME and TIMESTAMP, they are compared in the server's local time, which a DATETIME
    /// usually holds.
    /// </remarks>
    public override IReadOnlyList<Column> Align(IReadOnlyList<Column> times)
    {
        if (times.All(column => IsTimestampType(column.Type)))
        {
            return times;
        }

        return [.. times.Select(ConvertToLocalTime)];

        Column ConvertToLocalTime(Column column)
        {
            if (!IsTimestampType(column.Type))
            {
                return column;
            }

            return column with { Type = LocalTime, Formula = ToServerLocalTime(Quote(column.Name)) };
        }
    }

    /// <remarks>
    /// The time is truncated to whole seconds. Otherwise a row written later in the same second would have the
    /// timestamp of rows already read, and be missed. The default is the server's local time, which most DATETIME
    /// columns hold. A time ahead of the column would make each query read the second that is still being written.
    /// </remarks>
    public override string Now(string columnType, TimeSpan delay, TimeZoneInfo? zone, bool isEarly)
    {
        var now = GetClockSql(columnType, zone, isEarly);
        if (delay == TimeSpan.Zero)
        {
            return now;
        }

        return string.Create(
            CultureInfo.InvariantCulture, $"({now} - INTERVAL {(long)delay.TotalMicroseconds} MICROSECOND)");
    }

    public override string? ColumnFor(Schema schema, bool isKey, bool hasMicroseconds) =>
        (schema.Name, schema.Type) switch
        {
            (LogicalTypes.Decimal, _) => string.Create(
                CultureInfo.InvariantCulture, $"DECIMAL(65,{Math.Min(LogicalTypes.ScaleOf(schema), 38)})"),
            (LogicalTypes.Date, _) => "DATE",
            (LogicalTypes.Time, _) => hasMicroseconds ? "TIME(6)" : "TIME(3)",
            (LogicalTypes.Timestamp, _) => hasMicroseconds ? "DATETIME(6)" : "DATETIME(3)",
            (_, SchemaType.Int8) => "TINYINT",
            (_, SchemaType.Int16) => "SMALLINT",
            (_, SchemaType.Int32) => "INT",
            (_, SchemaType.Int64) => "BIGINT",
            (_, SchemaType.Float32) => "FLOAT",
            (_, SchemaType.Float64) => "DOUBLE",
            (_, SchemaType.Boolean) => "TINYINT",

            // Key columns need a maximum length to be indexed.
            (_, SchemaType.String) => isKey ? "VARCHAR(255)" : "LONGTEXT",
            (_, SchemaType.Bytes) => isKey ? "VARBINARY(255)" : "LONGBLOB",
            _ => null,
        };

    public override string Upsert(
        string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values)
    {
        // The clause needs at least one assignment.
        var updatedColumns = others.Count > 0 ? others : keys;
        var assignments = string.Join(", ", updatedColumns.Select(column => $"{column} = VALUES({column})"));
        return $"{Insert(table, keys.Concat(others), values)} ON DUPLICATE KEY UPDATE {assignments}";
    }

    public override string? WriteTime(WideTime time, TimeSpan? offset)
    {
        if (time.Year is < 0 or > 9999)
        {
            return null;
        }

        var timeFormat = offset is null ? "" : " HH:mm:ss.ffffff";
        return time.ToString(timeFormat);
    }

    public override bool IsTransient(Exception error) => MySqlErrors.IsTemporary(error) || base.IsTransient(error);

    public override bool IsDataError(DbException error) => MySqlErrors.IsDataError(error);

    /// <remarks>
    /// The MyISAM, Aria and MEMORY engines are not transactional. A view has no engine, and is assumed to be
    /// transactional.
    /// </remarks>
    public override async Task<bool> HasTransactionsAsync(
        DbConnection connection, TableName table, CancellationToken cancellation)
    {
        await using var command = CommandAbout(table, connection, """
            SELECT 1 FROM information_schema.TABLES JOIN information_schema.ENGINES USING (ENGINE)
            WHERE TABLE_SCHEMA = COALESCE(@catalog, @schema, DATABASE()) AND TABLE_NAME = @name AND TRANSACTIONS <> 'YES'
            """);
        return await command.ExecuteScalarAsync(cancellation) is null;
    }

    public override bool IsMissingTable(DbException error) =>
        error is MySqlException { ErrorCode: MySqlErrorCode.NoSuchTable };

    private static string GetClockSql(string columnType, TimeZoneInfo? zone, bool isEarly)
    {
        if (IsTimestampType(columnType))
        {
            return "UTC_TIMESTAMP";
        }

        var local = ToServerLocalTime("UTC_TIMESTAMP");
        if (columnType == LocalTime)
        {
            return local;
        }

        if (zone is null)
        {
            return isEarly ? $"CAST(LEAST({local}, UTC_TIMESTAMP) AS DATETIME)" : local;
        }

        var offsetMinutes = (int)zone.GetUtcOffset(DateTime.UtcNow).TotalMinutes;
        return string.Create(CultureInfo.InvariantCulture, $"(UTC_TIMESTAMP + INTERVAL {offsetMinutes} MINUTE)");
    }

    private static bool IsTimestampType(string columnType) => TypeName.Parse(columnType).Word == "timestamp";

    private static bool IsTrue(string value) => value.Equals("true", StringComparison.OrdinalIgnoreCase);

    private static uint ParseTimeoutSeconds(string name, string milliseconds)
    {
        if (!uint.TryParse(milliseconds, NumberStyles.None, CultureInfo.InvariantCulture, out var value))
        {
            throw new ConfigException($"'{milliseconds}' is no number for '{name}' in the connection URL.");
        }

        return (uint)Math.Ceiling(value / 1000.0);
    }

    private static MySqlSslMode ParseSslMode(string value) => value.Replace("-", "_").ToLowerInvariant() switch
    {
        "disabled" or "disable" => MySqlSslMode.None,
        "preferred" => MySqlSslMode.Preferred,
        "required" or "trust" => MySqlSslMode.Required,
        "verify_ca" => MySqlSslMode.VerifyCA,
        "verify_identity" or "verify_full" => MySqlSslMode.VerifyFull,
        _ => throw new ConfigException($"'{value}' is no sslMode for the connection URL."),
    };
}
