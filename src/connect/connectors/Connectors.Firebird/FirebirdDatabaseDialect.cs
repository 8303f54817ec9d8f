using System.Data.Common;
using System.Globalization;
using FirebirdSql.Data.FirebirdClient;
using FirebirdSql.Data.Types;
using Milena.Connect.Api;
using Milena.Connect.Api.Databases;

namespace Milena.Connectors.Firebird;

/// <summary>A Firebird server of version 3.0.4 or later.</summary>
/// <remarks>
/// The ADO.NET provider's <c>GetSchema</c> needs the en-US culture, which is not available in this process. The dialect
/// therefore queries the system tables directly.
/// </remarks>
public sealed class FirebirdDatabaseDialect : DatabaseDialect
{
    private const int UnknownTableErrorCode = 335544580;
    private const int MaxPrecision = 18;

    /// <summary>
    /// The scale of a new decimal column if the value's scale is unlimited or exceeds <see cref="MaxPrecision"/>.
    /// </summary>
    private const int FallbackScale = 6;

    /// <summary>
    /// Network errors, a database or connection that was shut down, deadlocks, lock conflicts and their timeout.
    /// </summary>
    private static readonly HashSet<int> TransientErrors =
        [335544721, 335544726, 335544727, 335544741, 335544528, 335544856, 335544336, 335544345, 335544451, 335544510];

    public override string Name => "Firebird";

    public override IReadOnlyList<string> Schemes => ["firebirdsql", "firebird"];

    public override DbProviderFactory Factory => FirebirdClientFactory.Instance;

    public override bool FoldsToCapitals => true;

    public override string ClockSql => "SELECT LOCALTIMESTAMP FROM RDB$DATABASE";

    public override string TablesSql =>
        """
        SELECT NULL, NULL, TRIM(TRAILING FROM RDB$RELATION_NAME), TRIM(IIF(RDB$VIEW_BLR IS NULL, 'TABLE', 'VIEW')), 0
        FROM RDB$RELATIONS WHERE COALESCE(RDB$SYSTEM_FLAG, 0) = 0 ORDER BY 3
        """;

    public override string ColumnsSql =>
        """
        SELECT TRIM(TRAILING FROM c.RDB$FIELD_NAME),
          TRIM(CASE
            WHEN f.RDB$FIELD_TYPE IN (7, 8, 16, 26) AND (f.RDB$FIELD_SUB_TYPE > 0 OR f.RDB$FIELD_SCALE < 0)
              THEN 'decimal(' || COALESCE(NULLIF(f.RDB$FIELD_PRECISION, 0), 18) || ',' || (-f.RDB$FIELD_SCALE) || ')'
            WHEN f.RDB$FIELD_TYPE IN (14, 37) AND f.RDB$CHARACTER_SET_ID = 1 THEN 'varbinary(' || f.RDB$FIELD_LENGTH || ')'
            WHEN f.RDB$FIELD_TYPE IN (14, 37) THEN 'varchar(' || COALESCE(f.RDB$CHARACTER_LENGTH, f.RDB$FIELD_LENGTH) || ')'
            WHEN f.RDB$FIELD_TYPE = 261 THEN IIF(f.RDB$FIELD_SUB_TYPE = 1, 'blob sub_type text', 'blob')
            ELSE DECODE(f.RDB$FIELD_TYPE, 7, 'smallint', 8, 'integer', 16, 'bigint', 26, 'int128', 10, 'float', 27, 'double precision',
              24, 'decfloat', 25, 'decfloat', 12, 'date', 13, 'time', 28, 'time with time zone', 35, 'timestamp',
              29, 'timestamp with time zone', 23, 'boolean', 'other')
          END) || TRIM(IIF(f.RDB$DIMENSIONS > 0, '[]', '')),
          COALESCE(c.RDB$NULL_FLAG, f.RDB$NULL_FLAG, 0) = 0,
          EXISTS (
            SELECT 1 FROM RDB$RELATION_CONSTRAINTS k JOIN RDB$INDEX_SEGMENTS s ON s.RDB$INDEX_NAME = k.RDB$INDEX_NAME
            WHERE k.RDB$RELATION_NAME = c.RDB$RELATION_NAME AND k.RDB$CONSTRAINT_TYPE = 'PRIMARY KEY' AND s.RDB$FIELD_NAME = c.RDB$FIELD_NAME),
          c.RDB$IDENTITY_TYPE IS NOT NULL, FALSE
        FROM RDB$RELATION_FIELDS c JOIN RDB$FIELDS f ON f.RDB$FIELD_NAME = c.RDB$FIELD_SOURCE
        WHERE c.RDB$RELATION_NAME = CAST(@name AS VARCHAR(300))
        ORDER BY c.RDB$FIELD_POSITION
        """;

    /// <remarks>
    /// The security class identifies the table: Firebird reuses a dropped table's ID, but never its security class.
    /// </remarks>
    public override string TableIdSql =>
        "SELECT TRIM(RDB$SECURITY_CLASS) FROM RDB$RELATIONS WHERE RDB$RELATION_NAME = CAST(@name AS VARCHAR(300))";

