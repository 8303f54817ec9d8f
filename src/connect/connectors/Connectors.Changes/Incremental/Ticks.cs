using System.Runtime.CompilerServices;

namespace Milena.Connectors.Changes;

/// <summary>Lets the reader of a log work while the server sends nothing.</summary>
internal static class Ticks
{
    /// <summary>
    /// Passes the source's events through, and yields null after each idle interval. It never reads ahead: the next
    /// event is requested only after the caller has handled the previous one.
    /// </summary>
    public static async IAsyncEnumerable<T?> AddAsync<T>(
        IAsyncEnumerable<T> source, Func<TimeSpan> interval, [EnumeratorCancellation] CancellationToken cancellation)
        where T : class
    {
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await using var events = source.GetAsyncEnumerator(reading.Token);
        var tick = Task.CompletedTask;
        Task<bool>? next = null;
        try
        {
            while (true)
            {
                next = events.MoveNextAsync().AsTask();
                while (!next.IsCompleted && await Task.WhenAny(next, tick) != next)
                {
                    yield return null;
                    tick = Task.Delay(interval(), CancellationToken.None);
                }

                if (!await next)
                {
                    yield break;
                }

                yield return events.Current;
            }
        }
        finally
        {
            // An enumerator cannot be disposed while it waits.
            if (next is { IsCompleted: false })
            {
                await reading.CancelAsync();
                await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
