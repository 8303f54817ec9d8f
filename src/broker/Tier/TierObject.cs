using System.Globalization;

namespace Milena.Tier;

/// <summary>A stretch of a partition's log in the store. Its name says all of this, so that a list of names is all that a new leader needs.</summary>
/// <param name="Start">The first offset that counts; the first batch may begin before it.</param>
/// <param name="End">Exclusive.</param>
/// <param name="LeaderEpoch">Of the leader that copied it.</param>
/// <param name="LastEpoch">The leader epoch of its last batch.</param>
/// <param name="Timestamp">The latest of its records, by which it grows old; when it was copied if they have none.</param>
/// <param name="Bytes">Of its records.</param>
public sealed record TierObject(long Start, long End, int LeaderEpoch, int LastEpoch, long Timestamp, long Bytes)
{
    private const string RecordsSuffix = ".log";
    private const string IndexSuffix = ".index";

    /// <summary>The folder of all partitions of a topic.</summary>
    public static string FolderOf(Guid topicId) => $"{topicId:N}/";

    public static string FolderOf(Guid topicId, int partition) => string.Create(CultureInfo.InvariantCulture, $"{topicId:N}/{partition}/");

    public string RecordsName(string folder) => folder + Name + RecordsSuffix;

    /// <summary>Written when the records are known to be there: without it they do not count.</summary>
    public string IndexName(string folder) => folder + Name + IndexSuffix;

    private string Name => string.Create(CultureInfo.InvariantCulture, $"{Start:D20}_{End:D20}_{LeaderEpoch}_{LastEpoch}_{Timestamp}_{Bytes}");

    /// <summary>The objects that are there with records and index.</summary>
    public static IEnumerable<TierObject> In(string folder, IReadOnlyList<StoredObject> stored)
    {
        var sizes = stored.ToDictionary(one => one.Name, one => one.Size);
        return sizes.Keys.Where(name => name.EndsWith(IndexSuffix, StringComparison.Ordinal))
            .Select(name => TryParse(folder, name)).OfType<TierObject>()
            .Where(one => sizes.TryGetValue(one.RecordsName(folder), out var size) && size == one.Bytes);
    }

    /// <param name="name">Of the records or of the index, or of a file that was to become one of them.</param>
    public static TierObject? TryParse(string folder, string name)
    {
        var parts = name[folder.Length..].Split('.')[0].Split('_');
        var numbers = new long[6];
        if (parts.Length != numbers.Length)
        {
            return null;
        }

        for (var i = 0; i < numbers.Length; i++)
        {
            if (!long.TryParse(parts[i], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out numbers[i]))
            {
                return null;
            }
        }

        return numbers[0] < numbers[1] ? new TierObject(numbers[0], numbers[1], (int)numbers[2], (int)numbers[3], numbers[4], numbers[5]) : null;
    }
}
