using System.Globalization;
using System.Numerics;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// The standard SQL type mappings. They apply unless an installed dialect overrides them.
/// </summary>
internal static class StandardTypes
{
    private const int MaxPrecision = 38;

    /// <summary>The scale of a new column for variable-scale decimals.</summary>
    private const int FallbackScale = 18;

    /// <summary>Maps each .NET type to an SQL type that can store all of its values.</summary>
    private static readonly Dictionary<Type, string> SqlTypesByClrType = new()
    {
        [typeof(bool)] = "boolean",
        [typeof(sbyte)] = "smallint",
        [typeof(byte)] = "smallint",
        [typeof(short)] = "smallint",
        [typeof(ushort)] = "integer",
        [typeof(int)] = "integer",
        [typeof(uint)] = "bigint",
        [typeof(long)] = "bigint",
        [typeof(ulong)] = "decimal(20,0)",
        [typeof(float)] = "real",
        [typeof(double)] = "double precision",
        [typeof(decimal)] = "decimal",
        [typeof(BigInteger)] = "decimal",
        [typeof(byte[])] = "varbinary",
        [typeof(Stream)] = "varbinary",
        [typeof(DateOnly)] = "date",
        [typeof(TimeOnly)] = "time",
        [typeof(DateTime)] = "timestamp",
        [typeof(DateTimeOffset)] = "timestamp with time zone",
    };

    public static ColumnType Classify(TypeName type) => type.Name switch
    {
        "boolean" => ColumnKind.Boolean,
        "smallint" => ColumnKind.Int16,
        "integer" or "int" => ColumnKind.Int32,
        "bigint" => ColumnKind.Int64,
        "real" => ColumnKind.Float32,
        "float" or "double" or "double precision" => ColumnKind.Float64,
        "decimal" or "numeric" => ColumnType.Decimal(type),
        "binary" or "varbinary" or "blob" => ColumnKind.Bytes,
        "date" => ColumnKind.Date,
        "time" or "time without time zone" => ColumnKind.Time,
        "timestamp" or "timestamp without time zone" => ColumnKind.Timestamp,
        "timestamp with time zone" => ColumnKind.Moment,
        _ => ColumnKind.String,
    };

    /// <summary>
    /// Returns the provider's type name for a result column. If that name would be classified incorrectly, returns the
    /// standard SQL name for the column's .NET type instead.
    /// </summary>
    /// <param name="values">The .NET type of the column's values.</param>
    public static string ResolveTypeName(
        string name, Type values, string? precision, string? scale, DatabaseDialect dialect)
    {
        var standardName = SqlTypesByClrType.GetValueOrDefault(values);
        var standardType = Classify(TypeName.Parse(standardName ?? ""));
        var hasPrecision = standardType.IsNumber && precision is not (null or "0" or "-1") && scale is not null;
        var arguments = hasPrecision ? $"({precision},{scale})" : "";
        var providerName = name.Contains('(', StringComparison.Ordinal) ? name : name + arguments;
        var providerKind = Classify(TypeName.Parse(providerName)).Kind;

        // .NET has fewer time types than SQL, so for those the provider's name is more exact.
        var isTime = providerKind >= ColumnKind.Date;
        var isUnderstood = dialect.Classify(TypeName.Parse(providerName)) is not null
            || providerKind == standardType.Kind
            || isTime;
        if (isUnderstood || standardName is null)
        {
            return providerName;
        }

        return standardName == "decimal" ? standardName + arguments : standardName;
    }

    /// <summary>The column type that a field with this schema needs.</summary>
    public static ColumnType GetColumnType(Schema schema) => (schema.Name, schema.Type) switch
    {
        (LogicalTypes.Decimal, _) => GetDecimalType(LogicalTypes.ScaleOf(schema)),
        (LogicalTypes.Date, _) => ColumnKind.Date,
        (LogicalTypes.Time, _) => ColumnKind.Time,
        (LogicalTypes.Timestamp, _) => ColumnKind.Timestamp,
        (_, SchemaType.Boolean) => ColumnKind.Boolean,
        (_, SchemaType.Int8) => ColumnKind.Int8,
        (_, SchemaType.Int16) => ColumnKind.Int16,
        (_, SchemaType.Int32) => ColumnKind.Int32,
        (_, SchemaType.Int64) => ColumnKind.Int64,
        (_, SchemaType.Float32) => ColumnKind.Float32,
        (_, SchemaType.Float64) => ColumnKind.Float64,
        (_, SchemaType.Bytes) => ColumnKind.Bytes,
        _ => ColumnKind.String,
    };

    /// <param name="known">The names of the types that the provider lists.</param>
    public static string GetSqlType(ColumnType type, bool isKey, IReadOnlySet<string> known)
    {
        var scale = type.Precision == 0 ? FallbackScale : type.Scale;
        return type.Kind switch
        {
            ColumnKind.Boolean => "BOOLEAN",
            ColumnKind.Int8 or ColumnKind.Int16 => "SMALLINT",
            ColumnKind.Int32 => "INTEGER",
            ColumnKind.Int64 => "BIGINT",
            ColumnKind.Float32 => "REAL",
            ColumnKind.Float64 => "DOUBLE PRECISION",
            ColumnKind.Decimal => string.Create(CultureInfo.InvariantCulture, $"DECIMAL({MaxPrecision},{scale})"),
            ColumnKind.Date => "DATE",
            ColumnKind.Time => "TIME(6)",
            ColumnKind.Timestamp => "TIMESTAMP(6)",
            ColumnKind.Bytes when isKey => FindSupported("BYTEA") ?? "VARBINARY(255)",
            ColumnKind.Bytes => FindSupported("BYTEA", "LONGBLOB") ?? "BLOB",
            _ when isKey => "VARCHAR(255)",
            _ => FindSupported("LONGTEXT", "CLOB", "TEXT") ?? "CLOB",
        };

        string? FindSupported(params string[] names) => names.FirstOrDefault(known.Contains);
    }

    private static ColumnType GetDecimalType(int scale)
    {
        if (scale >= ColumnType.ScaleWithoutLimit)
        {
            return new ColumnType(ColumnKind.Decimal, Precision: 0, ColumnType.ScaleWithoutLimit);
        }

        return new ColumnType(ColumnKind.Decimal, MaxPrecision, Math.Max(scale, 0));
    }
}
