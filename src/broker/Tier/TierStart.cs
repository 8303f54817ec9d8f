using System.Globalization;

namespace Milena.Tier;

/// <summary>
/// A mark in the store that DeleteRecords or retention leaves: the records below an offset are deleted, although an
/// object may still hold some.
/// </summary>
/// <param name="LeaderEpoch">
/// The mark holds for the objects of this and earlier leaders only. After an unclean election, a later leader gives the
/// same offsets to new records.
/// </param>
public sealed record TierStart(long Offset, int LeaderEpoch)
{
    private const string Suffix = ".start";

    public string Name(string folder) =>
        string.Create(CultureInfo.InvariantCulture, $"{folder}{Offset:D20}_{LeaderEpoch}{Suffix}");

    /// <summary>Whether this mark deletes everything that another one deletes.</summary>
    public bool Covers(TierStart other) => Offset >= other.Offset && LeaderEpoch >= other.LeaderEpoch;

    public static IEnumerable<TierStart> In(string folder, IReadOnlyList<StoredObject> stored)
    {
        var markNames = stored
            .Select(storedObject => storedObject.Name)
            .Where(name => name.EndsWith(Suffix, StringComparison.Ordinal));
        foreach (var name in markNames)
        {
            if (name[folder.Length..^Suffix.Length].Split('_') is [var offsetText, var epochText]
                && long.TryParse(offsetText, NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
                && int.TryParse(epochText, NumberStyles.None, CultureInfo.InvariantCulture, out var epoch))
            {
                yield return new TierStart(offset, epoch);
            }
        }
    }
}
