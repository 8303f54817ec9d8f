using System.Globalization;

namespace Milena.Sql.Postgres.Types;

/// <summary>The settings of a session that change the text forms of values.</summary>
/// <param name="IsDayFirst">Whether 01/02/2026 is the first of February.</param>
/// <param name="FloatDigits">
/// Above 0 for the shortest exact digits. Otherwise it is added to the 15 digits of a double, or the 6 of a real.
/// </param>
internal sealed record PgStyles(bool IsDayFirst, string Intervals, bool EscapesBytes, int FloatDigits)
{
    public const string DateStyle = "DateStyle";
    public const string IntervalStyle = "IntervalStyle";
    public const string ByteaOutput = "bytea_output";
    public const string ExtraFloatDigits = "extra_float_digits";

    public static PgStyles Default { get; } =
        new(IsDayFirst: false, IntervalTexts.Postgres, EscapesBytes: false, FloatDigits: 1);

    /// <param name="setting">Gives values as <see cref="NormalizeSetting"/> returns them.</param>
    public static PgStyles FromSettings(Func<string, string> setting) => new(
        setting(DateStyle).EndsWith("DMY", StringComparison.Ordinal),
        setting(IntervalStyle),
        setting(ByteaOutput) == "escape",
        int.Parse(setting(ExtraFloatDigits), CultureInfo.InvariantCulture));

    /// <summary>The value of one of the four settings, as SHOW spells it.</summary>
    /// <param name="current">A date style may name only its format or only its order, and keeps the other part.</param>
    /// <returns>Null if the setting has no such value.</returns>
    /// <exception cref="SqlException">The value is one of PostgreSQL's that Milena lacks.</exception>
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
