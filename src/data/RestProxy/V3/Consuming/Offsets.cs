using System.Globalization;
using System.Text;

namespace Milena.RestProxy.V3.Consuming;

/// <summary>
/// Formats and parses the next offset of each partition, as in <c>0:15,1:7</c>. This string is the id of server-sent
/// events, and clients can pass it as a start position.
/// </summary>
internal static class Offsets
{
    private const int MaxPartitions = 10_000;

    public static string Format(IReadOnlyDictionary<int, long> offsets)
    {
        var text = new StringBuilder();
        foreach (var (partition, offset) in offsets)
        {
            if (text.Length > 0)
            {
                text.Append(',');
            }

            text.Append(CultureInfo.InvariantCulture, $"{partition}:{offset}");
        }

        return text.ToString();
    }

    /// <param name="name">The name of the parameter or header, for the error message.</param>
    /// <exception cref="RejectedException">The text does not have this form.</exception>
    public static SortedDictionary<int, long> Parse(string name, string text)
    {
        var offsets = new SortedDictionary<int, long>();
        foreach (var range in text.AsSpan().Split(','))
        {
            if (offsets.Count == MaxPartitions
                || !TryParseEntry(text.AsSpan(range), out var partition, out var offset)
                || !offsets.TryAdd(partition, offset))
            {
                throw V3Errors.BadRequest(
                    $"{name} is '{text}'. Offsets are written as partition:offset, with commas in between: 0:15,1:7.");
            }
        }

        return offsets;
    }

    private static bool TryParseEntry(ReadOnlySpan<char> entry, out int partition, out long offset)
    {
        partition = 0;
        offset = 0;
        var colon = entry.IndexOf(':');
        return colon >= 0
            && int.TryParse(entry[..colon], NumberStyles.None, CultureInfo.InvariantCulture, out partition)
            && long.TryParse(entry[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out offset);
    }
}
