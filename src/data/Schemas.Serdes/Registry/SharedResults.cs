using System.Collections.Concurrent;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Caches responses. Concurrent callers with the same key share one request. A failed request is not cached.
/// </summary>
/// <param name="maxAge">Null for responses that never expire.</param>
/// <param name="revalidateAfter">See <see cref="SchemaRegistryOptions.RevalidateAfter"/>.</param>
internal sealed class SharedResults<TKey, TResult>(
    TimeProvider time, TimeSpan? maxAge = null, TimeSpan? revalidateAfter = null)
    where TKey : notnull
{
    private readonly ConcurrentDictionary<TKey, CacheEntry> _entries = new();

    /// <param name="sendRequest">
    /// Sends the request. It does not get the caller's cancellation token, because other callers may wait for the same
    /// response.
    /// </param>
    public ValueTask<TResult> GetAsync(TKey key, Func<TKey, Task<TResult>> sendRequest, CancellationToken cancellation)
    {
        if (!_entries.TryGetValue(key, out var entry) || IsOutdated(entry))
        {
            if (entry is not null)
            {
                _entries.TryRemove(new(key, entry));
            }

            entry = _entries.GetOrAdd(
                key,
                static (key, state) => new CacheEntry(state.SendRequest, key, state.Time.GetTimestamp()),
                (SendRequest: sendRequest, Time: time));
        }

        var result = entry.Result;
        // Revalidation starts at half the interval, so that frequent callers never wait.
        if (result.IsCompletedSuccessfully
            && revalidateAfter is { } interval
            && time.GetElapsedTime(entry.CreatedAt) >= interval / 2)
        {
            lock (entry.Gate)
            {
                entry.Revalidation ??= RevalidateAsync(key, entry, sendRequest, interval);
                return new ValueTask<TResult>(entry.Revalidation.WaitAsync(cancellation));
            }
        }

        if (result.IsCompletedSuccessfully)
        {
            return new ValueTask<TResult>(result.Result);
        }

        return new ValueTask<TResult>(AwaitAndEvictOnFailureAsync(key, entry, cancellation));
    }

    /// <returns>
    /// The new result if it arrives in time; otherwise the cached one. A still fresh entry never waits.
    /// </returns>
    private async Task<TResult> RevalidateAsync(
        TKey key, CacheEntry cached, Func<TKey, Task<TResult>> sendRequest, TimeSpan interval)
    {
        var isStillFresh = time.GetElapsedTime(cached.CreatedAt) < interval;
        var timeout = isStillFresh ? Task.CompletedTask : Task.Delay(interval, time);
        var replacing = ReplaceEntryAsync(key, cached, sendRequest(key));
        await Task.WhenAny(replacing, timeout).ConfigureAwait(false);
        var current = replacing.IsCompleted ? await replacing.ConfigureAwait(false) : cached;
        return await current.Result.ConfigureAwait(false);
    }

    /// <summary>
    /// Replaces the entry when the response arrives. If the request fails with anything other than "not found", the
    /// cached result is kept, because such a failure does not mean that the schema has changed.
    /// </summary>
    private async Task<CacheEntry> ReplaceEntryAsync(TKey key, CacheEntry cached, Task<TResult> response)
    {
        await ((Task)response).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var isDeleted = response.Exception?.InnerException is RegistryException { ErrorCode: >= 40400 and < 40500 };
        var result = response.IsCompletedSuccessfully || isDeleted ? response : cached.Result;
        var next = new CacheEntry(_ => result, key, time.GetTimestamp());
        _entries.TryUpdate(key, next, cached);
        return next;
    }

    private bool IsOutdated(CacheEntry entry) => HasFailed(entry) || HasExpired(entry);

    private bool HasExpired(CacheEntry entry) =>
        maxAge is { } max && entry.Result.IsCompleted && time.GetElapsedTime(entry.CreatedAt) >= max;

    /// <remarks>
    /// A cancelled request counts as failed: an application's own registry implementation may end a request that way.
    /// </remarks>
    private static bool HasFailed(CacheEntry entry) => entry.Result.IsFaulted || entry.Result.IsCanceled;

    private async Task<TResult> AwaitAndEvictOnFailureAsync(TKey key, CacheEntry entry, CancellationToken cancellation)
    {
        try
        {
            return await entry.Result.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            if (HasFailed(entry))
            {
                _entries.TryRemove(new(key, entry));
            }
        }
    }

    /// <summary>
    /// A request that is sent when its response is first read. Concurrent callers may each create an instance, but only
    /// the instance that the dictionary keeps sends a request.
    /// </summary>
    private sealed class CacheEntry(Func<TKey, Task<TResult>> sendRequest, TKey key, long createdAt)
    {
        private readonly Lazy<Task<TResult>> _result = new(() => sendRequest(key));

        public long CreatedAt { get; } = createdAt;

        public Lock Gate { get; } = new();

        /// <summary>Guarded by <see cref="Gate"/>.</summary>
        public Task<TResult>? Revalidation { get; set; }

        public Task<TResult> Result => _result.Value;
    }
}
