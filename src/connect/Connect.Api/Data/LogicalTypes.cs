using System.Collections.ObjectModel;
using System.Globalization;

namespace Milena.Connect.Api;

/// <summary>
/// Types whose schema has a name that Kafka Connect knows. Their values are .NET types; converters write them as the
/// underlying type.
/// </summary>
/// <remarks>
/// A value that the .NET type cannot hold stays the underlying number: dates and timestamps outside of the years 1 to
/// 9999, and the time 24:00. <see cref="WideTime"/> reads and makes dates and timestamps of both forms.
/// </remarks>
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

    /// <summary>The value of <see cref="Time"/> for 24:00.</summary>
    public const int EndOfDay = 86_400_000;

    private const string Scale = "scale";

    /// <summary>The schema of a date, stored as days since 1970.</summary>
    public static Schema DateSchema { get; } = Schema.Int32 with { Name = Date, Version = 1 };

    /// <summary>The schema of a time of day, stored as milliseconds since midnight.</summary>
    public static Schema TimeSchema { get; } = Schema.Int32 with { Name = Time, Version = 1 };

    /// <summary>The schema of a timestamp, stored as UTC milliseconds since 1970.</summary>
    public static Schema TimestampSchema { get; } = Schema.Int64 with { Name = Timestamp, Version = 1 };

    /// <summary>The schema of a decimal with that many digits behind the point.</summary>
    public static Schema DecimalSchema(int scale) => Schema.Bytes with
    {
        Name = Decimal,
        Version = 1,
        Parameters = new ReadOnlyDictionary<string, string>(
            new Dictionary<string, string> { [Scale] = scale.ToString(CultureInfo.InvariantCulture) }),
    };

    /// <summary>
    /// Whether a date, time or timestamp is held as a raw number because it is out of range for its .NET type.
    /// </summary>
    public static bool IsWide(Schema? schema, object? value)
    {
        if (value is not (int or long))
        {
            return false;
        }

        if (schema?.Name == Time)
        {
            return value is EndOfDay;
        }

        return WideTime.Of(schema, value) is { FitsDateTime: false };
    }

    /// <summary>
    /// Whether a connector may write JSON without schemas, where only the underlying bytes and numbers of these types
    /// remain.
    /// </summary>
    /// <param name="settings">
    /// The connector's settings. If they name no converter, the worker's is used, which by default writes such JSON.
    /// </param>
    public static bool MayLoseSchemas(IReadOnlyDictionary<string, string?> settings)
    {
        var isSet = bool.TryParse(settings.GetValueOrDefault("value.converter.schemas.enable"), out var schemasEnabled);
        if (settings.GetValueOrDefault("value.converter") is not { } converter)
        {
            return !schemasEnabled;
        }

        return converter.EndsWith("JsonConverter", StringComparison.Ordinal) && isSet && !schemasEnabled;
    }

    /// <summary>The digits behind the point of a decimal's schema.</summary>
    /// <exception cref="DataException">The schema has no scale.</exception>
    public static int ScaleOf(Schema schema)
    {
        if (!schema.Parameters.TryGetValue(Scale, out var text)
            || !int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var scale))
        {
            throw new DataException($"The schema {schema} has no parameter '{Scale}'.");
        }

        return scale;
    }
}
