using System.Data.Common;
using System.Globalization;
using Milena.Connect.Api;
using Milena.Connect.Api.Databases;
using Oracle.ManagedDataAccess.Client;
using Oracle.ManagedDataAccess.Types;

namespace Milena.Connectors.Oracle;

/// <summary>Oracle Database 19c or later, through Oracle's managed provider.</summary>
public sealed class OracleDatabaseDialect : DatabaseDialect
{
    private const int NoSuchTable = 942;

    /// <summary>
    /// The scale used for a NUMBER without a declared scale. Confluent's connector uses the same value.
    /// </summary>
    private const int UndeclaredScale = 127;

    /// <summary>A FLOAT is a decimal number, but declares its precision in bits.</summary>
    private const double DigitsPerBit = 0.30103;

    private const string Owner = "COALESCE(@schema, SYS_CONTEXT('USERENV', 'CURRENT_SCHEMA'))";

    private static readonly HashSet<int> TransientErrors =
    [
        // A lock or a deadlock, a snapshot that is too old, and a table that was truncated or moved under a query.
        54, 60, 1555, 4021, 8103, 30006,

        // The server is out of sessions or space, is read-only, or cannot read a file.
        18, 20, 257, 372, 376, 1115, 1536, 1653, 1654, 1688, 1691, 16000, 30036,

        // The session was ended, or the instance is starting or stopping.
        22, 28, 31, 45, 603, 609, 1012, 1033, 1034, 1035, 1089, 1090, 1092, 1109, 2396, 25408,

        // The connection is lost.
        3113, 3114, 3135, 12153, 12537, 12547, 12570, 12571, 12583,

        // The listener does not respond, or has no service yet.
        12170, 12514, 12516, 12518, 12519, 12520, 12528, 12541, 12543, 12545, 12757, 50000, 50201,
    ];

    public override string Name => "Oracle";

    public override IReadOnlyList<string> Schemes => ["oracle"];

    public override DbProviderFactory Factory => OracleClientFactory.Instance;

    public override (char Open, char Close)? Quotes => ('"', '"');

    public override char? ParameterMarker => ':';

    public override bool FoldsToCapitals => true;

    public override bool StoresEmptyAsNull => true;

    /// <remarks>
    /// Fixes the decimal separator. Numbers are read and written as strings, because Oracle supports 40 digits and
    /// .NET's decimal only 28.
    /// </remarks>
    public override IReadOnlyList<string> SessionSql => ["ALTER SESSION SET NLS_NUMERIC_CHARACTERS = '.,'"];

    public override string ClockSql => "SELECT SYSDATE FROM DUAL";

    public override string TablesSql =>
        """
        SELECT NULL, o.OWNER, o.OBJECT_NAME, o.OBJECT_TYPE, CASE WHEN o.OWNER = SYS_CONTEXT('USERENV', 'CURRENT_SCHEMA') THEN 0 ELSE 1 END
        FROM ALL_OBJECTS o JOIN ALL_USERS u ON u.USERNAME = o.OWNER
        WHERE o.OBJECT_TYPE IN ('TABLE', 'VIEW') AND o.ORACLE_MAINTAINED = 'N' AND o.SECONDARY = 'N' AND o.GENERATED = 'N' AND o.TEMPORARY = 'N'
          AND (u.ORACLE_MAINTAINED = 'N' OR o.OWNER = SYS_CONTEXT('USERENV', 'CURRENT_SCHEMA')) AND o.OBJECT_NAME NOT LIKE 'BIN$%'
        ORDER BY 2, 3
        """;

    /// <remarks>INTEGER is a NUMBER with the scale 0 and no precision.</remarks>
    public override string ColumnsSql =>
        $"""
        SELECT c.COLUMN_NAME,
          CASE WHEN c.DATA_TYPE = 'NUMBER' AND c.DATA_SCALE IS NOT NULL THEN 'NUMBER(' || NVL(c.DATA_PRECISION, 38) || ',' || c.DATA_SCALE || ')'
            WHEN c.DATA_TYPE = 'FLOAT' THEN 'FLOAT(' || NVL(c.DATA_PRECISION, 126) || ')'
            ELSE c.DATA_TYPE END,
          CASE WHEN c.NULLABLE = 'Y' THEN 1 ELSE 0 END,
          CASE WHEN EXISTS (
            SELECT 1 FROM ALL_CONSTRAINTS k JOIN ALL_CONS_COLUMNS p ON p.OWNER = k.OWNER AND p.CONSTRAINT_NAME = k.CONSTRAINT_NAME
            WHERE k.OWNER = c.OWNER AND k.TABLE_NAME = c.TABLE_NAME AND k.CONSTRAINT_TYPE = 'P' AND p.COLUMN_NAME = c.COLUMN_NAME) THEN 1 ELSE 0 END,
          CASE WHEN c.IDENTITY_COLUMN = 'YES' THEN 1 ELSE 0 END, 0
        FROM ALL_TAB_COLUMNS c
        WHERE c.OWNER = {Owner} AND c.TABLE_NAME = @name AND c.COLUMN_ID IS NOT NULL
        ORDER BY c.COLUMN_ID
        """;

