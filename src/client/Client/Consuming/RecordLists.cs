namespace Milena.Client;

internal static class RecordLists
{
    /// <summary>
    /// Grows the list before a record is read for it. A record counts as read at once, so it would be lost if the list
    /// could not grow afterwards.
    /// </summary>
    /// <returns>False if it has <paramref name="max"/> records.</returns>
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
