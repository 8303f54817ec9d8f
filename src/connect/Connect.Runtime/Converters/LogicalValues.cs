using System.Numerics;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Turns the values of logical types into what converters write, and back.</summary>
internal static class LogicalValues
{
    /// <summary>Converts a logical value to its underlying type. Other values are returned unchanged.</summary>
    /// <exception cref="DataException">The value is not of the schema's logical type.</exception>
    public static object ToPhysical(Schema schema, object value) => (schema.Name, value) switch
    {
        (LogicalTypes.Decimal, BigDecimal number) =>
            number.WithScale(LogicalTypes.ScaleOf(schema)).Unscaled.ToByteArray(isBigEndian: true),
        (LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp, _) when LogicalTypes.IsWide(schema, value) =>
            value,
        (LogicalTypes.Date, DateOnly date) => date.DayNumber - DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber,
        (LogicalTypes.Time, TimeOnly time) => (int)(time.Ticks / TimeSpan.TicksPerMillisecond),
        (LogicalTypes.Timestamp, DateTime moment) => ToUnixMilliseconds(moment),
        (LogicalTypes.Decimal or LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp, _) =>
            throw CreateTypeError(schema, value),
        _ => value,
    };

    /// <summary>Converts an underlying value to its logical type. Other values are returned unchanged.</summary>
    /// <exception cref="DataException">The value lies outside of what the type can hold.</exception>
    public static object ToLogical(Schema schema, object value)
    {
        try
        {
            return (schema.Name, value) switch
            {
                (LogicalTypes.Decimal, byte[] bytes) =>
                    new BigDecimal(new BigInteger(bytes, isBigEndian: true), LogicalTypes.ScaleOf(schema)),
                (LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp, _)
                    when LogicalTypes.IsWide(schema, value) => value,
                (LogicalTypes.Date, int days) => DateOnly.FromDateTime(DateTime.UnixEpoch.AddDays(days)),
                (LogicalTypes.Time, int milliseconds) =>
                    new TimeOnly(checked(milliseconds * TimeSpan.TicksPerMillisecond)),
                (LogicalTypes.Timestamp, long milliseconds) =>
                    DateTime.UnixEpoch.AddTicks(checked(milliseconds * TimeSpan.TicksPerMillisecond)),
                (LogicalTypes.Decimal or LogicalTypes.Date or LogicalTypes.Time or LogicalTypes.Timestamp, _) =>
                    throw CreateTypeError(schema, value),
                _ => value,
            };
        }
        catch (Exception e) when (e is ArgumentOutOfRangeException or OverflowException)
        {
            throw new DataException($"{value} is no valid {schema}.", e);
        }
    }

    /// <summary>
    /// Returns the milliseconds since 1970. It uses integer arithmetic because a double loses precision near the year
    /// 9999, which many tables use as the end date of rows that are still valid.
    /// </summary>
    public static long ToUnixMilliseconds(DateTime moment) =>
        (moment.Ticks / TimeSpan.TicksPerMillisecond) - (DateTime.UnixEpoch.Ticks / TimeSpan.TicksPerMillisecond);

    private static DataException CreateTypeError(Schema schema, object value) =>
        new($"Invalid type for {schema}: {value.GetType().Name}");
}
