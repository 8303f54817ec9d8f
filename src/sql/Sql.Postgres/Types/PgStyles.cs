using System.Globalization;

namespace Milena.Sql.Postgres.Types;

/// <summary>The settings of a session that change the text forms of values.</summary>
/// <param name="IsDayFirst">Whether 01/02/2026 is the first of February.</param>
/// <param name="FloatDigits">
/// The value of <c>extra_float_digits</c>. A positive value selects the shortest text that round-trips. Any other value
/// is added to the default precision, which is 15 digits for a double and 6 for a real.
/// </param>
internal sealed record PgStyles(bool IsDayFirst, string Intervals, bool EscapesBytes, int FloatDigits)
{
    public const string DateStyle = "DateStyle";
    public const string IntervalStyle = "IntervalStyle";
    public const string ByteaOutput = "bytea_output";
    public const string ExtraFloatDigits = "extra_float_digits";

    public static PgStyles Default { get; } =
        new(IsDayFirst: false, IntervalTexts.Postgres, EscapesBytes: false, FloatDigits: 1);

    /// <param name="setting">
    /// Looks up a setting by name. Values must be in the form that <see cref="NormalizeSetting"/> returns.
    /// </param>
    public static PgStyles FromSettings(Func<string, string> setting) => new(
        setting(DateStyle).EndsWith("DMY", StringComparison.Ordinal),
        setting(IntervalStyle),
        setting(ByteaOutput) == "escape",
        int.Parse(setting(ExtraFloatDigits), CultureInfo.InvariantCulture));

    /// <summary>Converts a new value for one of the four settings to the form that SHOW displays.</summary>
    /// <param name="current">
    /// The current value. A new date style that specifies no field order keeps the current order.
    /// </param>
    /// <returns>Null if the value is invalid for the setting.</returns>
    /// <exception cref="SqlException">The value is valid in PostgreSQL, but not supported by Milena.</exception>
    public static string? NormalizeSetting(string name, string value, string current)
    {
        var word = value.Trim().ToLowerInvariant();
        return name switch
        {
            DateStyle => NormalizeDateStyle(word, current),
            IntervalStyle => IntervalTexts.Styles.Contains(word) ? word : null,
            ByteaOutput => word is "hex" or "escape" ? word : null,
            _ => NormalizeFloatDigits(word),
        };
    }

    private static string? NormalizeFloatDigits(string text)
    {
        if (!int.TryParse(text, CultureInfo.InvariantCulture, out var digits) || digits is < -15 or > 3)
        {
            return null;
        }

        return digits.ToString(CultureInfo.InvariantCulture);
    }

    private static string? NormalizeDateStyle(string words, string current)
    {
        var orders = words.Split(',', StringSplitOptions.TrimEntries)
            .Where(word => word is not ("iso" or "default"))
            .Select(ParseDateOrder)
            .Distinct()
            .ToList();
        return orders switch
        {
            [] => current,
            [var only] => only,
            _ => null,
        };
    }

    private static string? ParseDateOrder(string word) => word switch
    {
        "mdy" or "us" or "noneuro" or "noneuropean" => "ISO, MDY",
        "dmy" or "euro" or "european" => "ISO, DMY",
        "ymd" => "ISO, YMD",
        "sql" or "postgres" or "german" =>
            throw SqlError.Of(
                SqlError.FeatureNotSupported, "dates are shown only in the style ISO; to_char gives other forms"),
        _ => null,
    };
}