    /// <remarks>Includes DATA_OBJECT_ID, which also changes when the table is truncated.</remarks>
    public override string TableIdSql =>
        "SELECT OBJECT_ID || '.' || DATA_OBJECT_ID FROM ALL_OBJECTS "
        + $"WHERE OWNER = {Owner} AND OBJECT_NAME = @name AND OBJECT_TYPE IN ('TABLE', 'VIEW')";

    public override void SetAddress(DbConnectionStringBuilder connection, DatabaseUrl url)
    {
        var oracle = (OracleConnectionStringBuilder)connection;
        var thin = ThinUrl.Parse(url.Address);
        oracle.DataSource = thin.DataSource;
        base.Complete(oracle, thin.User, thin.Password);
    }

    public override bool TrySetProperty(DbConnectionStringBuilder connection, string name, string value)
    {
        var key = name.ToLowerInvariant() switch
        {
            "tns_admin" or "oracle.net.tns_admin" => "TNS_ADMIN",
            "wallet_location" or "oracle.net.wallet_location" => "WALLET_LOCATION",
            _ => name,
        };
        return base.TrySetProperty(connection, key, value);
    }

    /// <remarks>
    /// Tables report SQL's type names. Queries report the names of <see cref="OracleDbType"/>, which has six for
    /// NUMBER.
    /// </remarks>
    public override ColumnType? Classify(TypeName type) => type.Name switch
    {
        "number" or "float" or "decimal" or "int16" or "int32" or "int64" or "single" or "double" =>
            ClassifyNumber(type),
        "binary_float" or "binaryfloat" => ColumnKind.Float32,
        "binary_double" or "binarydouble" => ColumnKind.Float64,
        "date" => ColumnKind.Timestamp,
        "timestamp with time zone" or "timestamp with local time zone" or "timestamptz" or "timestampltz" =>
            ColumnKind.Moment,
        "raw" or "long raw" or "longraw" or "bfile" => ColumnKind.Bytes,
        "intervalym" or "intervalds" => ColumnKind.String,
        _ => null,
    };

    /// <remarks>
    /// With the default block size, a primary key is limited to 6398 bytes, and each character counts as four bytes.
    /// String keys are sized so that a primary key can have three of them.
    /// </remarks>
    public override string? ColumnFor(ColumnType type, bool isKey) => type.Kind switch
    {
        ColumnKind.Boolean => "NUMBER(1,0)",
        ColumnKind.Int8 => "NUMBER(3,0)",
        ColumnKind.Int16 => "NUMBER(5,0)",
        ColumnKind.Int32 => "NUMBER(10,0)",
        ColumnKind.Int64 => "NUMBER(19,0)",
        ColumnKind.Float32 => "BINARY_FLOAT",
        ColumnKind.Float64 => "BINARY_DOUBLE",
        ColumnKind.Decimal when type.Precision == 0 => "NUMBER",
        ColumnKind.Decimal => string.Create(CultureInfo.InvariantCulture, $"NUMBER(38,{type.Scale})"),
        ColumnKind.String => isKey ? "VARCHAR2(500 CHAR)" : "VARCHAR2(4000 CHAR)",
        ColumnKind.Bytes => isKey ? "RAW(1000)" : "BLOB",
        ColumnKind.Date => "DATE",
        _ => "TIMESTAMP(6)",
    };

    public override string Select(string column, TypeName type) => Classify(type)?.Kind switch
    {
        ColumnKind.Decimal => $"TO_CHAR({column}, 'TM9')",

        // Convert to UTC on the server, because the provider would otherwise need the rules of the value's time zone.
        ColumnKind.Moment => $"SYS_EXTRACT_UTC({column})",
        _ => type.Name.StartsWith("interval", StringComparison.Ordinal) ? $"TO_CHAR({column})" : column,
    };

    /// <remarks>
    /// A fetch size of -1 fetches whole values. Otherwise a LONG is empty or truncated, and each LOB needs an extra
    /// round trip.
    /// </remarks>
    public override void PrepareReading(DbCommand command)
    {
        var oracle = (OracleCommand)command;
        oracle.InitialLONGFetchSize = -1;
        oracle.InitialLOBFetchSize = -1;
    }

    public override string Upsert(
        string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values)
    {
        var row = string.Join(", ", values.Zip(keys.Concat(others), (value, column) => $"{value} {column}"));
        return Merge(table, $"(SELECT {row} FROM DUAL) incoming", keys, others);
    }

