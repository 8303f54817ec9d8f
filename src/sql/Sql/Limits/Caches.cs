using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Milena.Platform;

namespace Milena.Sql.Limits;

/// <summary>A cache that holds memory from a budget and can release it at any time.</summary>
internal interface ICache
{
    void Clear();
}

/// <summary>
/// Tracks the caches of each memory budget, so that they can be cleared before a statement fails for lack of memory.
/// Thread-safe.
/// </summary>
internal static class Caches
{
    private static readonly ConditionalWeakTable<ServiceMemory, ConcurrentDictionary<ICache, bool>> CachesByBudget = [];

    public static void Register(ServiceMemory memory, ICache cache) =>
        CachesByBudget.GetOrCreateValue(memory).TryAdd(cache, true);

    public static void Unregister(ServiceMemory memory, ICache cache) =>
        CachesByBudget.GetOrCreateValue(memory).TryRemove(cache, out _);

    /// <summary>Clears all caches of a budget.</summary>
    /// <returns>Whether the budget has any caches.</returns>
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
