namespace Milena.Connectors.ClickHouse;

/// <summary>Makes tables for records with a schema.</summary>
internal static class TableCreator
{
    private const int MaxDigits = 38;

    /// <param name="hasModernTypes">
    /// Whether the server supports maps, dates before 1970, and times with fractions of a second.
    /// </param>
    public static string BuildCreateStatement(string table, Schema schema, bool hasModernTypes)
    {
        var columns = schema.Fields.Select(
            field => $"{Sql.QuoteName(field.Name)} {GetColumnType(field.Schema, hasModernTypes)}");
        return $"CREATE TABLE IF NOT EXISTS {Sql.QuoteName(table)} ({string.Join(", ", columns)}) "
            + "ENGINE = MergeTree() ORDER BY tuple()";
    }

    private static string GetColumnType(Schema schema, bool hasModernTypes)
    {
        var type = (schema.Name, schema.Type) switch
        {
            (LogicalTypes.Decimal, _) =>
                $"Decimal({MaxDigits}, {Math.Clamp(LogicalTypes.ScaleOf(schema), 0, MaxDigits)})",
            (LogicalTypes.Date, _) => hasModernTypes ? "Date32" : "Date",
            (LogicalTypes.Timestamp, _) => hasModernTypes ? "DateTime64(3, 'UTC')" : "DateTime",
            (_, SchemaType.Int8) => "Int8",
            (_, SchemaType.Int16) => "Int16",
            (_, SchemaType.Int32) => "Int32",
            (_, SchemaType.Int64) => "Int64",
            (_, SchemaType.Float32) => "Float32",
            (_, SchemaType.Float64) => "Float64",
            (_, SchemaType.Boolean) => "UInt8",
            (_, SchemaType.Array) when schema.ValueSchema is { } element =>
                $"Array({GetColumnType(element, hasModernTypes)})",
            (_, SchemaType.Map) when hasModernTypes && schema is { KeySchema: { } key, ValueSchema: { } value } =>
                $"Map({GetColumnType(key with { IsOptional = false }, hasModernTypes)}, {GetColumnType(value, hasModernTypes)})",
            _ => "String",
        };
        var isCollection = type.StartsWith("Array", StringComparison.Ordinal)
            || type.StartsWith("Map", StringComparison.Ordinal);
        return schema.IsOptional && !isCollection ? $"Nullable({type})" : type;
    }
}
