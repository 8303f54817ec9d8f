using System.Globalization;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Components.Pages.Groups;

/// <summary>Formats and parses partition lists such as "0, 3-5".</summary>
internal static class PartitionNumbers
{
    /// <summary>Exceeds any real partition number, and keeps a mistyped range from exhausting memory.</summary>
    private const int MaxPartitions = 1_000_000;

    public static string Write(IEnumerable<int> partitions)
    {
        var ranges = new List<(int First, int Last)>();
        foreach (var partition in partitions.Order())
        {
            if (ranges is [.., var (first, last)] && last + 1 == partition)
            {
                ranges[^1] = (first, partition);
            }
            else
            {
                ranges.Add((partition, partition));
            }
        }

        return string.Join(
            ", ", ranges.Select(range => range.First == range.Last ? $"{range.First}" : $"{range.First}-{range.Last}"));
    }

    /// <returns>Null, which means all partitions, if the text is empty.</returns>
    /// <exception cref="FormatException">The text has something else than numbers and ranges.</exception>
    public static IReadOnlyCollection<int>? Read(string? text)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            return null;
        }

        var partitions = new SortedSet<int>();
        foreach (var part in text.Split(',', StringSplitOptions.TrimEntries))
        {
            var ends = part.Split('-', StringSplitOptions.TrimEntries);
            if (ends.Length > 2
                || !TryParsePartition(ends[0], out var first)
                || !TryParsePartition(ends[^1], out var last)
                || last < first)
            {
                throw new FormatException(string.Format(null, GroupTexts.BadPartitions, text));
            }

            partitions.UnionWith(Enumerable.Range(first, last - first + 1));
        }

        return partitions;
    }

    private static bool TryParsePartition(string text, out int number) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number) && number < MaxPartitions;
}
