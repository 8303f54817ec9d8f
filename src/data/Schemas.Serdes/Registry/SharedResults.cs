using System.Collections.Concurrent;

namespace Milena.Schemas.Serdes;

/// <summary>Caches responses. Concurrent callers with the same key share one request. A failed request is not cached.</summary>
/// <param name="maxAge">Null for responses that never expire.</param>
/// <param name="revalidateAfter">See <see cref="SchemaRegistryOptions.RevalidateAfter"/>.</param>
internal sealed class SharedResults<TKey, TResult>(TimeProvider time, TimeSpan? maxAge = null, TimeSpan? revalidateAfter = null)
    where TKey : notnull
{
    private readonly ConcurrentDictionary<TKey, Asked> _asked = new();

    /// <param name="ask">
    /// Sends the request. It does not get the caller's cancellation token, because other callers may wait for the same response.
    /// </param>
    public ValueTask<TResult> GetAsync(TKey key, Func<TKey, Task<TResult>> ask, CancellationToken cancellation)
    {
        if (!_asked.TryGetValue(key, out var asked) || IsOutdated(asked))
        {
            if (asked is not null)
            {
                _asked.TryRemove(new(key, asked));
            }

            asked = _asked.GetOrAdd(key, static (key, made) => new Asked(made.Ask, key, made.Time.GetTimestamp()), (Ask: ask, Time: time));
        }

        var result = asked.Result;
        // Begin at half the age, so that steady callers never wait.
        if (result.IsCompletedSuccessfully && revalidateAfter is { } after && time.GetElapsedTime(asked.At) >= after / 2)
        {
            lock (asked.Gate)
            {
                asked.Revalidation ??= RevalidateAsync(key, asked, ask, after);
                return new ValueTask<TResult>(asked.Revalidation.WaitAsync(cancellation));
            }
        }

        return result.IsCompletedSuccessfully ? new ValueTask<TResult>(result.Result) : new ValueTask<TResult>(WaitAsync(key, asked, cancellation));
    }

    /// <returns>What callers get until the entry is replaced.</returns>
    private async Task<TResult> RevalidateAsync(TKey key, Asked cached, Func<TKey, Task<TResult>> ask, TimeSpan after)
    {
        var timeout = time.GetElapsedTime(cached.At) < after ? Task.CompletedTask : Task.Delay(after, time);
        var replacing = ReplaceAsync(key, cached, ask(key));
        await Task.WhenAny(replacing, timeout).ConfigureAwait(false);
        var current = replacing.IsCompleted ? await replacing.ConfigureAwait(false) : cached;
        return await current.Result.ConfigureAwait(false);
    }

    /// <summary>Only a new result or "not found" replaces the cached result. Other failures say nothing about it.</summary>
    private async Task<Asked> ReplaceAsync(TKey key, Asked cached, Task<TResult> response)
    {
        await ((Task)response).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var isDeleted = response.Exception?.InnerException is RegistryException { ErrorCode: >= 40400 and < 40500 };
        var result = response.IsCompletedSuccessfully || isDeleted ? response : cached.Result;
        var next = new Asked(_ => result, key, time.GetTimestamp());
        _asked.TryUpdate(key, next, cached);
        return next;
    }

    private bool IsOutdated(Asked asked) =>
        HasFailed(asked) || (maxAge is { } max && asked.Result.IsCompleted && time.GetElapsedTime(asked.At) >= max);

    /// <remarks>A cancelled request counts as failed: an application's own registry implementation may end a request that way.</remarks>
    private static bool HasFailed(Asked asked) => asked.Result.IsFaulted || asked.Result.IsCanceled;

    private async Task<TResult> WaitAsync(TKey key, Asked asked, CancellationToken cancellation)
    {
        try
        {
            return await asked.Result.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            if (HasFailed(asked))
            {
                _asked.TryRemove(new(key, asked));
            }
        }
    }

    /// <summary>
    /// A request that is sent when its response is first read. Concurrent callers may each create an instance, but only the instance that the
    /// dictionary keeps sends a request.
    /// </summary>
    private sealed class Asked(Func<TKey, Task<TResult>> ask, TKey key, long at)
    {
        private readonly Lazy<Task<TResult>> _result = new(() => ask(key));

        public long At { get; } = at;

        public Lock Gate { get; } = new();

        /// <summary>Guarded by <see cref="Gate"/>.</summary>
        public Task<TResult>? Revalidation { get; set; }

        public Task<TResult> Result => _result.Value;
    }
}
