using Milena.Connect.Api;

namespace Milena.Connect.Common;

/// <summary>Infers the schemas of schemaless values.</summary>
internal static class PlainSchemas
{
    /// <summary>Returns null for lists and maps, whose element types may change from record to record.</summary>
    public static Schema? Find(object value) => value switch
    {
        Struct fields => fields.Schema,
        string => Schema.String,
        bool => Schema.Boolean,
        sbyte => Schema.Int8,
        short => Schema.Int16,
        int => Schema.Int32,
        long => Schema.Int64,
        float => Schema.Float32,
        double => Schema.Float64,
        byte[] => Schema.Bytes,
        BigDecimal number => LogicalTypes.DecimalSchema(number.Scale),
        DateTime => LogicalTypes.TimestampSchema,
        DateOnly => LogicalTypes.DateSchema,
        TimeOnly => LogicalTypes.TimeSchema,
        _ => null,
    };
}
