using System.Collections.Concurrent;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Follows how many keys of owners a registry has deleted permanently while writers could have them cached.
/// Thread-safe.
/// </summary>
/// <remarks>One request covers all owners of a KEK, and a registry that is down stops no writer.</remarks>
internal sealed class EarlyErasureCounts(KeyRegistry registry, TimeProvider time)
{
    /// <summary>The registry delays its response to an early deletion by twice this time.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>For a registry that keeps no count. It may limit the rate of requests, or be upgraded later.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private readonly SharedResults<string, long?> _counts = new(time, revalidateAfter: CheckInterval);
    private readonly ConcurrentDictionary<string, long> _pausedAt = new();

    /// <returns>Null if the registry does not tell.</returns>
    public async ValueTask<long?> GetAsync(string kek, CancellationToken cancellation)
    {
        if (_pausedAt.TryGetValue(kek, out var pausedAt) && time.GetElapsedTime(pausedAt) < Pause)
        {
            return null;
        }

        var count = await FindCountAsync(kek, cancellation).ConfigureAwait(false);
        if (count is null)
        {
            _pausedAt[kek] = time.GetTimestamp();
        }

        return count;
    }

    private async ValueTask<long?> FindCountAsync(string kek, CancellationToken cancellation)
    {
        try
        {
            return await _counts.GetAsync(kek, registry.CountEarlyErasuresAsync, cancellation).ConfigureAwait(false);
        }
        catch (RegistryException e) when (IsRejectedByProxy(e) || _pausedAt.ContainsKey(kek))
        {
            // An outage must not begin a pause. It may prolong one, or it would stop writers that have their keys.
            return null;
        }
    }

    private static bool IsRejectedByProxy(RegistryException error) => error is { ErrorCode: 0, InnerException: null };
}
