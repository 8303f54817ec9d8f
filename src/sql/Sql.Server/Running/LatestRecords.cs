using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>The latest record of one key in each partition that has any, tombstones included.</summary>
/// <remarks>
/// Within a partition, the later offset wins. Between partitions, the higher timestamp wins, and then the higher
/// partition. Losers are kept, because the winner's partition may get a record with a lower timestamp. So the result
/// does not depend on the order in which the partitions are read.
/// </remarks>
/// <param name="Winner">The key's row; a tombstone if it has none. No other record has a higher timestamp.</param>
/// <param name="Losers">The records of the other partitions.</param>
internal readonly record struct LatestRecords(StoredRecord Winner, StoredRecord[] Losers)
{
    public IEnumerable<StoredRecord> All => Losers.Prepend(Winner);

    /// <summary>The partitions that have a row for the key. A deletion needs a tombstone in each of them.</summary>
    public IEnumerable<int> PartitionsWithRows =>
        All.Where(record => record.Value is not null).Select(record => record.Partition);

    /// <summary>Compares two records of different partitions.</summary>
    public static bool Beats(in StoredRecord record, in StoredRecord other)
    {
        if (record.TimestampMs != other.TimestampMs)
        {
            return record.TimestampMs > other.TimestampMs;
        }

        return record.Partition > other.Partition;
    }

    /// <summary>Adds a record that follows the known ones of its partition.</summary>
    public LatestRecords With(StoredRecord record)
    {
        if (Losers.Length == 0 && Winner.Partition == record.Partition)
        {
            return new LatestRecords(record, []);
        }

        return AddAmongOthers(record);
    }

    /// <returns>Null if no record remains.</returns>
    public LatestRecords? Where(Func<StoredRecord, bool> isKept)
    {
        if (Losers.Length > 0)
        {
            return ChooseWinner([.. All.Where(isKept)]);
        }

        return isKept(Winner) ? this : null;
    }

    private static LatestRecords? ChooseWinner(List<StoredRecord> records)
    {
        if (records.Count == 0)
        {
            return null;
        }

        var winner = records.Aggregate((best, record) => Beats(record, best) ? record : best);
        return new LatestRecords(winner, [.. records.Where(record => record.Partition != winner.Partition)]);
    }

    private LatestRecords AddAmongOthers(StoredRecord record) =>
        ChooseWinner([.. All.Where(other => other.Partition != record.Partition), record])!.Value;
}
