using System.Globalization;

namespace Milena.Operations.Records.Conditions;

/// <summary>A value within a condition.</summary>
/// <param name="IsNumber">Whether the value is written as a number, as opposed to a string.</param>
/// <param name="Time">Set if the value is a timestamp.</param>
internal sealed record ConditionValue(string Text, bool IsNumber = false, DateTimeOffset? Time = null)
{
    private static readonly ConditionValue True = new("true");
    private static readonly ConditionValue False = new("false");

    public static ConditionValue Of(string text) => new(text);

    public static ConditionValue Of(bool flag) => flag ? True : False;

    public static ConditionValue Of(long number) => new(number.ToString(CultureInfo.InvariantCulture), IsNumber: true);

    public static ConditionValue Of(ExactNumber number) => new(number.ToString(), IsNumber: true);

    public static ConditionValue Of(DateTimeOffset time) =>
        new(time.ToString("O", CultureInfo.InvariantCulture), Time: time);

    /// <returns>A negative number, zero or a positive number; null if the values are not comparable.</returns>
    public int? CompareTo(ConditionValue other)
    {
        if (IsNumber || other.IsNumber)
        {
            // Compare numerically even if the record has the number as a string, as keys and Protobuf's 64-bit numbers
            // often are.
            if (CompareNumbers(other) is { } order)
            {
                return order;
            }

            return other.IsNumber ? null : string.CompareOrdinal(Text, other.Text);
        }

        var isEitherTime = Time is not null || other.Time is not null;
        if (isEitherTime && AsTime() is { } time && other.AsTime() is { } otherTime)
        {
            return time.CompareTo(otherTime);
        }

        return string.CompareOrdinal(Text, other.Text);
    }

    /// <returns>
    /// For a timestamp, milliseconds since 1970, as fields often store it. Null if the value is not a number.
    /// </returns>
    public ExactNumber? AsNumber() =>
        Time is { } time ? new ExactNumber(time.ToUnixTimeMilliseconds()) : ExactNumber.Parse(Text);

    public DateTimeOffset? AsTime() => Time ?? ReadTime(Text);

    /// <returns>Null where the text does not begin with a date.</returns>
    public static DateTimeOffset? ReadTime(string text)
    {
        var mayBeIsoDate = text.Length >= 10 && text[4] == '-';
        if (mayBeIsoDate
            && DateTimeOffset.TryParse(
                text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
        {
            return time;
        }

        return null;
    }

    private int? CompareNumbers(ConditionValue other)
    {
        if (AsNumber() is { } exact && other.AsNumber() is { } otherExact)
        {
            return exact.Compare(otherExact);
        }

        // Fall back to doubles for infinities, and for numbers of thousands of digits.
        if (double.TryParse(Text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            && double.TryParse(other.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out var otherNumber))
        {
            return number.CompareTo(otherNumber);
        }

        return null;
    }
}
