using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Api;
using Milena.Sql.Server.Running;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres.OverHttp;

/// <summary>
/// Converts results of PostgreSQL's dialect for HTTP clients. Values are those of <c>to_json</c>, which loses no digit.
/// Types have the nearest name of ksqlDB, because clients choose their formatting by it.
/// </summary>
internal sealed class JsonRows(IReadOnlyList<ResultColumn> columns, PgContext context)
{
    private readonly RowEncoding _encoding = new(columns.Select(column => column.Type));

    public IReadOnlyList<ResultColumn> Columns { get; } = [.. columns.Select(ConvertColumn)];

    public ResultRow Convert(ResultRow row)
    {
        _encoding.Reserve(row.Values);
        return row with { Values = [.. row.Values.Select(ConvertValue)] };
    }

    private static ResultColumn ConvertColumn(ResultColumn column) =>
        IsBinary(column.Type) ? column : column with { Type = new EncodedType(GetTypeName(column.Type)) };

    /// <summary>Bytes keep ksqlDB's base64, which JSON libraries read.</summary>
    private static bool IsBinary(SqlType type) => (PgTypes.ItemOf(type) ?? type) == SqlType.Bytes;

    private static string GetTypeName(SqlType type) => type switch
    {
        _ when PgTypes.ItemOf(type) is { } item => $"ARRAY<{GetTypeName(item)}>",
        _ when type == PgTypes.Numeric => "DECIMAL",
        _ when PgTypes.IsJson(type) => "JSON",
        _ when PgTypes.IsOid(type) => "STRING",
        _ => PostgresViews.RecordTypeOf(type).ToString(),
    };

    private object? ConvertValue(object? value, int index)
    {
        var type = columns[index].Type;
        if (value is null || IsBinary(type))
        {
            return value;
        }

        // A json value keeps its line breaks, which would end the row's line. They are never inside a string.
        return PgJson.Serialize(value, type, context, isBinary: false).Replace('\n', ' ').Replace('\r', ' ');
    }
}
