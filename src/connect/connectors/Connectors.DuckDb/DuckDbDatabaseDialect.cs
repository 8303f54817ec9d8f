using System.Data.Common;
using System.Globalization;
using DuckDB.NET.Data;
using Milena.Connect.Api;
using Milena.Connect.Api.Databases;

namespace Milena.Connectors.DuckDb;

/// <summary>DuckDB, which runs within the worker's process and keeps a database in one file.</summary>
public sealed class DuckDbDatabaseDialect : DatabaseDialect
{
    /// <summary>Unless the URL allows it, a query downloads no extension and reaches no other file.</summary>
    private static readonly string[] OffByDefault = ["autoinstall_known_extensions", "enable_external_access"];

    public override string Name => "DuckDB";

    public override IReadOnlyList<string> Schemes => ["duckdb"];

    public override DbProviderFactory Factory => DuckDBClientFactory.Instance;

    public override char? ParameterMarker => '$';

    public override bool LocksOthersOut => true;

    public override string TablesSql =>
        """
        SELECT NULL, table_schema, table_name, replace(table_type, 'BASE ', ''), CASE WHEN table_schema = current_schema() THEN 0 ELSE 1 END
        FROM information_schema.tables WHERE table_catalog = current_database() ORDER BY 2, 3
        """;

    /// <remarks>DuckDB's identifiers are case-insensitive, even when quoted.</remarks>
    public override string ColumnsSql =>
        """
        SELECT c.column_name, c.data_type, c.is_nullable, list_contains(k.constraint_column_names, c.column_name),
          c.column_default LIKE 'nextval(%', false
        FROM duckdb_columns() c
          LEFT JOIN duckdb_constraints() k
            ON k.database_oid = c.database_oid AND k.table_oid = c.table_oid AND k.constraint_type = 'PRIMARY KEY'
        WHERE c.database_name = current_database() AND lower(c.schema_name) = lower(coalesce(@schema, current_schema()))
          AND lower(c.table_name) = lower(@name)
        ORDER BY c.column_index
        """;

    public override void SetAddress(DbConnectionStringBuilder connection, DatabaseUrl url) =>
        ((DuckDBConnectionStringBuilder)connection).DataSource = url.Address;

    public override bool TrySetProperty(DbConnectionStringBuilder connection, string name, string value)
    {
        if (name == "duckdb.read_only")
        {
            name = "access_mode";
            value = bool.Parse(value) ? "READ_ONLY" : "AUTOMATIC";
        }

        // The builder refuses a name that is no setting of DuckDB.
        connection[name] = value;
        return true;
    }

    public override void Complete(DbConnectionStringBuilder connection, string? user, string? password)
    {
        var file = ((DuckDBConnectionStringBuilder)connection).DataSource;
        if (file.Length == 0 || file.StartsWith(":memory:", StringComparison.OrdinalIgnoreCase))
        {
            throw new ConfigException(
                "DuckDB needs a file, as in jdbc:duckdb:/data/shop.duckdb. A database in memory would end with each batch.");
        }

        // Normalize the path. Connections share an open database only if their paths are identical, and two separate
        // instances of one file would overwrite each other's data.
        var fileInfo = new FileInfo(file);
        connection.Remove("Data Source");
        var target = fileInfo.LinkTarget is null ? fileInfo : fileInfo.ResolveLinkTarget(returnFinalTarget: true)!;
        connection["DataSource"] = target.FullName;
        foreach (var setting in OffByDefault.Where(setting => !connection.ContainsKey(setting)))
        {
            connection[setting] = "false";
        }
    }

    /// <remarks>
    /// Accepts SQL's type names, which tables report, and the driver's type names, which queries report.
    /// </remarks>
    public override ColumnType? Classify(TypeName type) => type.Name switch
    {
        "tinyint" => ColumnKind.Int8,
        "utinyint" => ColumnKind.Int16,
        "usmallint" => ColumnKind.Int32,
        "uinteger" => ColumnKind.Int64,
        "ubigint" => new ColumnType(ColumnKind.Decimal, Precision: 20),
        "hugeint" or "uhugeint" or "unsignedhugeint" => new ColumnType(ColumnKind.Decimal, Precision: 39),
        "float" => ColumnKind.Float32,
        "timestamp_s" or "timestamp_ms" or "timestamp_ns" => ColumnKind.Timestamp,
        "timestamptz" => ColumnKind.Moment,
        "timetz" => ColumnKind.String,
        _ => null,
    };

