using System.Data;
using System.Data.Common;
using System.Globalization;
using Microsoft.Data.SqlClient;
using Milena.Connect.Common;
using SchemaType = Milena.Connect.Api.SchemaType;

namespace Milena.Connectors.Jdbc;

internal sealed class SqlServerDialect : Dialect
{
    /// <summary>The type name that this dialect uses for all user-defined CLR types.</summary>
    private const string AssemblyType = "assembly";

    public override string Name => "SQL Server";

    public override DbProviderFactory Factory => SqlClientFactory.Instance;

    public override bool KnowsNullsOfQueries => true;

    public override string? Needs => SqlServerErrors.GlobalizationAdvice;

    protected override (char Open, char Close) Quotes => ('[', ']');

    protected override string TablesSql =>
        """
        SELECT DB_NAME(), s.name, o.name, CASE o.type WHEN 'U' THEN 'TABLE' ELSE 'VIEW' END, CASE WHEN s.name = SCHEMA_NAME() THEN 0 ELSE 1 END
        FROM sys.objects o JOIN sys.schemas s ON s.schema_id = o.schema_id
        WHERE o.type IN ('U', 'V') AND o.is_ms_shipped = 0
        ORDER BY s.name, o.name
        """;

    protected override string IncarnationSql => "SELECT OBJECT_ID(@whole)";

    /// <remarks>
    /// CLR types, including the spatial ones, have no system type. Their columns are reported as nullable, because a
    /// topic whose schema began without these columns accepts only optional new fields. The query checks the catalog
    /// because OBJECT_ID also resolves tables in other databases, whose ids refer to unrelated tables in this one.
    /// </remarks>
    protected override string ColumnsSql =>
        $"""
        SELECT c.name,
          CASE WHEN t.name IN ('decimal', 'numeric') THEN CONCAT(t.name, '(', c.precision, ',', c.scale, ')') WHEN t.name IS NOT NULL THEN t.name
            WHEN u.name IN ('geography', 'geometry', 'hierarchyid') THEN u.name ELSE '{AssemblyType}' END,
          CASE WHEN t.name IS NULL THEN 1 ELSE c.is_nullable END, CASE WHEN k.column_id IS NULL THEN 0 ELSE 1 END,
          c.is_identity, 0, CAST(COLLATIONPROPERTY(c.collation_name, 'CodePage') AS int)
        FROM sys.columns c
          LEFT JOIN sys.types t ON t.user_type_id = c.system_type_id
          LEFT JOIN sys.types u ON u.user_type_id = c.user_type_id
          LEFT JOIN (
            SELECT x.object_id, x.column_id FROM sys.indexes i JOIN sys.index_columns x ON x.object_id = i.object_id AND x.index_id = i.index_id
            WHERE i.is_primary_key = 1
          ) k ON k.object_id = c.object_id AND k.column_id = c.column_id
        WHERE c.object_id = OBJECT_ID(@whole) AND (@catalog IS NULL OR DB_ID(@catalog) = DB_ID())
        ORDER BY c.column_id
        """;

