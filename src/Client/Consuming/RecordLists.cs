namespace Milena.Client;

internal static class RecordLists
{
    /// <summary>Grows a list before a record is taken for it: a record that was taken counts as read, also if there is no memory to keep it.</summary>
    /// <returns>False where it has <paramref name="most"/> records.</returns>
    public static bool TryMakeRoom<T>(this List<T> records, int most) => records.Count < most && records.EnsureCapacity(records.Count + 1) > 0;
}