    public override string? ColumnFor(ColumnType type, bool isKey) => type.Kind switch
    {
        ColumnKind.Int8 => "TINYINT",
        ColumnKind.String => "VARCHAR",
        ColumnKind.Bytes => "BLOB",
        ColumnKind.Time => "TIME",
        _ => null,
    };

    /// <remarks>
    /// Most types are read as text. DuckDB's numbers and dates can exceed .NET's ranges, and lists, structs and
    /// intervals are supported only in DuckDB's text format.
    /// </remarks>
    public override string Select(string column, TypeName type) => type.Name switch
    {
        "boolean" or "tinyint" or "smallint" or "integer" or "bigint" or "float" or "double" or "varchar" or "blob" =>
            column,
        "timestamp with time zone" or "timestamptz" => CastTimeToText($"timezone('UTC', {column})"),
        "date" or "timestamp" or "timestamp_s" or "timestamp_ms" or "timestamp_ns" => CastTimeToText(column),
        _ => $"CAST({column} AS VARCHAR)",
    };

    public override void PrepareReading(DbCommand command) => ((DuckDBCommand)command).UseStreamingMode = true;

    public override string Upsert(
        string table, IReadOnlyList<string> keys, IReadOnlyList<string> others, IReadOnlyList<string> values)
    {
        var columns = string.Join(", ", keys.Concat(others));
        var insert = $"INSERT INTO {table} ({columns}) VALUES ({string.Join(", ", values)})";
        var assignments = string.Join(", ", others.Select(column => $"{column} = excluded.{column}"));
        var action = others.Count == 0 ? "DO NOTHING" : $"DO UPDATE SET {assignments}";
        return $"{insert} ON CONFLICT ({string.Join(", ", keys)}) {action}";
    }

    public override void SetValue(DbParameter parameter, object? value, TypeName type, ColumnKind kind) =>
        parameter.Value = value switch
        {
            null => DBNull.Value,
            string text when text.Contains('\0', StringComparison.Ordinal) =>
                throw new DataException("DuckDB's driver ends a text at a zero byte."),
            BigDecimal number => number.ToString(),
            TimeSpan time =>
                string.Create(CultureInfo.InvariantCulture, $"{(long)time.TotalHours:00}:{time:mm\\:ss\\.fffffff}"),
            WideTime { IsInfinite: true } time => time.ToString(),
            WideTime time => FormatTime(time, kind),
            _ => value,
        };

    /// <remarks>
    /// An error is transient if another process locks the file, or another task changed the same rows.
    /// </remarks>
    public override bool IsPassing(DbException error)
    {
        var isFileLocked = error.Message.Contains("Could not set lock on file", StringComparison.Ordinal)
            || error.Message.Contains("used by another process", StringComparison.Ordinal);
        var isWriteConflict = error.Message.StartsWith("TransactionContext Error", StringComparison.Ordinal)
            && error.Message.Contains("conflict", StringComparison.OrdinalIgnoreCase);
        return isFileLocked || isWriteConflict;
    }

    /// <remarks>The provider has no SQLSTATE. A message begins with the kind of its error.</remarks>
    public override bool IsDataError(DbException error) =>
        error.Message.Split(':')[0] is "Constraint Error" or "Conversion Error" or "Out of Range Error"
            or "Invalid Input Error";

    public override bool IsMissingTable(DbException error) =>
        error.Message.StartsWith("Catalog Error: Table with name", StringComparison.Ordinal);

    private static string FormatTime(WideTime time, ColumnKind kind)
    {
        var timeFormat = kind == ColumnKind.Date ? "" : " HH:mm:ss.fffffff";
        var zone = kind == ColumnKind.Moment ? "+00" : "";
        return time.ToString(timeFormat).TrimStart('+') + zone;
    }

    /// <summary>Casts a time to text, and rewrites DuckDB's "(BC)" marker to PostgreSQL's trailing "BC".</summary>
    private static string CastTimeToText(string time) =>
        $@"regexp_replace(CAST({time} AS VARCHAR), ' \(BC\)(.*)', '\1 BC')";
}
