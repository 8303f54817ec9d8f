using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Connectors.SqlServer;

/// <summary>A column's type in the catalog. An alias is replaced by its base type.</summary>
internal sealed record ServerType(string Name, int Precision, int Scale)
{
    /// <summary>Whether change tables never store the old value for this type.</summary>
    public bool IsWithoutPast => Name is "text" or "ntext" or "image";
}

/// <summary>
/// Debezium's schemas for SQL Server's types, read from the texts of <see cref="Session.FormatValue"/>.
/// </summary>
internal sealed partial class ColumnTypes(SqlServerSettings settings) : CommonTypes(settings)
{
    private readonly string _unavailable = settings.UnavailablePlaceholder;

    /// <summary>
    /// The expression that reads a column. The server converts CLR types, because the driver would need their
    /// assemblies.
    /// </summary>
    public string BuildSelectExpression(string column, ServerType type) => type.Name switch
    {
        "geography" or "geometry" or "hierarchyid" => $"{column}.ToString()",
        _ => FindKnownType(type) is null ? $"CAST({column} AS varbinary(max))" : column,
    };

    public ColumnType ResolveType(ServerType type) => FindKnownType(type) ?? Binary(Convert.FromHexString);

    /// <param name="definition">The default's SQL in the catalog, such as <c>((0))</c> or <c>(N'new')</c>.</param>
    /// <returns>
    /// The default in the same format as row values, or null if it is not a numeric or string constant.
    /// </returns>
    public static string? ParseDefault(string? definition, ServerType type)
    {
        if (type.Name.EndsWith("binary", StringComparison.Ordinal))
        {
            return null;
        }

        var match = Constant().Match(definition ?? "");
        return match.Success ? match.Groups["value"].Value.Replace("''", "'", StringComparison.Ordinal) : null;
    }

    private ColumnType? FindKnownType(ServerType type) => type.Name switch
    {
        "bit" => new ColumnType(Schema.Boolean, text => int.Parse(text, CultureInfo.InvariantCulture) != 0, false),
        "tinyint" or "smallint" =>
            new ColumnType(Schema.Int16, text => short.Parse(text, CultureInfo.InvariantCulture), (short)0),
        "int" => new ColumnType(Schema.Int32, text => int.Parse(text, CultureInfo.InvariantCulture), 0),
        "bigint" => new ColumnType(Schema.Int64, text => long.Parse(text, CultureInfo.InvariantCulture), 0L),
        "real" => new ColumnType(Schema.Float32, text => float.Parse(text, CultureInfo.InvariantCulture), 0f),
        "float" => new ColumnType(Schema.Float64, text => ReadDouble(text), 0d),
        "decimal" or "numeric" or "money" or "smallmoney" => Decimal(type.Scale, type.Precision, text => text),
        "date" or "time" => Time(type.Name, type.Scale),
        "datetime" or "smalldatetime" or "datetime2" => Time("timestamp", type.Scale),
        "datetimeoffset" => new ColumnType(
            Named(Schema.String, "io.debezium.time.ZonedTimestamp"), TimeText.ZonedTimestamp, "1970-01-01T00:00:00Z"),
        "xml" => new ColumnType(Named(Schema.String, "io.debezium.data.Xml"), text => text, ""),
        "binary" or "varbinary" or "image" or "timestamp" =>
            Binary(Convert.FromHexString, Encoding.UTF8.GetBytes(_unavailable)),
        "char" or "varchar" or "nchar" or "nvarchar" or "text" or "ntext" or "uniqueidentifier" or "sql_variant"
            or "geography" or "geometry" or "hierarchyid" =>
                new ColumnType(Schema.String, text => text, "", _unavailable),
        _ => null,
    };

    /// <summary>Matches a number or a quoted string inside one or more pairs of parentheses.</summary>
    [GeneratedRegex(@"^\(+(?:(?<value>-?\d+(?:\.\d+)?)|N?'(?<value>(?:[^']|'')*)')\)+$")]
    private static partial Regex Constant();
}
