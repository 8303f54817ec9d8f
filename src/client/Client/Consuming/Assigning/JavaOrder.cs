using Milena.Model;

namespace Milena.Client;

/// <summary>Reproduces the iteration order of Java's hash maps.</summary>
/// <remarks>
/// The Java client's sticky assignors visit the members in that order, which decides which members keep an extra partition. With the same order both
/// clients compute the same assignment, so a change of the group leader moves nothing.
/// </remarks>
internal static class JavaOrder
{
    private const int SmallestTable = 16;

    /// <param name="items">In the order in which they were put in.</param>
    /// <param name="most">The largest size that the map has had. It matters because Java's hash tables grow but never shrink.</param>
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
