using System.Globalization;

namespace Milena.Model;

/// <summary>An order to remove the end of a partition's log, of which a mirror has saved a copy.</summary>
/// <param name="LeaderEpoch">The leader epoch in which the copy was read.</param>
/// <param name="Offset">The first offset to remove.</param>
/// <param name="SavedEndOffset">The end of the copy. A log that ends later is not truncated.</param>
internal sealed record PartitionTruncation(int LeaderEpoch, long Offset, long SavedEndOffset)
{
    /// <returns>Null unless the text is the result of <see cref="ToString"/> for a range that is not empty.</returns>
    public static PartitionTruncation? TryParse(string? text)
    {
        if (text?.Split(',') is [var epochText, var offsetText, var endText]
            && int.TryParse(epochText, NumberStyles.None, CultureInfo.InvariantCulture, out var epoch)
            && long.TryParse(offsetText, NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
            && long.TryParse(endText, NumberStyles.None, CultureInfo.InvariantCulture, out var end)
            && offset < end)
        {
            return new PartitionTruncation(epoch, offset, end);
        }

        return null;
    }

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{LeaderEpoch},{Offset},{SavedEndOffset}");
}
