using System.Collections.Concurrent;

namespace Milena.Schemas.Serdes;

/// <summary>Remembers answers. Callers who ask for the same thing at the same time share one request, and a failed one is forgotten.</summary>
/// <param name="maxAge">Null for answers that stay true.</param>
internal sealed class SharedAnswers<TKey, TAnswer>(TimeProvider time, TimeSpan? maxAge = null)
    where TKey : notnull
{
    private readonly ConcurrentDictionary<TKey, Asked> _asked = new();

    /// <param name="ask">Not given the caller's cancellation, since others may wait for the same answer.</param>
    public ValueTask<TAnswer> GetAsync(TKey key, Func<TKey, Task<TAnswer>> ask, CancellationToken cancellation)
    {
        if (!_asked.TryGetValue(key, out var asked) || IsOutdated(asked))
        {
            if (asked is not null)
            {
                _asked.TryRemove(new(key, asked));
            }

            asked = _asked.GetOrAdd(key, static (key, made) => new Asked(made.Ask, key, made.Time.GetTimestamp()), (Ask: ask, Time: time));
        }

        var answer = asked.Answer;
        return answer.IsCompletedSuccessfully ? new ValueTask<TAnswer>(answer.Result) : new ValueTask<TAnswer>(WaitAsync(key, asked, cancellation));
    }

    private bool IsOutdated(Asked asked) =>
        HasFailed(asked) || (maxAge is { } most && asked.Answer.IsCompleted && time.GetElapsedTime(asked.At) >= most);

    /// <remarks>A registry of the application's own may also end a request by cancelling it.</remarks>
    private static bool HasFailed(Asked asked) => asked.Answer.IsFaulted || asked.Answer.IsCanceled;

    private async Task<TAnswer> WaitAsync(TKey key, Asked asked, CancellationToken cancellation)
    {
        try
        {
            return await asked.Answer.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            if (HasFailed(asked))
            {
                _asked.TryRemove(new(key, asked));
            }
        }
    }

    /// <summary>Asks when it is first looked at: of several that are made at the same time, one is kept.</summary>
    private sealed class Asked(Func<TKey, Task<TAnswer>> ask, TKey key, long at)
    {
        private readonly Lazy<Task<TAnswer>> _answer = new(() => ask(key));

        public long At { get; } = at;

        public Task<TAnswer> Answer => _answer.Value;
    }
}