    public override DbConnectionStringBuilder BuildConnection(JdbcUrl url, ICollection<string> ignored)
    {
        var connection = new SqlConnectionStringBuilder
        {
            DataSource = FormatDataSource(url),
            InitialCatalog = url.Database ?? ""
        };
        foreach (var (property, value) in url.Properties)
        {
            switch (property.ToLowerInvariant())
            {
                case "databasename" or "database" or "servername" or "portnumber" or "instancename":
                    break;
                case "user" or "username":
                    connection.UserID = value;
                    break;
                case "password":
                    connection.Password = value;
                    break;
                case "encrypt":
                    if (!SqlConnectionEncryptOption.TryParse(value, out var encrypt))
                    {
                        throw new ConfigException(
                            $"'{property}' in the connection URL may be true, false or strict, and not '{value}'.");
                    }

                    connection.Encrypt = encrypt;
                    break;
                case "trustservercertificate":
                    connection.TrustServerCertificate = value.Equals("true", StringComparison.OrdinalIgnoreCase);
                    break;
                case "hostnameincertificate":
                    connection.HostNameInCertificate = value;
                    break;
                case "integratedsecurity":
                    connection.IntegratedSecurity = value.Equals("true", StringComparison.OrdinalIgnoreCase);
                    break;
                case "applicationname":
                    connection.ApplicationName = value;
                    break;
                case "applicationintent":
                    var isReadOnly = value.Equals("ReadOnly", StringComparison.OrdinalIgnoreCase);
                    connection.ApplicationIntent = isReadOnly
                        ? ApplicationIntent.ReadOnly
                        : ApplicationIntent.ReadWrite;
                    break;
                case "multisubnetfailover":
                    connection.MultiSubnetFailover = value.Equals("true", StringComparison.OrdinalIgnoreCase);
                    break;
                case "logintimeout":
                    if (!int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds))
                    {
                        throw new ConfigException($"'{value}' is no number for '{property}' in the connection URL.");
                    }

                    connection.ConnectTimeout = seconds;
                    break;
                default:
                    ignored.Add(property);
                    break;
            }
        }