    /// <remarks>
    /// The parameter gets the column's own type. Otherwise Oracle converts the column, and cannot use its index.
    /// </remarks>
    public override void SetValue(DbParameter parameter, object? value, TypeName type, ColumnKind kind)
    {
        var oracle = (OracleParameter)parameter;
        if (value is BigDecimal number)
        {
            oracle.Value = FormatNumber(number, type);
        }
        else if (value is null or float or double)
        {
            oracle.Value = value ?? DBNull.Value;
        }
        else if (value is WideTime { FitsDateTime: true, Clamped: var utc } && kind == ColumnKind.Moment)
        {
            // The provider's own type states the offset, so that the session's time zone plays no part.
            var nanoseconds = (int)(utc.Ticks % TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick);
            oracle.Value = new OracleTimeStampTZ(
                utc.Year, utc.Month, utc.Day, utc.Hour, utc.Minute, utc.Second, nanoseconds, "+00:00");
        }
        else
        {
            var isEmpty = value is "" or byte[] { Length: 0 };
            base.SetValue(oracle, isEmpty ? null : value, type, kind);
        }

        oracle.OracleDbType = (kind, type.Name) switch
        {
            (_, "date") => OracleDbType.Date,
            (_, "clob" or "xmltype" or "json") => OracleDbType.Clob,
            (_, "nclob") => OracleDbType.NClob,
            (_, "blob") => OracleDbType.Blob,
            (_, "long") => OracleDbType.Long,
            (_, "long raw") => OracleDbType.LongRaw,
            (_, "char") => OracleDbType.Char,
            (_, "nchar") => OracleDbType.NChar,
            (_, "nvarchar2") => OracleDbType.NVarchar2,
            (ColumnKind.Boolean, _) => OracleDbType.Boolean,
            (ColumnKind.Float32, _) => OracleDbType.BinaryFloat,
            (ColumnKind.Float64, _) => OracleDbType.BinaryDouble,
            (ColumnKind.Bytes, _) => OracleDbType.Raw,
            (ColumnKind.Timestamp, _) => OracleDbType.TimeStamp,
            (ColumnKind.Moment, _) => OracleDbType.TimeStampTZ,
            _ => OracleDbType.Varchar2,
        };
    }

    public override bool IsPassing(DbException error) =>
        error is OracleException rejection && (rejection.IsRecoverable || TransientErrors.Contains(rejection.Number));

    /// <remarks>
    /// Violated constraints, values that are too large or of another type, and dates and times that cannot be parsed.
    /// </remarks>
    public override bool IsDataError(DbException error) => error is OracleException
    {
        Number: 1 or 1400 or 1402 or 1407 or 2290 or 2291 or 2292
            or 932 or 1401 or 1426 or 1438 or 1461 or 1465 or 1476 or 1722 or 12899
            or (>= 1830 and <= 1878),
    };

    public override bool IsMissingTable(DbException error) => error is OracleException { Number: NoSuchTable };

    private static ColumnType ClassifyNumber(TypeName type)
    {
        if (type is { First: { } precision, Second: { } scale } && scale is > -UndeclaredScale and < UndeclaredScale)
        {
            return new ColumnType(ColumnKind.Decimal, precision, scale);
        }

        return new ColumnType(ColumnKind.Decimal, 0, UndeclaredScale);
    }

    /// <exception cref="DataException">Oracle would silently round the number.</exception>
    private static string FormatNumber(BigDecimal number, TypeName type)
    {
        // A NUMBER has 20 pairs of digits, aligned at the decimal point. It is at least 1E-130, and below 1E126.
        var parts = number.ToString().TrimStart('-').Split('.');
        var fraction = parts.ElementAtOrDefault(1) ?? "";
        var digits = new string('0', parts[0].Length % 2) + parts[0] + fraction + new string('0', fraction.Length % 2);
        if (type is { Name: "float", First: { } bits })
        {
            var maxDigits = Math.Ceiling(bits * DigitsPerBit);
            if (digits.Trim('0').Length > maxDigits)
            {
                throw new DataException(
                    string.Create(CultureInfo.InvariantCulture, $"Oracle would round it to {maxDigits} digits."));
            }
        }

        // Pairs of zeros become blanks, so that trimming removes those at both ends.
        var pairs = digits.Chunk(2).Select(pair => pair is ['0', '0'] ? ' ' : 'x');
        var significantPairs = string.Concat(pairs).Trim().Length;
        if (significantPairs > 20 || fraction.Length > 130 || parts[0].Length > 126)
        {
            throw new DataException("Oracle has no number with so many digits.");
        }

        return number.ToString();
    }
}
