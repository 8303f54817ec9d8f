using System.Numerics;
using System.Text;
using Milena.Platform;

namespace Milena.Connectors.Files;

/// <summary>
/// The date and time formats that a connector knows. A set of them is a bit mask, with one bit for each format.
/// </summary>
internal sealed class DateNotations
{
    private const int MaxLength = 40;
    private const int MinLength = 6;

    private static readonly DateNotation[] BuiltInFormats =
    [
        new("yyyy-MM-dd", HasTime: false),
        new("yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", HasTime: true),
        new("yyyy-MM-dd HH:mm:ss.FFFFFFFK", HasTime: true),
        new("yyyy-MM-dd HH:mm:ss.FFFFFFF zzz", HasTime: true),
        new("yyyy-MM-dd HH:mm:ss.FFFFFFF 'UTC'", HasTime: true),
        new("yyyy-MM-dd'T'HH:mmK", HasTime: true),
        new("yyyy-MM-dd H:mm", HasTime: true),
        new("yyyy/M/d", HasTime: false),
        new("yyyy/M/d H:mm", HasTime: true),
        new("yyyy/M/d H:mm:ss", HasTime: true),
        new("yyyy.M.d", HasTime: false),
        new("d.M.yyyy", HasTime: false),
        new("d.M.yyyy H:mm", HasTime: true),
        new("d.M.yyyy H:mm:ss", HasTime: true),
        new("d.M.yy", HasTime: false),
        new("d MMM yyyy", HasTime: false),
        new("d MMMM yyyy", HasTime: false),
        new("d-MMM-yyyy", HasTime: false),
        new("d-MMM-yy", HasTime: false),
        new("MMM d, yyyy", HasTime: false),
        new("MMMM d, yyyy", HasTime: false),
        .. CreateForBothOrders("{0}/{1}/yyyy", hasTime: false),
        .. CreateForBothOrders("{0}/{1}/yy", hasTime: false),
        .. CreateForBothOrders("{0}-{1}-yyyy", hasTime: false),
        .. CreateForBothOrders("{0}/{1}/yyyy H:mm", hasTime: true),
        .. CreateForBothOrders("{0}/{1}/yyyy H:mm:ss", hasTime: true),
        .. CreateForBothOrders("{0}/{1}/yyyy h:mm tt", hasTime: true),
        .. CreateForBothOrders("{0}/{1}/yyyy h:mm:ss tt", hasTime: true),
        .. CreateForBothOrders("{0}-{1}-yyyy H:mm", hasTime: true),
        .. CreateForBothOrders("{0}-{1}-yyyy H:mm:ss", hasTime: true),
    ];

    private readonly DateNotation[] _formats;
    private readonly TimeZoneInfo _zone;

    /// <param name="given">The user's formats, in Java's syntax. They are tried first.</param>
    public DateNotations(IReadOnlyList<string> given, string zone)
    {
        _formats = [.. given.Select(DateNotation.FromJavaPattern), .. BuiltInFormats];
        _zone = TimeZoneInfo.FindSystemTimeZoneById(ZoneIds.ToSystemId(zone));
        UserFormatCount = given.Count;
        All = _formats.Length >= 64 ? ulong.MaxValue : (1UL << _formats.Length) - 1;
    }

    /// <summary>The set of all formats.</summary>
    public ulong All { get; }

    private int UserFormatCount { get; }

    /// <summary>Returns the candidate formats in which the text is a date.</summary>
    public ulong Match(ulong candidates, ReadOnlySpan<byte> text)
    {
        Span<char> letters = stackalloc char[MaxLength];
        if (!TryDecode(text, letters, out var count))
        {
            return 0;
        }

        var matching = 0UL;
        // Visit each set bit: "rest &= rest - 1" clears the lowest one.
        for (var rest = candidates; rest != 0; rest &= rest - 1)
        {
            var index = BitOperations.TrailingZeroCount(rest);
            if (_formats[index].TryParse(letters[..count], out _))
            {
                matching |= 1UL << index;
            }
        }

        return matching;
    }

