using System.Globalization;

namespace Milena.Connectors.Http;

/// <summary>Ranges of statuses: <c>200..205, 207</c> and <c>400-499,503-</c>.</summary>
internal sealed class StatusCodes
{
    private const int Highest = 999;

    private readonly List<(int First, int Last)> _ranges = [];

    /// <exception cref="ConfigException">The string is not a list of ranges.</exception>
    public static StatusCodes Parse(string text)
    {
        var codes = new StatusCodes();
        foreach (var range in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var ends = range.Split(["..", "-"], StringSplitOptions.TrimEntries);
            var isMalformed = ends.Length > 2 || ends is [""];
            var first = ParseBound(ends[0], defaultStatus: 0);
            var last = ParseBound(ends[^1], defaultStatus: Highest);
            var isOrdered = first is not null && last is not null && first <= last;
            if (isMalformed || !isOrdered)
            {
                throw new ConfigException($"'{range}' is no range of statuses such as 200..299.");
            }

            codes._ranges.Add((first!.Value, last!.Value));
        }

        return codes;
    }

    public bool Contains(int status) => _ranges.Any(range => status >= range.First && status <= range.Last);

    /// <returns>Null if the text is not a status code.</returns>
    private static int? ParseBound(string text, int defaultStatus)
    {
        if (text.Length == 0)
        {
            return defaultStatus;
        }

        var isNumber = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var status);
        return isNumber && status <= Highest ? status : null;
    }
}
