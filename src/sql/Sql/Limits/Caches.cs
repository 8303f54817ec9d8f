using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Milena.Model;

namespace Milena.Sql.Limits;

/// <summary>Holds memory of a budget that it can give back at any time.</summary>
internal interface ICache
{
    void Clear();
}

/// <summary>
/// Knows the caches of each budget, so that no statement fails for the memory that they hold. Thread-safe.
/// </summary>
internal static class Caches
{
    private static readonly ConditionalWeakTable<ServiceMemory, ConcurrentDictionary<ICache, bool>> CachesByBudget = [];

    public static void Register(ServiceMemory memory, ICache cache) =>
        CachesByBudget.GetOrCreateValue(memory).TryAdd(cache, true);

    public static void Unregister(ServiceMemory memory, ICache cache) =>
        CachesByBudget.GetOrCreateValue(memory).TryRemove(cache, out _);

    /// <summary>Clears all caches of a budget.</summary>
    /// <returns>Whether it has any.</returns>
    public static bool ClearAll(ServiceMemory memory)
    {
        var caches = CachesByBudget.GetOrCreateValue(memory).Keys;
        foreach (var cache in caches)
        {
            cache.Clear();
        }

        return caches.Count > 0;
    }
}