    /// <summary>Chooses the format of a column.</summary>
    /// <param name="candidates">The formats that fit all cells of the column.</param>
    /// <param name="order">The order of day and month that other columns show; null if none does.</param>
    /// <returns>Null if no format fits, or if day and month are unclear.</returns>
    public DateNotation? Choose(ulong candidates, DateOrder? order)
    {
        for (var rest = candidates; rest != 0; rest &= rest - 1)
        {
            var index = BitOperations.TrailingZeroCount(rest);
            var format = _formats[index];
            if (index < UserFormatCount || format.Order is null)
            {
                return format;
            }

            var fitsOrder = order is null ? IsUnambiguous(candidates) : format.Order == order;
            if (fitsOrder)
            {
                return format;
            }
        }

        return null;
    }

    /// <summary>Whether the candidate formats agree on the order of day and month.</summary>
    public bool IsUnambiguous(ulong candidates)
    {
        var hasDayFirst = false;
        var hasMonthFirst = false;
        for (var rest = candidates; rest != 0; rest &= rest - 1)
        {
            var order = _formats[BitOperations.TrailingZeroCount(rest)].Order;
            hasDayFirst |= order == DateOrder.DayFirst;
            hasMonthFirst |= order == DateOrder.MonthFirst;
        }

        return !(hasDayFirst && hasMonthFirst);
    }

    /// <summary>Whether this format comes from the user's settings.</summary>
    public bool IsUserFormat(DateNotation format) => Array.IndexOf(_formats, format) < UserFormatCount;

    /// <summary>Explains why a text was not read as a date. The result follows the quoted text in a message.</summary>
    public string ExplainFailure(ReadOnlySpan<byte> text)
    {
        if (IsUnambiguous(Match(All, text)))
        {
            return $"which is no date in a known format. {SchemaConfig.DateFormats} adds formats, such as dd/MM/yyyy.";
        }

        return $"in which day and month are unclear. {SchemaConfig.DateFormats} decides, such as dd/MM/yyyy or MM/dd/yyyy.";
    }

    /// <summary>Reads a time as UTC.</summary>
    /// <param name="format">Null for any format that fits the text unambiguously.</param>
    public bool TryParse(DateNotation? format, ReadOnlySpan<byte> text, out DateTime utc)
    {
        utc = default;
        Span<char> letters = stackalloc char[MaxLength];
        if (!TryDecode(text, letters, out var count))
        {
            return false;
        }

        format ??= Choose(Match(All, text), order: null);
        if (format is null || !format.TryParse(letters[..count], out var time))
        {
            return false;
        }

        // Times in the years 1 and 9999 are not converted, because the result could be out of DateTime's range.
        var isUtc = time.Kind == DateTimeKind.Utc || !format.HasTime || time.Year is 1 or 9999;
        if (!isUtc)
        {
            // A time in the hour that daylight saving time skips gets the offset from before the change.
            time -= _zone.GetUtcOffset(time);
        }

        utc = DateTime.SpecifyKind(time, DateTimeKind.Utc);
        return true;
    }

    private static bool TryDecode(ReadOnlySpan<byte> text, Span<char> letters, out int count)
    {
        count = 0;
        return text.Length is >= MinLength and <= MaxLength
            && text.ContainsAnyInRange((byte)'0', (byte)'9')
            && Encoding.UTF8.TryGetChars(text, letters, out count);
    }

    private static DateNotation[] CreateForBothOrders(string format, bool hasTime) =>
    [
        new(string.Format(
            System.Globalization.CultureInfo.InvariantCulture, format, "d", "M"), hasTime, DateOrder.DayFirst),
        new(string.Format(
            System.Globalization.CultureInfo.InvariantCulture, format, "M", "d"), hasTime, DateOrder.MonthFirst),
    ];
}
