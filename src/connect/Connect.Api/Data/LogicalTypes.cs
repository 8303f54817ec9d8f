using System.Collections.ObjectModel;
using System.Globalization;

namespace Milena.Connect.Api;

/// <summary>
/// Types whose schema has a name that Kafka Connect knows. Their values are .NET types; converters write them as the underlying type.
/// </summary>
public static class LogicalTypes
{
    /// <summary>A <see cref="BigDecimal"/>, in bytes.</summary>
    public const string Decimal = "org.apache.kafka.connect.data.Decimal";

    /// <summary>A <see cref="DateOnly"/>, in an int32 of days since 1970.</summary>
    public const string Date = "org.apache.kafka.connect.data.Date";

    /// <summary>A <see cref="TimeOnly"/>, in an int32 of milliseconds since midnight.</summary>
    public const string Time = "org.apache.kafka.connect.data.Time";

    /// <summary>A <see cref="DateTime"/> in UTC, in an int64 of milliseconds since 1970.</summary>
    public const string Timestamp = "org.apache.kafka.connect.data.Timestamp";

    private const string Scale = "scale";

    public static Schema DateSchema { get; } = Schema.Int32 with { Name = Date, Version = 1 };

    public static Schema TimeSchema { get; } = Schema.Int32 with { Name = Time, Version = 1 };

    public static Schema TimestampSchema { get; } = Schema.Int64 with { Name = Timestamp, Version = 1 };

    public static Schema DecimalSchema(int scale) => Schema.Bytes with
    {
        Name = Decimal,
        Version = 1,
        Parameters = new ReadOnlyDictionary<string, string>(
            new Dictionary<string, string> { [Scale] = scale.ToString(CultureInfo.InvariantCulture) }),
    };

    /// <exception cref="DataException">The schema has no scale.</exception>
    public static int ScaleOf(Schema schema) =>
        schema.Parameters.TryGetValue(Scale, out var text)
            && int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var scale)
            ? scale
            : throw new DataException($"The schema {schema} has no parameter '{Scale}'.");
}
