using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>The names of field types for use in messages.</summary>
internal static class TypeNames
{
    public static string Of(Schema schema) => schema.Name switch
    {
        LogicalTypes.Decimal => $"decimal number with at most {LogicalTypes.ScaleOf(schema)} decimals",
        LogicalTypes.Date => "date",
        LogicalTypes.Time => "time of day",
        LogicalTypes.Timestamp => "timestamp",
        _ => schema.ToString(),
    };
}
