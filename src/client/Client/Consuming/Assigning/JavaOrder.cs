using Milena.Model;

namespace Milena.Client;

/// <summary>The order in which Java's hash maps give back what was put into them.</summary>
/// <remarks>
/// The Java client's sticky assignors go through their members in that order, and who keeps one partition too many depends on it. With the same order both clients
/// decide alike, and a group whose leader changes moves nothing.
/// </remarks>
internal static class JavaOrder
{
    private const int SmallestTable = 16;

    /// <param name="items">In the order in which they were put in.</param>
    /// <param name="most">How many there have been at once, at the most: tables grow and do not shrink.</param>
    public static IEnumerable<T> Of<T>(IReadOnlyCollection<T> items, Func<T, int> hash, int most = 0)
    {
        var buckets = SmallestTable;
        while (Math.Max(items.Count, most) > buckets / 4 * 3)
        {
            buckets *= 2;
        }

        return items.OrderBy(item => BucketOf(hash(item), buckets));
    }

    public static int HashOf(string text)
    {
        var hash = 0;
        foreach (var character in text)
        {
            hash = unchecked((31 * hash) + character);
        }

        return hash;
    }

    public static int HashOf(TopicPartition partition) => unchecked((31 * (31 + partition.Partition)) + HashOf(partition.Topic));

    private static int BucketOf(int hash, int buckets) => (hash ^ (int)((uint)hash >> 16)) & (buckets - 1);
}
