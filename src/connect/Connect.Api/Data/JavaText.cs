using System.Globalization;

namespace Milena.Connect.Api;

/// <summary>
/// Formats values as Java does, because other programs compare the output with that of Kafka's workers.
/// </summary>
public static class JavaText
{
    /// <summary>The .NET format of a date as Kafka Connect writes it.</summary>
    public const string DateFormat = "yyyy-MM-dd";

    /// <summary>The .NET format of a time of day in UTC as Kafka Connect writes it.</summary>
    public const string TimeFormat = "HH:mm:ss.fff'Z'";

    /// <summary>The .NET format of a timestamp in UTC as Kafka Connect writes it.</summary>
    public const string TimestampFormat = "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";

    /// <summary>Numbers with more digits before the point are written with an exponent.</summary>
    private const int MaxPlainPower = 7;

    /// <summary>
    /// Numbers with this many leading zeros after the point (the count is negated) are written with an exponent.
    /// </summary>
    private const int MinPlainPower = -3;

    /// <summary>
    /// Formats a value. Bytes become Base64 and times ISO 8601, because Java's own strings for them are useless or
    /// depend on the machine.
    /// </summary>
    public static string Of(object? value) => value switch
    {
        null => "null",
        string text => text,
        bool flag => flag ? "true" : "false",
        double number => Of(number),
        float number => Of(number),
        byte[] bytes => Convert.ToBase64String(bytes),
        DateOnly date => date.ToString(DateFormat, CultureInfo.InvariantCulture),
        TimeOnly time => time.ToString(TimeFormat, CultureInfo.InvariantCulture),
        DateTime moment => moment.ToString(TimestampFormat, CultureInfo.InvariantCulture),
        Struct fields => $"Struct{{{string.Join(',', FormatNonNullFields(fields))}}}",
        IReadOnlyDictionary<object, object?> map =>
            $"{{{string.Join(", ", map.Select(pair => $"{Of(pair.Key)}={Of(pair.Value)}"))}}}",
        IReadOnlyList<object?> list => $"[{string.Join(", ", list.Select(Of))}]",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "",
    };

    /// <summary>The shortest text that reads as the same number, with a point as in Java: <c>1.0</c>.</summary>
    public static string Of(double number) =>
        double.IsFinite(number)
            ? FormatFinite(number.ToString("R", CultureInfo.InvariantCulture))
            : FormatNonFinite(number);

    /// <inheritdoc cref="Of(double)"/>
    public static string Of(float number) =>
        float.IsFinite(number)
            ? FormatFinite(number.ToString("R", CultureInfo.InvariantCulture))
            : FormatNonFinite(number);

    private static IEnumerable<string> FormatNonNullFields(Struct fields)
    {
        for (var i = 0; i < fields.Schema.Fields.Count; i++)
        {
            if (fields[i] is { } value)
            {
                yield return $"{fields.Schema.Fields[i].Name}={Of(value)}";
            }
        }
    }

    private static string FormatNonFinite(double number) => number switch
    {
        double.PositiveInfinity => "Infinity",
        double.NegativeInfinity => "-Infinity",
        _ => "NaN",
    };

    /// <param name="shortest">The shortest round-trip form of the number, as .NET writes it: 1E+20, 0.5, 12.</param>
    private static string FormatFinite(string shortest)
    {
        var sign = shortest[0] == '-' ? "-" : "";
        var text = shortest.AsSpan(sign.Length);
        var exponentAt = text.IndexOf('E');
        var exponent = 0;
        if (exponentAt >= 0)
        {
            exponent = int.Parse(text[(exponentAt + 1)..], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
            text = text[..exponentAt];
        }

        var mantissa = text.ToString();
        var pointAt = mantissa.IndexOf('.');
        var integerLength = pointAt < 0 ? mantissa.Length : pointAt;
        var allDigits = mantissa.Replace(".", "", StringComparison.Ordinal);
        var digits = allDigits.TrimStart('0');
        if (digits.Length == 0)
        {
            return $"{sign}0.0";
        }

        // The number equals 0.<digits> * 10^power.
        var power = exponent + integerLength - (allDigits.Length - digits.Length);
        digits = digits.TrimEnd('0');
        if (power is > MaxPlainPower or <= MinPlainPower)
        {
            var fraction = digits.Length > 1 ? digits[1..] : "0";
            return $"{sign}{digits[0]}.{fraction}E{power - 1}";
        }

        return power switch
        {
            <= 0 => $"{sign}0.{new string('0', -power)}{digits}",
            _ when digits.Length <= power => $"{sign}{digits.PadRight(power, '0')}.0",
            _ => $"{sign}{digits[..power]}.{digits[power..]}",
        };
    }
}