        return connection;
    }

    public override DbConnectionStringBuilder BuildConnection(string text) => new SqlConnectionStringBuilder(text);

    public override void Complete(DbConnectionStringBuilder connection, string? user, string? password)
    {
        var builder = (SqlConnectionStringBuilder)connection;
        builder.UserID = user ?? builder.UserID;
        builder.Password = password ?? builder.Password;
        builder.Pooling = false;
        builder.CommandTimeout = 0;
        if (!builder.ShouldSerialize("Multi Subnet Failover"))
        {
            // The driver's default is true, which a failover partner does not allow.
            builder.MultiSubnetFailover = false;
        }

        // Vectors of half precision then arrive as text.
        builder.VectorTypeSupport = SqlVectorTypeSupport.V1;
    }

    public override string Describe(DbConnectionStringBuilder connection)
    {
        var builder = (SqlConnectionStringBuilder)connection;
        return $"{Name} at {builder.DataSource}/{builder.InitialCatalog}";
    }

    /// <remarks>
    /// A server may disable affected-row counts for all sessions, but <see cref="OffsetTable"/> relies on those counts.
    /// </remarks>
    public override string? BeforeWriting(JdbcUrl? url) => "SET NOCOUNT OFF";

    public override string? SetIsolation(string level) => $"SET TRANSACTION ISOLATION LEVEL {level}";

    /// <remarks>The driver qualifies a CLR type with its database and schema: <c>shop.sys.geography</c>.</remarks>
    public override string TypeOf(DbColumn column) => base.TypeOf(column).Split('.') switch
    {
        [.., "sys", var name] => name,
        [var name] => name,
        _ => AssemblyType,
    };

    /// <remarks>
    /// Converts CLR types on the server, because the driver would need their assemblies to read them.
    /// </remarks>
    public override string Select(Column column) => column.Type switch
    {
        "geography" or "geometry" or "hierarchyid" => $"{base.Select(column)}.ToString()",
        AssemblyType => $"CAST({base.Select(column)} AS varbinary(max))",
        _ => base.Select(column),
    };

    public override int? GetFractionDigits(TypeName type) => type.Name switch
    {
        "smalldatetime" => 0,
        "datetime" => 3,
        _ => null,
    };

    /// <summary>A datetime counts in steps of 1/300 of a second.</summary>
    public override bool RoundsMilliseconds(TypeName type, Int128 ticks) =>
        type.Name == "datetime" && (int)(ticks / TimeSpan.TicksPerMillisecond % 10) is not (0 or 3 or 7);

    public override bool MayReplaceLetters(TypeName type) => type.Name is "char" or "varchar" or "text";

    public override ColumnType Classify(TypeName type) => type.Name switch
    {
        "bit" => ColumnKind.Int8,
        "tinyint" => ColumnKind.Int16,
        "smallint" => ColumnKind.Int16,
        "int" => ColumnKind.Int32,
        "bigint" => ColumnKind.Int64,
        "real" => ColumnKind.Float32,
        "float" => ColumnKind.Float64,
        "decimal" or "numeric" => ColumnType.Decimal(type),
        "money" => new ColumnType(ColumnKind.Decimal, Precision: 19, Scale: 4),
        "smallmoney" => new ColumnType(ColumnKind.Decimal, Precision: 10, Scale: 4),
        "date" => ColumnKind.Date,
        "time" => ColumnKind.Time,
        "datetime" or "datetime2" or "smalldatetime" => ColumnKind.Timestamp,
        "datetimeoffset" => ColumnKind.Moment,
        "binary" or "varbinary" or "image" or "timestamp" or "rowversion" or AssemblyType => ColumnKind.Bytes,
        _ => ColumnKind.String,
    };

    public override string ReadNumber(DbDataReader reader, int ordinal)
    {
        if (reader.GetFieldType(ordinal) == typeof(decimal)
            && reader.GetProviderSpecificValue(ordinal) is System.Data.SqlTypes.SqlDecimal number)
        {
            return number.ToString();
        }

        return base.ReadNumber(reader, ordinal);
    }

    public override string Now(string columnType, TimeSpan delay, TimeZoneInfo? zone, bool isEarly)
    {
        var hasOffset = HasOffset(columnType);
        var now = hasOffset ? "SYSDATETIMEOFFSET()" : GetLocalClockSql(zone);
        var type = hasOffset ? "datetimeoffset(0)" : "datetime2(0)";

        // A smalldatetime is rounded to minutes, so a row may get a time from half a minute before it was written.
        if (columnType == "smalldatetime")
        {
            delay += TimeSpan.FromSeconds(30);
        }

        // Truncate to whole seconds, because a column may store only seconds: a row written later in the same second
        // would have the timestamp of rows already read, and be missed. CAST rounds, so subtract 500 ms first.
        return string.Create(
            CultureInfo.InvariantCulture,
            $"CAST(DATEADD(second, -{(long)delay.TotalSeconds}, DATEADD(millisecond, -{delay.Milliseconds + 500}, {now})) AS {type})");
    }

    public override void SetTime(DbParameter parameter, WideTime time, string columnType)
    {
        if (HasOffset(columnType))
        {
            parameter.DbType = DbType.DateTimeOffset;
            parameter.Value = new DateTimeOffset(time.Clamped);
            return;
        }

        // The old type datetime counts in 1/300 s. A more precise parameter would never equal the column's value.
        parameter.DbType = columnType == "datetime" ? DbType.DateTime : DbType.DateTime2;
        parameter.Value = time.Clamped;
    }

    public override string Limit(int rows) =>
        string.Create(CultureInfo.InvariantCulture, $" OFFSET 0 ROWS FETCH NEXT {rows} ROWS ONLY");

    public override string? ColumnFor(Schema schema, bool isKey, bool hasMicroseconds) =>
        (schema.Name, schema.Type) switch
        {
            (LogicalTypes.Decimal, _) => string.Create(
                CultureInfo.InvariantCulture, $"decimal(38,{Math.Min(LogicalTypes.ScaleOf(schema), 38)})"),
            (LogicalTypes.Date, _) => "date",
            (LogicalTypes.Time, _) => "time",
            (LogicalTypes.Timestamp, _) => "datetime2",

            // SQL Server's tinyint is unsigned, so Int8 needs smallint too.
            (_, SchemaType.Int8 or SchemaType.Int16) => "smallint",
            (_, SchemaType.Int32) => "int",
            (_, SchemaType.Int64) => "bigint",
            (_, SchemaType.Float32) => "real",
            (_, SchemaType.Float64) => "float",
            (_, SchemaType.Boolean) => "bit",

            // An index key is limited to 900 bytes. The usual collations ignore case, so an upsert of "A" would
            // overwrite the row of "a".
            (_, SchemaType.String) => isKey ? "nvarchar(450) COLLATE Latin1_General_100_BIN2" : "nvarchar(max)",
            (_, SchemaType.Bytes) => isKey ? "varbinary(900)" : "varbinary(max)",
            _ => null,
        };

    public override string Upsert(
        string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values)
    {
        var columns = keys.Concat(others).ToList();
        var selectList = string.Join(", ", columns.Zip(values, (column, value) => $"{value} AS {column}"));
        var keyCondition = string.Join(" AND ", keys.Select(column => $"target.{column} = incoming.{column}"));
        var assignments = string.Join(", ", others.Select(column => $"{column} = incoming.{column}"));
        var update = others.Count == 0 ? "" : $" WHEN MATCHED THEN UPDATE SET {assignments}";
        var incomingValues = string.Join(", ", columns.Select(column => "incoming." + column));

        // Without the lock, two writers may both find no row and insert it.
        return $"MERGE INTO {table} WITH (HOLDLOCK) AS target"
            + $" USING (SELECT {selectList}) AS incoming"
            + $" ON ({keyCondition}){update}"
            + $" WHEN NOT MATCHED THEN INSERT ({string.Join(", ", columns)})"
            + $" VALUES ({incomingValues});";
    }

    public override void SetValue(DbParameter parameter, Schema schema, object? value)
    {
        base.SetValue(parameter, schema, value);
        if (value is DateTimeOffset moment)
        {
            // A column without a time zone stores the value's local time.
            parameter.DbType = DbType.DateTimeOffset;
            parameter.Value = moment;
        }
        else if (schema is { Type: SchemaType.Bytes, Name: not LogicalTypes.Decimal })
        {
            // An untyped null is sent as a string, which SQL Server does not convert to binary.
            parameter.DbType = DbType.Binary;
        }
    }

    public override bool IsTransient(Exception error) => SqlExceptions.IsTransient(error) || base.IsTransient(error);

    public override bool IsDataError(DbException error) => SqlExceptions.IsDataError(error);

    public override bool IsMissingTable(DbException error) =>
        error is SqlException { Number: SqlServerErrors.InvalidObjectName };

    protected override Column ReadColumn(DbDataReader reader)
    {
        const int CodePageOrdinal = 6;

        int? codePage = reader.IsDBNull(CodePageOrdinal) ? null : reader.GetInt32(CodePageOrdinal);
        return base.ReadColumn(reader) with { CodePage = codePage };
    }

    /// <summary>Formats the server as <c>host\instance,port</c>. The instance and the port are optional.</summary>
    private static string FormatDataSource(JdbcUrl url)
    {
        var host = url.Hosts[0];
        var server = host.Name;
        if (url.Properties.TryGetValue("instanceName", out var instance) && !server.Contains('\\'))
        {
            server += $"\\{instance}";
        }

        var port = url.Properties.GetValueOrDefault("portNumber");
        if (port is null && host.Port != 0)
        {
            port = host.Port.ToString(CultureInfo.InvariantCulture);
        }

        return port is null ? server : $"{server},{port}";
    }

    private static string GetLocalClockSql(TimeZoneInfo? zone)
    {
        if (zone is null)
        {
            return "SYSDATETIME()";
        }

        var offsetMinutes = (int)zone.GetUtcOffset(DateTime.UtcNow).TotalMinutes;
        return string.Create(CultureInfo.InvariantCulture, $"DATEADD(minute, {offsetMinutes}, SYSUTCDATETIME())");
    }

    private bool HasOffset(string columnType) => Classify(TypeName.Parse(columnType)).Kind == ColumnKind.Moment;
}
