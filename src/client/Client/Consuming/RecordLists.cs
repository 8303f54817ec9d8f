namespace Milena.Client;

internal static class RecordLists
{
    /// <summary>Grows a list before a record is taken for it: a taken record counts as read, even without memory to keep it.</summary>
    /// <returns>False where it has <paramref name="most"/> records.</returns>
    public static bool TryMakeRoom<T>(this List<T> records, int most) => records.Count < most && records.EnsureCapacity(records.Count + 1) > 0;
}