    /// <remarks>Takes <c>//host:port/database</c>, and the older form <c>host/port:database</c>.</remarks>
    public override void SetAddress(DbConnectionStringBuilder connection, DatabaseUrl url)
    {
        if (!url.Address.StartsWith('/') && url.Address.Split(':', 2) is [var server, var path])
        {
            if (server.ToLowerInvariant() is "embedded" or "native" or "local")
            {
                throw new ConfigException("Firebird is reached over TCP: jdbc:firebirdsql://host:3050/database.");
            }

            url = new DatabaseUrl($"//{server.Replace('/', ':')}/{path}");
        }

        var builder = (FbConnectionStringBuilder)connection;
        var (host, port, database) = url.ToServer();
        builder.DataSource = host;
        builder.Database = database;
        builder.Port = port ?? builder.Port;
        builder.Charset = "UTF8";
    }

    public override bool TrySetProperty(DbConnectionStringBuilder connection, string name, string value)
    {
        var builder = (FbConnectionStringBuilder)connection;
        switch (name.ToLowerInvariant())
        {
            case "rolename" or "sql_role_name":
                builder.Role = value;
                return true;
            case "encoding" or "lc_ctype":
                builder.Charset = value;
                return true;
            case "wirecrypt":
                builder.WireCrypt = Enum.Parse<FbWireCrypt>(value, ignoreCase: true);
                return true;
            default:
                return false;
        }
    }

    public override void Complete(DbConnectionStringBuilder connection, string? user, string? password)
    {
        var builder = (FbConnectionStringBuilder)connection;
        builder.UserID = user ?? builder.UserID;
        builder.Password = password ?? builder.Password;
        builder.Pooling = false;
    }

    public override ColumnType? Classify(TypeName type) => type.Name switch
    {
        "float" => ColumnKind.Float32,
        "int128" => new ColumnType(ColumnKind.Decimal, 39),
        "decfloat" => new ColumnType(ColumnKind.Decimal, 0, ColumnType.ScaleWithoutLimit),
        _ => null,
    };

    public override string? ColumnFor(ColumnType type, bool isKey) => type.Kind switch
    {
        ColumnKind.Float32 => "FLOAT",
        ColumnKind.Decimal => FormatDecimalType(type),
        ColumnKind.String => isKey ? "VARCHAR(250) CHARACTER SET UTF8" : "BLOB SUB_TYPE TEXT CHARACTER SET UTF8",
        ColumnKind.Bytes => isKey ? "VARCHAR(250) CHARACTER SET OCTETS" : "BLOB",
        ColumnKind.Time => "TIME",
        ColumnKind.Timestamp => "TIMESTAMP",
        _ => null,
    };

    public override string Select(string column, TypeName type) => type switch
    {
        // The provider reads any 16-byte binary column as a GUID. Widening the column to 17 bytes prevents that.
        { Name: "varbinary", First: 16 } => $"CAST({column} AS VARCHAR(17) CHARACTER SET OCTETS)",
        { Name: "int128" or "decfloat" or "time with time zone" }
            or { Name: "decimal" or "numeric", First: > MaxPrecision } =>
            $"CAST({column} AS VARCHAR(80))",
        { Name: "timestamp with time zone" } =>
            $"CAST(SUBSTRING(CAST({column} AT TIME ZONE '+00:00' AS VARCHAR(80)) FROM 1 FOR 24) AS TIMESTAMP)",
        _ => column,
    };

    public override string Upsert(
        string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values) =>
        $"UPDATE OR INSERT INTO {table} ({string.Join(", ", keys.Concat(others))}) VALUES ({string.Join(", ", values)})"
        + $" MATCHING ({string.Join(", ", keys)})";

    public override void SetValue(DbParameter parameter, object? value, TypeName type, ColumnKind kind)
    {
        base.SetValue(parameter, value, type, kind);
        parameter.Value = (value, parameter.Value) switch
        {
            (_, DateTimeOffset moment) => new FbZonedDateTime(moment.UtcDateTime, "UTC"),

            // Round to the column's scale, because the provider would truncate the extra decimal places.
            (BigDecimal number, _) when type is { First: <= MaxPrecision, Second: { } scale } =>
                decimal.Round((decimal)number, scale, MidpointRounding.AwayFromZero),
            (BigDecimal, string) => throw new DataException("Firebird's provider writes at most 28 digits."),
            (_, var other) => other,
        };
    }

    public override bool IsPassing(DbException error) => GetErrorCodes(error).Any(TransientErrors.Contains);

    /// <remarks>SQLSTATE class 22 is a data exception, and class 23 a constraint violation.</remarks>
    public override bool IsDataError(DbException error) => error is FbException { SQLSTATE: ['2', '2' or '3', ..] };

    public override bool IsMissingTable(DbException error) => GetErrorCodes(error).Contains(UnknownTableErrorCode);

    private static string FormatDecimalType(ColumnType type)
    {
        var scale = type.Scale > MaxPrecision ? FallbackScale : type.Scale;
        return string.Create(CultureInfo.InvariantCulture, $"DECIMAL({MaxPrecision},{scale})");
    }

    private static IEnumerable<int> GetErrorCodes(DbException error)
    {
        if (error is not FbException firebirdError)
        {
            return [];
        }

        return firebirdError.Errors.Select(detail => detail.Number).Append(firebirdError.ErrorCode);
    }
}
