using System.Globalization;

namespace Milena.Tier;

/// <summary>
/// A range of a partition's log in the store. The object's name holds all these values, so a new leader needs only the
/// list of names.
/// </summary>
/// <param name="Start">The object's first valid offset; the first batch may begin before it.</param>
/// <param name="End">Exclusive.</param>
/// <param name="LeaderEpoch">The epoch of the leader that copied it.</param>
/// <param name="LastEpoch">The leader epoch of its last batch.</param>
/// <param name="Timestamp">
/// The largest timestamp of its records, used for retention; the time of the copy if they have none.
/// </param>
/// <param name="Bytes">The size of its records.</param>
public sealed record TierObject(long Start, long End, int LeaderEpoch, int LastEpoch, long Timestamp, long Bytes)
{
    private const string RecordsSuffix = ".log";
    private const string IndexSuffix = ".index";
    private const int NameFields = 6;

    /// <summary>The folder of all partitions of a topic.</summary>
    public static string FolderOf(Guid topicId) => $"{topicId:N}/";

    public static string FolderOf(Guid topicId, int partition) =>
        string.Create(CultureInfo.InvariantCulture, $"{topicId:N}/{partition}/");

    public string RecordsName(string folder) => folder + Name + RecordsSuffix;

    /// <summary>
    /// The index is written only after the records are verified in the store. Records without an index are ignored.
    /// </summary>
    public string IndexName(string folder) => folder + Name + IndexSuffix;

    internal string Name =>
        string.Create(
            CultureInfo.InvariantCulture, $"{Start:D20}_{End:D20}_{LeaderEpoch}_{LastEpoch}_{Timestamp}_{Bytes}");

    /// <summary>The objects for which both the records and the index are stored.</summary>
    public static IEnumerable<TierObject> In(string folder, IReadOnlyList<StoredObject> stored)
    {
        var sizes = stored.ToDictionary(storedObject => storedObject.Name, storedObject => storedObject.Size);
        var indexNames = sizes.Keys.Where(name => name.EndsWith(IndexSuffix, StringComparison.Ordinal));
        var indexedObjects = indexNames.Select(name => TryParse(folder, name)).OfType<TierObject>();
        return indexedObjects.Where(HasCompleteRecords);

        bool HasCompleteRecords(TierObject tierObject) =>
            sizes.TryGetValue(tierObject.RecordsName(folder), out var size) && size == tierObject.Bytes;
    }

    /// <param name="name">The name of the records, the index, the arrival mark, or an unfinished upload.</param>
    public static TierObject? TryParse(string folder, string name)
    {
        var nameWithoutSuffixes = name[folder.Length..].Split('.')[0];
        var parts = nameWithoutSuffixes.Split('_');
        var numbers = new long[NameFields];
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

        var tierObject = new TierObject(
            Start: numbers[0],
            End: numbers[1],
            LeaderEpoch: (int)numbers[2],
            LastEpoch: (int)numbers[3],
            Timestamp: numbers[4],
            Bytes: numbers[5]);
        return tierObject.Start < tierObject.End ? tierObject : null;
    }
}
