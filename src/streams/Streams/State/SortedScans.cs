namespace Milena.Streams;

/// <summary>Combines the entries that a map has in memory with those on its disk.</summary>
internal static class SortedScans
{
    /// <summary>Takes the first step of a scan now, because that step takes the snapshot of the disk.</summary>
    /// <param name="first">The first key; null if there is none.</param>
    public static IEnumerable<KeyValuePair<byte[], byte[]>> StartEagerly(
        IEnumerable<KeyValuePair<byte[], byte[]>> scan, out byte[]? first)
    {
        var entries = scan.GetEnumerator();
        if (!entries.MoveNext())
        {
            entries.Dispose();
            first = null;
            return [];
        }

        first = entries.Current.Key;
        return EnumerateFromCurrent(entries);
    }

    /// <summary>Merges two scans in the given order. If both have a key, the entry in memory wins.</summary>
    /// <param name="inMemory">An entry without a value is removed.</param>
    public static IEnumerable<KeyValuePair<byte[], T>> Merge<T, TFormat>(
        IEnumerable<KeyValuePair<byte[], T?>> inMemory,
        IEnumerable<KeyValuePair<byte[], byte[]>> onDisk,
        IComparer<byte[]> order)
        where T : class
        where TFormat : IDiskFormat<T>
    {
        using var diskEntries = onDisk.GetEnumerator();
        var hasDiskEntry = diskEntries.MoveNext();
        foreach (var (key, value) in inMemory)
        {
            while (hasDiskEntry && order.Compare(diskEntries.Current.Key, key) is <= 0 and var comparison)
            {
                if (comparison < 0)
                {
                    yield return KeyValuePair.Create(diskEntries.Current.Key, TFormat.Read(diskEntries.Current.Value));
                }

                hasDiskEntry = diskEntries.MoveNext();
            }

            if (value is not null)
            {
                yield return KeyValuePair.Create(key, value);
            }
        }

        for (; hasDiskEntry; hasDiskEntry = diskEntries.MoveNext())
        {
            yield return KeyValuePair.Create(diskEntries.Current.Key, TFormat.Read(diskEntries.Current.Value));
        }
    }

    private static IEnumerable<KeyValuePair<byte[], byte[]>> EnumerateFromCurrent(
        IEnumerator<KeyValuePair<byte[], byte[]>> entries)
    {
        using (entries)
        {
            do
            {
                yield return entries.Current;
            }
            while (entries.MoveNext());
        }
    }
}
