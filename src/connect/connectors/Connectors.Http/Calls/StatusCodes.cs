using System.Globalization;

namespace Milena.Connectors.Http;

/// <summary>Ranges of statuses: <c>200..205, 207</c> and <c>400-499,503-</c>.</summary>
internal sealed class StatusCodes
{
    private const int MaxStatus = 999;

    private readonly List<(int First, int Last)> _ranges = [];

    /// <exception cref="ConfigException">The string is not a list of ranges.</exception>
    public static StatusCodes Parse(string text)
    {
        var codes = new StatusCodes();
        foreach (var range in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (!TryParseRange(range, out var first, out var last))
            {
                throw new ConfigException($"'{range}' is no range of statuses such as 200..299.");
            }

            codes._ranges.Add((first, last));
        }

        return codes;
    }

    public bool Contains(int status) => _ranges.Any(range => status >= range.First && status <= range.Last);

    private static bool TryParseRange(string range, out int first, out int last)
    {
        first = 0;
        last = 0;
        var ends = range.Split(["..", "-"], StringSplitOptions.TrimEntries);
        if (ends.Length > 2 || ends is [""])
        {
            return false;
        }

        return TryParseBound(ends[0], defaultStatus: 0, out first)
            && TryParseBound(ends[^1], defaultStatus: MaxStatus, out last)
            && first <= last;
    }

    private static bool TryParseBound(string text, int defaultStatus, out int status)
    {
        if (text.Length == 0)
        {
            status = defaultStatus;
            return true;
        }

        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out status) && status <= MaxStatus;
    }
}
