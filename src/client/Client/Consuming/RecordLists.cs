namespace Milena.Client;

internal static class RecordLists
{
    /// <summary>
    /// Makes room for one more record. Call it before reading the record: reading advances the position, so the record
    /// would be lost if growing the list then ran out of memory.
    /// </summary>
    /// <returns>False if the list already has <paramref name="max"/> records.</returns>
    public static bool TryEnsureCapacity<T>(this List<T> records, int max)
    {
        if (records.Count >= max)
        {
            return false;
        }

        records.EnsureCapacity(records.Count + 1);
        return true;
    }
}
